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

// A prepareFunc is an OnPrepare callback.
type prepareFunc = func(context.Context, *callbacks.Preparation) error

// A callLog records each partition's OnPrepare, OnDiscard and OnAssign calls,
// and why each OnPrepare ended.
type callLog struct {
	mu    sync.Mutex
	calls map[strategy.TopicPartition][]string
}

// withPrepare gives cfg an OnPrepare that calls prepare.
func withPrepare(cfg consumer.Config, prepare prepareFunc) (consumer.Config, *callLog) {
	log := &callLog{calls: map[strategy.TopicPartition][]string{}}
	cfg.Callbacks = callbacks.Funcs{
		OnPrepare: func(ctx context.Context, p *callbacks.Preparation) error {
			log.note(p.Partition, "prepare")
			defer func() { log.note(p.Partition, describeCause(context.Cause(ctx))) }()
			return prepare(ctx, p)
		},
		OnDiscard: func(_ context.Context, p *callbacks.Preparation) error {
			log.note(p.Partition, "discard")
			return nil
		},
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			for p := range callbacks.Each(a.Added) {
				log.note(p, "assign")
			}
			return nil
		},
	}
	return cfg, log
}

func describeCause(cause error) string {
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

func (l *callLog) note(p strategy.TopicPartition, call string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls[p] = append(l.calls[p], call)
}

func (l *callLog) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.calls)
}

// await waits until n partitions have had exactly these calls.
func (l *callLog) await(t *testing.T, n int, calls ...string) {
	t.Helper()
	defer func() {
		if t.Failed() {
			t.Logf("calls: %q", l.calls)
		}
	}()

	embeddedtest.Eventually(t, strings.Join(calls, ", "), func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		found := 0
		for _, got := range l.calls {
			if slices.Equal(got, calls) {
				found++
			}
		}
		return found == n
	})
}

// prepareFor returns an OnPrepare that takes d, unless it is cancelled.
func prepareFor(d time.Duration) prepareFunc {
	return func(ctx context.Context, _ *callbacks.Preparation) error {
		select {
		case <-time.After(d):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// startOldOwner starts a member that owns four partitions. Its configuration
// has the default intervals.
func startOldOwner(t *testing.T) (*embedded.Cluster, consumer.Config, *member) {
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

func TestOldOwnerProcessesDuringPrepare(t *testing.T) {
	// The longest warm-up exceeds RebalanceTimeout.
	for _, warmUp := range []time.Duration{0, 2 * time.Second, 90 * time.Second} {
		embeddedtest.RunVirtual(t, warmUp.String(), func(t *testing.T) {
			cluster, cfg, a := startOldOwner(t)
			began := make(chan time.Time, 4)
			cfg, calls := withPrepare(cfg, func(ctx context.Context, p *callbacks.Preparation) error {
				began <- time.Now()
				return prepareFor(warmUp)(ctx, p)
			})

			// When OnPrepare returns, member a still handles all partitions.
			b := start(t, "b", cfg, nil)
			prepared := (<-began).Add(warmUp)
			time.Sleep(time.Until(prepared))
			produceToEach(t, cluster, 4, 1)
			a.WaitRecords(4)

			// The old owner keeps processing until its next heartbeat.
			b.WaitOwned(2)
			heartbeat := max(time.Second, warmUp/10)
			limit := 600*time.Millisecond + heartbeat
			if delay := time.Since(prepared); delay > limit {
				t.Errorf("the partitions moved %v after they were prepared, want at most %v", delay, limit)
			}

			calls.await(t, 2, "prepare", "done", "assign")
			b.Sees("the return of OnPrepare", func(e consumer.Event) bool {
				r, ok := e.(consumer.CallbackReturned)
				return ok && r.Callback == "prepare" && r.Took == warmUp && r.Err == nil
			})
			apitest.OnceEach(t, 4, a, b)
		})
	}
}

func TestPartitionsMoveIfPrepareFails(t *testing.T) {
	failures := map[string]prepareFunc{
		"error":   func(context.Context, *callbacks.Preparation) error { return errors.New("no state") },
		"panic":   func(context.Context, *callbacks.Preparation) error { panic("no state") },
		"timeout": prepareFor(time.Hour),
	}

	for name, prepare := range failures {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			_, cfg, _ := startOldOwner(t)
			cfg, _ = withPrepare(cfg, prepare)
			cfg.PrepareTimeout = 2 * time.Second

			b := start(t, "b", cfg, nil)

			b.WaitOwned(2)
			b.Sees("the failure of OnPrepare", func(e consumer.Event) bool {
				r, ok := e.(consumer.CallbackReturned)
				return ok && r.Callback == "prepare" && r.Err != nil
			})
			b.Closes()
		})
	}
}

func TestPartitionsMoveIfPrepareIgnoresItsContext(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		_, cfg, _ := startOldOwner(t)
		release := make(chan struct{})
		defer close(release)
		cfg, calls := withPrepare(cfg, func(context.Context, *callbacks.Preparation) error {
			<-release
			return nil
		})
		cfg.PrepareTimeout = time.Second
		cfg.CloseTimeout = 6 * time.Second

		b := start(t, "b", cfg, nil)

		calls.await(t, 2, "prepare", "assign")
		if err := b.CloseResult(); !errors.Is(err, consumer.ErrUnclean) {
			t.Errorf("Close while OnPrepare still runs = %v, want ErrUnclean", err)
		}
	})
}

