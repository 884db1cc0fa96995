package rebalances

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// produceAll keeps producing to partitions 0 to n-1 until stop is called. The
// stop function returns the number of records per partition.
func produceAll(t *testing.T, cluster *embedded.Cluster, n int32) (stop func() int) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var producing sync.WaitGroup
	sent := 0
	producing.Go(func() {
		for ctx.Err() == nil {
			for p := range n {
				embeddedtest.Produce(t, cluster, "orders", p, 1)
			}
			sent++
			time.Sleep(10 * time.Millisecond)
		}
	})
	var once sync.Once
	stop = func() int {
		once.Do(func() {
			cancel()
			producing.Wait()
		})
		return sent
	}
	t.Cleanup(func() { stop() })
	return stop
}

// While records arrive, partitions move to a joining member and away from a
// closing member. Each record is handled once, in order. The old owner keeps
// processing until the rebalance round that moves the partition.
func TestHandOver(t *testing.T) {
	for _, c := range []struct {
		name string
		set  func(*consumer.Config)
	}{
		{"on", func(*consumer.Config) {}},
		{"off", func(c *consumer.Config) { c.HandOver.Off = true }},
		{"manual commits", func(c *consumer.Config) {
			c.Commits = consumer.CommitManual
			c.Callbacks = callbacks.Funcs{OnRevoke: func(ctx context.Context, r *callbacks.Revocation) error {
				offsets := map[strategy.TopicPartition]callbacks.Offset{}
				for p, next := range r.Positions {
					offsets[p] = callbacks.Offset{Offset: next}
				}
				return r.Commit(ctx, offsets)
			}}
		}},
	} {
		embeddedtest.RunVirtual(t, c.name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.HeartbeatInterval = time.Second // longer than HandOver.After
			c.set(&cfg)
			a := start(t, "a", cfg, nil)
			a.WaitOwned(4)
			stop := produceAll(t, cluster, 4)
			a.WaitRecords(20)
			b := start(t, "b", cfg, nil)
			b.WaitOwned(2)
			b.WaitRecords(20)
			a.Closes()
			b.WaitOwned(4)
			before := len(b.Handled())
			b.WaitRecords(before + 20)
			records := stop()
			apitest.OnceEach(t, records*4, a, b)
			apitest.InOrder(t, a.Handled())
			apitest.InOrder(t, b.Handled())
			if slices.ContainsFunc(append(a.Noted(), b.Noted()...), func(s string) bool { return s[:4] == "lost" }) {
				t.Errorf("something was lost: %q, %q", a.Noted(), b.Noted())
			}
		})
	}
}

// A closing member keeps processing until the rebalance in which other members
// take over its partitions.
func TestCloseHandsOver(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.HandOver.After = 300 * time.Millisecond
		a := start(t, "a", cfg, nil)
		a.WaitOwned(4)
		b := start(t, "b", cfg, nil)
		b.WaitOwned(2)
		c := start(t, "c", cfg, nil)
		c.WaitOwned(1)
		closed := make(chan error, 1)
		go func() { closed <- a.Close() }()
		b.Sees("a round that a has asked for", func(e consumer.Event) bool {
			r, ok := e.(consumer.RebalanceEnded)
			return ok && len(r.Added) == 0 && r.Generation > 3
		})
		embeddedtest.Produce(t, cluster, "orders", 0, 1)
		if err := <-closed; err != nil {
			t.Error(err)
		}
		b.WaitOwned(2)
		c.WaitOwned(2)
		apitest.OnceEach(t, 1, a, b, c)
	})
}

// A member closes while an unresponsive peer blocks the hand-over round.
func TestCloseWithoutTime(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.CloseTimeout = 600 * time.Millisecond
		a := start(t, "a", cfg, nil)
		a.WaitOwned(4)
		slow := cfg
		slow.HeartbeatInterval = 20 * time.Second // so that member b does not notice the rebalance
		b := start(t, "b", slow, nil)
		b.WaitOwned(2)
		a.WaitOwned(2)
		a.Closes()
		if log := a.Noted(); log[len(log)-1][:6] != "revoke" {
			t.Errorf("callbacks %q", log)
		}
	})
}

// One member's slow OnRevoke does not delay partitions that other members give
// up.
func TestHandOverSlowRevoke(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 6})
		cfg := config(cluster.Addrs(), "g", "orders")
		a := start(t, "a", cfg, nil)
		a.WaitOwned(6)
		release := make(chan struct{})
		held := cfg
		held.Callbacks = callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error {
			<-release
			return nil
		}}
		b := start(t, "b", held, nil)
		b.WaitOwned(3)
		c := start(t, "c", cfg, nil)
		c.WaitOwned(1) // member c gets a partition from member a
		if n := len(c.Noted()); n != 1 {
			t.Errorf("the callbacks of c: %q", c.Noted())
		}
		close(release)
		c.WaitOwned(2)
	})
}

