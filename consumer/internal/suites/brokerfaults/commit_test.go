package brokerfaults_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

// keepOffset returns a setup whose handler saves the latest message at the
// given offset.
func keepOffset(offset int64, kept *atomic.Pointer[consumer.Message]) setup {
	return setup{config: consumer.Config{Commits: consumer.CommitManual}, handle: func(m *consumer.Message) {
		if m.Offset == offset {
			kept.Store(m)
		}
	}}
}

func expectRefused(t *testing.T, err, want error) {
	t.Helper()
	if _, ok := errors.AsType[*callbacks.CommitError](err); !ok || !errors.Is(err, want) {
		t.Errorf("the commit returned %v, want a CommitError that wraps %q", err, want)
	}
}

// A partition moves to a second member, which commits offset 90. The partition
// then moves back, and the first member commits a message that it received
// before the moves.
func TestStaleCommitIsRefused(t *testing.T) {
	commits := map[string]func(*consumer.Consumer, *consumer.Message) error{
		"Message.Commit": func(_ *consumer.Consumer, m *consumer.Message) error {
			return m.Commit(context.Background())
		},
		"Consumer.Commit": func(c *consumer.Consumer, m *consumer.Message) error {
			offsets := map[strategy.TopicPartition]callbacks.Offset{m.At(): {Offset: m.Offset + 1}}
			return c.Commit(context.Background(), offsets)
		},
	}
	for name, commit := range commits {
		t.Run(name, func(t *testing.T) {
			simulate(t, sim.Options{}, func(w *world) {
				var kept [2]atomic.Pointer[consumer.Message]
				w.CreateTopic(orders, 2)
				a := w.start(setup{
					config: consumer.Config{Commits: consumer.CommitManual},
					handle: func(m *consumer.Message) { kept[m.Partition].Store(m) },
				})
				w.expectHandled(10*time.Second, w.produceAll(2, 40))

				b := w.start(setup{})
				time.Sleep(15 * time.Second)
				moved := at(int(b.consumer.Owned()[0].Partitions[0]))
				w.Produce(moved, 50)
				w.expectCommitted(moved, 90)
				b.stop()
				time.Sleep(15 * time.Second)
				if !a.owns(moved) {
					w.t.Fatalf("%v did not return", moved)
				}

				expectRefused(w.t, commit(a.consumer, kept[moved.Partition].Load()), consumer.ErrNotOwned)
				time.Sleep(5 * time.Second)
				w.expectCommitted(moved, 90)
				w.Produce(moved, 1)
				w.expectCommitted(moved, 91)
			})
		})
	}
}

// Offset 90 belongs to another record after the truncation.
func TestCommitFromBeforeTruncationIsRefused(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		var kept atomic.Pointer[consumer.Message]
		readHundred(w, keepOffset(90, &kept))
		w.expectHandled(10*time.Second, w.ElectUnclean(at(0), 1, 60, 10))
		w.expectCommitted(at(0), 70)
		expectRefused(w.t, kept.Load().Commit(context.Background()), consumer.ErrSought)
		w.expectCommitted(at(0), 70)
	})
}

func TestManualCommitsPassATrailingMarker(t *testing.T) {
	forEach(t, nativeAPIs, func(t *testing.T, via api) {
		simulate(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 1)
			w.Produce(at(0), 10)
			w.ProduceMarker(at(0))
			w.start(setup{api: via, config: consumer.Config{Commits: consumer.CommitManual}})
			w.expectCommitted(at(0), 11)

			// Usually the transaction marker arrives after the application has
			// committed.
			w.Produce(at(0), 10)
			w.expectCommitted(at(0), 21)
			w.ProduceMarker(at(0))
			w.expectCommitted(at(0), 22)
		})
	})
}

func TestMarkerDoesNotCommitUncommittedRecords(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 1)
		ids := w.Produce(at(0), 10)
		w.ProduceMarker(at(0))
		a := w.start(setup{config: consumer.Config{Commits: consumer.CommitManual}, noCommits: true})
		w.expectHandled(10*time.Second, ids)
		offsets := map[strategy.TopicPartition]callbacks.Offset{at(0): {Offset: 9}}
		if err := a.consumer.Commit(context.Background(), offsets); err != nil {
			w.t.Fatal(err)
		}
		w.ProduceMarker(at(0))
		time.Sleep(time.Minute)
		a.stop()
		w.expectCommitted(at(0), 9)
	})
}

// A group without members loses each offset that was not committed for
// offsets.retention.minutes, which is at least one minute.
func TestReaderKeepsIdleOffsetsAlive(t *testing.T) {
	for _, mode := range []consumer.CommitMode{consumer.CommitAuto, consumer.CommitManual} {
		var last atomic.Pointer[time.Time]
		options := sim.Options{OnCommit: func(sim.Commit) { last.Store(new(time.Now())) }}
		simulate(t, options, func(w *world) {
			readHundred(w, setup{api: viaReader, config: consumer.Config{Commits: mode}})
			for range 600 {
				time.Sleep(time.Second)
				if age := time.Since(*last.Load()); age > time.Minute/2 {
					w.t.Fatalf("mode %v: the last commit is %v old", mode, age)
				}
			}
			if got, want := w.Committed(group, at(0)), (sim.Offset{Offset: 100}); got != want {
				w.t.Errorf("mode %v: the group has %+v, want %+v", mode, got, want)
			}
		})
	}
}
