package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// readAhead makes a polling member with all records prefetched, so that polls
// do not depend on timing.
func readAhead(t *testing.T, cluster *embedded.Cluster, cfg consumer.Config, total int64) *member {
	t.Helper()
	var m *member
	inner := cfg.Callbacks
	if inner == nil {
		inner = callbacks.Funcs{}
	}
	var all []strategy.TopicPartition
	cfg.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
		all = slices.Collect(callbacks.Each(a.Added))
		return errors.Join(m.Pause(all...), inner.Assigned(ctx, a))
	}, OnRevoke: inner.Revoked, OnLost: inner.Lost}
	m = newMember(t, "a", cfg)
	t.Cleanup(func() {
		m.GiveBack() // otherwise Close waits for the held records
		_ = m.Close()
	})
	if _, err := m.Poll(apitest.Cancelled(), 1); !errors.Is(err, context.Canceled) {
		t.Fatalf("the first poll returned %v", err)
	}
	m.Polls("everything to be read ahead", func() bool {
		have := int64(0)
		for _, s := range m.Stats().Partitions {
			have += s.End
			if s.Buffered == 0 && s.End > 0 || s.End < 0 {
				return false
			}
		}
		return have == total
	})
	if batches, err := m.Poll(apitest.Cancelled(), 100); err == nil || len(batches) > 0 {
		t.Fatalf("a poll of what is paused returned %d batches and %v", len(batches), err)
	}
	if err := m.Resume(all...); err != nil {
		t.Fatal(err)
	}
	synctest.Wait() // until the workers have offered what was read
	return m
}

func TestPoll(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{100}})
		a := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
		for len(a.Handled()) < 300 {
			n := 0
			for _, b := range a.PollOnce(70) {
				n += len(b.Messages)
			}
			if n > 70 {
				t.Errorf("a poll of 70 records returned %d", n)
			}
		}
		apitest.InOrder(t, a.Handled())
		if err := a.Ready(); err != nil {
			t.Error(err)
		}
		if _, err := a.Poll(apitest.Cancelled(), 1); !errors.Is(err, context.Canceled) {
			t.Errorf("a poll when nothing is there: %v", err)
		}
		if err := a.Run(t.Context(), func(context.Context, *consumer.Message) error { return nil }); !errors.Is(err, consumer.ErrRan) {
			t.Errorf("a run after polls: %v", err)
		}
		if _, err := a.Poll(t.Context(), 0); err == nil {
			t.Error("a poll of no records")
		}
		a.ClosePolled()
		if _, err := a.Poll(t.Context(), 1); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("a poll after the end: %v", err)
		}
		want := []string{"assign orders-0 orders-1 orders-2", "revoke orders-0 orders-1 orders-2"}
		if got := a.Noted(); !slices.Equal(got, want) {
			t.Errorf("callbacks %q, want %q", got, want)
		}

		// Everything was committed, so the next member gets only new records.
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.WaitOwned(3)
		if _, err := b.Poll(t.Context(), 1); !errors.Is(err, consumer.ErrRan) {
			t.Errorf("a poll beside Run: %v", err)
		}
		embeddedtest.Produce(t, cluster, "orders", 1, 1)
		b.WaitRecords(1)
		if got := b.Handled(); !slices.Equal(got, []string{"orders-1@100"}) {
			t.Errorf("handled %q", got)
		}
		never := newMember(t, "never", config(cluster.Addrs(), "g", "orders"))
		_ = never.Close()
		if _, err := never.Poll(t.Context(), 1); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("a poll after Close: %v", err)
		}
	})
}

// With a cancelled context, every Poll still returns prefetched records, even
// if each arrived in its own batch.
func TestPollWithoutWaiting(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		for range 50 {
			embeddedtest.Produce(t, cluster, "orders", 0, 1)
		}
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Sarama = embeddedtest.NewConfig()
		cfg.Sarama.Consumer.Fetch.Default = 1
		var all atomic.Bool // set by a fetch at the log's end, which shows that all records have arrived
		cluster.Fake().ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
			cluster.Fake().KeepControl()
			for _, topic := range r.(*kmsg.FetchRequest).Topics {
				for _, p := range topic.Partitions {
					if p.FetchOffset == 50 {
						all.Store(true)
					}
				}
			}
			return nil, nil, false
		})
		m := readAhead(t, cluster, cfg, 50)
		m.Polls("all of it", all.Load)
		ctx := t.Context() // the first poll after a pause may have to wait
		for i := range 50 {
			batches, err := m.Poll(ctx, 1)
			ctx = apitest.Cancelled()
			if err != nil || len(batches) != 1 || batches[0].Messages[0].Offset != int64(i) {
				t.Fatalf("poll %d returned %d batches and %v", i, len(batches), err)
			}
		}
		m.GiveBack()
		m.ClosePolled()
		apitest.ExpectNextMemberBegins(t, cluster, "orders-0@49")
	})
}

