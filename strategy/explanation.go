package strategy

import (
	"fmt"
	"strconv"
	"strings"
)

// An Explanation says why an assignment places a partition where it does. It
// shares no memory with the group or the assignment.
type Explanation struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Assignor names the assignor that made the assignment. If the first
	// assignor failed, this is the name of its fallback.
	Assignor string `json:"assignor"`

	// Before is the previous owner, as [Tabulate] resolves the members' claims,
	// or "" if there was none.
	Before string `json:"before,omitempty"`
	Owner  string `json:"owner,omitempty"` // the owner in the assignment, or ""
	// For is the member that gets a withheld partition ([FateWithheld]) in the
	// next round. It is "" if the assignor names no member.
	For string `json:"for,omitempty"`
	// With names another partition that must move together with this one and
	// has not been revoked yet. The field is set if that is the only reason for
	// withholding this partition ([FateWithheld]).
	With *TopicPartition `json:"with,omitempty"`

	Fate    Fate      `json:"fate"`
	Reason  Reason    `json:"reason,omitempty"` // why the partition is unassigned
	Decided Objective `json:"decided"`          // the objective that decided the placement
	Why     string    `json:"why"`              // the decision in a sentence or two
	// Intended is true if the policy means to leave the partition unread; see
	// [Unassigned.Intended].
	Intended bool `json:"intended,omitempty"`
	// Derived is true if the explanation was inferred from the group and the
	// assignment, because the assignor provides no explanation. The Decided
	// field then holds a plausible objective, which may not be the one that the
	// assignor used.
	Derived bool `json:"derived,omitempty"`
	// Notes holds further details, such as assignors that failed first or a
	// work budget that ran out.
	Notes []string `json:"notes,omitempty"`

	// Loads is the unit of all loads: "partitions" or "weight".
	Loads string `json:"loads"`
	// Weight is the load of the partition, including the partitions in
	// Together.
	Weight float64 `json:"weight"`
	// Together lists the partitions that move along with this partition,
	// sorted.
	Together []TopicPartition `json:"together,omitempty"`

	Members []Candidate `json:"members"` // every member of the group, in the order of [Member.Compare]
}

// A Candidate describes one member as a possible owner of a partition. Loads
// are those after the assignment. A withheld partition counts toward the load
// of its future owner.
type Candidate struct {
	Member   string    `json:"member"`
	Barred   Objective `json:"barred,omitempty"` // why the member is ineligible, or ""
	Draining bool      `json:"draining,omitempty"`

	Partitions int     `json:"partitions"`
	Load       float64 `json:"load"`
	Capacity   float64 `json:"capacity"` // 0 if the member is draining or has no capacity
	Ratio      float64 `json:"ratio"`    // Load / Capacity, or 0 if Capacity is 0
	// LoadThen and RatioThen are the values that Load and Ratio would have if
	// the partition moved. For the owner, they are the values without the
	// partition. For every other member, they are the values with it.
	LoadThen  float64 `json:"load_then"`
	RatioThen float64 `json:"ratio_then"`
	// Effect says how the group's balance would change if only this partition
	// moved to the member. It is "" for the owner, for ineligible members, and
	// if the partition has no owner.
	Effect Effect `json:"effect,omitempty"`

	// InClass is the member's partition count in this partition's class, for an
	// assignor that spreads classes; see [Balance.Classes].
	InClass int `json:"in_class,omitempty"`

	InTopic int    `json:"in_topic"`       // the member's partition count in this topic
	Rack    string `json:"rack,omitempty"` // the member's rack
	// Away is true if the member's rack and the partition's racks are known,
	// and no replica is in the member's rack.
	Away bool `json:"away,omitempty"`
	// Prefer is the assignor's score for giving the partition to this member;
	// higher is better. It is nil if the assignor has no preferences.
	Prefer *float64 `json:"prefer,omitempty"`

	// Says explains in a sentence why the member does or does not get the
	// partition.
	Says string `json:"says"`
}

// Find returns the candidate with the given member id, or nil if there is none.
func (e *Explanation) Find(member string) *Candidate {
	for i := range e.Members {
		if e.Members[i].Member == member {
			return &e.Members[i]
		}
	}
	return nil
}

// Holder returns the candidate that owns the partition or gets it in the next
// round, or nil if there is none.
func (e *Explanation) Holder() *Candidate {
	switch {
	case e.Owner != "":
		return e.Find(e.Owner)
	case e.For != "":
		return e.Find(e.For)
	}
	return nil
}

// A Fate is what happens to a partition in an assignment.
type Fate string

// The possible fates. [Metrics] counts FateMoved as Voluntary, FateForced as
// Forced and FatePlaced as Placed.
const (
	FateKept       Fate = "kept"       // the partition stays with its owner
	FatePlaced     Fate = "placed"     // an unowned or disputed partition is assigned
	FateMoved      Fate = "moved"      // the partition moves, although its owner still subscribes
	FateForced     Fate = "forced"     // the partition moves because its owner no longer subscribes
	FateWithheld   Fate = "withheld"   // the partition waits for the next cooperative round
	FateUnassigned Fate = "unassigned" // no member gets the partition
)

// An Objective is a criterion that decides a partition's placement or makes a
// member ineligible. Assignors may define their own.
type Objective string

// The objectives that the built-in assignors use.
const (
	ObjectiveSubscription Objective = "subscription" // only subscribers are eligible
	ObjectiveEligibility  Objective = "eligibility"  // the assignor's own eligibility rules
	ObjectiveTogether     Objective = "together"     // the partition moves together with others
	ObjectiveLimit        Objective = "limit"        // the maximum partitions per member
	ObjectiveDraining     Objective = "draining"     // draining members are the last choice
	ObjectiveBalance      Objective = "balance"      // even loads across members
	ObjectiveTolerance    Objective = "tolerance"    // small or uncertain imbalance is accepted
	ObjectiveHosts        Objective = "hosts"        // even loads across hosts
	ObjectiveMovement     Objective = "movement"     // as few moves as possible
	ObjectiveMaxMoves     Objective = "max_moves"    // the limit on moves per rebalance
	ObjectivePreference   Objective = "preference"   // the member that the rules prefer
	ObjectiveRacks        Objective = "racks"        // a member in the same rack as a replica
	ObjectiveSpread       Objective = "spread"       // each topic spread over many members
	ObjectiveOrder        Objective = "order"        // the sort order of members and partitions
	ObjectivePromise      Objective = "promise"      // an earlier round chose the new owner
	ObjectiveDispute      Objective = "dispute"      // two members claim the partition
	ObjectiveBudget       Objective = "budget"       // the assignor's work budget ran out
	ObjectiveUnknown      Objective = "unknown"      // the reason could not be determined
)

// An Effect says how a move would change the sum of load²/capacity. That sum is
// lowest when loads are most even.
type Effect string

// The possible effects of a move.
const (
	EffectWorse  Effect = "worse"  // loads would be less even
	EffectSame   Effect = "same"   // loads would be equally even
	EffectBetter Effect = "better" // loads would be more even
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
