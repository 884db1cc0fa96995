package brokerfaults_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

// withPolicy runs a test with each API that supports every option of
// FailurePolicy.
func withPolicy(t *testing.T, records int, test func(w *world, s setup)) {
	for name, s := range map[string]setup{
		"Run": {}, "RunBatches": {api: viaBatch}, "Workers": {config: keyed(4, 2)}, "Reader": {api: viaReader},
	} {
		t.Run(name, func(t *testing.T) { withOrders(t, 1, records, func(w *world) { test(w, s) }) })
	}
}

func (a *app) expectFailure(cause string) {
	a.world.t.Helper()
	a.world.within(time.Minute, func() error {
		if !a.Ended() {
			return errors.New("Run goes on")
		}
		return nil
	})
	if !strings.Contains(fmt.Sprint(a.Result()), cause) {
		a.world.t.Errorf("Run returned %v, want %q", a.Result(), cause)
	}
	if c := a.world.Committed(group, at(0)); c.Offset > 0 {
		a.world.t.Errorf("offset %d was committed", c.Offset)
	}
}

func spoil(m *consumer.Message) {
	clear(m.Value)
	m.Topic = "other"
	m.Partition = 7
	m.Offset = 1
	m.Value = nil
}

func TestChangingABatchChangesNoCommit(t *testing.T) {
	for name, change := range map[string]func(*consumer.Batch){
		"sorted": func(b *consumer.Batch) { slices.Reverse(b.Messages) },
		"filtered": func(b *consumer.Batch) {
			b.Messages = slices.DeleteFunc(b.Messages, func(m consumer.Message) bool { return m.Offset%2 == 1 })
		},
		"emptied": func(b *consumer.Batch) { clear(b.Messages); b.Topic, b.Messages = "other", nil },
	} {
		for _, commits := range []consumer.CommitMode{consumer.CommitAuto, consumer.CommitManual} {
			forEach(t, []api{viaBatch, viaPoll}, func(t *testing.T, via api) {
				withOrders(t, 1, 4, func(w *world) {
					handle := func(ctx context.Context, b *consumer.Batch) error {
						change(b)
						if first, next := b.Offsets(); first != 0 || next != 4 || b.At() != at(0) {
							t.Errorf("%s: the batch has %d to %d of %v", name, first, next, b.At())
						}
						if commits == consumer.CommitManual {
							return b.Commit(ctx)
						}
						return nil
					}
					w.start(setup{api: via, config: consumer.Config{Commits: commits}, serve: batches(handle)})
					w.expectCommitted(at(0), 4)
				})
			})
		}
	}
}

// batches returns a function that runs a batch handler through RunBatches or
// Poll.
func batches(handle consumer.BatchHandler) func(context.Context, *app) error {
	return func(ctx context.Context, a *app) error {
		if a.api == viaBatch {
			return a.consumer.RunBatches(ctx, handle)
		}
		defer a.consumer.Close()
		for ctx.Err() == nil {
			polled, err := a.consumer.Poll(ctx, 100)
			if err != nil {
				return err
			}
			if slices.ContainsFunc(polled, func(b *consumer.Batch) bool { return handle(ctx, b) != nil }) {
				a.consumer.GiveBack()
			}
		}
		return nil
	}
}

func TestACopyOfABatchCommitsOnlyItsMessages(t *testing.T) {
	withOrders(t, 1, 4, func(w *world) {
		w.start(setup{
			api: viaBatch, config: consumer.Config{Commits: consumer.CommitManual},
			serve: batches(func(ctx context.Context, b *consumer.Batch) error {
				part := *b
				part.Messages = b.Messages[:2]
				return part.Commit(ctx)
			}),
		})
		w.expectCommitted(at(0), 2)
	})
}

func TestChangingAMessageChangesNoLaterDelivery(t *testing.T) {
	check := func(w *world, m *consumer.Message) {
		if m.Topic != orders || m.Partition != 0 || sim.ID(m.Value) != w.Log(at(0)).Records[m.Offset] {
			w.t.Errorf("got offset %d of %s-%d with %q", m.Offset, m.Topic, m.Partition, m.Value)
		}
	}
	withPolicy(t, 6, func(w *world, s setup) {
		var dead callLog
		s.config.Failure = consumer.FailurePolicy{
			Retries: 2, DeadLetter: func(_ context.Context, m *consumer.Message, _ error) error {
				check(w, m)
				dead.add(m)
				spoil(m)
				return nil
			},
		}
		s.handler = func(_ context.Context, m *consumer.Message) error {
			check(w, m)
			spoil(m)
			return errSink
		}
		w.start(s)
		dead.expect(w, offsets(0, 6)...)
		w.expectCommitted(at(0), 6)
	})
	t.Run("Poll", func(t *testing.T) {
		withOrders(t, 1, 4, func(w *world) {
			var calls callLog
			w.start(setup{api: viaPoll, serve: batches(func(_ context.Context, b *consumer.Batch) (err error) {
				for i := range b.Messages {
					check(w, &b.Messages[i])
					if calls.add(&b.Messages[i]) == 1 {
						err = errSink
					}
				}
				spoil(&b.Messages[3])
				return err
			})})
			calls.expect(w, 0, 0, 1, 1, 2, 2, 3, 3)
			w.expectCommitted(at(0), 4)
		})
	})
}

// A slowContext propagates cancellation late, like a context with many
// children.
type slowContext struct{ context.Context }

func (c slowContext) Value(any) any { return nil }

