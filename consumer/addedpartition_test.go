package consumer_test

import (
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// A member gives up a new partition that only the leader has seen in the
// brokers' metadata. The member must not report the partition as deleted. If it
// did, it would skip the commit, and applications would drop their stored
// offset.
func TestNewPartitionIsNotDeleted(t *testing.T) {
	for _, how := range []string{"topic grows", "topic is created", "eager rebalance"} {
		embeddedtest.RunVirtual(t, how, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.TopicInterval, cfg.HandOver.Off = 20*time.Millisecond, true
			switch how {
			case "topic is created":
				cfg.Topics = append(cfg.Topics, "new")
			case "eager rebalance":
				cfg.Assignors = []strategy.Assignor{roundrobin.Assignor{}}
			}
			a := start(t, "a", cfg, nil)
			a.WaitOwned(2)
			cfg.TopicInterval = time.Hour
			b := start(t, "b", cfg, nil)
			b.WaitOwned(1)

			var err error
			if how == "topic is created" {
				err = cluster.Create(t.Context(), embedded.Topic{Name: "new", Partitions: 2})
			} else {
				err = embeddedtest.Admin(t, cluster).CreatePartitions("orders", 4, nil, false)
			}
			if err != nil {
				t.Fatal(err)
			}
			b.WaitOwned(2)
			if how == "eager rebalance" {
				a.closes()
				b.WaitOwned(4)
			}
			b.closes()
			if log := strings.Join(b.Noted(), "; "); strings.Contains(log, "lost") {
				t.Errorf("callbacks: %s", log)
			}
		})
	}
}
