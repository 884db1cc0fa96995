package strategy

import (
	"fmt"
	"strconv"
	"strings"
)

// name returns the partition's display name, such as "orders-7".
func (e *Explanation) name() string { return nameOf(TopicPartition{e.Topic, e.Partition}) }

func nameOf(p TopicPartition) string { return p.Topic + "-" + strconv.Itoa(int(p.Partition)) }

// setSentences writes the text of e.Why and of each candidate's Says field.
func (e *Explanation) setSentences(derived *derivation) {
	e.Why = e.sentence(derived)
	for m := range e.Members {
		e.Members[m].Says = e.candidateSentence(&e.Members[m])
	}
}

// sentence returns the text of e.Why.
func (e *Explanation) sentence(derived *derivation) string {
	if derived.holder < 0 {
		return e.unassignedSentence()
	}

	name := e.name()
	holder := e.Members[derived.holder].Member
	before := derived.table.Owner(derived.number)
	switch {
	case before == derived.holder:
		return fmt.Sprintf("%s keeps %s%s.", holder, name, e.reasonClause(derived))
	case derived.table.Keeper(derived.number) >= 0:
		from := &e.Members[before]
		if from.Barred != "" {
			return fmt.Sprintf("%s moves from %s, which %s, to %s.",
				name, from.Member, e.barredClause(from.Barred), holder)
		}
		return fmt.Sprintf("%s moves from %s to %s%s.", name, from.Member, holder, e.moveClause(derived))
	case before >= 0:
		return fmt.Sprintf("%s no longer subscribes to %s, so %s gets %s%s.",
			e.Members[before].Member, e.Topic, holder, name, e.reasonClause(derived))
	case before == Disputed:
		return fmt.Sprintf("%s gets %s, which two members claimed%s.", holder, name, e.reasonClause(derived))
	}
	return fmt.Sprintf("%s gets %s, which had no owner%s.", holder, name, e.reasonClause(derived))
}

// reasonClause compares the new owner with the best alternative member.
func (e *Explanation) reasonClause(derived *derivation) string {
	holder := &e.Members[derived.holder]
	if derived.alternative < 0 {
		return ": no other member can take it" + e.barredSummary(holder.Member)
	}

	other := &e.Members[derived.alternative]
	switch e.Decided {
	case ObjectiveBalance:
		return fmt.Sprintf(": giving it to any other eligible member would make loads less even. "+
			"In the best alternative, %s would have %s and %s would have %s",
			other.Member, e.formatLoad(other.LoadThen, other.Capacity),
			holder.Member, e.formatLoad(holder.LoadThen, holder.Capacity))
	case ObjectiveMovement:
		return fmt.Sprintf(": moving it to %s would not make loads more even", other.Member)
	case ObjectivePreference:
		return fmt.Sprintf(": loads would be equally even with %s, but %s is preferred", other.Member, holder.Member)
	case ObjectiveRacks:
		return fmt.Sprintf(": loads would be equally even with %s, but %s is in the same rack as a replica",
			other.Member, holder.Member)
	case ObjectiveSpread:
		return fmt.Sprintf(": loads would be equally even with %s, but %s has fewer partitions of %s",
			other.Member, holder.Member, e.Topic)
	case ObjectiveOrder:
		return fmt.Sprintf(": %s would be equally good, so the order of partitions and members breaks the tie",
			other.Member)
	}

	// No known objective explains the placement.
	if other.Effect == EffectBetter {
		return fmt.Sprintf(", though loads would be more even with %s", other.Member)
	}
	return fmt.Sprintf(", though %s would be equally good", other.Member)
}

// moveClause describes how the move from the previous owner affects balance.
func (e *Explanation) moveClause(derived *derivation) string {
	from, to := &e.Members[derived.alternative], &e.Members[derived.holder]
	// The previous owner's Effect is that of moving the partition back.
	switch from.Effect {
	case EffectWorse:
		return fmt.Sprintf(" to even out loads. Without the move, %s would have %s instead of %s, "+
			"and %s would have %s instead of %s",
			from.Member, e.formatLoad(from.LoadThen, from.Capacity), formatNumber(from.Load),
			to.Member, e.formatLoad(to.LoadThen, to.Capacity), formatNumber(to.Load))
	case EffectBetter:
		return ", though loads would be more even if it had stayed"
	}
	return ", though loads would be equally even if it had stayed"
}

// unassignedSentence says why no member gets the partition.
func (e *Explanation) unassignedSentence() string {
	name := e.name()
	switch e.Decided {
	case ObjectiveSubscription:
		return fmt.Sprintf("%s is unassigned: no member subscribes to %s.", name, e.Topic)
	case ObjectiveEligibility:
		return fmt.Sprintf("%s is unassigned: no member is eligible under the rules of %s.", name, e.Assignor)
	case ObjectiveLimit:
		if len(e.Together) > 0 {
			return fmt.Sprintf("%s is unassigned: it stays together with %d more, and no eligible member has room "+
				"for all within its limit.", name, len(e.Together))
		}
		return fmt.Sprintf("%s is unassigned: every eligible member has reached its partition limit.", name)
	case ObjectiveDraining:
		return fmt.Sprintf("%s is unassigned: only draining members could take it%s.", name, e.barredSummary(""))
	case ObjectiveDispute:
		return fmt.Sprintf("%s is not assigned yet: two members claim it, and both must revoke it first.", name)
	}

	if e.Fate == FateWithheld && e.Before != "" {
		return fmt.Sprintf("%s is not assigned yet: %s still owns it and must revoke it first.", name, e.Before)
	}
	if e.Reason == ReasonIneligible {
		return fmt.Sprintf("%s is unassigned: %s gave it to no member, and does not say why. "+
			"No known constraint stands in the way.", name, e.Assignor)
	}
	return fmt.Sprintf("%s is unassigned, and %s gives no reason.", name, e.Assignor)
}

