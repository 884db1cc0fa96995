package callbacks_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

var (
	incoming    = strategy.TopicPartition{Topic: "orders", Partition: 1}
	preparation = &callbacks.Preparation{Partition: incoming}
)

func assignIncoming(ctx context.Context, cb callbacks.Callbacks) error {
	return cb.Assigned(ctx, &callbacks.Assignment{Added: strategy.ByTopic([]strategy.TopicPartition{incoming})})
}

// ownPreparer has its own Preparing and Discarded methods. They must be used
// even though the embedded Funcs has a nil OnPrepare.
type ownPreparer struct{ callbacks.Funcs }

func (ownPreparer) Preparing(context.Context, *callbacks.Preparation) error { return errors.New("own") }
func (ownPreparer) Discarded(context.Context, *callbacks.Preparation) error { return nil }

func TestPreparerOf(t *testing.T) {
	wrap := func(cb callbacks.Callbacks) callbacks.Callbacks {
		chain := callbacks.Chain(callbacks.Funcs{}, callbacks.Timeout(cb, 0))
		return callbacks.Log(chain, slog.New(slog.DiscardHandler))
	}
	for _, cb := range []callbacks.Callbacks{callbacks.Funcs{}, &callbacks.Funcs{}, &callbacks.PartitionState[int]{}} {
		if callbacks.PreparerOf(wrap(cb)) != nil {
			t.Errorf("%T has an OnPrepare", cb)
		}
	}
	err := callbacks.PreparerOf(wrap(ownPreparer{})).Preparing(t.Context(), preparation)
	if fmt.Sprint(err) != "callback 2 of 2: own" {
		t.Errorf("Preparing returned %v", err)
	}
}

func TestChainAndLogPrepare(t *testing.T) {
	var calls []string
	named := func(name string) callbacks.Funcs {
		return callbacks.Funcs{
			OnPrepare: func(context.Context, *callbacks.Preparation) error {
				calls = append(calls, "prepare "+name)
				panic(name)
			},
			OnDiscard: func(context.Context, *callbacks.Preparation) error {
				calls = append(calls, "discard "+name)
				return nil
			},
		}
	}
	var log strings.Builder
	p := callbacks.PreparerOf(
		callbacks.Log(callbacks.Chain(named("a"), named("b")), slog.New(slog.NewTextHandler(&log, nil))))
	if p.Preparing(t.Context(), preparation) == nil || p.Discarded(t.Context(), preparation) != nil {
		t.Error("only Preparing should fail")
	}
	if got := strings.Join(calls, ", "); got != "prepare a, prepare b, discard b, discard a" {
		t.Error(got)
	}
	for _, want := range []string{
		`ERROR msg="partition prepared"`, `INFO msg="prepared partition discarded"`, "orders[1]",
	} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("no %s in %s", want, &log)
		}
	}
}

func TestTimeoutOrdersPrepareAndAssign(t *testing.T) {
	// Assigned waits for the timed-out OnPrepare call, but for at most a
	// second.
	for overrun, wait := range map[time.Duration]time.Duration{
		time.Millisecond: time.Millisecond, time.Hour: time.Second,
	} {
		tune.Bubble(t, func(t *testing.T) {
			cb := callbacks.Timeout(callbacks.Funcs{OnPrepare: func(context.Context, *callbacks.Preparation) error {
				time.Sleep(time.Minute + overrun)
				return nil
			}}, time.Minute)
			err := callbacks.PreparerOf(cb).Preparing(t.Context(), preparation)
			if !errors.Is(err, callbacks.ErrTimeout) {
				t.Errorf("Preparing returned %v", err)
			}
			began := time.Now()
			if err := assignIncoming(t.Context(), cb); err != nil || time.Since(began) != wait {
				t.Errorf("Assigned returned %v after %v", err, time.Since(began))
			}
			began = time.Now()
			if err := assignIncoming(t.Context(), cb); err != nil || time.Since(began) != 0 {
				t.Errorf("the next Assigned returned %v after %v, want nil at once", err, time.Since(began))
			}
			time.Sleep(overrun)
		})
	}
}

