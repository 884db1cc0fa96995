package bench

import (
	"context"
	"fmt"
	"runtime"
	"time"

	"github.com/assignkit/assignkit/internal/group/preview"
	"github.com/assignkit/assignkit/internal/optional"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Options enables optional features of [Run]. The zero value enables none.
type Options struct {
	// Time measures the duration and allocations of the assignor's calls. The
	// figures are not deterministic. Allocations are counted for the whole
	// process, so nothing else should run in it.
	Time bool
	// Keep stores each step's group and assignment in the result. Memory use is
	// proportional to steps times partitions.
	Keep bool
	// Assertions are checked after each step that the measured assignor
	// handles, in addition to the scenario's own assertions.
	Assertions []*simulation.Assertion
	// Deploys fills in [Result.Deploys]. It runs each deploy again with revisions,
	// which adds nothing to any [Cost].
	Deploys bool
}

// CloseTimeout is that of the members in a deploy with revisions. With the
// consumer's default, most pods would stop waiting before a successor starts.
const CloseTimeout = time.Minute

// Run runs a workload with one seed. spec names the assignor in the result and
// in errors. Run does not close the assignor. It is safe for concurrent use,
// even with the same assignor.
//
// It returns errors from the workload, [simulation.Run] and
// [simulation.Assert], prefixed with the workload and seed. Failed assertions
// are not errors; they are listed in [Result.Failed].
func Run(ctx context.Context, w Workload, seed uint64, spec string, a strategy.Assignor, o Options) (*Result, error) {
	r, err := run(ctx, w, seed, spec, a, o)
	if err != nil {
		return nil, fmt.Errorf("%s, seed %d: %w", w.Name, seed, err)
	}
	return r, nil
}

func run(ctx context.Context, w Workload, seed uint64, spec string, a strategy.Assignor, o Options) (*Result, error) {
	q, err := w.New(seed)
	if err != nil {
		return nil, err
	}
	ctx = optional.CollectDoubts(ctx)
	m := &measured{Assignor: a, other: q.Other, time: o.Time}
	s, err := simulation.Run(ctx, q.Scenario, spec, m)
	if err != nil {
		return nil, err
	}
	r := &Result{Workload: w.Name, Strategy: spec, Seed: seed, Steps: make([]Step, len(s.Steps))}
	timed := q.At != nil && len(q.At) == len(s.Steps)-1
	calls := m.calls
	for i := range s.Steps {
		at := &r.Steps[i]
		*at = newStep(&s.Steps[i])
		if q.Other != nil && s.Steps[i].Rounds > 0 {
			if other := q.Other(s.Steps[i].Group); other != nil {
				at.By = other.Name()
			}
		}
		if timed && i > 0 {
			at.At = q.At[i-1].Seconds()
		}
		if o.Time {
			for _, c := range calls[:at.Rounds] {
				at.add(c)
			}
			calls = calls[at.Rounds:]
		}
	}
	if o.Keep {
		r.Simulation = s
	}
	r.Total = total(r.Steps)
	if o.Deploys && q.Other == nil {
		options := simulation.DeployOptions{Whole: q.Deploy, CloseTimeout: CloseTimeout}
		if timed {
			options.At = q.At
		}
		r.Deploys, err = simulation.Deploys(ctx, q.Scenario, s, a, options)
		if err != nil {
			return nil, err
		}
	}
	r.Doubts = optional.Doubts(ctx, spec)
	r.MissingInputs = missingInputs(ctx, a, s.Steps)
	return r, r.assert(ctx, s, append(q.Scenario.Assertions[:len(q.Scenario.Assertions):len(q.Scenario.Assertions)], o.Assertions...))
}

// assert checks the steps that the measured assignor handled.
func (r *Result) assert(ctx context.Context, s *simulation.Result, assertions []*simulation.Assertion) error {
	failures, doubts, err := simulation.AssertWithDoubts(ctx, s, assertions)
	r.Doubts = append(r.Doubts, doubts...)
	if err != nil || len(assertions) == 0 {
		return err
	}
	r.Asserted, r.Failed = assertions, failures[:0]
	for i := range failures {
		if r.Steps[failures[i].Step].By == "" {
			r.Failed = append(r.Failed, failures[i])
		}
	}
	return nil
}

// measured wraps the assignor of one run, and optionally times its calls. It
// delegates to another assignor until all members support the measured
// assignor. It is not safe for concurrent use.
type measured struct {
	strategy.Assignor
	other  func(*strategy.Group) strategy.Assignor
	chosen strategy.Assignor // the last result of Choose
	time   bool
	calls  []Cost
}

func (m *measured) Unwrap() strategy.Assignor { return m.Assignor }

var _ preview.Chooser = (*measured)(nil)

// Choose tells the simulation whose protocol, hooks and metrics apply to g.
func (m *measured) Choose(g *strategy.Group) (a strategy.Assignor, substitute bool) {
	m.chosen = m.Assignor
	if m.other == nil {
		return m.chosen, false
	}
	other := m.other(g)
	if other != nil {
		m.chosen = other
	}
	return m.chosen, other != nil
}

func (m *measured) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if !m.time {
		return m.chosen.Assign(ctx, g)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	began := time.Now()
	answer, err := m.chosen.Assign(ctx, g)
	took := time.Since(began)
	runtime.ReadMemStats(&after)
	m.calls = append(m.calls, Cost{took.Nanoseconds(), after.Mallocs - before.Mallocs, after.TotalAlloc - before.TotalAlloc})
	return answer, err
}
