package rules

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/internal/balance/weighted"
	"github.com/assignkit/assignkit/strategies/internal/loadplan"
	"github.com/assignkit/assignkit/strategies/internal/solverinput"
	"github.com/assignkit/assignkit/strategy"
)

var (
	_ strategy.Explainer = (*Assignor)(nil)
	_ strategy.Explainer = (*File)(nil)
)

// Explain evaluates the rules and solves the assignment again. It reports each
// rule's value for the partition, and the solver step that placed it.
//
// A partition may keep its owner although moving it would improve balance. To
// find the cause, Explain also runs the solver without the tolerance and
// without the move limit. Explain may therefore take as long as three calls of
// Assign.
func (a *Assignor) Explain(
	ctx context.Context, g *strategy.Group, answer *strategy.Assignment, of strategy.TopicPartition,
) (strategy.Explanation, error) {
	if a.config.ByLoad {
		return loadplan.Explain(ctx, a.Name(), counter{a}, g, answer, of)
	}
	return a.explain(ctx, g, answer, of)
}

// explain explains a result of [Assignor.assign].
func (a *Assignor) explain(
	ctx context.Context, group *strategy.Group, answer *strategy.Assignment, of strategy.TopicPartition,
) (strategy.Explanation, error) {
	table, err := strategy.Tabulate(group)
	if err != nil {
		return strategy.Explanation{}, err
	}
	topic, ok := table.Topic(of.Topic)
	if !ok || of.Partition < 0 || of.Partition >= table.Group.Topics[topic].Partitions {
		// Derive returns the error for an unknown partition.
		return strategy.Derive(group, answer, of, strategy.Terms{Assignor: a.Name()})
	}

	// An assignment does not record the solver's steps, so solve again.
	state := &explainer{
		Assignor: a, ctx: ctx, table: table, number: table.Base(topic) + int(of.Partition),
		weightUnit: 1, capacityUnit: 1,
	}
	err = state.evaluate(ctx)
	if err != nil {
		return strategy.Explanation{}, err
	}
	state.solved, err = a.solve(ctx, state.input)
	if err != nil {
		return strategy.Explanation{}, fmt.Errorf("rules %s: %w", a.config.Name, err)
	}

	// Derive must see the same racks as the solver did.
	if a.config.LeaderRacks {
		group = solverinput.ByLeader(group)
	}
	explanation, err := strategy.Derive(group, answer, of, state.terms())
	if err != nil {
		return explanation, err
	}
	state.explanation = &explanation
	state.addRuleNotes()
	state.explainIneligible()

	// The solver's steps apply only if it has chosen the same owner again.
	if holder := explanation.Holder(); holder != nil {
		state.holder = state.member(holder.Member)
		if state.solved.Owner[state.number] == state.holder {
			state.correct()
			holder.Says = explanation.Why
		} else {
			explanation.Notes = append(explanation.Notes,
				"the rules now produce a different assignment from the one being explained")
		}
	}
	return explanation, ctx.Err()
}

// Explain calls [Assignor.Explain] with the most recently loaded rules.
func (f *File) Explain(
	ctx context.Context, g *strategy.Group, answer *strategy.Assignment, of strategy.TopicPartition,
) (strategy.Explanation, error) {
	f.mu.Lock()
	a := f.rules
	f.mu.Unlock()
	return a.Explain(ctx, g, answer, of)
}

// An explainer is the state of one Explain call.
type explainer struct {
	*Assignor
	ctx         context.Context //nolint:containedctx // lives for one Explain call
	table       *strategy.Table
	number      int   // number of the partition being explained
	holder      int32 // member that has the partition or will get it
	input       *weighted.Problem
	solved      weighted.Result
	explanation *strategy.Explanation

	weightUnit, capacityUnit float64 // factors that convert the solver's integers back to rule values
}

func (x *explainer) member(id string) int32 {
	return int32(slices.IndexFunc(x.table.Group.Members, func(m strategy.Member) bool { return m.ID == id }))
}

// evaluate builds the solver input, and computes the factors by which weights
// and capacities were scaled.
func (x *explainer) evaluate(ctx context.Context) error {
	problem, raw, err := x.problem(ctx, x.table)
	if err != nil {
		return err
	}
	x.input = problem

	// The largest value has lost the least precision to rounding.
	if i := largest(problem.Weight); i >= 0 {
		x.weightUnit = unit(raw.Weights[i], float64(problem.Weight[i]))
	}
	if m := largest(problem.Capacity); m >= 0 && raw.Capacities != nil {
		x.capacityUnit = unit(raw.Capacities[m], float64(problem.Capacity[m]))
	}
	return nil
}