// candidateSentence says why a member does or does not get the partition.
func (e *Explanation) candidateSentence(candidate *Candidate) string {
	holder := e.Holder()
	switch {
	case holder != nil && holder.Member == candidate.Member:
		return e.Why
	case candidate.Barred != "":
		return fmt.Sprintf("%s cannot take %s: it %s.", candidate.Member, e.name(), e.barredClause(candidate.Barred))
	case holder == nil:
		return fmt.Sprintf("%s subscribes to %s but does not get %s.", candidate.Member, e.Topic, e.name())
	}

	result := "equally even, so the move would gain nothing"
	switch candidate.Effect {
	case EffectWorse:
		result = "less even"
	case EffectBetter:
		result = "more even"
	}
	return fmt.Sprintf("If %s took %s, it would have %s instead of %s, and %s would have %s instead of %s. "+
		"Loads would be %s.", candidate.Member, e.name(),
		e.formatLoad(candidate.LoadThen, candidate.Capacity), formatNumber(candidate.Load),
		holder.Member, e.formatLoad(holder.LoadThen, holder.Capacity), formatNumber(holder.Load), result)
}

// barredClause returns a phrase that says why a member is ineligible, such as
// "is draining".
func (e *Explanation) barredClause(objective Objective) string {
	switch objective {
	case ObjectiveSubscription:
		return "does not subscribe to " + e.Topic
	case ObjectiveEligibility:
		return "is not eligible under the rules of " + e.Assignor
	case ObjectiveTogether:
		return "cannot take all the partitions that must stay together"
	case ObjectiveLimit:
		if len(e.Together) > 0 {
			return "has no room within its limit for all the partitions that must stay together"
		}
		return "has reached its partition limit"
	case ObjectiveDraining:
		return "is draining"
	}
	return "is excluded (" + string(objective) + ")"
}

// barredSummary counts the ineligible members by reason, excluding the new
// owner.
func (e *Explanation) barredSummary(holder string) string {
	count := map[Objective]int{}
	for m := range e.Members {
		if c := &e.Members[m]; c.Member != holder && c.Barred != "" {
			count[c.Barred]++
		}
	}

	const together = "cannot take all the partitions that must stay together"
	var parts []string
	for _, phrase := range []struct {
		bar       Objective
		one, many string
	}{
		{ObjectiveSubscription, "does not subscribe to " + e.Topic, "do not subscribe to " + e.Topic},
		{ObjectiveEligibility, "is not eligible", "are not eligible"},
		{ObjectiveTogether, together, together},
		{ObjectiveLimit, "is at the partition limit", "are at the partition limit"},
		{ObjectiveDraining, "is draining", "are draining"},
	} {
		switch n := count[phrase.bar]; n {
		case 0:
		case 1:
			parts = append(parts, "1 "+phrase.one)
		default:
			parts = append(parts, fmt.Sprintf("%d %s", n, phrase.many))
		}
	}

	if len(parts) == 0 {
		return ""
	}
	return " (" + strings.Join(parts, ", ") + ")"
}

// formatLoad formats a load with its unit. It adds the capacity if any member
// has a non-default one.
func (e *Explanation) formatLoad(load, capacity float64) string {
	text := formatNumber(load)
	switch {
	case e.Loads != "partitions":
		text = "weight " + text
	case text == "1":
		text += " partition"
	default:
		text += " partitions"
	}

	for m := range e.Members {
		if c := e.Members[m].Capacity; c > 0 && c != 1 && capacity > 0 {
			return text + " at capacity " + formatNumber(capacity)
		}
	}
	return text
}

// formatNumber rounds to two decimals and drops trailing zeros.
func formatNumber(x float64) string {
	return strings.TrimSuffix(strings.TrimRight(strconv.FormatFloat(x, 'f', 2, 64), "0"), ".")
}

// promise rewrites the explanation if an earlier round already chose the
// partition's new owner. The argument is the member that the wrapped assignor
// saw as the owner.
func (e *Explanation) promise(kept string) {
	if holder := e.Holder(); holder != nil && holder.Member == kept && kept != e.Before {
		e.Decided = ObjectivePromise
		e.Why = fmt.Sprintf("%s gets %s, which it was promised in an earlier round.", kept, e.name())
		holder.Says = e.Why
	}
}

// describeWithheld appends the reason why the partition waits for another
// round.
func (e *Explanation) describeWithheld() {
	holder := e.Holder()
	if e.Fate != FateWithheld || holder == nil {
		return
	}

	switch {
	case e.With != nil:
		e.Why += fmt.Sprintf(" It must move together with %s, which another member still owns; "+
			"%s gets both in the next round.", nameOf(*e.With), holder.Member)
	case e.Before == "":
		// A partition that is withheld without an owner or a unit is disputed.
		e.Why += fmt.Sprintf(" Both members that claim it must revoke it first; %s gets it in the next round.",
			holder.Member)
	default:
		e.Why += fmt.Sprintf(" %s still owns it and must revoke it first; %s gets it in the next round.",
			e.Before, holder.Member)
	}
	holder.Says = e.Why
}