func (c slowContext) AfterFunc(f func()) func() bool {
	return context.AfterFunc(c.Context, func() { time.Sleep(time.Second); f() })
}

func TestShutdownGivesUpNoRecord(t *testing.T) {
	for _, how := range []string{"Run's context", "CloseOn's context"} {
		for name, failure := range map[string]consumer.FailurePolicy{
			"skip": {Then: consumer.ThenSkip},
			"dead letter": {DeadLetter: func(context.Context, *consumer.Message, error) error {
				t.Error("a record was dead-lettered")
				return nil
			}},
		} {
			t.Run(how+"/"+name, func(t *testing.T) {
				withPolicy(t, 50, func(w *world, s setup) {
					own, cancel := context.WithCancel(context.Background())
					s.config.Failure = failure
					s.handler = func(context.Context, *consumer.Message) error {
						<-own.Done()
						return errors.New("rpc error: code = Canceled")
					}
					s.context = (slowContext{own})
					if how == "CloseOn's context" && s.api != viaReader {
						s.context, s.built = nil, func(c *consumer.Consumer) { c.CloseOn(own, nil) }
					}
					a := w.start(s)
					time.Sleep(10 * time.Second)
					cancel()
					a.expectFailure("<nil>")
				})
			})
		}
	}
}

func TestLostOwnershipGivesUpNoRecord(t *testing.T) {
	withPolicy(t, 1, func(w *world, s setup) {
		var calls callLog
		s.config.Failure.Then = consumer.ThenSkip
		s.handler = func(_ context.Context, m *consumer.Message) error {
			if calls.add(m) < 3 {
				return fmt.Errorf("storing: %w", consumer.ErrNotOwned)
			}
			return nil
		}
		w.start(s)
		calls.expect(w, 0, 0, 0)
	})
}

func TestCommitOnAWorkerEndsRun(t *testing.T) {
	withOrders(t, 1, 6, func(w *world) {
		cfg := keyed(4, 2)
		cfg.Failure.Then = consumer.ThenSkip
		commit := func(ctx context.Context, m *consumer.Message) error { return m.Commit(ctx) }
		w.start(setup{config: cfg, handler: commit}).expectFailure("Config.Workers")
	})
}

type interceptorFunc func(*sarama.ConsumerMessage)

func (f interceptorFunc) OnConsume(m *sarama.ConsumerMessage) { f(m) }

func TestGoexitEndsRun(t *testing.T) {
	const exited = "exited its goroutine"
	t.Run("handler", func(t *testing.T) {
		withPolicy(t, 3, func(w *world, s setup) {
			s.config.Failure.Then, s.handle = consumer.ThenSkip, func(*consumer.Message) { runtime.Goexit() }
			w.start(s).expectFailure(exited)
		})
	})
	t.Run("DeadLetter", func(t *testing.T) {
		withPolicy(t, 3, func(w *world, s setup) {
			s.handle = func(*consumer.Message) { panic(errSink) }
			s.config.Failure = consumer.FailurePolicy{
				Then:       consumer.ThenSkip,
				DeadLetter: func(context.Context, *consumer.Message, error) error { runtime.Goexit(); return nil },
			}
			w.start(s).expectFailure(exited)
		})
	})
	intercepted := consumer.Config{Sarama: sarama.NewConfig()}
	intercepted.Sarama.Consumer.Interceptors = []sarama.ConsumerInterceptor{
		interceptorFunc(func(*sarama.ConsumerMessage) { runtime.Goexit() }),
	}
	key := consumer.Parallel{Key: func(*consumer.Message) []byte { runtime.Goexit(); return nil }}
	for name, s := range map[string]setup{
		"Key":                       {config: consumer.Config{Workers: 2, Parallel: key}},
		"interceptor of Run":        {config: intercepted},
		"interceptor of RunBatches": {config: intercepted, api: viaBatch},
		"interceptor of Poll":       {config: intercepted, api: viaPoll},
		"interceptor of Sarama":     {config: intercepted, api: viaSarama},
		"ConsumeClaim":              {api: viaSarama, handle: func(*consumer.Message) { runtime.Goexit() }},
	} {
		t.Run(name, func(t *testing.T) { withOrders(t, 1, 3, func(w *world) { w.start(s).expectFailure(exited) }) })
	}
	t.Run("OnReset", func(t *testing.T) {
		withOrders(t, 1, 10, func(w *world) {
			cfg := consumer.Config{Commits: consumer.CommitManual}
			cfg.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
				return a.OnReset(func(context.Context, callbacks.Reset) error { runtime.Goexit(); return nil })
			}}
			a := w.start(setup{config: cfg, noCommits: true})
			w.expectHandled(time.Minute, w.Log(at(0)).Records)
			w.ElectUnclean(at(0), 0, 5, 1)
			a.expectFailure(exited)
		})
	})
}

func TestObserverGoesOnAfterAPanicOrGoexit(t *testing.T) {
	withOrders(t, 1, 1, func(w *world) {
		var log logText
		var events atomic.Int64
		a := w.start(setup{config: consumer.Config{
			Logger: log.logger(),
			Observer: consumer.ObserverFunc(func(consumer.Event) {
				misbehave(map[int64]habit{1: exits, 2: panics}[events.Add(1)])
			}),
		}})
		w.expectCommitted(at(0), 1)
		a.stop()
		if events.Load() < 4 || log.count("an observer") != 2 {
			t.Errorf("got %d events, and %d log lines about the observer", events.Load(), log.count("an observer"))
		}
	})
}