// largest returns the index of the largest positive element, or -1.
func largest[T int32 | int64](list []T) int {
	if len(list) == 0 || slices.Max(list) <= 0 {
		return -1
	}
	return slices.Index(list, slices.Max(list))
}

// unit returns the power of two that converts a solver's integer back to the
// rule's value, or 1 if there is no such power.
func unit(raw, scaled float64) float64 {
	exponent := math.Round(math.Log2(raw / scaled))
	factor := math.Ldexp(1, int(exponent))

	// The integer was rounded, so allow a small relative error.
	if raw > 0 && math.Abs(scaled*factor-raw) <= 1e-5*raw {
		return factor
	}
	return 1
}

// terms describes the evaluated rules for [strategy.Derive].
func (x *explainer) terms() strategy.Terms {
	terms := strategy.Terms{
		Assignor: x.Name(), Count: true, Within: strategy.Constraints(x.input.Constraints()), Classes: x.input.Spread,
	}

	// Convert the solver's integers back to the values that the rules returned.
	if largest(x.input.Weight) >= 0 {
		terms.Count = false
		terms.Weights = make([]float64, len(x.input.Weight))
		for i, w := range x.input.Weight {
			terms.Weights[i] = float64(w) * x.weightUnit
		}
	}
	if x.input.Capacity != nil {
		terms.Capacities = make([]float64, len(x.input.Capacity))
		for m, c := range x.input.Capacity {
			terms.Capacities[m] = float64(c) * x.capacityUnit
		}
	}
	if x.input.Prefer != nil {
		scores := x.input.Prefer[int(x.input.PreferClass[x.number])*x.input.Members:]
		terms.Prefer = make([]float64, x.input.Members)
		for m := range terms.Prefer {
			terms.Prefer[m] = float64(scores[m]) / 1000
		}
	}

	terms.Ties = []strategy.Objective{strategy.ObjectivePreference}
	if x.solved.Targets == nil && x.input.Together == nil {
		// The exact solver made the assignment. It knows no racks of units.
		terms.Ties = []strategy.Objective{strategy.ObjectiveRacks, strategy.ObjectiveSpread}
	}
	return terms
}

// addRuleNotes adds the text of each rule to the explanation.
func (x *explainer) addRuleNotes() {
	explanation := x.explanation
	add := func(rule, source, value string) {
		if source != "" {
			oneLine := strings.Join(strings.Fields(source), " ")
			explanation.Notes = append(explanation.Notes, fmt.Sprintf("%s%s: %s", rule, value, oneLine))
		}
	}

	add("eligible", x.config.Eligible, "")
	if explanation.Fate == strategy.FateUnassigned {
		add("allow_unread", x.config.AllowUnread, " is "+strconv.FormatBool(explanation.Intended))
	}
	if w := x.input.Weight; w != nil && len(x.input.Candidates()[x.number]) > 0 {
		add("weight", x.config.Weight, " is "+brief(float64(w[x.number])*x.weightUnit))
	}
	add("capacity", x.config.Capacity, "")
	add("prefer", x.config.Prefer, "")
	add("together", x.config.Together, "")
	add("limit", x.config.Limit, "")
	add("spread", x.config.Spread, "")
}

// brief prints a number with at most two decimals. A small number that would
// then read as 0 gets two significant digits instead.
func brief(n float64) string {
	if s := strings.TrimSuffix(strings.TrimRight(fmt.Sprintf("%.2f", n), "0"), "."); s != "0" || n == 0 {
		return s
	}
	return fmt.Sprintf("%.2g", n)
}

// explainIneligible adds the text of the "eligible" rule to the explanation of
// each member that the rule excludes.
func (x *explainer) explainIneligible() {
	for m := range x.explanation.Members {
		if candidate := &x.explanation.Members[m]; candidate.Barred == strategy.ObjectiveEligibility {
			candidate.Says = fmt.Sprintf("%s cannot take %s-%d because the eligible rule is false: %s.",
				candidate.Member, x.explanation.Topic, x.explanation.Partition,
				strings.Join(strings.Fields(x.config.Eligible), " "))
		}
	}
}
