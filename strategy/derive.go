package strategy

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// Terms describes an assignor's criteria to [Derive]. Its slices are indexed as
// in a [Table]: by member index or by partition number. The zero value
// describes an assignor that balances the loads that [Measure] computes and has
// no rules of its own.
type Terms struct {
	Assignor string // the assignor's name
	Derived  bool   // these criteria were inferred, not supplied by the assignor

	// Count makes every partition count as 1, whatever its weight. Weights, if
	// not nil, holds the partition weights that the assignor uses.
	Count   bool
	Weights []float64
	// Capacities holds each member's capacity, which is 0 for a draining
	// member. If it is nil, [Member.Share] is used.
	Capacities []float64
	// Barred holds, for each member, the reason why the member may not own the
	// partition. Derive itself detects members that are draining or do not
	// subscribe. Nil means that the assignor excludes no member.
	Barred []Objective
	// Together lists, in ascending order, the numbers of the partitions that
	// move as a unit. It is ignored unless it includes the partition being
	// explained.
	Together []int32
	// Within, unless it is zero, takes the place of Barred and Together.
	Within Constraints
	// Classes, if not nil, holds each partition's class, as [Balance.Classes]
	// does. Derive then sets [Candidate.InClass].
	Classes []float64
	// Prefer holds each member's score for the partition. Nil means no
	// preferences.
	Prefer []float64
	// Ties lists, in order, the objectives that break ties between members that
	// are equally good for balance. It may contain [ObjectivePreference],
	// [ObjectiveRacks] and [ObjectiveSpread]. The final tie-breaker is
	// [ObjectiveOrder].
	Ties []Objective
}

// Derive infers an explanation for one partition from a group and its
// assignment. It finds the eligible members, their loads with and without the
// partition, and the objective that is consistent with the placement. An
// [Explainer] typically passes its criteria in terms, and then corrects the
// result.
//
// Any error is a [*GroupError]. Derive costs about as much as [Validate].
func Derive(g *Group, answer *Assignment, of TopicPartition, terms Terms) (Explanation, error) {
	table, number, err := tabulateFor(g, of)
	if err != nil {
		return Explanation{}, err
	}
	answer = cmp.Or(answer, &Assignment{})

	d := &derivation{Terms: terms, table: table, answer: answer, number: number, owner: table.intended(answer)}
	d.topic, _ = table.Locate(number)
	d.holder = int(d.owner[number])
	explanation := Explanation{
		Topic: of.Topic, Partition: of.Partition, Assignor: terms.Assignor, Derived: terms.Derived,
	}

	// The order matters: the constraints give the unit, the unit gives the
	// candidates' loads, and the decision compares those.
	d.setFate(&explanation)
	d.applyConstraints()
	d.together(&explanation)
	d.setCandidates(&explanation)
	d.decide(&explanation)

	if explanation.Intended {
		explanation.Notes = append(explanation.Notes, "the policy means to leave this partition unread")
	}
	if _, cause, hasCause := strings.Cut(answer.Stopped, ": "); hasCause {
		explanation.Notes = append(explanation.Notes, cause)
	} else if answer.Stopped != "" {
		explanation.Notes = append(explanation.Notes, "the work budget ran out while optimizing "+answer.Stopped)
	}
	return explanation, nil
}

// A derivation holds the state of one call of [Derive].
type derivation struct {
	Terms
	table       *Table
	answer      *Assignment
	number      int     // number of the partition being explained
	topic       int     // index of that partition's topic
	owner       []int32 // each partition's new owner, including future owners of withheld partitions
	holder      int     // the member index of this partition's new owner, or NoOwner
	unit        []int32 // partition numbers that move together, ascending
	alternative int     // member that the explanation compares the new owner with, or NoOwner
}

