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
	"github.com/assignkit/assignkit/strategies/internal/solverinput"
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
// With equal weights and no rule other than capacity, the result matches the
// sticky assignor. With unequal weights it is close to optimal; see
// internal/balance/weighted.
//
// A partition with no eligible member is unassigned with
// [strategy.ReasonIneligible]. If all eligible members are at their limit, the
// reason is [strategy.ReasonLimit]. But if a subscriber of the topic has no
// partitions at all, the reason is ReasonIneligible instead of ReasonLimit.
//
// Assign fails if a numeric rule returns a value that is not a number, is
// infinite, or is out of range. The error names the member and partition.
// Passing a missing label to the rule function number() is not an error.
type Assignor struct {
	config  Config
	reports *reports

	eligible, weight, capacity, prefer, together, limit *expression.Program // each is nil if its rule is not set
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
	if err := ctx.Err(); err != nil {
		return strategy.Assignment{}, err
	}
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	p, err := a.problem(ctx, t)
	if err != nil {
		if ctx.Err() != nil {
			return strategy.Assignment{}, ctx.Err()
		}
		return strategy.Assignment{}, fmt.Errorf("rules %s: %w", a.config.Name, err)
	}
	r, err := weighted.Solve(ctx, p, a.config.options(ctx))
	if ctx.Err() != nil {
		return strategy.Assignment{}, ctx.Err()
	}
	if err != nil {
		return strategy.Assignment{}, fmt.Errorf("rules %s: %w", a.config.Name, err)
	}
	answer := t.Assignment(r.Owner)
	answer.Stopped = r.Stopped
	answer.Unassigned = unassigned(t, &r)
	if len(r.Split) > 0 {
		a.reports.once("split", "no member may own all partitions of a together group; assigning them separately",
			slog.Int("units", len(r.Split)), slog.String("group", g.Name))
	}
	return answer, nil
}

// unassigned converts the solver's reasons for unassigned partitions. It
// reports ReasonLimit only if every non-draining subscriber has a partition.
// Validate would reject that reason in any other case.
func unassigned(t *strategy.Table, r *weighted.Result) (list []strategy.Unassigned) {
	last, full := -1, false
	for _, u := range r.Unassigned {
		topic, number := t.Locate(int(u.Partition))
		readers := t.Subscribers(topic)
		if len(readers) == 0 {
			continue // no member subscribes
		}
		if topic != last {
			last, full = topic, !slices.ContainsFunc(readers, func(m int32) bool { return r.Counts[m] == 0 && !t.Group.Members[m].Draining })
		}
		reason := strategy.ReasonIneligible
		if u.Lack == weighted.Full && full {
			reason = strategy.ReasonLimit
		}
		list = append(list, strategy.Unassigned{Topic: t.Group.Topics[topic].Name, Partition: number, Reason: reason})
	}
	return list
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

// problem evaluates the rules on a group, and returns the solver's input.
func (a *Assignor) problem(ctx context.Context, t *strategy.Table) (*weighted.Problem, error) {
	e := expression.NewEvaluator(ctx, cmp.Or(a.config.Budget, defaultBudget))
	defer e.Close()
	r := newRun(a, t, e)
	input := solverinput.Of
	if a.config.LeaderRacks {
		input = solverinput.OfLeaders
	}
	p := &weighted.Problem{Problem: *input(t)}
	for _, evaluate := range []func(*weighted.Problem) error{r.capacities, r.weights, r.eligibility, r.preferences, r.units, r.limits} {
		if err := evaluate(p); err != nil {
			return nil, err
		}
	}
	return p, nil
}
