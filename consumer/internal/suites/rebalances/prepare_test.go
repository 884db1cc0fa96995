package rebalances

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// A warmUp records each partition's OnPrepare, OnDiscard and OnAssign calls,
// and why each OnPrepare ended.
type warmUp struct {
	mu    sync.Mutex
	calls map[strategy.TopicPartition][]string
}

// warmUpWith gives cfg an OnPrepare that calls f.
func warmUpWith(cfg consumer.Config, f func(context.Context, *callbacks.Preparation) error) (consumer.Config, *warmUp) {
	w := &warmUp{calls: map[strategy.TopicPartition][]string{}}
	cfg.Callbacks = callbacks.Funcs{
		OnPrepare: func(ctx context.Context, p *callbacks.Preparation) error {
			w.note(p.Partition, "prepare")
			defer func() { w.note(p.Partition, ending(context.Cause(ctx))) }()
			return f(ctx, p)
		},
		OnDiscard: func(_ context.Context, p *callbacks.Preparation) error {
			w.note(p.Partition, "discard")
			return nil
		},
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			for p := range callbacks.Each(a.Added) {
				w.note(p, "assign")
			}
			return nil
		},
	}
	return cfg, w
}

func ending(cause error) string {
	switch {
	case cause == nil:
		return "done"
	case errors.Is(cause, callbacks.ErrCalledOff):
		return "called off"
	case errors.Is(cause, callbacks.ErrAssigned):
		return "assigned early"
	}
	return cause.Error()
}

func (w *warmUp) note(p strategy.TopicPartition, call string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.calls[p] = append(w.calls[p], call)
}

// await waits until n partitions have had exactly these calls.
func (w *warmUp) await(t *testing.T, n int, calls ...string) {
	t.Helper()
	defer func() {
		if t.Failed() {
			t.Logf("calls: %q", w.calls)
		}
	}()
	embeddedtest.Eventually(t, strings.Join(calls, ", "), func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		found := 0
		for _, got := range w.calls {
			if slices.Equal(got, calls) {
				found++
			}
		}
		return found == n
	})
}

func takes(d time.Duration) func(context.Context, *callbacks.Preparation) error {
	return func(ctx context.Context, _ *callbacks.Preparation) error {
		select {
		case <-time.After(d):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// prepareGroup starts a member that owns four partitions. Its configuration has
// Kafka's default heartbeat.
func prepareGroup(t *testing.T) (*embedded.Cluster, consumer.Config, *member) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.HeartbeatInterval = 0
	cfg.CommitInterval = 0
	cfg.TopicInterval = 0
	if apitest.BrokerAssigns(t) {
		cfg.HandOver.After = 5 * time.Second // under the consumer protocol, moves do not wait for OnPrepare
	}
	a := start(t, "a", cfg, nil)
	a.WaitOwned(4)
	return cluster, cfg, a
}

func TestPrepareWhileOldOwnerProcesses(t *testing.T) {
	for _, warm := range []time.Duration{0, 2 * time.Second, 90 * time.Second} { // 90 s exceeds RebalanceTimeout
		embeddedtest.RunVirtual(t, warm.String(), func(t *testing.T) {
			cluster, cfg, a := prepareGroup(t)
			began := make(chan time.Time, 4)
			cfg, w := warmUpWith(cfg, func(ctx context.Context, p *callbacks.Preparation) error {
				began <- time.Now()
				return takes(warm)(ctx, p)
			})
			b := start(t, "b", cfg, nil)
			ready := (<-began).Add(warm)
			time.Sleep(time.Until(ready))
			for p := range int32(4) {
				embeddedtest.Produce(t, cluster, "orders", p, 1)
			}
			a.WaitRecords(4)
			b.WaitOwned(2)
			heartbeat := max(time.Second, warm/10) // the old owner keeps processing until its next one
			if late := time.Since(ready); late > 600*time.Millisecond+heartbeat {
				t.Errorf("the partitions moved %v after they were prepared", late)
			}
			w.await(t, 2, "prepare", "done", "assign")
			b.Sees("the callback's event", func(e consumer.Event) bool {
				r, ok := e.(consumer.CallbackReturned)
				return ok && r.Callback == "prepare" && r.Took == warm && r.Err == nil
			})
			apitest.OnceEach(t, 4, a, b)
		})
	}
}

func TestPrepareThatFails(t *testing.T) {
	for name, f := range map[string]func(context.Context, *callbacks.Preparation) error{
		"error":   func(context.Context, *callbacks.Preparation) error { return errors.New("no state") },
		"panic":   func(context.Context, *callbacks.Preparation) error { panic("no state") },
		"timeout": takes(time.Hour),
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			_, cfg, _ := prepareGroup(t)
			cfg, _ = warmUpWith(cfg, f)
			cfg.PrepareTimeout = 2 * time.Second
			b := start(t, "b", cfg, nil)
			b.WaitOwned(2)
			b.Sees("the failure", func(e consumer.Event) bool {
				r, ok := e.(consumer.CallbackReturned)
				return ok && r.Callback == "prepare" && r.Err != nil
			})
			b.Closes()
		})
	}
}

