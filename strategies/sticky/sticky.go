// Package sticky assigns partitions as evenly as subscriptions and capacities
// allow. Among all such assignments, it picks one that moves the fewest
// partitions. Both results are exact optima, not approximations. [Assignor]
// lists the objectives in order.
//
// [strategy.Tabulate] decides current ownership, and the solver is in
// internal/balance.
package sticky

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/assignkit/assignkit/internal/balance"
	"github.com/assignkit/assignkit/internal/balance/pertopic"
	"github.com/assignkit/assignkit/internal/balance/weighted"
	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/strategies/internal/solverinput"
	"github.com/assignkit/assignkit/strategy"
)

// Assignor is the sticky assignor. The zero value is ready to use. It is
// stateless and safe for concurrent use.
//
// Its objectives, in order of priority, are:
//
//  1. Draining members get only partitions that no other member can take.
//  2. Σ load²/capacity is minimal. With equal capacities, this minimizes every
//     convex measure of skew. Harvey, Ladner, Lovász and Tamir call the result
//     an optimal semi-matching; Frank and Murota call it decreasingly minimal.
//  3. If Host is set, the total loads of the hosts are as even as possible.
//  4. As few partitions as possible move away from owners that still subscribe.
//     A cooperative group becomes stable after at most one follow-up round.
//  5. As few partitions as possible are outside their replicas' racks, where
//     racks are known.
//  6. Each topic is spread as evenly as possible over its subscribers.
//  7. The order of topics, partitions and members breaks remaining ties.
//
// Objectives 1 to 4 are solved exactly unless the solver exhausts its Budget.
// Objectives 5 and 6 are solved exactly in small groups. In large groups, the
// solver improves them until the budget runs out. With Host, a large group
// whose subscriptions or capacities differ may get more than the fewest moves,
// unless Budget is negative. Partition weights are ignored: each partition
// counts as one.
type Assignor struct {
	// Tolerance lets each load differ from its optimum by this many partitions
	// if that saves moves. With 0, balance always takes priority.
	Tolerance int32
	// Budget limits the solver's work. It counts steps instead of time, so the
	// result is the same on every machine. The default is about 100
	// milliseconds of work, and a negative value means no limit. If the budget
	// runs out, [strategy.Assignment.Stopped] names the unfinished objective.
	Budget int64
	// Host names the member label that identifies a member's host. If it is
	// empty, hosts are not balanced. A member without the label counts as a
	// host of its own. With a Tolerance, no partition moves to even the hosts.
	Host string
	// Locality gives rack locality (objective 5) priority over avoiding moves
	// (objective 4). Both objectives are then solved exactly in groups of any
	// size, unless the budget runs out. The spread of topics (objective 6) is
	// not solved exactly. To improve locality, loads may differ from their
	// optimum by up to Tolerance partitions. Locality cannot be combined with
	// Host.
	Locality bool
	// LocalityMoves limits how many extra partitions each rebalance moves for
	// Locality, beyond the moves needed for balance. 0 means no limit.
	// Improving locality usually requires members to swap partitions, and a
	// swap that needs more moves than the limit is never made. If a limit is
	// set, a round that has unowned partitions makes no swaps.
	LocalityMoves int32
	// LeaderRacks counts only the leader's rack as local, for members that
	// fetch from leaders. Where that rack is unknown, all replicas count.
	LeaderRacks bool
	// PerTopic spreads each topic as evenly as its subscribers' capacities allow,
	// before it evens out the totals and then avoids moves. All three are exact
	// unless the Budget runs out. Racks then decide which partitions make up a
	// member's share of a topic. If eligibility differs within a topic, the
	// partitions with the same eligible members count as a topic of their own.
	// PerTopic cannot be combined with Tolerance, Host, Locality, units or
	// limits.
	PerTopic bool
	// Spread, if not nil, divides each topic into classes, and the assignor
	// treats each class as PerTopic treats a topic. Declare the signals that
	// Spread reads with [strategy.WithSignals]. While a topic's classes are not
	// known, [strategy.Assignment.Stopped] says so, and its partitions move
	// only to a member that has none of them, all from one other member. Those
	// that need a new owner go to the members with the lowest totals. Spread
	// cannot be combined with PerTopic, Tolerance, Host, Locality, units or
	// limits.
	Spread Classifier
	// Within, if not nil, states constraints that rank above all objectives.
	// Balance and moves stay exact, unless units differ in size or a limit is
	// in the way. Those need a heuristic solver. With units, or with that
	// solver, racks and the spread of topics are ignored. Assign fails if units
	// or limits are combined with another option than Budget.
	Within strategy.Constrainer
	// Wire, if not empty, is the protocol name. Set it to name a policy that is
	// built on sticky. Like any assignor with a name of its own, that gets the
	// default units; see [strategy.UnitsOf].
	Wire string
}

