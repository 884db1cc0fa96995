package delivery

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// refused checks the error for a partition that the member does not own.
func refused(t *testing.T, what string, err error) {
	t.Helper()
	var p *callbacks.PartitionError
	if !errors.Is(err, consumer.ErrNotOwned) || !errors.As(err, &p) || p.Partition.Topic != "orders" {
		t.Errorf("%s of what is not owned: %v", what, err)
	}
}

func TestPause(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{10}})
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitRecords(20)
		refused(t, "a pause", a.Pause(at(0), at(7)))
		embeddedtest.Produce(t, cluster, "orders", 0, 10) // these records arrive, because the failed call paused nothing
		a.WaitRecords(30)
		for range 2 {
			if err := a.Pause(at(0)); err != nil {
				t.Fatal(err)
			}
		}
		for range 10 {
			embeddedtest.Produce(t, cluster, "orders", 0, 1)
			embeddedtest.Produce(t, cluster, "orders", 1, 1)
		}
		a.WaitRecords(40)
		a.Polls("what is paused to be read ahead", func() bool { lag, known := a.Lag(at(0)); return known && lag == 10 })
		if got := a.Handled(); len(got) != 40 || slices.Contains(got, "orders-0@20") {
			t.Errorf("%d records were handled", len(got))
		}
		if err := a.Ready(); err != nil {
			t.Error(err)
		}
		if p, err := a.Position(at(0)); p != 20 || err != nil {
			t.Errorf("the position of what is paused is %d: %v", p, err)
		}
		if err := a.Rejoin("to see that the pause stays"); err != nil {
			t.Fatal(err)
		}
		n := 0
		a.Sees("another rebalance", func(e consumer.Event) bool {
			if _, ok := e.(consumer.RebalanceEnded); ok {
				n++
			}
			return n > 1
		})
		time.Sleep(50 * time.Millisecond) // time for the pause to be dropped by mistake
		if got := a.Handled(); len(got) != 40 {
			t.Errorf("%d records were handled", len(got))
		}
		if err := a.Resume(at(0), at(1)); err != nil {
			t.Fatal(err)
		}
		a.WaitRecords(50)
		apitest.InOrder(t, a.Handled())
		if err := a.Pause(at(0), at(1)); err != nil { // a pause must not block shutdown
			t.Error(err)
		}
		a.Closes()
		if err := a.Pause(at(0)); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("a pause after the end: %v", err)
		}
	})
}

// TestPauseBetweenRecords pauses while one record is in flight and more are
// prefetched.
func TestPauseBetweenRecords(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		entered, release := make(chan struct{}), make(chan struct{})
		var fails atomic.Bool
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.StuckAfter = 100 * time.Millisecond
		cfg.Failure = consumer.FailurePolicy{Retries: -1, Backoff: time.Millisecond, MaxBackoff: time.Millisecond}
		a := start(t, "a", cfg, func(_ context.Context, m *consumer.Message) error {
			if m.Offset == 2 && fails.CompareAndSwap(false, true) {
				close(entered)
				<-release
				return errors.New("not yet")
			}
			return nil
		})
		<-entered
		if err := a.Pause(at(0)); err != nil {
			t.Fatal(err)
		}
		close(release)
		a.Sees("the failure", func(e consumer.Event) bool { _, ok := e.(consumer.HandlerFailed); return ok })
		time.Sleep(2 * cfg.StuckAfter) // time for a wrong retry or a false HandlerStuck
		if got := a.Handled(); len(got) != 2 {
			t.Errorf("handled %q", got)
		}
		a.BecomesReady()
		if err := a.Resume(at(0)); err != nil {
			t.Fatal(err)
		}
		a.WaitRecords(10)
		apitest.InOrder(t, a.Handled())
	})
}

