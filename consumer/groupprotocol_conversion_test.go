package consumer

import (
	"strings"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestConversionSetting(t *testing.T) {
	own := []strategy.Assignor{sticky.Assignor{}}
	for name, test := range map[string]struct {
		cfg  Config
		says protocol.Conversion
		err  string
	}{
		"default":      {Config{InstanceID: "i"}, protocol.ConversionIfPlain, ""},
		"own assignor": {Config{Assignors: own}, 0, ""},
		"the default named": {
			Config{Assignors: []strategy.Assignor{strategy.Cooperative(own[0])}}, protocol.ConversionIfPlain, "",
		},
		"allowed":          {Config{Assignors: own, Conversion: ConversionAllow}, protocol.ConversionAllowed, ""},
		"refused":          {Config{Conversion: ConversionRefuse}, protocol.ConversionRefused, ""},
		"unknown":          {Config{Conversion: "no"}, 0, `invalid Conversion "no"`},
		"refused too late": {Config{Conversion: ConversionRefuse, GroupProtocol: GroupProtocolConsumer}, 0, "classic"},
	} {
		test.cfg.Brokers = []string{"localhost:9092"}
		test.cfg.Group = "g"
		test.cfg.Topics = []string{"t"}
		c, err := New(test.cfg)
		switch {
		case err != nil && (test.err == "" || !strings.Contains(err.Error(), test.err)), err == nil && test.err != "":
			t.Errorf("%s: New returned %v", name, err)
		case err == nil && c.cfg.statedConversion() != test.says:
			t.Errorf("%s: Conversion is %q", name, c.cfg.Conversion)
		}
	}
}

func TestBalanceStrategyKeepsRefusal(t *testing.T) {
	members := map[string]sarama.ConsumerGroupMemberMetadata{}
	for _, c := range []Conversion{ConversionAllow, ConversionRefuse} {
		data, _ := (&protocol.UserData{Conversion: conversions[c]}).AppendBinary(nil)
		members[string(c)] = sarama.ConsumerGroupMemberMetadata{Topics: []string{"t"}, UserData: data}
	}
	s := BalanceStrategy(strategy.Cooperative(sticky.Assignor{}))
	plan, err := s.Plan(members, map[string][]int32{"t": {0, 1}})
	if err != nil {
		t.Fatal(err)
	}
	for id := range members {
		if data, err := s.AssignmentData(id, plan[id], 1); err != nil || len(data) > 0 != (id == "refuse") {
			t.Errorf("%s gets the user data %x, %v", id, data, err)
		}
	}
}
