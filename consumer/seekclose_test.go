package consumer_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

func TestSeekOutlivesClose(t *testing.T) {
	at := strategy.TopicPartition{Topic: "orders"}
	for name, c := range map[string]struct {
		to   callbacks.Start
		want int64
	}{
		"earliest": {callbacks.Start{From: callbacks.FromEarliest}, 0},
		"latest":   {callbacks.Start{From: callbacks.FromLatest}, 15},
		"time":     {callbacks.Start{From: callbacks.FromTimestamp, Time: time.UnixMilli(1)}, 0},
		"offset":   {callbacks.Start{From: callbacks.FromOffset, Offset: 3}, 3},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
			cfg := config(cluster.Addrs(), "g", "orders")
			m := start(t, "a", cfg, nil)
			m.WaitRecords(10)
			if err := errors.Join(m.Pause(at), cluster.Produce(t.Context(), "orders", 0, 5),
				m.Seek(at, c.to)); err != nil {
				t.Fatal(err)
			}
			m.closes()
			if got := saramaHandlerStart(t, cluster, 0); got != c.want {
				t.Errorf("committed %d, want %d", got, c.want)
			}
		})
		embeddedtest.RunVirtual(t, name+" in OnAssign", func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{15}})
			cfg := config(cluster.Addrs(), "g", "orders")
			var m *member
			cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
				return errors.Join(m.Pause(at), m.Seek(at, c.to), m.Close())
			}}
			m = newMember(t, "a", cfg)
			m.run(nil)
			if err := m.Result(); err != nil {
				t.Error(err)
			}
			if got := saramaHandlerStart(t, cluster, 0); got != c.want {
				t.Errorf("committed %d, want %d", got, c.want)
			}
		})
	}
}

func TestCloseReportsASeekThatIsLost(t *testing.T) {
	for key, err := range map[kmsg.Key]*kerr.Error{
		kmsg.ListOffsets: kerr.LeaderNotAvailable, kmsg.OffsetCommit: kerr.TopicAuthorizationFailed,
	} {
		embeddedtest.RunVirtual(t, key.Name(), func(t *testing.T) {
			loseSeek(t, kfake.Fault{Keys: []kmsg.Key{key}, Err: err, Count: -1})
		})
	}
}

func loseSeek(t *testing.T, fault kfake.Fault) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.CloseTimeout = 2 * time.Second
	m := start(t, "a", cfg, nil)
	m.WaitRecords(10)
	cluster.Fake().Fault(fault)
	if err := m.Seek(strategy.TopicPartition{Topic: "orders"},
		callbacks.Start{From: callbacks.FromEarliest}); err != nil {
		t.Fatal(err)
	}
	if err := m.close(); err == nil || !strings.Contains(err.Error(), "orders-0") ||
		!strings.Contains(err.Error(), "Seek") {
		t.Errorf("Close returned %v", err)
	}
}
