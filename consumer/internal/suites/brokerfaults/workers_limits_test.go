package brokerfaults_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// A logText collects a member's log.
type logText struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logText) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

func (l *logText) count(part string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), part)
}

func hangUnless(healthy int32) consumer.Handler {
	return func(ctx context.Context, m *consumer.Message) error {
		if m.Partition != healthy {
			<-ctx.Done()
		}
		return ctx.Err()
	}
}

func TestHangingPartitionsLeaveAWorker(t *testing.T) {
	for _, c := range []struct{ workers, hanging int }{{64, 2}, {64, 16}, {8, 2}, {4, 2}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			withOrders(t, c.hanging+1, 0, func(w *world) {
				w.start(setup{config: consumer.Config{Workers: c.workers}, handler: hangUnless(0)})
				for p := range c.hanging {
					time.Sleep(5 * time.Second)
					w.Produce(at(p+1), 100)
				}
				time.Sleep(5 * time.Second)
				w.Produce(at(0), 50)
				w.expectCommitted(at(0), 50)
			})
		})
	}
}

func TestLimitsAreReported(t *testing.T) {
	for limit, cfg := range map[string]consumer.Config{
		"Workers":         {Workers: 1},
		"MaxPending":      {Workers: 64, Parallel: consumer.Parallel{MaxPending: 10}},
		"PartitionBuffer": {Workers: 64, PartitionBuffer: 200},
		"Buffer":          {Workers: 64, Buffer: 20_000},
	} {
		t.Run(limit, func(t *testing.T) {
			withOrders(t, 2, 100, func(w *world) {
				var log logText
				cfg.Logger, cfg.StuckAfter = log.logger(), time.Minute
				a := w.start(setup{config: cfg, handler: hangUnless(-1)})
				time.Sleep(20 * time.Second)
				if n := log.count("limit=" + limit); n == 0 || n > 2 {
					t.Errorf("the limit was logged %d times", n)
				}
				w.must(a.consumer.Ready()) // the member stays ready until StuckAfter, as handlers may just be slow
				time.Sleep(time.Minute)
				if err := a.consumer.Ready(); !strings.Contains(fmt.Sprint(err), "limit "+limit) {
					t.Errorf("Ready returned %v", err)
				}
			})
		})
	}
}

func TestBufferBoundsPendingRecords(t *testing.T) {
	tune.Slow(t)
	const (
		partitions = 48
		buffer     = 8 << 20
		overhead   = 4 << 20
	)
	compressed(t, func(w *world) {
		w.CreateTopic(orders, partitions)
		ids := w.produceAll(partitions, 200) // 92 MiB
		before, release := liveHeap(), make(chan struct{})
		cfg := consumer.Config{Workers: 8, Buffer: buffer}
		w.start(setup{config: cfg, handle: func(*consumer.Message) { <-release }})
		time.Sleep(10 * time.Second)
		held := liveHeap() - before
		close(release)
		w.t.Logf("%.1f MiB are held", float64(held)/(1<<20))
		if limit := int64(buffer + partitions*batchBytes + overhead); held > limit {
			w.t.Errorf("%d bytes are held, want at most %d", held, limit)
		}
		w.expectHandled(time.Minute, ids)
	})
}

func TestInheritedMetadataEndsWhenTheOffsetMoves(t *testing.T) {
	withOrders(t, 1, 0, func(w *world) {
		foreign := strings.Repeat("x", 3000)
		a := w.start(setup{config: consumer.Config{Commits: consumer.CommitManual}, noCommits: true})
		time.Sleep(5 * time.Second)
		own := map[strategy.TopicPartition]callbacks.Offset{at(0): {Metadata: foreign}}
		w.must(a.consumer.Commit(w.t.Context(), own))
		a.stop()
		w.start(setup{config: keyed(4, 2)})
		time.Sleep(10 * time.Second)
		if w.Metadata(group, at(0)) != foreign {
			t.Error("the metadata was dropped although the offset stayed")
		}
		w.Produce(at(0), 3)
		w.expectCommitted(at(0), 3)
		if w.Metadata(group, at(0)) != "" {
			t.Error("the metadata was committed with another offset")
		}
	})
}

func TestOutageIsProbed(t *testing.T) {
	const partitions = 12
	withOrders(t, partitions, 1000, func(w *world) {
		var log logText
		var calls atomic.Int64
		var repaired atomic.Bool
		cfg := consumer.Config{Workers: 64, Logger: log.logger(), Failure: consumer.FailurePolicy{Retries: -1}}
		a := w.start(setup{config: cfg, handler: func(_ context.Context, m *consumer.Message) error {
			time.Sleep(time.Millisecond)
			if repaired.Load() {
				return nil
			}
			calls.Add(1)
			return fmt.Errorf("offset %d: %w: %s", m.Offset, errSink, strings.Repeat("long ", 1000))
		}})
		time.Sleep(time.Minute)
		text, lines := fmt.Sprint(a.consumer.Ready()), log.count("handler failed")
		t.Logf("%d calls, %d log lines, %d bytes from Ready", calls.Load(), lines, len(text))
		if calls.Load() > 500 || lines > 20 || len(text) > 8000 || !errors.Is(a.consumer.Ready(), errSink) {
			t.Errorf("Ready returned %.200s, want a short text that wraps the cause", text)
		}
		repaired.Store(true)
		time.Sleep(2 * time.Second)
		for p := range partitions {
			w.expectCommitted(at(p), 1000)
		}
		w.must(a.consumer.Ready())
	})
}

func TestFailuresSlowNoHealthyRecord(t *testing.T) {
	for name, fails := range map[string]func(*consumer.Message) bool{
		"a key":       func(m *consumer.Message) bool { return m.Partition == 0 && m.Offset%100 == 0 },
		"many keys":   func(m *consumer.Message) bool { return m.Partition == 0 && m.Offset%4 == 0 },
		"a partition": func(m *consumer.Message) bool { return m.Partition == 1 },
	} {
		t.Run(name, func(t *testing.T) {
			withOrders(t, 2, 200, func(w *world) {
				cfg := keyed(8, 100)
				cfg.Failure.Retries = -1
				w.start(setup{config: cfg, handler: func(_ context.Context, m *consumer.Message) error {
					time.Sleep(time.Microsecond)
					if fails(m) {
						return errSink
					}
					w.handled.add(sim.ID(m.Value))
					return nil
				}})
				for range 10 {
					time.Sleep(15 * time.Second)
					w.expectHandled(10*time.Millisecond, w.Produce(at(0), 4)[1:])
				}
			})
		})
	}
}

func TestProbesGetPastARunOfBadRecords(t *testing.T) {
	for name, failure := range map[string]consumer.FailurePolicy{
		"for ever": {Retries: -1}, "skip": {Retries: 2, Then: consumer.ThenSkip},
	} {
		t.Run(name, func(t *testing.T) {
			withOrders(t, 1, 900, func(w *world) {
				cfg := consumer.Config{Workers: 8, Failure: failure}
				w.start(setup{config: cfg, handler: func(_ context.Context, m *consumer.Message) error {
					time.Sleep(time.Millisecond)
					if m.Offset < 300 || m.Offset >= 600 {
						return errSink
					}
					w.handled.add(sim.ID(m.Value))
					return nil
				}})
				t.Log(w.expectHandled(time.Minute, w.Log(at(0)).Records[300:600]))
				if name == "skip" {
					time.Sleep(time.Minute)
					w.expectCommitted(at(0), 900)
				}
			})
		})
	}
}
