//go:build unix

package supervisor

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// lasting returns a group for which the test plugin "busy" takes the given
// time.
func lasting(d time.Duration) *strategy.Group {
	g := plugintest.SmallGroup()
	g.Name = d.String()
	return g
}

func TestConcurrentCallsShareOneProcess(t *testing.T) {
	plugintest.LinuxOnly(t)
	fixture := newFixture(t)
	assignor := fixture.plugin(t, Config{StartTimeout: plugintest.Patience, CallTimeout: plugintest.Patience}, "busy")

	var asking sync.WaitGroup

	// 20 callers make 5 calls each, of different lengths so that they
	// interleave.
	for i := range 20 {
		asking.Go(func() {
			for range 5 {
				g := lasting(time.Duration(i) * time.Millisecond)
				got, err := assignor.Assign(context.Background(), g)
				if err == nil {
					err = strategy.Validate(g, &got, strategy.ProtocolEager)
				}
				if err != nil {
					t.Errorf("Assign and Validate = %v, want nil", err)
				}
			}
		})
	}
	asking.Wait()

	if st := assignor.Stats(); st.Starts != 1 || st.Answers != 100 || st.Failures != 0 {
		t.Errorf("Starts, Answers, Failures = %d, %d, %d, want 1, 100, 0", st.Starts, st.Answers, st.Failures)
	}

	_ = assignor.Close()
	fixture.CheckNoLeaks(t)
}

// If the host kills the process because one call hangs, the other calls in
// flight are retried.
func TestOtherCallsAreRetriedAfterAHang(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		fixture := newFixture(t)
		assignor := fixture.plugin(t, Config{
			StartTimeout: plugintest.Patience, CallTimeout: plugintest.Patience,
		}, "busy")
		useFakes(t, assignor, plugintest.Serving(busy{}))
		startPlugin(t, assignor)

		var asking sync.WaitGroup
		asking.Go(func() {
			// This call times out while the others, of 500 ms, are in flight.
			ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
			defer cancel()
			if _, err := assignor.Assign(ctx, lasting(time.Hour)); !errors.Is(err, pluginerr.ErrUnresponsive) {
				t.Errorf("Assign that hangs = %v, want ErrUnresponsive", err)
			}
		})
		for range 4 {
			asking.Go(func() {
				if _, err := assignor.Assign(context.Background(), lasting(500*time.Millisecond)); err != nil {
					t.Errorf("Assign beside the hang = %v, want nil", err)
				}
			})
		}
		asking.Wait()

		if st := assignor.Stats(); st.Starts != 2 || st.Failures != 1 {
			t.Errorf("Starts, Failures = %d, %d, want 2, 1", st.Starts, st.Failures)
		}
	})
}

// Cancelling a call does not count as a plugin failure, and the process
// finishes its other calls.
func TestCancelledCallIsNoFailure(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		fixture := newFixture(t)
		assignor := fixture.plugin(t, Config{
			StartTimeout: plugintest.Patience, CallTimeout: plugintest.Patience,
		}, "busy")
		system := useFakes(t, assignor, plugintest.Serving(busy{}))
		startPlugin(t, assignor)

		var asking sync.WaitGroup
		asking.Go(func() {
			if _, err := assignor.Assign(context.Background(), lasting(700*time.Millisecond)); err != nil {
				t.Errorf("Assign beside the cancelled call = %v, want nil", err)
			}
		})
		ctx, cancel := context.WithCancel(context.Background())
		asking.Go(func() {
			_, err := assignor.Assign(ctx, lasting(time.Hour))
			if !errors.Is(err, context.Canceled) || errors.Is(err, pluginerr.ErrUnresponsive) {
				t.Errorf("cancelled Assign = %v, want context.Canceled without ErrUnresponsive", err)
			}
		})
		synctest.Wait() // both calls are in flight
		cancel()
		asking.Wait()

		if _, err := assignor.Assign(context.Background(), plugintest.SmallGroup()); err != nil {
			t.Errorf("the next Assign = %v, want nil", err)
		}
		if !system.All()[0].Exited() {
			t.Error("the first process runs, want it stopped, as it may still be busy")
		}
		if st := assignor.Stats(); st.Failures != 0 || st.Starts != 2 {
			t.Errorf("Starts, Failures = %d, %d, want 2, 0", st.Starts, st.Failures)
		}
		if warnings := fixture.Log.Warnings(); len(warnings) > 0 {
			t.Errorf("warnings = %q, want none", warnings)
		}
	})
}

// Several callers wait for the same process to start. If one caller times out
// or cancels, the remaining caller still succeeds.
func TestCallersShareOneStart(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		fixture := newFixture(t)
		assignor := fixture.plugin(t, Config{
			StartTimeout: plugintest.Patience, CallTimeout: plugintest.Patience,
		}, "slowstart")
		useFakes(t, assignor, func(*plugintest.FakeProcess) strategy.Assignor {
			time.Sleep(time.Second)
			return sticky.Assignor{}
		})

		var asking, impatient sync.WaitGroup
		asking.Go(func() {
			if _, err := assignor.Assign(context.Background(), plugintest.SmallGroup()); err != nil {
				t.Errorf("Assign without a deadline = %v, want nil", err)
			}
		})
		for _, cancels := range []bool{false, true} {
			impatient.Go(func() {
				ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
				defer cancel()
				want := pluginerr.ErrUnresponsive
				if cancels {
					cancel()
					want = context.Canceled
				}
				if _, err := assignor.Assign(ctx, plugintest.SmallGroup()); !errors.Is(err, want) {
					t.Errorf("Assign that ends early = %v, want %v", err, want)
				}
			})
		}
		impatient.Wait()
		asking.Wait()

		if st := assignor.Stats(); st.Starts != 1 || st.Failures != 0 {
			t.Errorf("Starts, Failures = %d, %d, want 1, 0", st.Starts, st.Failures)
		}
	})
}