// A paused partition moves away and comes back.
func TestPauseEndsWithThePartition(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitRecords(1)
		if err := a.Pause(at(0)); err != nil {
			t.Fatal(err)
		}
		b := start(t, "b", config(cluster.Addrs(), "g", "orders"), nil)
		b.Sees("a rebalance", func(e consumer.Event) bool { _, ok := e.(consumer.RebalanceEnded); return ok })
		go func() { _ = a.Drain(context.WithoutCancel(t.Context())) }()
		b.WaitOwned(1)
		a.WaitOwned(0)
		refused(t, "a pause", a.Pause(at(0)))
		c := start(t, "c", config(cluster.Addrs(), "g", "orders"), nil)
		b.Closes()
		c.WaitOwned(1)
		embeddedtest.Produce(t, cluster, "orders", 0, 1)
		c.WaitRecords(1)
	})
}

// A partition that OnAssign pauses delivers no record until Resume.
func TestPauseInOnAssign(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		var a *member
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error { return a.Pause(at(1)) }}
		a = newMember(t, "a", cfg)
		a.StartHandler(nil)
		a.WaitRecords(5)
		a.Polls("it to be read ahead", func() bool { lag, known := a.Lag(at(1)); return known && lag == 5 })
		if got := a.Handled(); len(got) != 5 || slices.Contains(got, "orders-1@0") {
			t.Errorf("handled %q", got)
		}
		if err := a.Resume(at(1)); err != nil {
			t.Fatal(err)
		}
		a.WaitRecords(10)
	})
}

// A seeker receives records through one of the delivery APIs.
type seeker struct {
	way string
	run func(m *member)
}

func seekers() []seeker {
	return []seeker{
		{"Run", func(m *member) { m.StartHandler(nil) }},
		{"RunBatches", func(m *member) {
			m.Go(func(ctx context.Context) error {
				return m.RunBatches(ctx, func(_ context.Context, b *consumer.Batch) error {
					m.NoteBatches([]*consumer.Batch{b})
					return nil
				})
			})
			m.T.Cleanup(func() { _ = m.Close() })
		}},
		{"Poll", func(m *member) { m.PollLoop(3) }},
	}
}

// TestSeek seeks to each kind of position, and reads on from there.
func TestSeek(t *testing.T) {
	for _, s := range seekers() {
		embeddedtest.RunVirtual(t, s.way, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
			a := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
			s.run(a)
			want := 10
			a.WaitRecords(want)
			for _, c := range []struct {
				to    callbacks.Start
				first int64
				more  int // records that are produced afterwards
			}{
				{to: apitest.FromOffset(7), first: 7},
				{to: callbacks.Start{From: callbacks.FromEarliest}, first: 0},
				{to: callbacks.Start{From: callbacks.FromTimestamp, Time: time.Unix(1, 0)}, first: 0},
				{to: callbacks.Start{From: callbacks.FromLatest}, first: 10, more: 5},
				{to: apitest.FromOffset(0), first: 0},
			} {
				if err := a.Seek(at(0), c.to); err != nil {
					t.Fatal(err)
				}
				if c.more > 0 {
					a.Polls("the position", func() bool { p, err := a.Position(at(0)); return err == nil && p == c.first })
					embeddedtest.Produce(t, cluster, "orders", 0, c.more)
				}
				before := want
				for want += 10 - int(c.first); c.first == 10 && want < before+c.more; want++ {
				}
				if c.to == apitest.FromOffset(0) {
					want += 5
				}
				a.WaitRecords(want)
				if got := a.Handled()[before]; got != fmt.Sprintf("orders-0@%d", c.first) {
					t.Errorf("from %v it goes on with %s", c.to, got)
				}
				apitest.InOrder(t, a.Handled()[before:])
			}
			if p, err := a.Position(at(0)); err != nil || p != 15 {
				t.Errorf("the position is %d (%v)", p, err)
			}
			if err := a.Close(); err != nil {
				t.Error(err)
			}
			nextIsNone(t, cluster)
		})
	}
}