// setFate records whether the partition stays, moves or is unassigned, and its
// previous and new owners.
func (d *derivation) setFate(explanation *Explanation) {
	table := d.table

	// Cooperative passes in an explanation that the inner assignor has filled.
	explanation.Before = ""
	explanation.Owner = ""
	explanation.For = ""
	explanation.With = nil
	explanation.Reason = ""
	explanation.Intended = false

	before := table.Owner(d.number)
	now := table.Owners(d.answer)[d.number]
	if before >= 0 {
		explanation.Before = table.Group.Members[before].ID
	}
	if now >= 0 {
		explanation.Owner = table.Group.Members[now].ID
	} else {
		for k := range d.answer.Unassigned {
			unassigned := &d.answer.Unassigned[k]
			if unassigned.Topic == explanation.Topic && unassigned.Partition == explanation.Partition {
				explanation.Reason = unassigned.Reason
				explanation.For = unassigned.For
				explanation.Intended = unassigned.Intended
				if unassigned.With != nil {
					// An explanation shares no memory with the assignment.
					explanation.With = new(*unassigned.With)
				}
			}
		}
	}

	switch {
	case explanation.Reason == ReasonWithheld:
		explanation.Fate = FateWithheld
	case now < 0:
		explanation.Fate = FateUnassigned
	case int(now) == before:
		explanation.Fate = FateKept
	case table.Keeper(d.number) >= 0:
		explanation.Fate = FateMoved
	case before >= 0:
		explanation.Fate = FateForced
	default:
		explanation.Fate = FatePlaced
	}
}

// weight returns the load of partition number i.
func (d *derivation) weight(i int32) float64 {
	switch {
	case d.Weights != nil:
		return d.Weights[i]
	case d.Count:
		return 1
	}
	topic, p := d.table.Locate(int(i))
	if w := d.table.Group.Topics[topic].Weights; len(w) > 0 {
		return w[p]
	}
	return 1
}

// together records which partitions move with this partition, and their total
// weight.
func (d *derivation) together(explanation *Explanation) {
	d.unit = d.Together
	if _, in := slices.BinarySearch(d.unit, int32(d.number)); !in {
		d.unit = []int32{int32(d.number)}
	}

	for _, i := range d.unit {
		explanation.Weight += d.weight(i)
		if int(i) != d.number {
			explanation.Together = append(explanation.Together, d.table.Name(int(i)))
		}
	}
}

// setCandidates fills in explanation.Members.
func (d *derivation) setCandidates(explanation *Explanation) {
	members := d.table.Group.Members
	explanation.Members = make([]Candidate, len(members))
	for m := range members {
		candidate := &explanation.Members[m]
		candidate.Member = members[m].ID
		candidate.Rack = members[m].Rack
		candidate.Draining = members[m].Draining
		candidate.Capacity = float64(members[m].Share())
		if d.Capacities != nil {
			candidate.Capacity = d.Capacities[m]
		}
		if d.Prefer != nil {
			candidate.Prefer = new(d.Prefer[m])
		}
		candidate.Away = d.table.Group.Topics[d.topic].isAway(d.number-d.table.Base(d.topic), candidate.Rack)
	}

	d.loads(explanation)
	d.countClass(explanation)
	d.setBarred(explanation)

	// If the unit moved, its holder would lose the part that it has, and any
	// other member would gain the part that it lacks.
	for m := range explanation.Members {
		candidate := &explanation.Members[m]
		candidate.LoadThen = candidate.Load
		if m == d.holder {
			candidate.LoadThen -= d.share(m, true)
		} else {
			candidate.LoadThen += d.share(m, false)
		}
		candidate.Ratio = ratio(candidate.Load, candidate.Capacity)
		candidate.RatioThen = ratio(candidate.LoadThen, candidate.Capacity)
	}

	// Effects need the holder's LoadThen, and so a pass of their own.
	for m := range explanation.Members {
		if candidate := &explanation.Members[m]; d.holder >= 0 && m != d.holder && candidate.Barred == "" {
			candidate.Effect = effect(&explanation.Members[d.holder], candidate)
		}
	}
}

func ratio(load, capacity float64) float64 {
	if capacity <= 0 {
		return 0
	}
	return load / capacity
}

// loads computes each member's load and partition counts.
func (d *derivation) loads(explanation *Explanation) {
	explanation.Loads = "partitions"
	from, to := d.table.Base(d.topic), d.table.Base(d.topic+1)
	for i, owner := range d.owner {
		weight := 1.0
		if !d.Count {
			weight = d.weight(int32(i))
		}
		if weight != 1 {
			explanation.Loads = "weight"
		}

		if owner < 0 {
			continue
		}
		candidate := &explanation.Members[owner]
		candidate.Partitions++
		candidate.Load += weight
		if i >= from && i < to {
			candidate.InTopic++
		}
	}
}

