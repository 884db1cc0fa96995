package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/strategy"
)

// limits bounds a peer's time and number of calls.
type limits struct {
	Time  time.Duration // timeout of one call
	Calls int
	Least time.Duration // minimum total time of all calls, because short timings are noisy
	// Once the calls have taken Most in total, two calls are enough, even if
	// Calls is higher. Zero disables this limit.
	Most time.Duration
	Warm time.Duration // how long to make untimed calls that warm up the JIT compiler
}

// overheadFactor limits how long calls are repeated to reach [limits.Least].
// The limit is overheadFactor times Least in wall time, which includes
// preparing and checking the calls.
const overheadFactor = 4

// maxRounds limits the rebalance rounds of a cooperative assignor. A correct
// assignor needs two rounds.
const maxRounds = 5

// Status is the outcome of running a peer on a group.
type Status string

// Values of Status.
const (
	Valid   Status = "valid"   // every assignment was valid
	Failed  Status = "failed"  // an error, a crash, an invalid assignment or an endless rebalance
	Late    Status = "late"    // a call exceeded the time limit
	Skipped Status = "skipped" // not run, because the peer was late on a smaller group
)

// A Result holds the measurements of one peer on one group.
type Result struct {
	Status  Status
	Detail  string        // why the peer failed
	Fastest time.Duration // of the timed calls

	// These fields cover all assignments. For a cooperative peer, only the last
	// round counts.
	Distinct    int // number of different assignments
	Best, Worst Quality
	Minimum     int // the fewest voluntary moves that a balanced assignment needs
	Rounds      int // rounds until no partition was withheld
}

// Quality scores an assignment. Lower is better, and Regret takes precedence.
type Quality struct {
	Regret    float64 // sum of squared loads, minus the optimum
	Voluntary int     // partitions taken from live, subscribed owners
}

// compare is negative if q is better.
func (q Quality) compare(other Quality) int {
	return cmp.Or(cmp.Compare(q.Regret, other.Regret), cmp.Compare(q.Voluntary, other.Voluntary))
}

// examine calls a peer repeatedly, and validates and scores each distinct
// assignment. Failures are reported in the result. If onTimeout is not nil, it
// runs on its own goroutine when a call times out.
func examine(ctx context.Context, p *Peer, g *strategy.Group, l limits, onTimeout func()) Result {
	e := examination{peer: p, limits: l, onTimeout: onTimeout, result: Result{Status: Valid}}
	t, err := strategy.Tabulate(g)
	if err == nil {
		err = e.warm(ctx, t.Group)
	}
	if err == nil {
		err = e.repeat(ctx, t)
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return Result{Status: Late}
	case err != nil:
		return Result{Status: Failed, Detail: err.Error()}
	}
	return e.result
}

type examination struct {
	peer      *Peer
	limits    limits
	onTimeout func()

	result Result
	calls  int           // that were timed
	spent  time.Duration // their total duration
}

// warm makes untimed calls of a Java peer, so that the JVM compiles it.
func (e *examination) warm(ctx context.Context, g *strategy.Group) error {
	if !e.peer.Outside {
		return nil
	}
	const most = 50
	started := time.Now()
	for n := 0; n < most && (n == 0 || time.Since(started) < e.limits.Warm); n++ {
		if _, _, err := e.call(ctx, g); err != nil {
			return err
		}
	}
	return nil
}

// repeat makes the timed calls.
func (e *examination) repeat(ctx context.Context, t *strategy.Table) error {
	seen := map[uint64]bool{}
	started := time.Now()
	for !e.enough(time.Since(started)) {
		p, took, err := e.call(ctx, t.Group)
		if err != nil {
			return err
		}
		if e.calls == 0 || took < e.result.Fastest {
			e.result.Fastest = took
		}
		e.calls++
		e.spent += took

		a := p.assignment(t, e.peer.protocol())
		d := digest(&a)
		if seen[d] {
			continue
		}
		seen[d] = true
		if err := e.evaluate(ctx, t, &a); err != nil {
			return err
		}
	}
	return nil
}

// enough reports whether the peer has been called often enough. The argument is
// the time since the first call.
func (e *examination) enough(ago time.Duration) bool {
	switch {
	case e.calls == 0:
		return false
	case ago >= e.limits.Time/2:
		return true
	case e.limits.Most > 0 && ago >= e.limits.Most && e.calls > 1:
		return true
	case e.calls < e.limits.Calls:
		return false
	}
	return e.spent >= e.limits.Least || ago >= overheadFactor*e.limits.Least
}

// call prepares the assignor's input and runs the assignor once.
func (e *examination) call(ctx context.Context, g *strategy.Group) (plan, time.Duration, error) {
	call, err := e.peer.Prepare(g)
	if err != nil {
		return nil, 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, e.limits.Time)
	defer cancel()
	if e.onTimeout != nil {
		stop := context.AfterFunc(ctx, e.onTimeout)
		defer stop() // runs before cancel
	}
	runtime.GC() // keeps Prepare's garbage out of the timed call
	return call(ctx)
}

// evaluate validates and scores an assignment. A cooperative peer first runs
// more rebalance rounds, until it has assigned every partition.
func (e *examination) evaluate(ctx context.Context, t *strategy.Table, a *strategy.Assignment) error {
	if err := t.Validate(a, e.peer.protocol()); err != nil {
		return err
	}
	last, rounds := a, 1
	for before := t.Group; len(last.Unassigned) > 0; rounds++ {
		if rounds == maxRounds {
			return fmt.Errorf("%d partitions are still withheld after %d rounds", len(last.Unassigned), rounds)
		}
		next, err := strategy.Tabulate(preview.Own(before, last))
		if err != nil {
			return err
		}
		p, _, err := e.call(ctx, next.Group)
		if err != nil {
			return fmt.Errorf("round %d: %w", rounds+1, err)
		}
		answer := p.assignment(next, e.peer.protocol())
		if err := next.Validate(&answer, e.peer.protocol()); err != nil {
			return fmt.Errorf("round %d: %w", rounds+1, err)
		}
		before, last = next.Group, &answer
	}
	e.result.Rounds = max(e.result.Rounds, rounds)
	return e.score(t, last)
}

// score adds a new assignment's quality to the result.
func (e *examination) score(t *strategy.Table, a *strategy.Assignment) error {
	m, err := t.Measure(a)
	if err != nil {
		return err
	}
	r, q := &e.result, Quality{m.Regret, m.Voluntary}
	if r.Distinct == 0 || q.compare(r.Best) < 0 {
		r.Best = q
	}
	if r.Distinct == 0 || q.compare(r.Worst) > 0 {
		r.Worst = q
	}
	r.Distinct++
	r.Minimum = m.VoluntaryMinimum
	return nil
}