func TestSeekIsRefused(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		a := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
		if err := a.Seek(at(0), apitest.FromOffset(0)); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("a seek before Run: %v", err)
		}
		if lag, known := a.Lag(at(0)); lag != 0 || known {
			t.Errorf("a lag before Run: %d", lag)
		}
		a.StartHandler(nil)
		a.WaitOwned(1)
		refused(t, "a seek", a.Seek(at(1), apitest.FromOffset(0)))
		_, err := a.Position(at(1))
		refused(t, "the position", err)
		refused(t, "a resume", a.Resume(at(1)))
		if lag, known := a.Lag(at(1)); lag != 0 || known {
			t.Errorf("the lag of what is not owned: %d", lag)
		}
		for _, to := range []callbacks.Start{{}, apitest.FromOffset(-1), {From: callbacks.FromEarliest, Offset: 1}, {From: 77}} {
			if err := a.Seek(at(0), to); err == nil {
				t.Errorf("a seek to %v", to)
			}
		}
		s := apitest.NewSarama(t, "s", config(cluster.Addrs(), "other", "orders"))
		s.StartSarama()
		s.WaitOwned(1)
		if err := s.Seek(at(0), apitest.FromOffset(0)); err == nil || !strings.Contains(err.Error(), "ResetOffset") {
			t.Errorf("a seek beside a handler of Sarama's: %v", err)
		}
	})
}

// A handler seeks back once. The record in flight is finished, and prefetched
// records are discarded.
func TestSeekInHandler(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		var once atomic.Bool
		a := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
		a.StartHandler(func(_ context.Context, m *consumer.Message) error {
			if m.Offset == 5 && once.CompareAndSwap(false, true) {
				if p, err := a.Position(at(0)); p != 6 || err != nil {
					t.Errorf("the position in the handler is %d (%v)", p, err)
				}
				if err := a.Seek(at(0), apitest.FromOffset(2)); err != nil {
					t.Error(err)
				}
				if p, err := a.Position(at(0)); p != 2 || err != nil {
					t.Errorf("the position after the seek is %d (%v)", p, err)
				}
			}
			return nil
		})
		a.WaitRecords(6 + 8)
		if got := a.Handled(); got[5] != "orders-0@5" || got[6] != "orders-0@2" {
			t.Errorf("handled %q", got)
		}
		a.Closes()
		nextIsNone(t, cluster)
	})
}

// Seeking past a failing record ends its retries.
func TestSeekEndsRetries(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Failure = consumer.FailurePolicy{Retries: -1, Backoff: time.Hour, MaxBackoff: time.Hour}
		a := start(t, "a", cfg, func(_ context.Context, m *consumer.Message) error {
			if m.Offset == 3 {
				return errors.New("poison")
			}
			return nil
		})
		a.Sees("the failure", func(e consumer.Event) bool { _, ok := e.(consumer.HandlerFailed); return ok })
		if err := a.Seek(at(0), apitest.FromOffset(4)); err != nil {
			t.Fatal(err)
		}
		a.WaitRecords(9)
		a.Closes()
		nextIsNone(t, cluster)
	})
}

// A Seek in OnAssign sets the start offset, and overrides SetStart.
func TestSeekInOnAssign(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		waitRecordsAndClose(start(t, "before", config(cluster.Addrs(), "g", "orders"), nil), 10)
		cfg := config(cluster.Addrs(), "g", "orders")
		var a *member
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, as *callbacks.Assignment) error {
			err := errors.Join(as.SetStart(at(0), apitest.FromOffset(1)), a.Commit(ctx, map[strategy.TopicPartition]callbacks.Offset{at(0): {Offset: 10}}), a.Seek(at(0), apitest.FromOffset(4)))
			if p, positionErr := a.Position(at(0)); p != 4 || positionErr != nil {
				t.Errorf("the position in OnAssign is %d (%v)", p, positionErr)
			}
			return errors.Join(err, a.Pause(at(0)))
		}}
		a = newMember(t, "a", cfg)
		a.StartHandler(nil)
		a.WaitOwned(1)
		a.Polls("the new place to be committed", func() bool { s := a.Stats().Partitions; return len(s) == 1 && s[0].Committed == 4 })
		a.Closes()
		apitest.ExpectNextMemberBegins(t, cluster, "orders-0@4")
	})
}