// A partition moves to a member that has prefetched it. The old owner may have
// processed many of those records, and the application may set another start
// offset.
func TestReadAhead(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{50}})
		cfg := config(cluster.Addrs(), "g", "orders")
		gate := make(chan struct{})
		a := start(t, "a", cfg, func(ctx context.Context, m *consumer.Message) error {
			if m.Offset < 25 {
				return nil
			}
			select { // handle the rest while the other member prefetches
			case <-gate:
			case <-ctx.Done():
			}
			return ctx.Err()
		})
		a.WaitRecords(50)
		time.AfterFunc(200*time.Millisecond, func() { close(gate) })
		b := start(t, "b", cfg, nil)
		b.WaitOwned(1)
		apitest.OnceEach(t, 100, a, b)

		again := cfg
		again.Group = "h"
		c := start(t, "c", again, nil)
		c.Polls("the commits, from which is read ahead", func() bool {
			s := c.Stats().Partitions
			return len(s) == 2 && s[0].Committed == 50 && s[1].Committed == 50
		})
		again.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			for p := range callbacks.Each(a.Added) {
				a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: 10})
			}
			return nil
		}}
		d := start(t, "d", again, nil)
		d.WaitOwned(1)
		d.WaitRecords(40)
		if got := d.Handled(); got[0][len("orders-0"):] != "@10" {
			t.Errorf("the first record is %s", got[0])
		}
	})
}

// The next owner prefetches from a deleted offset, which the current owner has
// long passed. Even with OutOfRangeLatest, no record may be skipped.
func TestReadAheadOutOfRange(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{50}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.OutOfRange = consumer.OutOfRangeLatest
		cfg.Commits = consumer.CommitManual
		cfg.Callbacks = callbacks.Funcs{OnRevoke: func(ctx context.Context, r *callbacks.Revocation) error {
			offsets := map[strategy.TopicPartition]callbacks.Offset{}
			for p, next := range r.Positions {
				offsets[p] = callbacks.Offset{Offset: next}
			}
			return r.Commit(ctx, offsets)
		}}
		ready, gate := make(chan struct{}, 2), make(chan struct{})
		a := newMember(t, "a", cfg)
		a.StartHandler(func(ctx context.Context, m *consumer.Message) error {
			if m.Offset == 9 {
				if err := m.Commit(ctx); err != nil {
					return err
				}
			}
			if m.Offset == 30 {
				ready <- struct{}{}
				select {
				case <-gate:
				case <-ctx.Done():
				}
			}
			return ctx.Err()
		})
		<-ready
		<-ready
		if err := embeddedtest.Admin(t, cluster).DeleteRecords("orders", map[int32]int64{0: 20, 1: 20}); err != nil {
			t.Fatal(err)
		}
		b := start(t, "b", cfg, nil)
		b.Sees("an offset that is out of range",
			func(e consumer.Event) bool { _, ok := e.(consumer.OffsetOutOfRange); return ok })
		// Wait for the rebalance, so that member a stops after its current record.
		a.Polls("the round", func() bool { return a.Stats().State != "stable" })
		close(gate)
		b.WaitOwned(1)
		apitest.OnceEach(t, 100, a, b)
	})
}

// A member prefetches a partition that is about to move to it. The member then
// drains, which cancels the move and must stop the prefetching.
func TestReadAheadEnds(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.HandOver.After = time.Hour
		a := start(t, "a", cfg, nil)
		a.WaitRecords(10)
		cfg.Sarama = embeddedtest.NewConfig()
		cfg.Sarama.RackID = "of b" // identifies b's requests
		cfg.Sarama.Consumer.MaxWaitTime = 10 * time.Millisecond
		reads := embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Observe: true, Count: -1,
			When: func(r kmsg.Request) bool {
				return r.(*kmsg.FetchRequest).Rack == "of b"
			}})
		b := start(t, "b", cfg, nil)
		b.Polls("reading ahead", func() bool { return reads.Hits() > 0 })
		began, cancel := context.WithCancel(t.Context())
		cancel()
		if err := b.Drain(began); !errors.Is(err, context.Canceled) { // the drain has begun, and waits for a rebalance
			t.Fatal(err)
		}
		start(t, "c", config(cluster.Addrs(), "g", "orders"), nil).WaitOwned(1) // triggers that rebalance
		if err := b.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		b.Polls("the end of reading ahead", func() bool {
			before := reads.Hits()
			time.Sleep(200 * time.Millisecond)
			return reads.Hits() == before
		})
		if log := b.Noted(); len(log) > 0 {
			t.Errorf("callbacks %q", log)
		}
	})
}
