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
	"github.com/assignkit/assignkit/internal/call"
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
//  2. The members' ratios of load to capacity are even, within the tolerance
//     and hysteresis.
//  3. As little weight as possible moves, and no more partitions than MaxMoves.
//  4. Partitions that need a new owner go to the preferred member.
//
// Some settings add or replace objectives:
//
//   - With [Config.Locality], as few partitions as possible go to members
//     outside their replicas' racks. This objective ranks between 2 and 3. The
//     result is then optimal for balance, locality and movement, in that order.
//   - With [Config.PerTopic], each topic is spread evenly over the members.
//     With [Config.Spread], each class of partitions is. Either objective ranks
//     between 1 and 2.
//   - With [Config.Host], the hosts' totals are even. This objective ranks
//     between 2 and 3.
//   - With [Config.ByLoad], the load assignor takes the place of objectives 2
//     to 4.
//
// If all partitions or together sets weigh the same, the assignment is the one
// that the sticky assignor would make with the same constraints, unless all
// loads are already within the tolerance. The assignment is only close to
// optimal if weights differ, if there are preferences, or if a limit or
// MaxMoves prevents the best result; see internal/balance/weighted.
//
// A partition with no eligible member is unassigned with
// [strategy.ReasonIneligible]. If all eligible members are at their limit, the
// reason is [strategy.ReasonLimit]. But if a subscriber of the topic has no
// partitions at all, the reason is ReasonIneligible instead of ReasonLimit.
//
// If a partition or a together set fits within no member's limit, the assignor
// first moves other partitions to make room. It never leaves those other
// partitions unassigned to make room. If the search for room gives up,
// [strategy.Assignment.Stopped] reports "repacking". If a together set still
// does not fit, the assignor leaves the set's partitions with the fewest
// eligible members unassigned, so that a member can take the rest of the set.
//
// Assign fails if a numeric rule returns a value that is not a number, is
// infinite, or is out of range. The error names the member and partition.
// Assign does not fail if the rule function number() is passed a missing label,
// or if a rule fails only for a member or partition that eligible excludes.
type Assignor struct {
	config  Config
	reports *reports

	eligible, weight, capacity, prefer, together, limit, spread, allowUnread *expression.Program // nil if not set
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

// Assign assigns a group's partitions by the objectives listed at [Assignor].
func (a *Assignor) Assign(ctx context.Context, group *strategy.Group) (strategy.Assignment, error) {
	var answer strategy.Assignment
	var err error
	if a.config.ByLoad {
		answer, err = loadplan.Assign(ctx, counter{a}, group)
	} else {
		answer, err = a.assign(ctx, group)
	}
	if err == nil {
		err = a.markIntended(ctx, group, answer.Unassigned)
	}
	if err != nil {
		return strategy.Assignment{}, err
	}

	a.warnOfTypos(group)
	return answer, nil
}

// assign evaluates the rules and runs the solver, without measured load.
func (a *Assignor) assign(ctx context.Context, group *strategy.Group) (strategy.Assignment, error) {
	if err := ctx.Err(); err != nil {
		return strategy.Assignment{}, err
	}
	table, err := strategy.Tabulate(group)
	if err != nil {
		return strategy.Assignment{}, err
	}

	problem, _, err := a.problem(ctx, table)
	if err != nil {
		return strategy.Assignment{}, err
	}
	result, err := a.solve(ctx, problem)
	if ctx.Err() != nil {
		return strategy.Assignment{}, ctx.Err()
	}
	if err != nil {
		return strategy.Assignment{}, fmt.Errorf("rules %s: %w", a.config.Name, err)
	}

	answer := table.AssignmentWithin(result.Owner, strategy.Constraints(problem.Constraints()))
	answer.Stopped = result.Stopped
	a.warnOfSplits(group, result.Split)
	return answer, nil
}

// solve runs the solver. MaxMoves covers all rounds of a cooperative rebalance,
// so a round that may be a later one makes no voluntary moves.
func (a *Assignor) solve(ctx context.Context, problem *weighted.Problem) (weighted.Result, error) {
	options := a.config.options(ctx)
	result, err := weighted.Solve(ctx, problem, options)
	if err != nil || options.MaxMoves <= 0 || !call.From(ctx).Cooperative {
		return result, err
	}

	// A partition without an owner may have been revoked in an earlier round.
	// Promises alone would miss that, because other clients do not report them.
	placesUnowned := slices.ContainsFunc(result.Moves, func(m weighted.Move) bool { return m.From == weighted.None })
	if result.Voluntary > 0 && (placesUnowned || call.From(ctx).Promises) {
		options.MaxMoves = -1 // allows only forced moves
		return weighted.Solve(ctx, problem, options)
	}
	return result, nil
}

func (a *Assignor) warnOfSplits(g *strategy.Group, split []int32) {
	if len(split) > 0 {
		a.reports.once("split", "no member may own all partitions of a together group; assigning them separately",
			slog.Int("units", len(split)), slog.String("group", g.Name))
	}
}

// Unit returns the value of the "together" rule for a partition. In a
// cooperative group, partitions with equal values move at the same time.
func (a *Assignor) Unit(group *strategy.Group, topic *strategy.Topic, partition int32) string {
	if a.together == nil {
		return ""
	}

	evaluator := expression.NewEvaluator(context.Background(), cmp.Or(a.config.Budget, defaultBudget))
	defer evaluator.Close()
	evaluator.OnMisread = func(error) error { return nil } // as in Constraints
	env := onPartition{Partition: &partitionVariables{}, Group: &groupVariables{}, reports: a.reports}
	env.topic = new(topic.WithoutEstimates(partition))
	evaluator.Attach(&env.Env)
	env.Partition.set(env.topic, partition, a.together.LooksAt("partition.signals"))
	if a.together.LooksAt("group") {
		env.Group.set(group, false, a.together)
	}

	key, err := evaluator.Key(a.together, &env)
	if err != nil {
		return "" // Assign has already reported this error
	}
	return key
}

// problem evaluates all rules on a group. It returns the solver's input, and the
// weights and capacities before they were scaled to integers.
func (a *Assignor) problem(ctx context.Context, t *strategy.Table) (*weighted.Problem, strategy.Balance, error) {
	r := newRun(ctx, a, t)
	defer r.evaluator.Close()
	p, err := r.problem(r.eligibility, r.capacities, r.weights, r.preferences, r.units, r.limits, r.spreadClasses)
	return p, r.balance, err
}

// HostTraits is for this module's own use.
func (a *Assignor) HostTraits() call.Traits {
	return call.Traits{
		KeepsConstraints: true, NamedTopics: a.namedTopics, NeedsSignal: a.needsSignal, LacksSignal: a.lacksSignal,
		PrefersRacks: func() bool { return !a.reads(strategy.InputRacks) && !a.reads(strategy.InputLeaderRacks) },
		MarkIntended: func(ctx context.Context, group, unassigned any) error {
			return a.markIntended(ctx, group.(*strategy.Group), unassigned.([]strategy.Unassigned))
		},
	}
}

// HostTraits is for this module's own use.
func (f *File) HostTraits() call.Traits {
	return call.Traits{
		KeepsConstraints: true, LogTo: f.LogTo, Policy: filePolicy{f},
		NamedTopics: func() []string { return f.latest().namedTopics() },
		NeedsSignal: func(signal string) bool { return f.latest().needsSignal(signal) },
		LacksSignal: func(ctx context.Context, group any, signal string) bool {
			return f.rulesFor(ctx).lacksSignal(ctx, group, signal)
		},
		PrefersRacks: func() bool { return f.latest().HostTraits().PrefersRacks() },
		MarkIntended: func(ctx context.Context, group, unassigned any) error {
			return call.MarkIntended(ctx, f.rulesFor(ctx), group, unassigned)
		},
	}
}

type filePolicy struct{ *File }

// Pin pins the rules in effect, whatever the file holds later.
func (p filePolicy) Pin() (version string, signals []string, pin func(context.Context) context.Context) {
	p.mu.Lock()
	defer p.mu.Unlock()

	rules := p.rules
	pin = func(ctx context.Context) context.Context { return call.Pin(ctx, p.File, rules.Assignor) }
	return rules.version, rules.Signals(), pin
}

var (
	_ strategy.Balancer = (*Assignor)(nil)
	_ strategy.Balancer = (*File)(nil)
)

// Balance returns the values of the rules weight, capacity and spread, or the
// measured load; see [strategy.Balancer].
func (a *Assignor) Balance(ctx context.Context, table *strategy.Table) (balance strategy.Balance, err error) {
	switch {
	case a.config.ByLoad:
		balance = loadplan.Balance(a.Name(), table)
	case a.weight != nil || a.capacity != nil || a.spread != nil:
		_, balance, err = a.problem(ctx, table)
	}

	if !slices.ContainsFunc(balance.Weights, func(w float64) bool { return w > 0 }) {
		balance.Weights = nil // the solver then counts partitions
	}
	for m, capacity := range balance.Capacities {
		balance.Capacities[m] = min(capacity, strategy.MaxWeight)
	}

	if a.config.PerTopic {
		balance.Of = strategy.BalancesTopics
	}
	balance.Assignor = a.Name()
	balance.Host = a.config.Host
	balance.Gradual = a.config.MaxMoves != 0
	return balance, err
}

// Balance reloads the file if it has changed, and calls [Assignor.Balance].
func (f *File) Balance(ctx context.Context, t *strategy.Table) (strategy.Balance, error) {
	return f.rulesFor(ctx).Balance(ctx, t)
}
