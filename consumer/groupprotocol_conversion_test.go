package consumer

import (
	"strings"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A classic member states whether the broker may convert its group to the
// consumer protocol.
func TestConversionSetting(t *testing.T) {
	custom := []strategy.Assignor{sticky.Assignor{}}
	tests := map[string]struct {
		cfg     Config
		want    protocol.Conversion
		wantErr string
	}{
		"default":                          {cfg: Config{InstanceID: "i"}, want: protocol.ConversionIfPlain},
		"a custom assignor states nothing": {cfg: Config{Assignors: custom}},
		"the default assignor, set explicitly": {
			cfg:  Config{Assignors: []strategy.Assignor{strategy.Cooperative(sticky.Assignor{})}},
			want: protocol.ConversionIfPlain,
		},
		"allowed": {cfg: Config{Assignors: custom, Conversion: ConversionAllow}, want: protocol.ConversionAllowed},
		"refused": {cfg: Config{Conversion: ConversionRefuse}, want: protocol.ConversionRefused},
		"unknown": {cfg: Config{Conversion: "no"}, wantErr: `invalid Conversion "no"`},
		"refused under the consumer protocol": {
			cfg:     Config{Conversion: ConversionRefuse, GroupProtocol: GroupProtocolConsumer},
			wantErr: "classic",
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			test.cfg.Brokers = []string{"localhost:9092"}
			test.cfg.Group = "g"
			test.cfg.Topics = []string{"t"}

			c, err := New(test.cfg)

			if test.wantErr != "" {
				if err == nil || !strings.Contains(err.Error(), test.wantErr) {
					t.Errorf("New() = %v, want an error with %q", err, test.wantErr)
				}
				return
			}
			if err != nil {
				t.Fatalf("New() = %v, want nil", err)
			}
			if got := c.cfg.statedConversion(); got != test.want {
				t.Errorf("statedConversion() = %v, want %v", got, test.want)
			}
		})
	}
}

// The broker does not convert a group in which an assignment has user data. So
// a Sarama leader sends some to a member that refuses, and none to the others.
func TestBalanceStrategyKeepsARefusalToConvert(t *testing.T) {
	members := map[string]sarama.ConsumerGroupMemberMetadata{}
	for _, setting := range []Conversion{ConversionAllow, ConversionRefuse} {
		data, _ := (&protocol.UserData{Conversion: conversions[setting]}).AppendBinary(nil)
		members[string(setting)] = sarama.ConsumerGroupMemberMetadata{Topics: []string{"t"}, UserData: data}
	}
	s := BalanceStrategy(strategy.Cooperative(sticky.Assignor{}))

	plan, err := s.Plan(members, map[string][]int32{"t": {0, 1}})
	if err != nil {
		t.Fatal(err)
	}

	if data, err := s.AssignmentData("allow", plan["allow"], 1); err != nil || len(data) > 0 {
		t.Errorf("AssignmentData(allow) = %x, %v, want no user data", data, err)
	}
	if data, err := s.AssignmentData("refuse", plan["refuse"], 1); err != nil || len(data) == 0 {
		t.Errorf("AssignmentData(refuse) = %x, %v, want some user data", data, err)
	}
}
