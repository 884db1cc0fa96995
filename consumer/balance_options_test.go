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

// Kafka's sticky format has no room for a description of the member.
func TestBalanceStrategyForRefusesOptionsWithEagerSticky(t *testing.T) {
	tests := map[string]consumer.BalanceOptions{
		"capacity": {Capacity: 2},
		"rack":     {Rack: "a"},
		"labels":   {Labels: map[string]string{"a": "b"}},
	}

	for name, options := range tests {
		if _, err := consumer.BalanceStrategyFor(sticky.Assignor{}, options); !errors.Is(err, consumer.ErrSticky) {
			t.Errorf("BalanceStrategyFor(sticky) with %s = %v, want ErrSticky", name, err)
		}
	}
}

func TestBalanceStrategyForRefusesAnInvalidRack(t *testing.T) {
	options := consumer.BalanceOptions{Rack: "\xff"}

	_, err := consumer.BalanceStrategyFor(strategy.Cooperative(sticky.Assignor{}), options)

	if want := `rack "\xff"`; !mentions(err, want) {
		t.Errorf("BalanceStrategyFor() = %v, want an error with %s", err, want)
	}
}

// A hungClient never gets metadata.
type hungClient struct {
	sarama.Client
	release chan struct{}
}

func (c hungClient) RefreshMetadata(...string) error {
	<-c.release
	return nil
}

func (hungClient) Config() *sarama.Config                     { return sarama.NewConfig() }
func (hungClient) Brokers() []*sarama.Broker                  { return nil }
func (hungClient) WritablePartitions(string) ([]int32, error) { return nil, nil }
func (hungClient) Replicas(string, int32) ([]int32, error)    { return nil, nil }

// The rules need the racks of members and partitions, and neither is known.
func TestBalanceStrategyForLogsMissingInputs(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		zones, err := rules.Parse("zones.yaml", []byte("name: zones\neligible: member.rack in partition.racks"))
		if err != nil {
			t.Fatal(err)
		}

		var logged strings.Builder
		client := hungClient{release: make(chan struct{})}
		defer close(client.release)
		s, err := consumer.BalanceStrategyFor(zones, consumer.BalanceOptions{
			Client: client, Timeout: time.Second, Logger: slog.New(slog.NewTextHandler(&logged, nil)),
		})
		if err != nil {
			t.Fatal(err)
		}

		mustPlan(t, s, groupMetadata{"a": {Topics: []string{"t"}}}, map[string][]int32{"t": {0, 1}})

		for _, want := range []string{
			`racks of partitions failed" error="timed out"`,
			`partitions="t-0, t-1"`,
			"no member has a rack, no racks of partitions are known",
			`inputs="[member.rack partition.racks]"`,
		} {
			if !strings.Contains(logged.String(), want) {
				t.Errorf("Plan() logged\n%swant %s in it", &logged, want)
			}
		}
	})
}

// An instanceClient has a configuration with a group instance id.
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
// A Sarama leader without the Client and Group options sends no checksum.
func TestBalanceStrategyForWarnsAStaticFollowerWithoutChecksum(t *testing.T) {
	assignorData := encodeUserData(t, protocol.UserData{Assignor: []byte("x")})
	tests := map[string]struct {
		instanceID  string
		userData    []byte // from the leader
		leads       bool
		wantWarning bool
	}{
		"dynamic follower":                         {},
		"static follower":                          {instanceID: "i", wantWarning: true},
		"static follower with the assignor's data": {instanceID: "i", userData: assignorData, wantWarning: true},
		"static leader":                            {instanceID: "i", leads: true},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var logged strings.Builder
			s, err := consumer.BalanceStrategyFor(strategy.Cooperative(sticky.Assignor{}), consumer.BalanceOptions{
				Capacity: 2,
				Client:   instanceClient{id: test.instanceID},
				Logger:   slog.New(slog.NewTextHandler(&logged, nil)),
			})
			if err != nil {
				t.Fatal(err)
			}

			if test.leads {
				mustPlan(t, s, groupMetadata{"a": {Topics: []string{"t"}}}, nil)
			}
			notifyAssigned(s, 1, nil, test.userData)

			if got := strings.Contains(logged.String(), "other labels"); got != test.wantWarning {
				t.Errorf("OnAssignment warned = %t, want %t; the log is %q", got, test.wantWarning, &logged)
			}
		})
	}
}