// The plugin is closed twice at once, while calls are in flight.
func TestCloseInEveryState(t *testing.T) {
	plugintest.LinuxOnly(t)
	if plugintest.RanInSubprocess(t) {
		return
	}

	tests := map[string]struct {
		plugin string
		before func(t *testing.T, assignor *Assignor)
	}{
		"never started":   {plugin: "sticky", before: func(*testing.T, *Assignor) {}},
		"during calls":    {plugin: "busy", before: startPlugin},
		"during a start":  {plugin: "slowstart", before: func(*testing.T, *Assignor) {}},
		"a hanging start": {plugin: "stops", before: func(*testing.T, *Assignor) {}},
		"stopped": {
			plugin: "busy",
			before: func(t *testing.T, assignor *Assignor) {
				startPlugin(t, assignor)
				suspend(t, assignor)
			},
		},
		"during a backoff": {plugin: "exits", before: backOffForLong},
	}

	for name, c := range tests {
		t.Run(name, func(t *testing.T) {
			fixture := newFixture(t)
			assignor := fixture.plugin(t, Config{
				StartTimeout: plugintest.Patience, CallTimeout: plugintest.Patience,
			}, c.plugin)
			c.before(t, assignor)

			var asking sync.WaitGroup
			var answered atomic.Int32
			if name != "never started" {
				for range 4 {
					asking.Go(func() {
						_, err := assignor.Assign(context.Background(), lasting(time.Minute))
						switch {
						case err == nil:
							answered.Add(1)
						case !errors.Is(err, pluginerr.ErrClosed) && !errors.Is(err, pluginerr.ErrCrashed) &&
							!errors.Is(err, pluginerr.ErrBackoff):
							t.Errorf("Assign during Close = %v, want ErrClosed, ErrCrashed or ErrBackoff", err)
						}
					})
				}
				plugintest.Until(t, "the calls have begun", func() bool {
					return inFlight(assignor, 4) || assignor.Stats().Assigns > 4
				})
			}

			for range 2 {
				asking.Go(func() {
					if err := assignor.Close(); err != nil {
						t.Errorf("Close = %v, want nil", err)
					}
				})
			}
			asking.Wait()

			if answered.Load() > 0 {
				t.Errorf("%d calls succeeded, want 0", answered.Load())
			}
			if _, err := assignor.Assign(t.Context(), plugintest.SmallGroup()); !errors.Is(err, pluginerr.ErrClosed) {
				t.Errorf("Assign after Close = %v, want ErrClosed", err)
			}
			if _, err := assignor.UserData(nil); !errors.Is(err, pluginerr.ErrClosed) {
				t.Errorf("UserData after Close = %v, want ErrClosed", err)
			}
			if warnings := fixture.Log.All("process did not exit"); len(warnings) > 0 {
				t.Errorf("the log has %q, want every process to exit", warnings)
			}
			fixture.CheckNoLeaks(t)
		})
	}
}

// backOffForLong fails one start, and delays the next beyond the test.
func backOffForLong(t *testing.T, a *Assignor) {
	err := ask(a)
	if !errors.Is(err, pluginerr.ErrStart) {
		t.Fatalf("Assign = %v, want ErrStart", err)
	}

	a.Supervisor.mu.Lock()
	defer a.Supervisor.mu.Unlock()
	a.Supervisor.image.backoff.until = time.Now().Add(time.Hour)
}

func TestBackoffRefusesCallsUntilItEnds(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		assignor := newFixture(t).plugin(t, Config{}, "fake")
		useFakes(t, assignor, plugintest.ExitsAtStart)

		steps := []struct {
			name    string
			wait    time.Duration
			delayed bool
		}{
			{name: "first start"},
			{name: "immediate retry"},
			{name: "start of the first backoff", delayed: true},
			{name: "just before its end", wait: minBackoff - 1, delayed: true},
			{name: "at its end", wait: 1},
			{name: "just before the end of the second", wait: 2*minBackoff - 1, delayed: true},
		}

		for _, step := range steps {
			time.Sleep(step.wait)
			err := ask(assignor)
			if !errors.Is(err, pluginerr.ErrStart) || errors.Is(err, pluginerr.ErrBackoff) != step.delayed {
				t.Errorf("%s: Assign = %v, want ErrStart, with ErrBackoff: %t", step.name, err, step.delayed)
			}
		}

		if left := time.Until(assignor.Stats().Retry); left != 1 {
			t.Errorf("Stats.Retry is in %v, want 1ns", left)
		}
	})
}
