package strategy

import "slices"

// decide sets Decided to a criterion, such as balance, that could explain the
// partition's placement. It also writes the explanation's text.
func (d *derivation) decide(explanation *Explanation) {
	d.alternative = NoOwner
	switch {
	case d.holder < 0:
		explanation.Decided = d.decideUnassigned(explanation)
	case d.onlyCandidate(explanation):
		explanation.Decided = d.decideOnlyCandidate(explanation)
	case d.table.Keeper(d.number) >= 0 && d.table.Keeper(d.number) != d.holder:
		explanation.Decided = d.decideMoved(explanation)
	default:
		explanation.Decided = d.decideKeptOrPlaced(explanation)
	}
	explanation.setSentences(d)
}

// decideUnassigned returns the objective that left the partition unassigned.
func (d *derivation) decideUnassigned(explanation *Explanation) Objective {
	switch {
	case len(d.table.Subscribers(d.topic)) == 0:
		return ObjectiveSubscription
	case explanation.Reason == ReasonIneligible:
		return decideIneligible(explanation.Members)
	case explanation.Reason == ReasonLimit:
		return ObjectiveLimit
	case explanation.Reason == ReasonDraining:
		return ObjectiveDraining
	case d.table.Owner(d.number) == Disputed:
		return ObjectiveDispute
	}
	return ObjectiveUnknown
}

// decideIneligible finds the objective behind [ReasonIneligible]. An assignor
// gives that reason whenever no other applies, so only the candidates can tell.
func decideIneligible(candidates []Candidate) Objective {
	has := func(test func(Candidate) bool) bool { return slices.ContainsFunc(candidates, test) }
	switch {
	case has(func(c Candidate) bool { return c.Barred == "" && !c.Draining }):
		return ObjectiveUnknown
	case has(func(c Candidate) bool { return c.Barred == "" }):
		return ObjectiveDraining
	case has(func(c Candidate) bool { return c.Barred == ObjectiveLimit }):
		return ObjectiveLimit
	}
	return ObjectiveEligibility
}

// onlyCandidate reports whether only the partition's new owner is eligible.
func (d *derivation) onlyCandidate(explanation *Explanation) bool {
	// Only eligible members other than the new owner have an Effect.
	return !slices.ContainsFunc(explanation.Members, func(c Candidate) bool { return c.Effect != "" })
}

// decideOnlyCandidate returns the most specific objective that makes another
// member ineligible.
func (d *derivation) decideOnlyCandidate(explanation *Explanation) Objective {
	for _, objective := range []Objective{ObjectiveEligibility, ObjectiveTogether, ObjectiveLimit, ObjectiveDraining} {
		isBarred := func(c Candidate) bool {
			return c.Barred == objective && c.Member != explanation.Members[d.holder].Member
		}
		if slices.ContainsFunc(explanation.Members, isBarred) {
			return objective
		}
	}
	return ObjectiveSubscription
}

// pickAlternative finds another member for the explanation to compare with, and
// stores it in d.alternative. It considers only members for which moving the
// partition has the given effect on balance. Among them, it picks the lowest
// load per capacity after the move. It reports whether it found a member.
func (d *derivation) pickAlternative(explanation *Explanation, effect Effect) bool {
	found := NoOwner
	for m := range explanation.Members {
		other := &explanation.Members[m]
		if other.Effect == effect && (found < 0 || other.RatioThen < explanation.Members[found].RatioThen) {
			found = m
		}
	}

	if found >= 0 {
		d.alternative = found
	}
	return found >= 0
}

// decideMoved returns the objective that took the partition from an owner that
// still subscribes. It is balance only if moving back would make that worse.
func (d *derivation) decideMoved(explanation *Explanation) Objective {
	d.alternative = d.table.Keeper(d.number)
	previous := &explanation.Members[d.alternative]
	switch {
	case previous.Barred != "":
		return previous.Barred
	case previous.Effect == EffectWorse:
		return ObjectiveBalance
	}
	return ObjectiveUnknown
}

// decideKeptOrPlaced returns the objective that left the partition with its
// owner, or that placed a partition without a subscribed owner. It is unknown
// if another member would be better for balance.
func (d *derivation) decideKeptOrPlaced(explanation *Explanation) Objective {
	switch {
	case d.pickAlternative(explanation, EffectBetter):
		return ObjectiveUnknown
	case d.pickAlternative(explanation, EffectSame):
		if d.table.Owner(d.number) == d.holder {
			return ObjectiveMovement
		}
		return d.decideTie(explanation)
	}
	d.pickAlternative(explanation, EffectWorse)
	return ObjectiveBalance
}

// decideTie returns the tie-breaker that favours the new owner over the members
// that are equally good for balance.
func (d *derivation) decideTie(explanation *Explanation) Objective {
	holder := &explanation.Members[d.holder]
	var rivals []*Candidate
	for m := range explanation.Members {
		if c := &explanation.Members[m]; c.Effect == EffectSame {
			rivals = append(rivals, c)
		}
	}

	// Each tie-breaker drops the rivals that it ranks lower. The one that drops
	// the last rival has decided.
	for _, objective := range d.Ties {
		if objective == ObjectiveSpread && d.Classes != nil {
			continue // the assignor spreads classes, and not whole topics
		}

		var equal []*Candidate
		for _, rival := range rivals {
			// Compare as before the placement: the holder's count in the topic
			// already includes this partition.
			switch lead := score(objective, holder, -1) - score(objective, rival, 0); {
			case lead < 0:
				return ObjectiveUnknown // another member scores higher, so this objective did not decide
			case lead == 0:
				equal = append(equal, rival)
			}
		}

		rivals = equal
		if len(rivals) == 0 {
			return objective
		}
	}
	return ObjectiveOrder
}

// score rates a member by one objective; higher is better. The adjustment is
// added to the member's partition count in the topic.
func score(objective Objective, candidate *Candidate, adjustment int) float64 {
	switch {
	case objective == ObjectivePreference && candidate.Prefer != nil:
		return *candidate.Prefer
	case objective == ObjectiveRacks && candidate.Away:
		return -1
	case objective == ObjectiveSpread:
		return -float64(candidate.InTopic + adjustment)
	}
	return 0
}