// countClass counts each member's partitions of this partition's class, if that
// class is known.
func (d *derivation) countClass(explanation *Explanation) {
	if d.Classes == nil || math.IsNaN(d.Classes[d.number]) {
		return
	}

	problem := d.table.problem(d.Within)
	problem.Spread = d.Classes
	for _, i := range problem.PoolOf(int32(d.number)) {
		if owner := d.owner[i]; owner >= 0 {
			explanation.Members[owner].InClass++
		}
	}
}

// share returns the weight of the unit's partitions that a member owns or, if
// owned is false, of those that it does not own.
func (d *derivation) share(member int, owned bool) (sum float64) {
	for _, i := range d.unit {
		if (int(d.owner[i]) == member) == owned {
			sum += d.weight(i)
		}
	}
	return sum
}

// setBarred records why each ineligible member cannot own the partition.
func (d *derivation) setBarred(explanation *Explanation) {
	anyReady := false
	for m := range explanation.Members {
		candidate := &explanation.Members[m]
		if !d.table.Subscribed(m, d.topic) {
			candidate.Barred = ObjectiveSubscription
		} else if d.Barred != nil {
			candidate.Barred = d.Barred[m]
		}
		anyReady = anyReady || candidate.Barred == "" && candidate.Capacity > 0
	}

	// A member without capacity is ruled out only if another member can take
	// the partition.
	for m := range explanation.Members {
		if c := &explanation.Members[m]; anyReady && c.Barred == "" && c.Capacity <= 0 {
			c.Barred = ObjectiveDraining
		}
	}
}

// effect returns the change in balance if the partition moves from holder to
// other.
func effect(holder, other *Candidate) Effect {
	// A member without capacity is the last choice. Two such members compare as
	// if their capacities were equal.
	from, to := holder.Capacity, other.Capacity
	switch {
	case from <= 0 && to > 0:
		return EffectBetter
	case to <= 0 && from > 0:
		return EffectWorse
	case from <= 0:
		from, to = 1, 1
	}

	// Only these two members' terms of Σ load²/capacity change.
	now := square(holder.Load)/from + square(other.Load)/to
	then := square(holder.LoadThen)/from + square(other.LoadThen)/to
	const rounding = 1e-12
	switch {
	case then > now*(1+rounding):
		return EffectWorse
	case then < now*(1-rounding):
		return EffectBetter
	}
	return EffectSame
}

func square(x float64) float64 { return x * x }

// applyConstraints sets d.Together and d.Barred from d.Within.
func (d *derivation) applyConstraints() {
	if d.Within.IsZero() {
		return
	}

	problem := d.table.problem(d.Within)
	d.Together = []int32{int32(d.number)}
	for _, u := range problem.Units() {
		if slices.Contains(u.Partitions, int32(d.number)) {
			// A limit may have left a part of the unit unassigned.
			isLeftOut := func(i int32) bool { return d.holder >= 0 && d.owner[i] < 0 }
			d.Together = slices.DeleteFunc(u.Partitions, isLeftOut)
		}
	}

	counts := make([]int, problem.Members)
	for _, m := range d.owner {
		if m >= 0 {
			counts[m]++
		}
	}

	d.Barred = make([]Objective, problem.Members)
	for m := range d.Barred {
		excludes := func(i int32) bool {
			topic, _ := d.table.Locate(int(i))
			return !d.table.Subscribed(m, topic) || !problem.Allows(m, int(i))
		}
		switch {
		case excludes(int32(d.number)):
			d.Barred[m] = ObjectiveEligibility
		case slices.ContainsFunc(d.Together, excludes):
			d.Barred[m] = ObjectiveTogether
		case problem.Limits != nil && m != d.holder && counts[m]+len(d.Together) > int(problem.Limits[m]):
			// The holder is exempt, because its count already includes the
			// unit.
			d.Barred[m] = ObjectiveLimit
		}
	}
}
