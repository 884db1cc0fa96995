package consumer_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestBalanceStrategyForInvalidOptions(t *testing.T) {
	for _, o := range []consumer.BalanceOptions{{Capacity: 2}, {Rack: "a"}, {Labels: map[string]string{"a": "b"}}} {
		if _, err := consumer.BalanceStrategyFor(sticky.Assignor{}, o); !errors.Is(err, consumer.ErrSticky) {
			t.Errorf("%+v: got %v", o, err)
		}
	}
	a := strategy.Cooperative(sticky.Assignor{})
	_, err := consumer.BalanceStrategyFor(a, consumer.BalanceOptions{Rack: "\xff"})
	if err == nil || !strings.Contains(err.Error(), `rack "\xff"`) {
		t.Errorf("got %v", err)
	}
}

// A hungClient never gets metadata.
type hungClient struct {
	sarama.Client
	release chan struct{}
}

func (c hungClient) RefreshMetadata(...string) error          { <-c.release; return nil }
func (hungClient) Config() *sarama.Config                     { return sarama.NewConfig() }
func (hungClient) Brokers() []*sarama.Broker                  { return nil }
func (hungClient) WritablePartitions(string) ([]int32, error) { return nil, nil }
func (hungClient) Replicas(string, int32) ([]int32, error)    { return nil, nil }

func TestBalanceStrategyForSaysWhatIsMissing(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		zones, err := rules.Parse("zones.yaml", []byte("name: zones\neligible: member.rack in partition.racks"))
		if err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		client := hungClient{release: make(chan struct{})}
		defer close(client.release)
		s, err := consumer.BalanceStrategyFor(zones, consumer.BalanceOptions{
			Client: client, Timeout: time.Second, Logger: slog.New(slog.NewTextHandler(&log, nil)),
		})
		if err != nil {
			t.Fatal(err)
		}
		balancePlan(t, s, balanceGroup{"a": {Topics: []string{"t"}}}, map[string][]int32{"t": {0, 1}})
		for _, want := range []string{
			`racks of partitions failed" error="timed out"`, `partitions="t-0, t-1"`,
			"no member has a rack, no racks of partitions are known", `inputs="[member.rack partition.racks]"`,
		} {
			if !strings.Contains(log.String(), want) {
				t.Errorf("%s is not in the log:\n%s", want, &log)
			}
		}
	})
}

type instanceClient struct {
	sarama.Client
	id string
}

func (c instanceClient) Config() *sarama.Config {
	conf := sarama.NewConfig()
	conf.Consumer.Group.InstanceId = c.id
	return conf
}

// A static member detects changed settings by a checksum that the leader sends.
// A Sarama leader without the Client and Group options sends no checksum, so a
// static follower logs a warning.
func TestBalanceStrategyForStaticWithoutChecksum(t *testing.T) {
	assignorData, _ := (&protocol.UserData{Assignor: []byte("x")}).AppendBinary(nil)
	for name, c := range map[string]struct {
		instance     string
		data         []byte
		leads, warns bool
	}{
		"dynamic":         {},
		"static":          {instance: "i", warns: true},
		"assignor's data": {instance: "i", data: assignorData, warns: true},
		"leader":          {instance: "i", leads: true},
	} {
		var log strings.Builder
		s, err := consumer.BalanceStrategyFor(strategy.Cooperative(sticky.Assignor{}), consumer.BalanceOptions{
			Capacity: 2, Client: instanceClient{id: c.instance}, Logger: slog.New(slog.NewTextHandler(&log, nil)),
		})
		if err != nil {
			t.Fatal(err)
		}
		if c.leads {
			balancePlan(t, s, balanceGroup{"a": {Topics: []string{"t"}}}, nil)
		}
		s.(sarama.OnAssignmentBalanceStrategy).OnAssignment(&sarama.ConsumerGroupMemberAssignment{UserData: c.data}, 1)
		if strings.Contains(log.String(), "other labels") != c.warns {
			t.Errorf("%s: want a warning: %t, got %q", name, c.warns, &log)
		}
	}
}
