package edit_test

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// An editable is a policy whose version a test sets.
type editable struct {
	version  atomic.Pointer[func() string]
	onAssign func()
}

func (*editable) Name() string { return "editable" }

func (e *editable) PolicyVersion() (string, time.Time, error) {
	return (*e.version.Load())(), time.Time{}, nil
}

func (e *editable) set(name func() string) { e.version.Store(&name) }

func (e *editable) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if e.onAssign != nil {
		e.onAssign()
	}
	return sticky.Assignor{}.Assign(ctx, g)
}

func named(version string) func() string { return func() string { return version } }

// leadWith returns a watch whose member has assigned with version 1.
func leadWith(t *testing.T, e *editable) *edit.Watch {
	t.Helper()
	e.set(named("1"))
	chain := describe.Assignor(e)
	w := edit.NewWatch(chain, time.Second, func() *slog.Logger { return slog.New(slog.DiscardHandler) })
	g := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "t", Partitions: 2}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"t"}}},
	}
	d, err := (&round.Round{Assignor: chain, Group: g, Version: "1"}).Decide(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	w.Assigned(&edit.Lead{
		Decision:  d,
		Next:      func(context.Context) *round.Round { return &round.Round{Group: d.Next(g.Members)} },
		Rebalance: func(string) {},
	})
	return w
}

func TestHungDryRunsDoNotPileUp(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		e := &editable{}
		w := leadWith(t, e)
		var hung atomic.Int32
		release := make(chan struct{})
		defer close(release)
		e.onAssign = func() {
			hung.Add(1)
			<-release
		}
		e.set(named("2"))
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		go w.Run(ctx)
		<-ctx.Done()
		if n := hung.Load(); n != 1 {
			t.Errorf("hung calls of Assign after an hour = %d, want 1", n)
		}
	})
}

// Watch.read survives a panic in the application's wrapper. The next rebalance
// that another member leads must survive it too.
func TestAnotherLeaderAfterAnUnreadableVersion(t *testing.T) {
	e := &editable{}
	w := leadWith(t, e)
	e.set(func() string { panic("broken wrapper") })
	w.Check(t.Context())
	w.Joining()
	defer func() {
		if r := recover(); r != nil {
			t.Errorf("Assigned(nil) panics with %v, want it to return", r)
		}
	}()
	w.Assigned(nil)
}

// A dry run's result does not count for a version that was replaced meanwhile.
func TestVersionThatChangesDuringItsDryRun(t *testing.T) {
	e := &editable{}
	w := leadWith(t, e)
	e.set(named("2"))
	e.onAssign = func() { e.set(named("3")) }
	w.Check(t.Context())
	if got := w.Status().Decided; got != "1" {
		t.Errorf("Decided = %q, want 1", got)
	}
}

// slow assigns like sticky after a time.
type slow time.Duration

func (slow) Name() string { return "slow" }

func (s slow) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	time.Sleep(time.Duration(s))
	return sticky.Assignor{}.Assign(ctx, g)
}

// lawless gives partitions to the second member, which its constraints bar.
type lawless struct{ slow }

func (lawless) Constraints(context.Context, *strategy.Table) (strategy.Constraints, error) {
	return strategy.Constraints{Eligible: func(member, _ int) bool { return member == 0 }}, nil
}

// A retry that succeeds starts a rebalance, in which the assignor would fail.
func TestRetryJudgesAsARound(t *testing.T) {
	tests := map[string]struct {
		first    strategy.Assignor
		recovers bool
	}{
		"it works":                  {slow(4 * time.Second), true},
		"it exceeds its share":      {slow(7 * time.Second), false},
		"it breaks its constraints": {lawless{}, false},
	}

	tune.Bubble(t, func(t *testing.T) {
		for name, test := range tests {
			chain := strategy.Fallback(test.first, sticky.Assignor{})
			for _, a := range []strategy.Assignor{chain, &hookedAssignor{Assignor: chain}} {
				retry := edit.Retry{
					Chain: describe.Assignor(a), Decision: &round.Decision{Group: tiers()}, Timeout: 10 * time.Second,
				}

				recovered, err := retry.Attempt(t.Context())

				if recovered != test.recovers || (err == nil) != test.recovers {
					t.Errorf("%s, in a %T: Attempt() = %t, %v, want %t", name, a, recovered, err, test.recovers)
				}
			}
		}
		time.Sleep(time.Minute) // an abandoned call ends
	})
}

// Without a timeout, the assignors inside a wrapper share its five seconds.
func TestRetryInsideAWrapperGetsItsShare(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		a := &hookedAssignor{Assignor: strategy.Fallback(slow(4*time.Second), sticky.Assignor{})}
		retry := edit.Retry{Chain: describe.Assignor(a), Decision: &round.Decision{Group: tiers()}}

		if _, err := retry.Attempt(t.Context()); err == nil {
			t.Error("Attempt() = nil, want a timeout")
		}
		time.Sleep(time.Minute) // the abandoned call ends
	})
}