func TestAbandonedPrepareLeavesAssignItsLimit(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		release := make(chan struct{})
		defer close(release)
		cb := callbacks.Timeout(callbacks.Funcs{
			OnPrepare: func(context.Context, *callbacks.Preparation) error { <-release; return nil },
			OnAssign:  func(ctx context.Context, _ *callbacks.Assignment) error { return ctx.Err() },
		}, time.Second/2)
		_ = callbacks.PreparerOf(cb).Preparing(t.Context(), preparation) // this call times out
		if err := assignIncoming(t.Context(), cb); err != nil {
			t.Errorf("Assigned returned %v", err)
		}
	})
}

func TestPartitionStatePrepares(t *testing.T) {
	broken := errors.New("broken")
	for name, c := range map[string]struct {
		prepareErr, catchUpErr error
		late, discard          bool
		value                  string
		dropped                []string
	}{
		"caught up":       {value: "prepared, caught up"},
		"Prepare fails":   {prepareErr: broken, value: "loaded"},
		"CatchUp fails":   {catchUpErr: broken, dropped: []string{"prepared"}},
		"discarded":       {discard: true, value: "loaded", dropped: []string{"prepared"}},
		"Prepare is late": {late: true, value: "loaded", dropped: []string{"prepared"}},
	} {
		t.Run(name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				var dropped []string
				s := &callbacks.PartitionState[string]{
					Prepare: func(context.Context, *callbacks.Preparation) (string, error) {
						time.Sleep(time.Second)
						return "prepared", c.prepareErr
					},
					CatchUp: func(
						_ context.Context, _ *callbacks.Assignment, _ strategy.TopicPartition, s string,
					) (string, error) {
						return s + ", caught up", c.catchUpErr
					},
					Load: func(context.Context, *callbacks.Assignment, strategy.TopicPartition) (string, error) {
						return "loaded", nil
					},
					Drop: func(_ strategy.TopicPartition, s string) { dropped = append(dropped, s) },
				}
				var preparing sync.WaitGroup
				preparing.Go(func() {
					err := callbacks.PreparerOf(s).Preparing(t.Context(), preparation)
					if !errors.Is(err, c.prepareErr) {
						t.Errorf("Preparing returned %v", err)
					}
				})
				synctest.Wait()
				if !c.late {
					preparing.Wait()
				}
				if _, ok := s.Get(incoming); ok {
					t.Error("Get finds a value before the assignment")
				}
				if c.discard {
					_ = callbacks.PreparerOf(s).Discarded(t.Context(), preparation)
				}
				err := assignIncoming(t.Context(), s)
				preparing.Wait()
				got, _ := s.Get(incoming)
				if got != c.value || !errors.Is(err, c.catchUpErr) || !slices.Equal(dropped, c.dropped) {
					t.Errorf("value %q, error %v, dropped %q", got, err, dropped)
				}
			})
		})
	}
}

// In a Chain, the call of Prepare may be reached only after the partition was
// assigned. Prepare must then be skipped, or a later assignment would use its
// outdated value.
func TestPartitionStateSkipsPrepare(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	s := &callbacks.PartitionState[int]{Prepare: func(context.Context, *callbacks.Preparation) (int, error) {
		t.Error("Prepare was called")
		return 1, nil
	}}
	err := callbacks.PreparerOf(s).Preparing(t.Context(), preparation)
	if !strings.Contains(fmt.Sprint(err), "CatchUp") {
		t.Errorf("without CatchUp, Preparing returned %v", err)
	}
	s.CatchUp = func(context.Context, *callbacks.Assignment, strategy.TopicPartition, int) (int, error) {
		return 2, nil
	}
	for range 20 {
		if err := callbacks.PreparerOf(s).Preparing(ended, preparation); !errors.Is(err, context.Canceled) {
			t.Errorf("Preparing returned %v", err)
		}
	}
}
