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

// assignedByBroker configures a member of the consumer protocol.
func assignedByBroker(brokers []string) consumer.Config {
	cfg := config(brokers, "g", "orders")
	cfg.GroupProtocol = consumer.GroupProtocolConsumer
	return cfg
}

func TestGroupProtocolRefusesSettings(t *testing.T) {
	for want, set := range map[string]func(*consumer.Config){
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
		"ServerAssignor needs":  func(c *consumer.Config) { c.GroupProtocol, c.ServerAssignor = "", "range" },
	} {
		cfg := assignedByBroker([]string{"127.0.0.1:1"}) // New does not connect
		cfg.Sarama = sarama.NewConfig()
		if _, err := consumer.New(cfg); err != nil {
			t.Fatal(err)
		}
		set(&cfg)
		_, err := consumer.New(cfg)
		if !strings.Contains(fmt.Sprint(err), want) ||
			errors.Is(err, consumer.ErrBrokerAssigns) != strings.HasSuffix(want, "cannot") {
			t.Errorf("New returned %v, want %q", err, want)
		}
	}
}

func TestGroupProtocolRefusesCalls(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		a := start(t, "a", assignedByBroker(startCluster(t, oneRecord).Addrs()), nil)
		a.WaitOwned(1)
		for call, err := range map[string]error{
			"Rejoin": a.Rejoin("asked"), "SetLabels": a.SetLabels(map[string]string{"a": "b"}),
			"SetCapacity": a.SetCapacity(2),
		} {
			if !errors.Is(err, consumer.ErrBrokerAssigns) {
				t.Errorf("%s returned %v", call, err)
			}
		}
		for _, capacity := range []int32{0, 1} {
			if err := a.SetCapacity(capacity); err != nil {
				t.Fatal(err)
			}
			a.WaitOwned(int(capacity))
		}
	})
}

func TestGroupProtocolEndsRun(t *testing.T) {
	for name, test := range map[string]struct {
		fake  []kfake.Opt
		other func(*consumer.Config) // configures a member that joins first
		set   func(*consumer.Config)
		want  error
	}{
		"old broker": {fake: []kfake.Opt{kfake.MaxVersions(kversion.V3_4_0())}, want: consumer.ErrProtocolUnsupported},
		"classic group": {
			other: func(c *consumer.Config) { c.GroupProtocol = consumer.GroupProtocolClassic },
			want:  consumer.ErrConversionRefused, // kfake cannot convert a classic group
		},
		"instance id in use": {
			other: func(*consumer.Config) {}, set: func(c *consumer.Config) { c.InstanceID = "one" },
			want: consumer.ErrFenced,
		},
		"unknown assignor": {
			set:  func(c *consumer.Config) { c.ServerAssignor = "nosuch" },
			want: sarama.KError(kerr.UnsupportedAssignor.Code),
		},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cfg := assignedByBroker(embeddedtest.Start(t, embedded.Options{Fake: test.fake}, oneRecord).Addrs())
			if test.set != nil {
				test.set(&cfg)
			}
			if first := cfg; test.other != nil {
				test.other(&first)
				start(t, "first", first, nil).WaitOwned(1)
			}
			log := apitest.LogTo(&cfg)
			a := start(t, "a", cfg, nil)
			if err := a.Result(); !errors.Is(err, test.want) || len(a.Noted()) > 0 {
				t.Errorf("Run returned %v, after callbacks %q", err, a.Noted())
			}
			if test.other != nil {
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
		a := start(t, "a", assignedByBroker(cluster.Addrs()), nil)
		a.WaitOwned(2)
		b := start(t, "b", assignedByBroker(cluster.Addrs()), nil)
		b.WaitOwned(1)
		b.Sees("the reason", func(e consumer.Event) bool {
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
		cfg := assignedByBroker(cluster.Addrs())
		cfg.HandOver.After = 5 * time.Second
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		cfg, w := warmUpWith(cfg, takes(4*time.Second))
		cfg.Rack = "b"
		prefetches := embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.Fetch}, Observe: true, Count: -1,
			When: func(r kmsg.Request) bool { return r.(*kmsg.FetchRequest).Rack == "b" },
		})
		b := start(t, "b", cfg, nil)
		w.await(t, 1, "prepare", "done")
		if prefetches.Hits() == 0 {
			t.Error("the next owner has not prefetched")
		}
		for p := range int32(2) {
			embeddedtest.Produce(t, cluster, "orders", p, 1)
		}
		a.WaitRecords(2)
		w.await(t, 1, "prepare", "done", "assign")
		apitest.OnceEach(t, 2, a, b)
	})
}