func TestPrepareThatIgnoresItsContext(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		_, cfg, _ := prepareGroup(t)
		release := make(chan struct{})
		defer close(release)
		cfg, w := warmUpWith(cfg, func(context.Context, *callbacks.Preparation) error { <-release; return nil })
		cfg.PrepareTimeout, cfg.CloseTimeout = time.Second, 6*time.Second
		b := start(t, "b", cfg, nil)
		w.await(t, 2, "prepare", "assign")
		if err := b.CloseResult(); !errors.Is(err, consumer.ErrUnclean) {
			t.Errorf("Close returned %v", err)
		}
	})
}

func TestPrepareHoldsUpNoOtherMove(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		_, plain, _ := prepareGroup(t)
		var slow sync.Once
		cfg, w := warmUpWith(plain, func(ctx context.Context, p *callbacks.Preparation) error {
			warm := time.Duration(0)
			slow.Do(func() { warm = time.Hour })
			return takes(warm)(ctx, p)
		})
		b := start(t, "b", cfg, nil)
		b.WaitOwned(1)
		w.await(t, 1, "prepare")
		start(t, "c", plain, nil).WaitOwned(1)
	})
}

func TestPrepareInterrupted(t *testing.T) {
	calledOff := []string{"prepare", "called off", "discard"}
	early := []string{"prepare", "assigned early", "assign"}
	for name, c := range map[string]struct {
		event func(t *testing.T, cfg consumer.Config, a, b *member)
		calls []string
	}{
		"new owner closes": {func(_ *testing.T, _ consumer.Config, _, b *member) { b.Closes() }, calledOff},
		"new owner drains": {func(t *testing.T, _ consumer.Config, _, b *member) {
			if err := b.Drain(t.Context()); err != nil {
				t.Error(err)
			}
		}, calledOff},
		"old owner is cancelled": {func(_ *testing.T, _ consumer.Config, a, _ *member) { a.Cancel() }, early},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			_, plain, a := prepareGroup(t)
			cfg, w := warmUpWith(plain, takes(time.Hour))
			b := start(t, "b", cfg, nil)
			w.await(t, 2, "prepare")
			c.event(t, plain, a, b)
			w.await(t, 2, c.calls...)
			if got := a.Noted(); slices.Equal(c.calls, calledOff) && len(got) != 1 {
				t.Errorf("the old owner's callbacks: %q", got)
			}
		})
	}
}

func TestCloseWaitsForPrepare(t *testing.T) {
	for warm, calls := range map[time.Duration][]string{
		3 * time.Second: {"prepare", "done", "assign"},
		time.Hour:       {"prepare", "assigned early", "assign"},
	} {
		embeddedtest.RunVirtual(t, warm.String(), func(t *testing.T) {
			_, cfg, a := prepareGroup(t)
			cfg, w := warmUpWith(cfg, func(ctx context.Context, p *callbacks.Preparation) error {
				if len(p.Current) == 0 {
					return errors.New("not needed for the first move")
				}
				return takes(warm)(ctx, p)
			})
			b := start(t, "b", cfg, nil)
			b.WaitOwned(2)
			w.await(t, 2, "prepare", "done", "assign")
			w.mu.Lock()
			clear(w.calls)
			w.mu.Unlock()
			began := time.Now()
			a.Closes()
			if took := time.Since(began); took < min(warm, 10*time.Second) || took > 11*time.Second {
				t.Errorf("Close took %v", took)
			}
			w.await(t, 2, calls...)
		})
	}
}

