package brokerfaults_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

func TestOnAssignStartsNearTheEnd(t *testing.T) {
	forEachGroupAndAPI(t, func(w *world, s setup) {
		older := w.produceAll(4, 20)
		newest := w.produceAll(4, 3)
		s.config.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
			ends, err := a.ListOffsets(ctx, latest)
			for p, end := range ends {
				err = errors.Join(err, a.SetStart(p, offset(end-3)))
			}
			return err
		}}
		w.start(s)
		w.expectHandled(time.Minute, newest)
		if n := len(older) - len(w.handled.missing(older)); n > 0 {
			w.t.Errorf("%d older records were handled, want none", n)
		}
	})
}

// workingCalls lists the consumer's methods that succeed for a partition.
func workingCalls(ctx context.Context, c *consumer.Consumer, p strategy.TopicPartition) string {
	errs := map[string]error{}
	_, errs["Committed"] = c.Committed(ctx, []strategy.TopicPartition{p})
	_, errs["Position"] = c.Position(p)
	changed := callbacks.Offset{Metadata: time.Now().String()} // an unchanged commit needs no request
	errs["Commit"] = c.Commit(ctx, map[strategy.TopicPartition]callbacks.Offset{p: changed})
	errs["Pause"] = c.Pause(p)
	errs["Resume"] = c.Resume(p)
	errs["Seek"] = c.Seek(p, offset(0))
	errs["Drain"] = c.Drain(ctx)
	maps.DeleteFunc(errs, func(_ string, err error) bool { return err != nil })
	return strings.Join(slices.Sorted(maps.Keys(errs)), " ")
}

// This is the table in docs/consume/use-consumer-callbacks.md.
func TestWhatCallbacksMayCall(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		simulate(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 2)
			var c *consumer.Consumer
			calls := make(chan string, 10)
			try := func(ctx context.Context, callback string, list []strategy.TopicPartitions) error {
				calls <- callback + ": " + workingCalls(ctx, c, at(int(list[0].Partitions[0])))
				return nil
			}
			expect := func(want string) {
				t.Helper()
				if got := <-calls; got != want {
					t.Errorf("these work in %q, want %q", got, want)
				}
			}
			s := setup{config: consumer.Config{GroupProtocol: protocol}}
			w.start(s)
			time.Sleep(settled)
			s.built = func(built *consumer.Consumer) { c = built }
			s.config.Callbacks = callbacks.Funcs{
				OnPrepare: func(ctx context.Context, p *callbacks.Preparation) error {
					return try(ctx, "prepare", strategy.ByTopic([]strategy.TopicPartition{p.Partition}))
				},
				OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
					return try(ctx, "assign", a.Added)
				},
				OnRevoke: func(ctx context.Context, r *callbacks.Revocation) error {
					return try(ctx, "revoke", r.Removed)
				},
				OnLost: func(ctx context.Context, l *callbacks.Loss) error { return try(ctx, "lost", l.Removed) },
			}
			arrive := func() {
				expect("prepare: Committed")
				expect("assign: Commit Committed Pause Position Resume Seek")
				time.Sleep(settled)
			}
			w.start(s)
			arrive()
			w.must(c.SetCapacity(0))
			expect("revoke: Commit Committed Position")
			time.Sleep(settled)
			w.must(c.SetCapacity(1))
			arrive()
			w.DeleteTopic(orders)
			expect("lost: Committed")
		})
	})
}

// This is "Contexts and shutdown" in docs/consume/use-consumer-callbacks.md.
func TestCallbackContexts(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		simulate(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 2)
			type key struct{}
			running, cancel := context.WithCancel(context.WithValue(w.t.Context(), key{}, "tenant"))
			var c *consumer.Consumer
			notes := make(chan string, 2)

			s := setup{context: running, built: func(built *consumer.Consumer) { c = built }}
			s.config.GroupProtocol = protocol
			s.config.Callbacks = callbacks.Funcs{
				OnAssign: func(ctx context.Context, _ *callbacks.Assignment) error {
					began := time.Now()
					cancel()
					<-ctx.Done()
					notes <- fmt.Sprint("assign: ", ctx.Value(key{}), " ", time.Since(began))
					return nil
				},
				OnRevoke: func(ctx context.Context, _ *callbacks.Revocation) error {
					notes <- fmt.Sprint("revoke: ", ctx.Value(key{}), " ", ctx.Err(), " ", c.Stats().State)
					return nil
				},
			}
			w.start(s)

			for _, want := range []string{"assign: tenant 10s", "revoke: tenant <nil> leaving"} {
				if got := <-notes; got != want {
					t.Errorf("got %q, want %q", got, want)
				}
			}
		})
	})
}

// The second consumer ends, and its OnRevoke leaves the first one's state alone.
func TestTwoGroupsShareAPartitionState(t *testing.T) {
	forEachGroupAndAPI(t, func(w *world, s setup) {
		var saved atomic.Int32
		state := &callbacks.PartitionState[int]{
			Load: func(_ context.Context, a *callbacks.Assignment, p strategy.TopicPartition) (int, error) {
				return 0, a.SetStart(p, callbacks.Start{})
			},
			Save: func(context.Context, *callbacks.Revocation, strategy.TopicPartition, int) error {
				saved.Add(1)
				return nil
			},
		}
		s.config.Callbacks = state
		w.start(s)
		time.Sleep(settled)

		second, err := consumer.New(consumer.Config{
			Brokers: []string{sim.Bootstrap}, Sarama: saramaConfig(w.NewClient("audit")), Group: "audit",
			Topics: []string{orders}, Callbacks: state, Logger: slog.New(slog.DiscardHandler),
		})
		w.must(err)
		err = second.Run(w.t.Context(), func(context.Context, *consumer.Message) error { return nil })
		if !errors.Is(err, callbacks.ErrHeld) {
			w.t.Errorf("the second consumer ended with %v, want ErrHeld", err)
		}
		if _, ok := state.Get(at(0)); !ok || saved.Load() > 0 {
			w.t.Errorf("%d values were saved, and partition 0 has one: %v; want 0 and true", saved.Load(), ok)
		}
	})
}

// A hung callback keeps the first consumer from removing its values. Its
// successor in the process drops them, as they may be outdated.
func TestRestartWithTheSamePartitionState(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 2)
		var dropped atomic.Int32
		state := &callbacks.PartitionState[int]{Drop: func(strategy.TopicPartition, int) { dropped.Add(1) }}
		hang := func(context.Context, *callbacks.Revocation) error {
			<-w.t.Context().Done()
			return nil
		}
		hanging := callbacks.Chain(state, callbacks.Funcs{OnRevoke: hang})
		first := w.start(setup{config: consumer.Config{Callbacks: hanging}})
		time.Sleep(settled)
		if err := first.close(); !errors.Is(err, consumer.ErrUnclean) {
			w.t.Fatalf("Close = %v, want ErrUnclean", err)
		}

		w.start(setup{config: consumer.Config{Callbacks: state}})
		w.expectHandled(time.Minute, w.produceAll(2, 1))
		if n := dropped.Load(); n != 2 {
			w.t.Errorf("%d values were dropped, want 2", n)
		}
	})
}
