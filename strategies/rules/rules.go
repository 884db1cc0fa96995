package rules

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"

	"github.com/assignkit/assignkit/internal/balance/weighted"
	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/strategies/internal/loadplan"
	"github.com/assignkit/assignkit/strategy"
)

// Assignor assigns partitions by rules. Create one with [New], [Parse] or
// [Load], or use a [File]. It is safe for concurrent use. Its only state is the
// set of warnings that it has already logged.
//
// Its objectives, in order of priority, are:
//
//  1. Members get only partitions for which they are eligible, up to their
//     limit. Partitions that belong together go to one member. If no member may
//     own them all, they are split and a warning is logged.
//  2. Load/capacity ratios are even, within the tolerance and hysteresis.
//  3. As little weight as possible moves, and no more partitions than MaxMoves.
//  4. Partitions that need a new owner go to the preferred member.
//
// With [Config.Locality], as few partitions as possible go to members outside
// their replicas' racks. Locality ranks between objectives 2 and 3. The result
// is then optimal for balance, locality and movement, in that order.
//
// With [Config.PerTopic], even topics rank between objectives 1 and 2.
//
// With [Config.ByLoad], the load assignor takes the place of objectives 2 to 4.
//
// With equal weights and no rule other than capacity, the result matches the
// sticky assignor. With unequal weights it is close to optimal; see
// internal/balance/weighted.
//
// A partition with no eligible member is unassigned with
// [strategy.ReasonIneligible]. If all eligible members are at their limit, the
// reason is [strategy.ReasonLimit]. But if a subscriber of the topic has no
// partitions at all, the reason is ReasonIneligible instead of ReasonLimit.
//
// If a partition or a together set fits no member's limit, the assignor first
// moves others to make room. It never leaves those unassigned for it. If the
// search for room gives up, the assignment reports that it stopped at
// "repacking".
//
// Assign fails if a numeric rule returns a value that is not a number, is
// infinite, or is out of range. The error names the member and partition.
// Passing a missing label to the rule function number() is not an error. Nor
// is a failure for a member or partition that the rule eligible excludes.
type Assignor struct {
	config  Config
	reports *reports

	eligible, weight, capacity, prefer, together, limit, allowUnread *expression.Program // nil if not set
}

func init() {
	strategy.Register("rules", strategy.Definition{
		Summary:  "follows a file of rules for eligibility, weights, capacities and preferences",
		Argument: "FILE",
		New: func(s strategy.Spec) (strategy.Assignor, error) {
			f, err := Open(s.Argument, nil)
			if errors.Is(err, fs.ErrNotExist) && !filepath.IsAbs(s.Argument) {
				return nil, fmt.Errorf("%w; give the path of a rules file, relative to the working directory", err)
			}
			if err != nil {
				return nil, err
			}
			return f, nil
		},
	})
}

// Name returns the protocol name, [Config.Wire].
func (a *Assignor) Name() string { return a.config.Wire }

// Assign assigns the partitions of g by the objectives listed at [Assignor].
func (a *Assignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	var answer strategy.Assignment
	var err error
	if a.config.ByLoad {
		answer, err = loadplan.Assign(ctx, counter{a}, g)
	} else {
		answer, err = a.assign(ctx, g)
	}
	if err == nil {
		err = a.MarkIntended(ctx, g, answer.Unassigned)
	}
	if err != nil {
		return strategy.Assignment{}, err
	}
	a.warnOfTypos(g)
	return answer, nil
}

func (a *Assignor) assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if err := ctx.Err(); err != nil {
		return strategy.Assignment{}, err
	}
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	p, _, err := a.problem(ctx, t)
	if err != nil {
		return strategy.Assignment{}, err
	}
	r, err := a.solve(ctx, p)
	if ctx.Err() != nil {
		return strategy.Assignment{}, ctx.Err()
	}
	if err != nil {
		return strategy.Assignment{}, fmt.Errorf("rules %s: %w", a.config.Name, err)
	}
	answer := t.AssignmentWithin(r.Owner, strategy.Constraints(p.Constraints()))
	answer.Stopped = r.Stopped
	a.warnOfSplits(g, r.Split)
	return answer, nil
}

// solve runs the solver. MaxMoves covers all rounds of a cooperative rebalance,
// so a round that may be a later one makes no voluntary moves.
func (a *Assignor) solve(ctx context.Context, p *weighted.Problem) (weighted.Result, error) {
	o := a.config.options(ctx)
	r, err := weighted.Solve(ctx, p, o)
	if err != nil || o.MaxMoves <= 0 || !strategy.IsCooperative(ctx) {
		return r, err
	}
	places := slices.ContainsFunc(r.Moves, func(m weighted.Move) bool { return m.From == weighted.None })
	if r.Voluntary > 0 && (places || strategy.HasPromises(ctx)) {
		o.MaxMoves = -1
		return weighted.Solve(ctx, p, o)
	}
	return r, nil
}

func (a *Assignor) warnOfSplits(g *strategy.Group, split []int32) {
	if len(split) > 0 {
		a.reports.once("split", "no member may own all partitions of a together group; assigning them separately",
			slog.Int("units", len(split)), slog.String("group", g.Name))
	}
}

// Unit returns the value of the "together" rule for a partition. In a
// cooperative group, partitions with equal values move at the same time.
func (a *Assignor) Unit(g *strategy.Group, t *strategy.Topic, partition int32) string {
	if a.together == nil {
		return ""
	}
	e := expression.NewEvaluator(context.Background(), cmp.Or(a.config.Budget, defaultBudget))
	defer e.Close()
	env := onPartition{Partition: &partitionVariables{}, Group: &groupVariables{}, base: base{reports: a.reports}}
	env.topic = func(string) *strategy.Topic { return t }
	e.Attach(&env.Env)
	env.Partition.set(t, partition, a.together.LooksAt("partition.signals"))
	if a.together.LooksAt("group") {
		env.Group.set(g, a.together)
	}
	key, err := e.Key(a.together, &env)
	if err != nil {
		return "" // Assign has already reported this error
	}
	return key
}

// problem evaluates all rules on a group. It returns the solver's input, and the
// weights and capacities before they were scaled to integers.
func (a *Assignor) problem(ctx context.Context, t *strategy.Table) (*weighted.Problem, strategy.Balance, error) {
	r := newRun(ctx, a, t)
	defer r.e.Close()
	p, err := r.problem(r.eligibility, r.capacities, r.weights, r.preferences, r.units, r.limits)
	return p, r.balance, err
}