func init() {
	strategy.Register("sticky", strategy.Definition{
		Summary: "optimizes balance first, then the number of moves, then rack locality and topic spread",
		Parameters: []strategy.Parameter{
			{Name: "tolerance", Kind: strategy.KindInt, Default: "0", Summary: "saves moves by letting a member's " +
				"load differ from the optimum by this many partitions"},
			{Name: "host", Kind: strategy.KindText, Default: "none", Summary: "the member label that holds the host " +
				"name; if set, load is also balanced across hosts"},
			{Name: "budget", Kind: strategy.KindInt, Default: strconv.Itoa(balance.DefaultBudget),
				Summary: "limit on the solver's work, in steps"},
			{Name: "locality", Kind: strategy.KindBool, Default: "false", Summary: "ranks rack locality above moves, " +
				"so partitions move back to their rack when balance allows"},
			{Name: "locality_moves", Kind: strategy.KindInt, Default: "no limit",
				Summary: "limit on the moves that locality adds to a rebalance, at least 1"},
			{Name: "racks", Kind: strategy.KindChoice, Values: []string{"replicas", "leader"}, Default: "replicas",
				Summary: "which racks of a partition count as local; use leader if members fetch from leaders"},
			{Name: "per_topic", Kind: strategy.KindBool, Default: "false", Summary: "spreads each topic evenly " +
				"first, then evens out the totals, then avoids moves"},
		},
		New: func(spec strategy.Spec) (strategy.Assignor, error) {
			if spec.Int("locality_moves", 1) == 0 {
				return nil, errors.New("locality_moves must be at least 1; leave it out for no limit")
			}

			assignor := Assignor{
				Tolerance:     int32(spec.Int("tolerance", 0)),
				Budget:        int64(spec.Int("budget", 0)),
				Host:          spec.Value("host", ""),
				Locality:      spec.Bool("locality"),
				LocalityMoves: int32(spec.Int("locality_moves", 0)),
				LeaderRacks:   spec.Value("racks", "") == "leader",
				PerTopic:      spec.Bool("per_topic"),
			}
			return assignor, assignor.check()
		},
	})
}

// check rejects invalid or conflicting parameters.
func (a Assignor) check() error {
	switch {
	case a.LocalityMoves < 0:
		return fmt.Errorf("locality_moves %d is negative", a.LocalityMoves)
	case a.LocalityMoves > 0 && !a.Locality:
		return errors.New("locality_moves needs locality")
	case a.Locality && a.Host != "":
		return errors.New("locality cannot be combined with host")
	case a.PerTopic && (a.Tolerance != 0 || a.Host != "" || a.Locality):
		return errors.New("per_topic cannot be combined with tolerance, host or locality")
	case a.Spread != nil && (a.PerTopic || a.Tolerance != 0 || a.Host != "" || a.Locality):
		return errors.New("the option Spread cannot be combined with PerTopic, Tolerance, Host or Locality")
	}
	return nil
}