// Large and small partitions share the limit of one Poll.
func TestPollIsFair(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{100, 0, 3, 100}})
		counts := func(batches []*consumer.Batch) map[int32]int {
			got := map[int32]int{}
			for _, b := range batches {
				got[b.Partition] += len(b.Messages)
			}
			return got
		}
		m := readAhead(t, cluster, config(cluster.Addrs(), "g", "orders"), 203)
		got := counts(m.PollOnce(30))
		if got[2] != 3 || got[0]+got[3] != 27 || max(got[0], got[3]) > 14 {
			t.Errorf("a poll of 30 records returned, by partition, %v", got)
		}
		one, two := m.PollOnce(1)[0], m.PollOnce(1)[0]
		if one.Partition == two.Partition {
			t.Errorf("two polls of a record are both of partition %d", one.Partition)
		}
		if got := counts(m.PollOnce(1000)); got[0]+got[3] != 200-29 {
			t.Errorf("a poll of 1000 records returned, by partition, %v", got)
		}
		apitest.InOrder(t, m.Handled())
	})
}

// GiveBack makes Poll return unprocessed records again.
func TestGiveBack(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		m := readAhead(t, cluster, config(cluster.Addrs(), "g", "orders"), 10)
		offsets := func(most int) (list []int64) {
			for _, r := range m.PollOnce(most)[0].Messages {
				list = append(list, r.Offset)
			}
			return list
		}
		for _, step := range []struct {
			max  int
			want []int64
			back bool
		}{
			// Poll returns the records from GiveBack in a separate batch.
			{4, []int64{0, 1, 2, 3}, true}, {2, []int64{0, 1}, true}, {3, []int64{0, 1, 2}, false}, {9, []int64{3}, false},
			{9, []int64{4, 5, 6, 7, 8, 9}, true}, {5, []int64{4, 5, 6, 7, 8}, false}, {1, []int64{9}, true},
		} {
			if got := offsets(step.max); !slices.Equal(got, step.want) {
				t.Errorf("a poll returned %v; want %v", got, step.want)
			}
			if p, err := m.Position(at(0)); err != nil || p != step.want[len(step.want)-1]+1 {
				t.Errorf("the position is %d (%v) with %v in hand", p, err, step.want)
			}
			if step.back {
				m.GiveBack()
			} else {
				m.Processed()
			}
			if lag, known := m.Lag(at(0)); !known || !step.back && lag != 10-(step.want[len(step.want)-1]+1) || step.back && lag != 10-step.want[0] {
				t.Errorf("the lag is %d (%v) after %v", lag, known, step)
			}
		}
		m.ClosePolled()
		apitest.ExpectNextMemberBegins(t, cluster, "orders-0@9")
	})
}

// A partition moves while its records are held. OnRevoke waits for the next
// Poll, and no record is lost or repeated.
func TestRevokeWaitsForPoll(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{10}})
		m := readAhead(t, cluster, config(cluster.Addrs(), "g", "orders"), 20)
		m.PollOnce(4)
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.Sees("a rebalance", func(e consumer.Event) bool { _, ok := e.(consumer.RebalanceEnded); return ok })
		time.Sleep(100 * time.Millisecond) // time for OnRevoke to run too early
		if got := m.Noted(); len(got) != 1 {
			t.Errorf("callbacks while records are in hand: %q", got)
		}
		m.Processed()
		b.WaitOwned(1)
		b.WaitRecords(8)
		for len(m.Handled()) < 12 {
			m.PollOnce(100)
		}
		apitest.OnceEach(t, 20, m, b)
		m.Processed()
		m.ClosePolled()
	})
}

// A member that does not poll during a revocation reports PollerSlow and loses
// the partition. It becomes ready again once it polls.
func TestSlowPoll(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RevokeTimeout, cfg.RebalanceTimeout = 50*time.Millisecond, 10*time.Second
		m := readAhead(t, cluster, cfg, 10)
		batch := m.PollOnce(4)[0]
		go func() { _ = m.Drain(context.WithoutCancel(t.Context())) }()
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.WaitRecords(10) // the new owner gets all records, including the four already polled
		m.Sees("that the poll is slow", func(e consumer.Event) bool {
			s, ok := e.(consumer.PollerSlow)
			return ok && s.Partition == at(0) && s.Offset == 0 && s.After >= cfg.RevokeTimeout && s.Held >= s.After
		})
		m.Wait("the loss", func() bool { return slices.Contains(m.Log, "lost(undrained) orders-0") })
		if err := batch.Commit(t.Context()); !errors.Is(err, consumer.ErrNotOwned) {
			t.Errorf("a commit of what is lost: %v", err)
		}
		if err := m.Ready(); err == nil || !strings.Contains(err.Error(), "orders-0 wait for the next Poll") {
			t.Errorf("ready: %v", err)
		}
		if _, err := m.Poll(apitest.Cancelled(), 10); !errors.Is(err, context.Canceled) {
			t.Errorf("a poll returned %v", err)
		}
		m.Sees("the return", func(e consumer.Event) bool { _, ok := e.(consumer.HandlerReturned); return ok })
		m.BecomesReady()
		m.ClosePolled()
	})
}