func TestPrepareIsSkipped(t *testing.T) {
	embeddedtest.RunVirtual(t, "no old owner", func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
		cfg, w := warmUpWith(config(cluster.Addrs(), "g", "orders"), takes(time.Hour))
		start(t, "a", cfg, nil)
		w.await(t, 4, "assign")
	})
	embeddedtest.RunVirtual(t, "a member without hand-over", func(t *testing.T) {
		_, plain, _ := prepareGroup(t)
		cfg, w := warmUpWith(plain, takes(time.Hour))
		plain.HandOver.Off = true
		start(t, "off", plain, nil).WaitOwned(2)
		start(t, "b", cfg, nil)
		w.await(t, 1, "assign")
	})
}

func TestCloseInPrepare(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		_, cfg, _ := prepareGroup(t)
		var b *member
		cfg, _ = warmUpWith(cfg, func(context.Context, *callbacks.Preparation) error { return b.Close() })
		b = newMember(t, "b", cfg)
		b.StartHandler(nil)
		if err := b.Result(); err != nil {
			t.Error(err)
		}
	})
}

var prepareWrappers = map[string]func(callbacks.Callbacks) callbacks.Callbacks{
	"alone": func(cb callbacks.Callbacks) callbacks.Callbacks { return cb },
	"wrapped": func(cb callbacks.Callbacks) callbacks.Callbacks {
		return callbacks.Timeout(callbacks.Chain(callbacks.Timeout(cb, 4*time.Second), callbacks.Funcs{}), time.Minute)
	},
}

// moveFour moves four partitions to a member that prepares one partition at a
// time, with a PrepareTimeout of five seconds. It returns the number of
// partitions whose prepared state was used.
func moveFour(t *testing.T, wrapper string, prepare func(context.Context) error) int32 {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 8})
	cfg := config(cluster.Addrs(), "g", "orders")
	start(t, "a", cfg, nil).WaitOwned(8)
	var used atomic.Int32
	cfg.PrepareTimeout = 5 * time.Second
	cfg.Callbacks = prepareWrappers[wrapper](&callbacks.PartitionState[int]{
		Concurrency: 1,
		Prepare:     func(ctx context.Context, _ *callbacks.Preparation) (int, error) { return 0, prepare(ctx) },
		CatchUp: func(context.Context, *callbacks.Assignment, strategy.TopicPartition, int) (int, error) {
			return int(used.Add(1)), nil
		},
	})
	start(t, "b", cfg, nil).WaitOwned(4)
	time.Sleep(2 * time.Second)
	return used.Load()
}

func TestQueueingDoesNotCountAgainstPrepareTimeout(t *testing.T) {
	for wrapper := range prepareWrappers {
		embeddedtest.RunVirtual(t, wrapper, func(t *testing.T) {
			if n := moveFour(t, wrapper, func(ctx context.Context) error {
				if deadline, _ := ctx.Deadline(); time.Until(deadline) < 4*time.Second {
					t.Errorf("Prepare has only %v", time.Until(deadline))
				}
				return takes(3*time.Second)(ctx, nil)
			}); n != 4 {
				t.Errorf("%d of 4 partitions were prepared", n)
			}
		})
	}
}

func TestMoveIsBoundedWhenPrepareHangs(t *testing.T) {
	for wrapper := range prepareWrappers {
		embeddedtest.RunVirtual(t, wrapper+" until its deadline", func(t *testing.T) {
			apitest.TakesAtMost(t, 25*time.Second, "the move", func() {
				moveFour(t, wrapper, func(ctx context.Context) error {
					derived, cancel := context.WithCancel(ctx)
					defer cancel()
					<-derived.Done()
					if !errors.Is(derived.Err(), context.DeadlineExceeded) {
						t.Errorf("the context ended with %v", derived.Err())
					}
					return ctx.Err()
				})
			})
		})
		embeddedtest.RunVirtual(t, wrapper+" for good", func(t *testing.T) {
			release := make(chan struct{})
			defer close(release)
			apitest.TakesAtMost(t, 20*time.Second, "the move", func() {
				moveFour(t, wrapper, func(context.Context) error { <-release; return nil })
			})
		})
	}
}

func TestSaramaHandlerPrepares(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		_, cfg, _ := prepareGroup(t)
		cfg, w := warmUpWith(cfg, takes(time.Second))
		apitest.NewSarama(t, "b", cfg).StartSarama()
		w.await(t, 2, "prepare", "done", "assign")
	})
}