// Name returns the protocol name: Wire, or else "sticky". With Spread the
// default is "spread-sticky", and otherwise with Within "constrained-sticky",
// because other clients and tools take "sticky" for an assignor that has
// neither.
func (a Assignor) Name() string {
	switch {
	case a.Spread != nil:
		return cmp.Or(a.Wire, "spread-sticky")
	case a.Within != nil:
		return cmp.Or(a.Wire, "constrained-sticky")
	}
	return cmp.Or(a.Wire, "sticky")
}

// HostTraits is for this module's own use.
func (a Assignor) HostTraits() call.Traits {
	_, mayNeedRacks := a.Within.(strategy.InputUser)
	traits := call.Traits{PrefersRacks: func() bool { return !mayNeedRacks }}
	if a.Within == nil && a.Spread == nil { // otherwise the application's code sees the group
		traits.OnlyReads = a
	}
	return traits
}

// Assign returns an assignment that is best by the objectives listed at
// [Assignor].
//
// It ignores weights, because balancing real-valued weights is NP-hard.
func (a Assignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if err := ctx.Err(); err != nil {
		return strategy.Assignment{}, err
	}
	table, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}

	answer, _, err := a.solve(ctx, table)
	if err != nil {
		return strategy.Assignment{}, fmt.Errorf("sticky: %w", err)
	}
	return answer, ctx.Err()
}

// solve runs the solver that suits the options. It returns the assignment, and
// the partitions that move only because of Locality.
func (a Assignor) solve(ctx context.Context, table *strategy.Table) (strategy.Assignment, []int32, error) {
	if err := a.check(); err != nil {
		return strategy.Assignment{}, nil, err
	}

	problem := solverinput.OfRacks(table, a.LeaderRacks)
	problem.Host = solverinput.Hosts(table.Group, a.Host)
	options := balance.Options{
		Tolerance: a.Tolerance, Budget: a.Budget, Locality: a.Locality,
		LocalityMoves: solverinput.LocalityMoves(ctx, a.LocalityMoves),
	}
	classes, err := a.classes(table)
	if err != nil {
		return strategy.Assignment{}, nil, err
	}
	if a.Within != nil || slices.ContainsFunc(classes, math.IsNaN) {
		return a.solveWithin(ctx, table, &weighted.Problem{Problem: *problem, Spread: classes}, options)
	}

	var result balance.Result
	if a.PerTopic || a.Spread != nil {
		result, err = pertopic.Solve(problem, pertopic.Split(pertopic.Topics(problem), classes), a.Budget)
	} else {
		result, err = balance.Solve(problem, options)
	}
	if err != nil {
		return strategy.Assignment{}, nil, err
	}

	answer := table.Assignment(result.Owner)
	if result.Stopped != balance.Complete {
		answer.Stopped = result.Stopped.String()
	}
	return answer, result.Localized, nil
}

// evenedHost returns Host, or "" if a tolerance makes the solver ignore hosts.
func (a Assignor) evenedHost() string {
	if a.Tolerance > 0 {
		return ""
	}
	return a.Host
}

// Inputs returns the names of the group data, such as racks, that the
// assignor's options need; see [strategy.InputUser].
func (a Assignor) Inputs() []string {
	names := solverinput.RackInputs(a.Locality, a.LeaderRacks)
	if a.Host != "" {
		names = append(names, strategy.InputLabels, solverinput.LabelInput(a.Host))
	}
	if user, ok := a.Within.(strategy.InputUser); ok {
		names = append(names, user.Inputs()...)
	}
	return names
}

// Balance says that the assignor balances partition counts, and whether it does
// so by class, by topic or by host; see [strategy.Balancer].
func (a Assignor) Balance(_ context.Context, table *strategy.Table) (strategy.Balance, error) {
	if a.Spread != nil {
		classes, err := a.classes(table)
		return strategy.Balance{Assignor: a.Name(), Of: strategy.BalancesClasses, Classes: classes}, err
	}
	if a.PerTopic {
		return strategy.Balance{Assignor: a.Name(), Of: strategy.BalancesTopics}, nil
	}
	return strategy.Balance{Assignor: a.Name(), Host: a.evenedHost()}, nil
}