func waitRecordsAndClose(m *member, n int) {
	m.T.Helper()
	m.WaitRecords(n)
	m.Closes()
}

// The member seeks back and delivers nothing more. The next owner resumes at
// the seek's target, although a higher offset had been committed.
func TestSeekBackIsCommitted(t *testing.T) {
	for _, s := range seekers() {
		embeddedtest.RunVirtual(t, s.way, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
			a := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
			s.run(a)
			a.WaitRecords(10)
			a.Polls("it to be committed", func() bool { return a.Stats().Partitions[0].Committed == 10 })
			if err := errors.Join(a.Pause(at(0)), a.Seek(at(0), apitest.FromOffset(3))); err != nil {
				t.Fatal(err)
			}
			a.Polls("the new place to be committed", func() bool { return a.Stats().Partitions[0].Committed == 3 })
			if err := a.Seek(at(0), apitest.FromOffset(2)); err != nil {
				t.Fatal(err)
			}
			if err := a.Close(); err != nil {
				t.Error(err)
			}
			apitest.ExpectNextMemberBegins(t, cluster, "orders-0@2")
		})
	}
}

// TestSeekOvertakesCommits seeks back while one higher commit is in flight and
// another is queued.
func TestSeekOvertakesCommits(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		committing, release := apitest.Hold(cluster.Fake(), kmsg.OffsetCommit)
		m := readAhead(t, cluster, config(cluster.Addrs(), "g", "orders"), 10)
		m.PollOnce(5)
		m.Processed()
		<-committing
		m.PollOnce(5)
		m.Processed()
		asked := make(chan error, 1)
		m.CommitAsync(map[strategy.TopicPartition]callbacks.Offset{at(0): {Offset: 9}}, func(err error) { asked <- err })
		if err := errors.Join(m.Pause(at(0)), m.Seek(at(0), apitest.FromOffset(3))); err != nil {
			t.Fatal(err)
		}
		close(release)
		// The commit of offset 9 is either stored before the seek's position is
		// committed, or rejected.
		if err := <-asked; err != nil && !strings.Contains(err.Error(), consumer.ErrSought.Error()) {
			t.Error(err)
		}
		m.Polls("the new place to be committed", func() bool { return m.Stats().Partitions[0].Committed == 3 })
		m.ClosePolled()
		apitest.ExpectNextMemberBegins(t, cluster, "orders-0@3")
	})
}

// Committing a message from before a seek fails. Committing one from after the
// seek succeeds.
func TestSeekAndManualCommits(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		m := readAhead(t, cluster, cfg, 10)
		before := m.PollOnce(10)[0]
		if err := before.Commit(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := m.Seek(at(0), apitest.FromOffset(3)); err != nil {
			t.Fatal(err)
		}
		var failed *callbacks.CommitError
		if err := before.Commit(t.Context()); !errors.As(err, &failed) || !errors.Is(failed.Failed[at(0)], consumer.ErrSought) {
			t.Errorf("a commit of what is before the seek: %v", err)
		}
		after := m.PollOnce(2)[0]
		if after.Messages[0].Offset != 3 {
			t.Errorf("after the seek comes offset %d", after.Messages[0].Offset)
		}
		if err := after.Commit(t.Context()); err != nil {
			t.Error(err)
		}
		if s := m.Stats().Partitions[0]; s.Committed != 5 {
			t.Errorf("%d is committed", s.Committed)
		}
		// This commit has no effect. Only the first commit after a seek may lower
		// the offset.
		if err := after.Messages[0].Commit(t.Context()); err != nil {
			t.Error(err)
		}
		m.GiveBack()
		m.ClosePolled()
		apitest.ExpectNextMemberBegins(t, cluster, "orders-0@5")
	})
}