func TestPrepareDelaysNoOtherMove(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		_, plain, _ := startOldOwner(t)
		var first sync.Once
		cfg, calls := withPrepare(plain, func(ctx context.Context, p *callbacks.Preparation) error {
			warmUp := time.Duration(0)
			first.Do(func() { warmUp = time.Hour })
			return prepareFor(warmUp)(ctx, p)
		})

		// One of b's two partitions moves, while the other is being prepared.
		b := start(t, "b", cfg, nil)
		b.WaitOwned(1)
		calls.await(t, 1, "prepare")

		start(t, "c", plain, nil).WaitOwned(1)
	})
}

func TestPrepareIsCancelledIfAnOwnerLeaves(t *testing.T) {
	tests := map[string]struct {
		leave         func(oldOwner, newOwner *member)
		want          []string
		oldOwnerKeeps bool
	}{
		"new owner closes": {
			leave:         func(_, newOwner *member) { newOwner.Closes() },
			want:          []string{"prepare", "called off", "discard"},
			oldOwnerKeeps: true,
		},
		"new owner drains": {
			leave: func(_, newOwner *member) {
				if err := newOwner.Drain(newOwner.T.Context()); err != nil {
					newOwner.T.Errorf("Drain = %v, want nil", err)
				}
			},
			want:          []string{"prepare", "called off", "discard"},
			oldOwnerKeeps: true,
		},
		"old owner is cancelled": {
			leave: func(oldOwner, _ *member) { oldOwner.Cancel() },
			want:  []string{"prepare", "assigned early", "assign"},
		},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			_, cfg, a := startOldOwner(t)
			cfg, calls := withPrepare(cfg, prepareFor(time.Hour))
			b := start(t, "b", cfg, nil)
			calls.await(t, 2, "prepare")

			test.leave(a, b)

			calls.await(t, 2, test.want...)
			if test.oldOwnerKeeps {
				expectCallbacks(a, 1)
			}
		})
	}
}

