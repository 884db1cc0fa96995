package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/strategy"
)

// limits bounds a peer's time, memory and number of calls.
type limits struct {
	Time  time.Duration `json:"time_ns"` // timeout of one call
	Calls int           `json:"calls"`
	Least time.Duration `json:"least_ns"` // minimum total time of all calls, because short timings are noisy
	// Once the calls have taken Most in total, two calls are enough, even if
	// Calls is higher. Zero disables this limit.
	Most      time.Duration `json:"most_ns"`
	Megabytes int           `json:"megabytes"`
	Warm      time.Duration `json:"warm_ns"` // how long to make untimed calls that warm up the JIT compiler
}

// overheadFactor limits how long calls are repeated to reach [limits.Least].
// The limit is overheadFactor times Least in wall time, which includes
// preparing and checking the calls.
const overheadFactor = 4

// maxRounds limits the rebalance rounds of a cooperative assignor. A correct
// assignor needs two rounds.
const maxRounds = 5

// examine calls a peer repeatedly, and validates and scores each distinct
// assignment. Failures are reported in the result. The last argument is an
// optional callback, which receives true before each call and false after it.
func examine(ctx context.Context, p *Peer, g *strategy.Group, l limits, calling func(bool)) Result {
	e := examination{peer: p, limits: l, calling: calling, seen: map[uint64]bool{}}
	e.result = Result{Library: p.Library, Assignor: p.Assignor, Status: Valid, Rounds: 1}
	t, err := strategy.Tabulate(g)
	if err == nil {
		err = e.warm(ctx, t.Group)
	}
	if err == nil {
		err = e.repeat(ctx, t)
	}
	if err != nil {
		e.result.Status, e.result.Detail = statusOf(err), err.Error()
		if e.result.Status == Late {
			e.result.Detail = timeoutDetail(l)
		}
	}
	if n := len(e.times); n > 0 {
		slices.Sort(e.times)
		e.result.Took, e.result.Fastest = e.times[n/2], e.times[0]
	}
	e.result.Calls, e.result.Distinct = len(e.times), len(e.seen)
	return e.result
}

type examination struct {
	peer    *Peer
	limits  limits
	calling func(bool)

	result Result
	times  []time.Duration
	spent  time.Duration // total duration of the timed calls
	seen   map[uint64]bool
	known  bool // whether the result's quality and loads have been set
}

// statusOf maps each of these errors to its own Status.
var (
	errMissing = errors.New("missing")
	errMemory  = errors.New("out of memory")
)

type (
	panicError     struct{ value any }
	unsettledError struct{ withheld int }
)

func (e panicError) Error() string { return fmt.Sprint(e.value) }
func (e unsettledError) Error() string {
	return fmt.Sprintf("%d partitions are still withheld after %d rounds", e.withheld, maxRounds)
}

// timeoutDetail returns the Detail of a [Late] result.
func timeoutDetail(l limits) string { return fmt.Sprintf("no answer in %v", l.Time) }

func statusOf(err error) Status {
	var invalid *strategy.InvalidError
	var panicked panicError
	var unsettled unsettledError
	switch {
	case errors.As(err, &invalid):
		return Invalid
	case errors.As(err, &panicked):
		return Panicked
	case errors.As(err, &unsettled):
		return Unsettled
	case errors.Is(err, context.DeadlineExceeded):
		return Late
	case errors.Is(err, errMemory):
		return Memory
	case errors.Is(err, errMissing):
		return Missing
	}
	return Failed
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

// repeat makes the timed calls. It continues after an invalid assignment, but
// stops at any other error.
func (e *examination) repeat(ctx context.Context, t *strategy.Table) error {
	var faulty error
	started := time.Now()
	for !e.enough(time.Since(started)) {
		p, took, err := e.call(ctx, t.Group)
		if err != nil {
			return err
		}
		e.times = append(e.times, took)
		e.spent += took
		a := p.assignment(t, e.peer.protocol())
		d := digest(&a)
		if e.seen[d] {
			continue
		}
		e.seen[d] = true
		if err := e.evaluate(ctx, t, &a); err != nil {
			var invalid *strategy.InvalidError
			if !errors.As(err, &invalid) {
				return err
			}
			if faulty == nil {
				faulty = first(invalid)
			}
		}
	}
	return faulty
}

// enough reports whether the peer has been called often enough. The argument is
// the time since the first call.
func (e *examination) enough(ago time.Duration) bool {
	switch {
	case len(e.times) == 0:
		return false
	case ago >= e.limits.Time/2:
		return true
	case e.limits.Most > 0 && ago >= e.limits.Most && len(e.times) > 1:
		return true
	case len(e.times) < e.limits.Calls:
		return false
	}
	return e.spent >= e.limits.Least || ago >= overheadFactor*e.limits.Least
}

// first shortens an error to its first violation and a count of the others.
func first(e *strategy.InvalidError) *strategy.InvalidError {
	return &strategy.InvalidError{Violations: e.Violations[:1], More: e.More + len(e.Violations) - 1}
}

// call prepares the assignor's input and runs the assignor once.
func (e *examination) call(ctx context.Context, g *strategy.Group) (p plan, took time.Duration, err error) {
	defer func() {
		if v := recover(); v != nil {
			err = panicError{v}
		}
	}()
	call, err := e.peer.Prepare(ctx, g)
	if err != nil {
		return nil, 0, err
	}
	if e.calling != nil {
		e.calling(true)
		defer e.calling(false)
	}
	runtime.GC() // keeps Prepare's garbage out of the timed call
	ctx, cancel := context.WithTimeout(ctx, e.limits.Time)
	defer cancel()
	return call(ctx)
}

// evaluate validates and scores an assignment. A cooperative peer first runs
// more rebalance rounds, until it has assigned every partition.
func (e *examination) evaluate(ctx context.Context, t *strategy.Table, a *strategy.Assignment) error {
	if err := t.Validate(a, e.peer.protocol()); err != nil {
		return errors.Join(err, e.score(t, a))
	}
	last, rounds := a, 1
	for before := t.Group; len(last.Unassigned) > 0; rounds++ {
		if rounds == maxRounds {
			return unsettledError{len(last.Unassigned)}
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

// score adds an assignment's quality and loads to the result.
func (e *examination) score(t *strategy.Table, a *strategy.Assignment) error {
	m, err := t.Measure(a)
	if err != nil {
		return err
	}
	r, q := &e.result, Quality{m.Regret, m.Voluntary}
	if !e.known {
		r.Best = q
		r.Worst = q
		r.Min = m.Min
		r.Max = m.Max
		r.Minimum = m.VoluntaryMinimum
		e.known = true
	}
	if q.compare(r.Best) < 0 {
		r.Best = q
	}
	if q.compare(r.Worst) > 0 {
		r.Worst = q
	}
	r.Min, r.Max = min(r.Min, m.Min), max(r.Max, m.Max)
	return nil
}
