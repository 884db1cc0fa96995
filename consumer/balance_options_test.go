package consumer_test

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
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