// The application stops polling twice: first while records wait to be polled,
// and then while it holds polled records.
func TestNobodyPolls(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.StuckAfter = 100 * time.Millisecond
		m := readAhead(t, cluster, cfg, 20)
		stuck := func(n int, offset int64) {
			t.Helper()
			m.Wait(fmt.Sprintf("%d reports from offset %d on", n, offset), func() bool {
				count := 0
				for _, e := range m.Events {
					if s, ok := e.(consumer.HandlerStuck); ok && !s.Lost && s.Err.Offset == offset && s.Err.For >= cfg.StuckAfter && strings.Contains(s.Err.Error(), "Poll") {
						count++
					}
				}
				return count >= n
			})
			if err := m.Ready(); err == nil || !strings.Contains(err.Error(), "wait for the next Poll") {
				t.Errorf("ready: %v", err)
			}
		}
		stuck(2, 0) // records are waiting
		m.PollOnce(2)
		m.PollOnce(2)
		stuck(2, 1) // records are held
		m.PollOnce(100)
		m.Processed()
		m.BecomesReady() // no records are waiting, so the member is ready without a Poll
		m.ClosePolled()
	})
}

// LeaveWhenStuck stops a consumer that is not polled.
func TestLeaveWhenNobodyPolls(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.StuckAfter = 50 * time.Millisecond
		cfg.RevokeTimeout = 50 * time.Millisecond
		cfg.LeaveWhenStuck = true
		m := readAhead(t, cluster, cfg, 10)
		m.PollOnce(2)
		m.Polls("the end", func() bool { return errors.Is(m.Ready(), consumer.ErrNotRunning) })
		var stuck *consumer.StuckError
		if _, err := m.Poll(t.Context(), 1); !errors.Is(err, consumer.ErrNotRunning) || !errors.As(err, &stuck) {
			t.Errorf("a poll returned %v", err)
		}
		apitest.ExpectNextMemberBegins(t, cluster, "orders-0@0")
	})
}

func TestTwoPolls(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		m := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
		m.PollLoop(1)
		m.WaitOwned(1)
		if _, err := m.Poll(t.Context(), 1); !errors.Is(err, consumer.ErrPolling) {
			t.Errorf("a second poll returned %v", err)
		}
		m.Processed() // has no effect while a Poll is running
		embeddedtest.Produce(t, cluster, "orders", 0, 3)
		m.WaitRecords(3)
		m.Stop()
		if err := m.Result(); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("the poll ended with %v", err)
		}
		nextIsNone(t, cluster)
	})
}

// nextIsNone checks that the next member of group g gets no old record.
func nextIsNone(t *testing.T, cluster *embedded.Cluster) {
	t.Helper()
	embeddedtest.Produce(t, cluster, "orders", 0, 1)
	next := start(t, "next", config(cluster.Addrs(), "g", "orders"), nil)
	next.WaitRecords(1)
	if s := next.Stats().Partitions; next.Handled()[0] != fmt.Sprintf("orders-0@%d", s[0].End-1) {
		t.Errorf("the next member begins with %s", next.Handled()[0])
	}
}

// The application never releases its records. Close still returns without
// leaks, and the next owner gets the records.
func TestCloseWithRecordsInHand(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.CloseTimeout = 4 * time.Second // the application gets half of this time to release its records
		m := readAhead(t, cluster, cfg, 10)
		m.PollOnce(4)
		if err := m.Close(); !errors.Is(err, consumer.ErrUnclean) || !strings.Contains(err.Error(), "GiveBack") {
			t.Errorf("Close returned %v", err)
		}
		m.Sees("that the poll is slow", func(e consumer.Event) bool { _, ok := e.(consumer.PollerSlow); return ok })
		m.Processed() // has no effect after Close
		if _, err := m.Poll(t.Context(), 1); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("a poll returned %v", err)
		}
		apitest.ExpectNextMemberBegins(t, cluster, "orders-0@0")
	})
}

// Poll returns the error that stopped the consumer, such as a callback's panic
// or unreachable brokers.
func TestPollOfWhatFails(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error { panic("no") }}
		m := newMember(t, "a", cfg)
		var panicked *strategy.PanicError
		for range 2 {
			if _, err := m.Poll(t.Context(), 1); !errors.Is(err, consumer.ErrNotRunning) || !errors.As(err, &panicked) {
				t.Errorf("a poll returned %v", err)
			}
		}
		if err := m.Close(); !errors.As(err, &panicked) {
			t.Errorf("Close returned %v", err)
		}
		away := newMember(t, "away", config([]string{embeddedtest.Nobody(t)}, "g", "orders"))
		if _, err := away.Poll(t.Context(), 1); !errors.Is(err, consumer.ErrNotRunning) || !strings.Contains(err.Error(), "brokers") {
			t.Errorf("a poll returned %v", err)
		}
	})
}