// The old owner waits for at most a third of its CloseTimeout of 30 seconds.
func TestCloseWaitsForPrepare(t *testing.T) {
	tests := map[time.Duration][]string{
		3 * time.Second: {"prepare", "done", "assign"},
		time.Hour:       {"prepare", "assigned early", "assign"},
	}

	for warmUp, want := range tests {
		embeddedtest.RunVirtual(t, warmUp.String(), func(t *testing.T) {
			_, cfg, a := startOldOwner(t)
			cfg, calls := withPrepare(cfg, func(ctx context.Context, p *callbacks.Preparation) error {
				if len(p.Current) == 0 {
					return errors.New("not needed for the first move")
				}
				return prepareFor(warmUp)(ctx, p)
			})
			b := start(t, "b", cfg, nil)
			b.WaitOwned(2)
			calls.await(t, 2, "prepare", "done", "assign")
			calls.reset()

			began := time.Now()
			a.Closes()
			took := time.Since(began)

			least, most := min(warmUp, 10*time.Second), 11*time.Second
			if took < least || took > most {
				t.Errorf("Close took %v, want %v to %v", took, least, most)
			}
			calls.await(t, 2, want...)
		})
	}
}

func TestPrepareIsSkippedWithoutAHandOver(t *testing.T) {
	embeddedtest.RunVirtual(t, "no old owner", func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
		cfg, calls := withPrepare(config(cluster.Addrs(), "g", "orders"), prepareFor(time.Hour))

		start(t, "a", cfg, nil)

		calls.await(t, 4, "assign")
	})

	embeddedtest.RunVirtual(t, "a member without hand-over", func(t *testing.T) {
		_, plain, _ := startOldOwner(t)
		cfg, calls := withPrepare(plain, prepareFor(time.Hour))
		plain.HandOver.Off = true
		start(t, "off", plain, nil).WaitOwned(2)

		start(t, "b", cfg, nil)

		calls.await(t, 1, "assign")
	})
}

func TestCloseInPrepareDoesNotDeadlock(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		_, cfg, _ := startOldOwner(t)
		var b *member
		cfg, _ = withPrepare(cfg, func(context.Context, *callbacks.Preparation) error { return b.Close() })
		b = newMember(t, "b", cfg)

		b.StartHandler(nil)

		if err := b.Result(); err != nil {
			t.Errorf("Run = %v, want nil", err)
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

// Four preparations of three seconds each together exceed PrepareTimeout.
func TestQueueingDoesNotCountAgainstPrepareTimeout(t *testing.T) {
	for wrapper := range prepareWrappers {
		embeddedtest.RunVirtual(t, wrapper, func(t *testing.T) {
			prepare := func(ctx context.Context) error {
				deadline, _ := ctx.Deadline()
				if left := time.Until(deadline); left < 4*time.Second {
					t.Errorf("Prepare's deadline is in %v, want at least 4s", left)
				}
				return prepareFor(3*time.Second)(ctx, nil)
			}

			prepared := moveFour(t, wrapper, prepare)

			if prepared != 4 {
				t.Errorf("%d partitions were prepared, want 4", prepared)
			}
		})
	}
}

func TestMoveIsBoundedWhenPrepareHangs(t *testing.T) {
	for wrapper := range prepareWrappers {
		embeddedtest.RunVirtual(t, wrapper+" until its deadline", func(t *testing.T) {
			prepare := func(ctx context.Context) error {
				derived, cancel := context.WithCancel(ctx)
				defer cancel()
				<-derived.Done()
				if err := derived.Err(); !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("Err of a derived context = %v, want DeadlineExceeded", err)
				}
				return ctx.Err()
			}

			apitest.TakesAtMost(t, 25*time.Second, "the move", func() { moveFour(t, wrapper, prepare) })
		})

		embeddedtest.RunVirtual(t, wrapper+" forever", func(t *testing.T) {
			release := make(chan struct{})
			defer close(release)
			prepare := func(context.Context) error {
				<-release
				return nil
			}

			apitest.TakesAtMost(t, 20*time.Second, "the move", func() { moveFour(t, wrapper, prepare) })
		})
	}
}

func TestSaramaGroupPrepares(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		_, cfg, _ := startOldOwner(t)
		cfg, calls := withPrepare(cfg, prepareFor(time.Second))

		apitest.StartSarama(t, "b", cfg)

		calls.await(t, 2, "prepare", "done", "assign")
	})
}