// TestPauseSarama pauses a handler that was written for Sarama.
func TestPauseSarama(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Sarama = embeddedtest.NewConfig()
		s := apitest.NewSarama(t, "a", cfg)
		s.StartSarama()
		s.WaitRecords(5)
		if err := s.Pause(at(0)); err != nil {
			t.Fatal(err)
		}
		embeddedtest.Produce(t, cluster, "orders", 0, 5)
		s.Polls("it to be read ahead", func() bool { return s.Stats().Partitions[0].End == 10 })
		time.Sleep(50 * time.Millisecond) // time for a record to be delivered by mistake
		if got := s.Handled(); len(got) != 5 {
			t.Errorf("handled %q", got)
		}
		if err := s.Resume(at(0)); err != nil {
			t.Fatal(err)
		}
		s.WaitRecords(10)
		apitest.InOrder(t, s.Handled())
	})
}

// A loopStop blocks the event loop at the first log line that contains a text.
type loopStop struct {
	text            string
	stopped, goesOn chan struct{}
	once            sync.Once
}

func newLoopStop(text string) *loopStop {
	return &loopStop{text: text, stopped: make(chan struct{}), goesOn: make(chan struct{})}
}

func (l *loopStop) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(l.text)) {
		l.once.Do(func() {
			close(l.stopped)
			<-l.goesOn
		})
	}
	return len(line), nil
}

// Run's context ends while a partition is paused, and the event loop is slow to
// notice. Unhandled records, including one that awaits a retry, must not count
// as processed.
func TestPausedAtTheEnd(t *testing.T) {
	fails := errors.New("not yet")
	for _, test := range []struct {
		way    string
		result error
		next   int64
	}{{"Run", nil, 1}, {"RunBatches", nil, 400}, {"Run", fails, 0}, {"RunBatches", fails, 0}} {
		embeddedtest.RunVirtual(t, fmt.Sprintf("%s, %v", test.way, test.result), func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{500}})
			loop := newLoopStop("to stop it there")
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.Logger = slog.New(slog.NewTextHandler(loop, nil))
			cfg.Failure = consumer.FailurePolicy{Retries: -1, Backoff: time.Millisecond}
			a := newMember(t, "a", cfg)
			called := make(chan struct{})
			once := func() error {
				defer close(called)
				return errors.Join(a.Pause(at(0)), test.result)
			}
			a.Start(func(ctx context.Context) error {
				if test.way == "Run" {
					return a.Run(ctx, func(context.Context, *consumer.Message) error { return once() })
				}
				return a.RunBatches(ctx, func(context.Context, *consumer.Batch) error { return once() })
			})
			<-called
			if test.result != nil {
				a.Sees("the failure", func(e consumer.Event) bool { _, ok := e.(consumer.HandlerFailed); return ok })
			}
			a.Polls("the position", func() bool { p, err := a.Position(at(0)); return err == nil && p == test.next })
			if err := a.Rejoin("to stop it there"); err != nil {
				t.Fatal(err)
			}
			<-loop.stopped
			time.Sleep(20 * time.Millisecond) // let the partition's goroutine start waiting for Resume
			a.Cancel()
			time.Sleep(20 * time.Millisecond) // time for the partition to continue by mistake
			close(loop.goesOn)
			if err := a.Result(); err != nil {
				t.Errorf("Run returned %v", err)
			}
			embeddedtest.Produce(t, cluster, "orders", 0, 1) // so that the next member always gets a record
			apitest.ExpectNextMemberBegins(t, cluster, fmt.Sprintf("orders-0@%d", test.next))
		})
	}
}
