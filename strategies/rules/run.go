package rules

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/internal/balance/weighted"
	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/strategies/internal/solverinput"
	"github.com/assignkit/assignkit/strategy"
)

// A run is one evaluation of all rules on a group.
type run struct {
	*Assignor
	table     *strategy.Table
	evaluator *expression.Evaluator
	ctx       context.Context

	lenient    bool             // a constraint that fails is no error; see Assignor.Constraints
	candidates func() [][]int32 // each partition's eligible members; call it after eligibility
	balance    strategy.Balance // the values of the rules weight, capacity and spread, unscaled

	// The expressions' variables, updated before each evaluation.
	member      memberVariables
	partition   partitionVariables
	topic       strategy.Topic // the partition's topic, as the current rule sees it
	group       groupVariables
	onMember    onMember
	onPartition onPartition
	onPair      onPair

	// otherGroup is nil unless draining members get other lists than the rest;
	// see [run.setMember]. listsDraining says which of the two is in group.
	otherGroup    *groupVariables
	listsDraining bool
}

// newRun starts a run. The caller must close its evaluator.
func newRun(ctx context.Context, a *Assignor, table *strategy.Table) *run {
	evaluator := expression.NewEvaluator(ctx, cmp.Or(a.config.Budget, defaultBudget))
	r := &run{Assignor: a, table: table, evaluator: evaluator, ctx: ctx}
	evaluator.OnMisread = r.misread

	r.group.set(table.Group, false, a.programs()...)
	if r.group.Draining > 0 && slices.ContainsFunc(groupLists, a.reads) {
		r.otherGroup = &groupVariables{}
		r.otherGroup.set(table.Group, true, a.programs()...)
	}

	// The environments point to the run's variables, so setting those updates
	// all three.
	common := base{reports: a.reports, topic: &r.topic}
	evaluator.Attach(&common.Env)
	r.onMember = onMember{common, &r.member, &r.group}
	r.onPartition = onPartition{common, &r.partition, &r.group}
	r.onPair = onPair{common, &r.member, &r.partition, &r.group}
	return r
}

// problem evaluates some rules, and returns the solver's input. The rule
// eligible must come first.
func (r *run) problem(rules ...func(*weighted.Problem) error) (*weighted.Problem, error) {
	problem := &weighted.Problem{Problem: *solverinput.OfRacks(r.table, r.config.LeaderRacks)}
	problem.Host = solverinput.Hosts(r.table.Group, r.config.Host)
	r.candidates = sync.OnceValue(problem.Candidates)

	for _, evaluate := range rules {
		err := evaluate(problem)
		if r.ctx.Err() != nil {
			return nil, r.ctx.Err()
		}
		if err != nil {
			return nil, fmt.Errorf("rules %s: %w", r.config.Name, err)
		}
	}
	return problem, nil
}

// setPartition sets the variable partition, for an evaluation of the rule; see
// [partitionVariables.set]. An estimate is missing for the constraints and for
// spread.
func (r *run) setPartition(rule *expression.Program, topic *strategy.Topic, number int32, signals bool) {
	r.topic = *topic
	if rule == r.eligible || rule == r.together || rule == r.spread {
		r.topic = topic.WithoutEstimates(number)
	}
	r.partition.set(&r.topic, number, signals)
	r.evaluator.OuterChanged()
	r.listDraining(false)
}

// setMember sets the variable member, for an evaluation of the rule. The group's
// lists have the draining members only if the rule reads one of those: it could
// otherwise divide by the size of a list that lacks its own member.
func (r *run) setMember(rule *expression.Program, m int) {
	member := &r.table.Group.Members[m]
	r.member.set(member)
	r.listDraining(member.Draining && rule.LooksAt("member"))
}

func (r *run) listDraining(on bool) {
	if r.otherGroup != nil && on != r.listsDraining {
		r.group, *r.otherGroup = *r.otherGroup, r.group
		r.listsDraining = on
		r.evaluator.Swap()
	}
}

// memberError adds the current member's ID to an error.
func (r *run) memberError(err error) error {
	return fmt.Errorf("for member %q: %w", r.member.ID, err)
}

// partitionError adds the current partition's name to an error.
func (r *run) partitionError(err error) error {
	return fmt.Errorf("for partition %s-%d: %w", r.partition.Topic, r.partition.Number, err)
}

// pairError adds both the current member and the current partition to an error.
func (r *run) pairError(err error) error {
	return fmt.Errorf("for member %q, partition %s-%d: %w", r.member.ID, r.partition.Topic, r.partition.Number, err)
}

