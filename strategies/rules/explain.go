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
func (a *Assignor) Explain(ctx context.Context, g *strategy.Group, answer *strategy.Assignment, of strategy.TopicPartition) (strategy.Explanation, error) {
	if a.config.ByLoad {
		return loadplan.Explain(ctx, a.Name(), counter{a}, g, answer, of)
	}
	return a.explain(ctx, g, answer, of)
}

func (a *Assignor) explain(
	ctx context.Context, g *strategy.Group, answer *strategy.Assignment, of strategy.TopicPartition,
) (strategy.Explanation, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Explanation{}, err
	}
	topic, ok := t.Topic(of.Topic)
	if !ok || of.Partition < 0 || of.Partition >= t.Group.Topics[topic].Partitions {
		// Derive returns the error for an unknown partition.
		return strategy.Derive(g, answer, of, strategy.Terms{Assignor: a.Name()})
	}
	x := &explainer{Assignor: a, ctx: ctx, t: t, number: t.Base(topic) + int(of.Partition), weightUnit: 1, capacityUnit: 1}
	err = x.evaluate(ctx)
	if err != nil {
		return strategy.Explanation{}, err
	}
	x.got, err = a.solve(ctx, x.p)
	if err != nil {
		return strategy.Explanation{}, fmt.Errorf("rules %s: %w", a.config.Name, err)
	}
	if a.config.LeaderRacks {
		g = solverinput.ByLeader(g)
	}
	e, err := strategy.Derive(g, answer, of, x.terms())
	if err != nil {
		return e, err
	}
	x.e = &e
	x.notes()
	x.eligibleSays()
	if holder := e.Holder(); holder != nil {
		x.holder = x.member(holder.Member)
		if x.got.Owner[x.number] == x.holder {
			x.correct()
			holder.Says = e.Why
		} else {
			e.Notes = append(e.Notes, "the rules now produce a different assignment from the one being explained")
		}
	}
	return e, ctx.Err()
}

// Explain calls [Assignor.Explain] with the most recently loaded rules.
func (f *File) Explain(ctx context.Context, g *strategy.Group, answer *strategy.Assignment, of strategy.TopicPartition) (strategy.Explanation, error) {
	f.mu.Lock()
	a := f.rules
	f.mu.Unlock()
	return a.Explain(ctx, g, answer, of)
}

// An explainer is the state of one Explain call.
type explainer struct {
	*Assignor
	ctx    context.Context //nolint:containedctx // lives for one Explain call
	t      *strategy.Table
	number int   // number of the partition being explained
	holder int32 // member that has the partition or will get it
	p      *weighted.Problem
	got    weighted.Result
	e      *strategy.Explanation

	weightUnit, capacityUnit float64 // factors that convert the solver's integers back to rule values
}

func (x *explainer) member(id string) int32 {
	return int32(slices.IndexFunc(x.t.Group.Members, func(m strategy.Member) bool { return m.ID == id }))
}

// evaluate builds the solver input, and computes the factors by which weights
// and capacities were scaled.
func (x *explainer) evaluate(ctx context.Context) error {
	p, raw, err := x.problem(ctx, x.t)
	if err != nil {
		return err
	}
	x.p = p
	if i := largest(p.Weight); i >= 0 {
		x.weightUnit = unit(raw.Weights[i], float64(p.Weight[i]))
	}
	if m := largest(p.Capacity); m >= 0 && raw.Capacities != nil {
		x.capacityUnit = unit(raw.Capacities[m], float64(p.Capacity[m]))
	}
	return nil
}

// largest returns the index of the largest positive element, or -1.
func largest[T int32 | int64](list []T) int {
	at, most := -1, T(0)
	for i, v := range list {
		if v > most {
			at, most = i, v
		}
	}
	return at
}

// unit returns the power of two that converts a solver's integer back to the
// rule's value, or 1 if there is no such power.
func unit(raw, scaled float64) float64 {
	exponent := math.Round(math.Log2(raw / scaled))
	if u := math.Ldexp(1, int(exponent)); raw > 0 && math.Abs(scaled*u-raw) <= 1e-5*raw {
		return u
	}
	return 1
}

// terms describes the evaluated rules for [strategy.Derive].
func (x *explainer) terms() strategy.Terms {
	terms := strategy.Terms{Assignor: x.Name(), Count: true, Within: strategy.Constraints(x.p.Constraints())}
	if largest(x.p.Weight) >= 0 {
		terms.Count, terms.Weights = false, make([]float64, len(x.p.Weight))
		for i, w := range x.p.Weight {
			terms.Weights[i] = float64(w) * x.weightUnit
		}
	}
	if x.p.Capacity != nil {
		terms.Capacities = make([]float64, len(x.p.Capacity))
		for m, c := range x.p.Capacity {
			terms.Capacities[m] = float64(c) * x.capacityUnit
		}
	}
	if x.p.Prefer != nil {
		terms.Prefer = make([]float64, x.p.Members)
		for m := range terms.Prefer {
			terms.Prefer[m] = float64(x.p.Prefer[int(x.p.PreferClass[x.number])*x.p.Members+m]) / 1000
		}
	}
	terms.Ties = []strategy.Objective{strategy.ObjectivePreference}
	if x.got.Targets == nil { // the exact solver in package balance made the assignment
		terms.Ties = []strategy.Objective{strategy.ObjectiveRacks, strategy.ObjectiveSpread}
	}
	return terms
}

// notes adds the text of each rule to the explanation.
func (x *explainer) notes() {
	e := x.e
	add := func(rule, source, value string) {
		if source != "" {
			e.Notes = append(e.Notes, fmt.Sprintf("%s%s: %s", rule, value, strings.Join(strings.Fields(source), " ")))
		}
	}
	add("eligible", x.config.Eligible, "")
	if e.Fate == strategy.FateUnassigned {
		add("allow_unread", x.config.AllowUnread, " is "+strconv.FormatBool(e.Intended))
	}
	if w := x.p.Weight; w != nil && len(x.p.Candidates()[x.number]) > 0 {
		add("weight", x.config.Weight, " is "+brief(float64(w[x.number])*x.weightUnit))
	}
	add("capacity", x.config.Capacity, "")
	add("prefer", x.config.Prefer, "")
	add("together", x.config.Together, "")
	add("limit", x.config.Limit, "")
}

// brief prints a number with at most two decimals.
func brief(n float64) string {
	if s := strings.TrimSuffix(strings.TrimRight(fmt.Sprintf("%.2f", n), "0"), "."); s != "0" || n == 0 {
		return s
	}
	return fmt.Sprintf("%.2g", n)
}

// eligibleSays adds the text of the "eligible" rule to the explanation of each
// member that the rule excludes.
func (x *explainer) eligibleSays() {
	for m := range x.e.Members {
		if c := &x.e.Members[m]; c.Barred == strategy.ObjectiveEligibility {
			c.Says = fmt.Sprintf("%s cannot take %s-%d because the eligible rule is false: %s.",
				c.Member, x.e.Topic, x.e.Partition,
				strings.Join(strings.Fields(x.config.Eligible), " "))
		}
	}
}
