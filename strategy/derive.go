package strategy

import (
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
	t, err := Tabulate(g)
	if err != nil {
		return Explanation{}, err
	}
	i, err := t.partition(of)
	if err != nil {
		return Explanation{}, err
	}
	if answer == nil {
		answer = &Assignment{}
	}
	d := &derivation{Terms: terms, table: t, answer: answer, number: i, owner: t.intended(answer)}
	d.topic, _ = t.Locate(i)
	d.holder = int(d.owner[i])
	e := Explanation{Topic: of.Topic, Partition: of.Partition, Assignor: terms.Assignor, Derived: terms.Derived}
	d.setFate(&e)
	d.applyConstraints()
	d.together(&e)
	d.setCandidates(&e)
	d.decide(&e)
	if e.Intended {
		e.Notes = append(e.Notes, "the policy means to leave this partition unread")
	}
	if _, cause, other := strings.Cut(answer.Stopped, ": "); other {
		e.Notes = append(e.Notes, cause)
	} else if answer.Stopped != "" {
		e.Notes = append(e.Notes, "the work budget ran out while optimizing "+answer.Stopped)
	}
	return e, nil
}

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
func (d *derivation) setFate(e *Explanation) {
	t := d.table
	e.Before = ""
	e.Owner = ""
	e.For = ""
	e.With = nil
	e.Reason = ""
	e.Intended = false
	before, now := t.Owner(d.number), t.Owners(d.answer)[d.number]
	if before >= 0 {
		e.Before = t.Group.Members[before].ID
	}
	if now >= 0 {
		e.Owner = t.Group.Members[now].ID
	} else {
		for k := range d.answer.Unassigned {
			if u := &d.answer.Unassigned[k]; u.Topic == e.Topic && u.Partition == e.Partition {
				e.Reason, e.For = u.Reason, u.For
				e.Intended = u.Intended
				if u.With != nil {
					with := *u.With
					e.With = &with
				}
			}
		}
	}
	switch {
	case e.Reason == ReasonWithheld:
		e.Fate = FateWithheld
	case now < 0:
		e.Fate = FateUnassigned
	case int(now) == before:
		e.Fate = FateKept
	case t.Keeper(d.number) >= 0:
		e.Fate = FateMoved
	case before >= 0:
		e.Fate = FateForced
	default:
		e.Fate = FatePlaced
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
func (d *derivation) together(e *Explanation) {
	d.unit = d.Together
	if _, in := slices.BinarySearch(d.unit, int32(d.number)); !in {
		d.unit = []int32{int32(d.number)}
	}
	for _, i := range d.unit {
		e.Weight += d.weight(i)
		if int(i) != d.number {
			e.Together = append(e.Together, d.table.Name(int(i)))
		}
	}
}

// setCandidates fills in e.Members.
func (d *derivation) setCandidates(e *Explanation) {
	members := d.table.Group.Members
	e.Members = make([]Candidate, len(members))
	for m := range members {
		c := &e.Members[m]
		c.Member = members[m].ID
		c.Rack = members[m].Rack
		c.Draining = members[m].Draining
		c.Capacity = float64(members[m].Share())
		if d.Capacities != nil {
			c.Capacity = d.Capacities[m]
		}
		if d.Prefer != nil {
			score := d.Prefer[m]
			c.Prefer = &score
		}
		c.Away = d.away(c.Rack)
	}
	d.loads(e)
	d.setBarred(e)
	for m := range e.Members {
		c := &e.Members[m]
		c.LoadThen = c.Load
		if m == d.holder {
			c.LoadThen -= d.share(m, true)
		} else {
			c.LoadThen += d.share(m, false)
		}
		c.Ratio, c.RatioThen = ratio(c.Load, c.Capacity), ratio(c.LoadThen, c.Capacity)
	}
	for m := range e.Members {
		if c := &e.Members[m]; d.holder >= 0 && m != d.holder && c.Barred == "" {
			c.Effect = effect(&e.Members[d.holder], c)
		}
	}
}

func ratio(load, capacity float64) float64 {
	if capacity <= 0 {
		return 0
	}
	return load / capacity
}

// away reports whether rack is known to hold no replica of the partition.
func (d *derivation) away(rack string) bool {
	racks := d.table.Group.Topics[d.topic].Racks
	if len(racks) == 0 || rack == "" {
		return false
	}
	of := racks[d.number-d.table.Base(d.topic)]
	return len(of) > 0 && !slices.Contains(of, rack)
}

// loads computes each member's load and partition counts.
func (d *derivation) loads(e *Explanation) {
	e.Loads = "partitions"
	from, to := d.table.Base(d.topic), d.table.Base(d.topic+1)
	for i, o := range d.owner {
		w := 1.0
		if !d.Count {
			w = d.weight(int32(i))
		}
		if w != 1 {
			e.Loads = "weight"
		}
		if o < 0 {
			continue
		}
		c := &e.Members[o]
		c.Partitions++
		c.Load += w
		if i >= from && i < to {
			c.InTopic++
		}
	}
}

// share returns a total weight for the partitions that move together. If the
// last argument is true, it counts only the partitions that member m owns. If
// it is false, it counts only the other partitions.
func (d *derivation) share(m int, has bool) (sum float64) {
	for _, i := range d.unit {
		if (int(d.owner[i]) == m) == has {
			sum += d.weight(i)
		}
	}
	return sum
}

// setBarred records why each ineligible member cannot own the partition.
func (d *derivation) setBarred(e *Explanation) {
	ready := false
	for m := range e.Members {
		c := &e.Members[m]
		if !d.table.Subscribed(m, d.topic) {
			c.Barred = ObjectiveSubscription
		} else if d.Barred != nil {
			c.Barred = d.Barred[m]
		}
		ready = ready || c.Barred == "" && c.Capacity > 0
	}
	for m := range e.Members {
		if c := &e.Members[m]; ready && c.Barred == "" && c.Capacity <= 0 {
			c.Barred = ObjectiveDraining
		}
	}
}

// effect returns the change in balance if the partition moves from holder to c.
func effect(holder, c *Candidate) Effect {
	from, to := holder.Capacity, c.Capacity
	switch {
	case from <= 0 && to > 0:
		return EffectBetter
	case to <= 0 && from > 0:
		return EffectWorse
	case from <= 0:
		from, to = 1, 1
	}
	now := square(holder.Load)/from + square(c.Load)/to
	then := square(holder.LoadThen)/from + square(c.LoadThen)/to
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