// numberWithin evaluates a numeric rule. It returns an error unless the value
// is from least to most.
func (r *run) numberWithin(rule *expression.Program, env any, least, most float64) (float64, error) {
	value, err := r.evaluator.Number(rule, env)
	switch {
	case err != nil || value >= least && value <= most:
		return value, err
	case most == math.MaxFloat64:
		return 0, rule.Unfit(value, fmt.Sprintf("a number of at least %v", least))
	}
	return 0, rule.Unfit(value, fmt.Sprintf("a number from %v to %v", least, most))
}

// ofMember evaluates a rule that gives a member a number. It is 0 if the rule
// fails for a member that is eligible for nothing.
func (r *run) ofMember(rule *expression.Program, member int) (float64, error) {
	r.setMember(rule, member)
	value, err := r.numberWithin(rule, &r.onMember, 0, math.MaxFloat64)

	switch {
	case err == nil:
		return value, nil
	case r.isCandidate(member):
		return 0, r.memberError(err)
	}
	return 0, nil
}

// capacities evaluates the capacity rule, except for draining members. They
// always get 0.
func (r *run) capacities(problem *weighted.Problem) error {
	if r.capacity == nil {
		return nil
	}

	members := r.table.Group.Members
	capacities := make([]float64, len(members))
	anyPositiveOrDraining := false
	for m := range members {
		if members[m].Draining {
			anyPositiveOrDraining = true
			continue
		}

		capacity, err := r.ofMember(r.capacity, m)
		if err != nil {
			return err
		}
		capacities[m] = capacity
		anyPositiveOrDraining = anyPositiveOrDraining || capacity > 0
	}

	if !anyPositiveOrDraining && len(members) > 0 {
		r.reports.once("capacity", "all capacities are 0; treating all members as equal",
			slog.String("group", r.table.Group.Name))
	}

	problem.Capacity = weighted.ScaleCapacities(capacities)
	// A capacity of 0 from the rule makes a standby, which takes over from
	// draining members. The configured capacities tell the two apart.
	problem.SetLeaving(r.table.Shares())
	r.balance.Capacities = capacities
	return nil
}

// preferences evaluates the "prefer" rule into a table with one score per
// member in each row. Partitions with equal scores share a row. problem.Prefer
// stays nil if all scores are 0.
func (r *run) preferences(problem *weighted.Problem) error {
	if r.prefer == nil {
		return nil
	}

	var rows []int32
	rowOf := make([]int32, r.table.Len()) // each partition's row number
	rowByKey := map[string]int32{}

	// These buffers are reused for each class of partitions.
	kinds, count := r.kinds(r.prefer)
	scores := make([]int32, count)
	known := make([]bool, count)
	row := make([]int32, len(r.table.Group.Members))
	key := make([]byte, 4*len(row))

	for topic, class := range r.eachClass(r.prefer) {
		// Build the class's row, scoring each kind of member once.
		clear(known)
		clear(row)
		for _, member := range r.table.Subscribers(topic) {
			kind := kinds[member]
			if !known[kind] {
				score, err := r.scoreFor(member)
				isEligible := func(i int32) bool { return problem.Allows(int(member), int(i)) }
				if err != nil && !slices.ContainsFunc(class, isEligible) {
					continue // the solver will not need this score
				}
				if err != nil {
					return r.pairError(err)
				}
				scores[kind] = score
				known[kind] = true
			}
			row[member] = scores[kind]
		}

		// Store the row only if no earlier class has the same scores.
		for i, score := range row {
			binary.LittleEndian.PutUint32(key[4*i:], uint32(score))
		}
		rowNumber, seen := rowByKey[string(key)]
		if !seen {
			rowNumber = int32(len(rowByKey))
			rowByKey[string(key)] = rowNumber
			rows = append(rows, row...)
		}
		for _, i := range class {
			rowOf[i] = rowNumber
		}
	}

	if slices.ContainsFunc(rows, func(x int32) bool { return x != 0 }) {
		problem.Prefer = rows
		problem.PreferClass = rowOf
	}
	return nil
}

// scoreFor evaluates the "prefer" rule for a member and the current partition.
// It returns the score in thousandths.
func (r *run) scoreFor(member int32) (int32, error) {
	r.setMember(r.prefer, int(member))
	score, err := r.numberWithin(r.prefer, &r.onPair, -MaxPreference, MaxPreference)
	if err != nil {
		return 0, err
	}
	return int32(math.Round(score * 1000)), nil
}
