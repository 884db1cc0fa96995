package strategy

import "slices"

// decide sets e.Decided to a criterion, such as balance, that could explain the
// partition's placement. It also writes the explanation's text.
func (d *derivation) decide(e *Explanation) {
	d.alternative = NoOwner
	switch {
	case d.holder < 0:
		e.Decided = d.decideUnassigned(e)
	case d.onlyCandidate(e):
		e.Decided = d.decideOnlyCandidate(e)
	case d.table.Owner(d.number) == d.holder:
		e.Decided = d.decideKept(e)
	case d.table.Keeper(d.number) >= 0:
		e.Decided = d.decideMoved(e)
	default:
		e.Decided = d.decidePlaced(e)
	}
	e.setSentences(d)
}

// decideUnassigned returns the objective that left the partition unassigned.
func (d *derivation) decideUnassigned(e *Explanation) Objective {
	switch {
	case len(d.table.Subscribers(d.topic)) == 0:
		return ObjectiveSubscription
	case e.Reason == ReasonIneligible:
		return ObjectiveEligibility
	case e.Reason == ReasonLimit:
		return ObjectiveLimit
	case e.Reason == ReasonDraining:
		return ObjectiveDraining
	case d.table.Owner(d.number) == Disputed:
		return ObjectiveDispute
	}
	return ObjectiveUnknown
}

// onlyCandidate reports whether only the partition's new owner is eligible.
func (d *derivation) onlyCandidate(e *Explanation) bool {
	return !slices.ContainsFunc(e.Members, func(c Candidate) bool { return c.Effect != "" })
}

// decideOnlyCandidate returns the most specific objective that makes another
// member ineligible.
func (d *derivation) decideOnlyCandidate(e *Explanation) Objective {
	for _, o := range []Objective{ObjectiveEligibility, ObjectiveTogether, ObjectiveLimit, ObjectiveDraining} {
		if slices.ContainsFunc(e.Members, func(c Candidate) bool { return c.Barred == o && c.Member != e.Members[d.holder].Member }) {
			return o
		}
	}
	return ObjectiveSubscription
}

// best finds another member for the explanation to compare with, and stores it
// in d.alternative. It considers only members for which moving the partition
// has the given effect on balance. Among them, it picks the lowest load per
// capacity after the move. It reports whether it found a member.
func (d *derivation) best(e *Explanation, effect Effect) bool {
	found := NoOwner
	for m := range e.Members {
		if c := &e.Members[m]; c.Effect == effect && (found < 0 || c.RatioThen < e.Members[found].RatioThen) {
			found = m
		}
	}
	if found >= 0 {
		d.alternative = found
	}
	return found >= 0
}

func (d *derivation) decideKept(e *Explanation) Objective {
	switch {
	case d.best(e, EffectBetter):
		return ObjectiveUnknown
	case d.best(e, EffectSame):
		return ObjectiveMovement
	}
	d.best(e, EffectWorse)
	return ObjectiveBalance
}

func (d *derivation) decideMoved(e *Explanation) Objective {
	d.alternative = d.table.Keeper(d.number)
	c := &e.Members[d.alternative]
	switch {
	case c.Barred != "":
		return c.Barred
	case c.Effect == EffectWorse:
		return ObjectiveBalance
	}
	return ObjectiveUnknown
}

func (d *derivation) decidePlaced(e *Explanation) Objective {
	switch {
	case d.best(e, EffectBetter):
		return ObjectiveUnknown
	case d.best(e, EffectSame):
		return d.decideTie(e)
	}
	d.best(e, EffectWorse)
	return ObjectiveBalance
}

// decideTie returns the tie-breaker that favours the new owner over the members
// that are equally good for balance.
func (d *derivation) decideTie(e *Explanation) Objective {
	holder := &e.Members[d.holder]
	var rivals []*Candidate
	for m := range e.Members {
		if c := &e.Members[m]; c.Effect == EffectSame {
			rivals = append(rivals, c)
		}
	}
	for _, o := range d.Ties {
		equal := rivals[:0:0]
		for _, c := range rivals {
			switch x := score(o, holder, -1) - score(o, c, 0); {
			case x < 0:
				return ObjectiveUnknown // another member scores higher, so this objective did not decide
			case x == 0:
				equal = append(equal, c)
			}
		}
		rivals = equal
		if len(rivals) == 0 {
			return o
		}
	}
	return ObjectiveOrder
}

// score rates a member by one objective; higher is better. The last argument is
// added to the member's partition count in the topic.
func score(o Objective, c *Candidate, own int) float64 {
	switch {
	case o == ObjectivePreference && c.Prefer != nil:
		return *c.Prefer
	case o == ObjectiveRacks && c.Away:
		return -1
	case o == ObjectiveSpread:
		return -float64(c.InTopic + own)
	}
	return 0
}
