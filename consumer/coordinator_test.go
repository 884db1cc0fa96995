package consumer_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestCoordinatorLostSaysWhy(t *testing.T) {
	for _, test := range []struct {
		name  string
		fault func(*testing.T, *kfake.Cluster)
		want  string
	}{
		{"silent", func(t *testing.T, c *kfake.Cluster) {
			_, release := hold(c, keyFor(t, kmsg.Heartbeat))
			t.Cleanup(func() { close(release) })
		}, "does not respond"},
		{"moved", func(_ *testing.T, c *kfake.Cluster) {
			c.Fault(kfake.Fault{Keys: heartbeats, Err: kerr.NotCoordinator})
		}, "no longer coordinates"},
		{"broken", func(t *testing.T, c *kfake.Cluster) {
			c.ControlKey(int16(keyFor(t, kmsg.Heartbeat)), func(kmsg.Request) (kmsg.Response, error, bool) {
				return nil, errors.New("hang up"), true
			})
		}, "EOF"},
	} {
		embeddedtest.RunVirtual(t, test.name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.SessionTimeout = 6 * time.Second // the broker's minimum
			a := start(t, "a", cfg, nil)
			a.WaitOwned(1)
			test.fault(t, cluster.Fake())
			a.Sees("why", func(e consumer.Event) bool {
				l, ok := e.(consumer.CoordinatorLost)
				return ok && l.Err != nil && strings.Contains(l.Err.Error(), test.want)
			})
		})
	}
}
