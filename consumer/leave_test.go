package consumer_test

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Static and dynamic members close with each LeaveOnClose value. A member that
// stays keeps its partitions until its session expires. Processed records are
// always committed.
func TestLeaveOnClose(t *testing.T) {
	for name, test := range map[string]struct {
		instance string
		leave    consumer.LeaveOnClose
		stays    bool
	}{
		"dynamic":         {"", consumer.LeaveByKind, false},
		"dynamic, leaves": {"", consumer.LeaveAlways, false},
		"dynamic, stays":  {"", consumer.LeaveNever, true},
		"static":          {"i", consumer.LeaveByKind, true},
		"static, leaves":  {"i", consumer.LeaveAlways, false},
		"static, stays":   {"i", consumer.LeaveNever, true},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
			cfg := config(cluster.Addrs(), "g", "orders")
			b := start(t, "b", cfg, nil)
			b.WaitOwned(2)
			cfg.InstanceID = test.instance
			cfg.LeaveOnClose = test.leave
			cfg.SessionTimeout = 8 * time.Second
			a := start(t, "a", cfg, nil)
			a.WaitOwned(1)
			b.WaitOwned(1)
			a.closes()
			admin := embeddedtest.Admin(t, cluster)
			groups, err := admin.DescribeConsumerGroups([]string{"g"})
			if err != nil {
				t.Fatal(err)
			}
			members := 1
			if test.stays {
				members = 2
			}
			if n := len(groups[0].Members); n != members {
				t.Errorf("the group has %d members, want %d", n, members)
			}
			b.WaitOwned(2)
			b.Mu.Lock()
			defer b.Mu.Unlock()
			if _, ok := b.Marks["lost(expired) orders-0"]; ok {
				t.Error("the other one has lost something")
			}
		})
	}
}
