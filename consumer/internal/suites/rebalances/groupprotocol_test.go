package rebalances

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// consumerProtocolConfig configures a member of the consumer protocol.
func consumerProtocolConfig(brokers []string) consumer.Config {
	cfg := config(brokers, "g", "orders")
	cfg.GroupProtocol = consumer.GroupProtocolConsumer
	return cfg
}

func TestGroupProtocolRefusesSettings(t *testing.T) {
	// Each key is a part of the error's text. The errors that say "cannot" are
	// also ErrBrokerAssigns.
	settings := map[string]func(*consumer.Config){
		"Assignors cannot":      func(c *consumer.Config) { c.Assignors = []strategy.Assignor{sticky.Assignor{}} },
		"AssignTimeout cannot":  func(c *consumer.Config) { c.AssignTimeout = time.Second },
		"Labels cannot":         func(c *consumer.Config) { c.Labels = map[string]string{"tier": "gold"} },
		"Capacity cannot":       func(c *consumer.Config) { c.Capacity = 2 },
		"Signals cannot":        func(c *consumer.Config) { c.Signals.Interval = time.Minute },
		"Nudge cannot":          func(c *consumer.Config) { c.Nudge.Listen = "127.0.0.1:0" },
		"HandOver.Grace cannot": func(c *consumer.Config) { c.HandOver.Grace = time.Second },
		"leave only 20s":        func(c *consumer.Config) { c.HandOver.After = 21 * time.Second },
		"needs 4.0.0":           func(c *consumer.Config) { c.Sarama.Version = sarama.V3_9_0_0 },
		`GroupProtocol "new"`:   func(c *consumer.Config) { c.GroupProtocol = "new" },
		"ServerAssignor needs": func(c *consumer.Config) {
			c.GroupProtocol = ""
			c.ServerAssignor = "range"
		},
	}

	for want, set := range settings {
		cfg := consumerProtocolConfig([]string{"127.0.0.1:1"}) // New does not connect
		cfg.Sarama = sarama.NewConfig()
		if _, err := consumer.New(cfg); err != nil {
			t.Fatal(err)
		}

		set(&cfg)
		_, err := consumer.New(cfg)

		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("New = %v, want an error with %q", err, want)
		}
		wantSentinel := strings.HasSuffix(want, "cannot")
		if got := errors.Is(err, consumer.ErrBrokerAssigns); got != wantSentinel {
			t.Errorf("errors.Is(%q, ErrBrokerAssigns) = %t, want %t", err, got, wantSentinel)
		}
	}
}

func TestGroupProtocolRefusesCalls(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, oneRecord)
		a := start(t, "a", consumerProtocolConfig(cluster.Addrs()), nil)
		a.WaitOwned(1)

		results := map[string]error{
			"Rejoin":      a.Rejoin("asked"),
			"SetLabels":   a.SetLabels(map[string]string{"a": "b"}),
			"SetCapacity": a.SetCapacity(2),
		}
		for call, err := range results {
			if !errors.Is(err, consumer.ErrBrokerAssigns) {
				t.Errorf("%s = %v, want ErrBrokerAssigns", call, err)
			}
		}

		// Capacities 0 and 1 need no assignor: they drain and undrain a member.
		for _, capacity := range []int32{0, 1} {
			if err := a.SetCapacity(capacity); err != nil {
				t.Fatalf("SetCapacity(%d) = %v, want nil", capacity, err)
			}
			a.WaitOwned(int(capacity))
		}
	})
}

func TestRunFailsIfTheBrokerRefusesTheConsumerProtocolJoin(t *testing.T) {
	tests := map[string]struct {
		broker []kfake.Opt
		first  func(*consumer.Config) // configures a member that joins first
		both   func(*consumer.Config)
		want   error
	}{
		"old broker": {
			broker: []kfake.Opt{kfake.MaxVersions(kversion.V3_4_0())},
			want:   consumer.ErrProtocolUnsupported,
		},
		"classic group": {
			first: func(c *consumer.Config) { c.GroupProtocol = consumer.GroupProtocolClassic },
			want:  consumer.ErrConversionRefused, // kfake cannot convert a classic group
		},
		"instance id in use": {
			first: func(*consumer.Config) {},
			both:  func(c *consumer.Config) { c.InstanceID = "one" },
			want:  consumer.ErrFenced,
		},
		"unknown assignor": {
			both: func(c *consumer.Config) { c.ServerAssignor = "nosuch" },
			want: sarama.KError(kerr.UnsupportedAssignor.Code),
		},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := embeddedtest.Start(t, embedded.Options{Fake: test.broker}, oneRecord)
			cfg := consumerProtocolConfig(cluster.Addrs())
			if test.both != nil {
				test.both(&cfg)
			}
			if test.first != nil {
				first := cfg
				test.first(&first)
				start(t, "first", first, nil).WaitOwned(1)
			}
			log := apitest.LogTo(&cfg)

			a := start(t, "a", cfg, nil)
			err := a.Result()

			if !errors.Is(err, test.want) {
				t.Errorf("Run = %v, want %v", err, test.want)
			}
			expectCallbacks(a, 0)
			if test.first != nil { // that member might leave, so the join is retried first
				log.HasInOrder(t, `level=WARN msg="group membership has a problem".*retrying`)
			}
		})
	}
}

func TestPartitionsMoveWithoutDescribe(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.ConsumerGroupDescribe}, Err: kerr.GroupAuthorizationFailed, Count: -1,
		})
		a := start(t, "a", consumerProtocolConfig(cluster.Addrs()), nil)
		a.WaitOwned(2)

		b := start(t, "b", consumerProtocolConfig(cluster.Addrs()), nil)
		b.WaitOwned(1)

		b.Sees("a report that hand-over is unavailable", func(e consumer.Event) bool {
			trouble, ok := e.(consumer.GroupTrouble)
			return ok && strings.Contains(trouble.Err.Error(), "without hand-over")
		})
		apitest.OnceEach(t, 10, a, b)
	})
}

// If HandOver.After is longer than the new owner's OnPrepare, the old owner
// keeps processing until OnPrepare has finished.
func TestHandOverAfterCoversPrepare(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		cfg := consumerProtocolConfig(cluster.Addrs())
		cfg.HandOver.After = 5 * time.Second
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)

		cfg, calls := withPrepare(cfg, prepareFor(4*time.Second))
		cfg.Rack = "b" // identifies b's requests
		prefetches := observeFetches(t, cluster, "b")
		b := start(t, "b", cfg, nil)
		calls.await(t, 1, "prepare", "done")
		if prefetches.Hits() == 0 {
			t.Error("the next owner sent no Fetch request, want it to prefetch")
		}

		// The old owner still handles both partitions.
		produceToEach(t, cluster, 2, 1)
		a.WaitRecords(2)

		calls.await(t, 1, "prepare", "done", "assign")
		apitest.OnceEach(t, 2, a, b)
	})
}
