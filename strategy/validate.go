package strategy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/words"
)

// A Rule is a condition that every valid assignment meets.
type Rule string

// The rules that [Validate] checks.
const (
	RuleMember       Rule = "member"       // there is an entry for every member, and no other entry
	RuleTopic        Rule = "topic"        // every topic is in the group
	RulePartition    Rule = "partition"    // every partition exists in its topic
	RuleSubscription Rule = "subscription" // members get only topics that they subscribe to
	RuleOnce         Rule = "once"         // no partition is listed twice
	RuleComplete     Rule = "complete"     // each subscribed partition is assigned or in Unassigned
	// RuleReason requires that Unassigned lists only unassigned partitions,
	// each with a correct reason.
	RuleReason Rule = "reason"
	RuleOrder  Rule = "order" // lists are sorted and have no empty topics
	RuleOwned  Rule = "owned" // no member gets a partition that another owns (cooperative only)
)

// RuleConstraint is the rule that [Table.ValidateConstraints] checks: the
// assignment keeps the assignor's [Constraints].
const RuleConstraint Rule = "constraint"

// A Violation describes one place where an assignment breaks a rule.
type Violation struct {
	Rule      Rule
	Member    string // "" if no single member is affected
	Topic     string // "" if no single topic is affected
	Partition int32  // -1 if no single partition is affected
	Detail    string // a description of the problem
}

func (v Violation) String() string {
	var where []string
	if v.Topic != "" {
		if v.Partition >= 0 {
			where = append(where, fmt.Sprintf("%s-%d", v.Topic, v.Partition))
		} else {
			where = append(where, v.Topic)
		}
	}
	if v.Member != "" {
		where = append(where, fmt.Sprintf("member %q", v.Member))
	}
	return fmt.Sprintf("%s: %s: %s", v.Rule, strings.Join(where, ", "), v.Detail)
}

// InvalidError lists the violations in an assignment. They are sorted, so the
// same assignment always gives the same error. It lists at most 10,000, among
// them at least one for each broken rule, and counts the rest.
type InvalidError struct {
	Violations []Violation
	More       int // the number of violations that are not listed
}

const maxViolations = 10_000

// Error names the first few violations and how many there are.
func (e *InvalidError) Error() string {
	const shown = 5
	var text strings.Builder
	total := len(e.Violations) + e.More
	fmt.Fprintf(&text, "invalid assignment (%s)", words.Count(total, "violation"))

	for i, v := range e.Violations {
		if i == shown {
			fmt.Fprintf(&text, "; and %d more", total-shown)
			break
		}
		text.WriteString("; ")
		text.WriteString(v.String())
	}
	return text.String()
}

// Breaks reports whether any listed violation is of rule r.
func (e *InvalidError) Breaks(r Rule) bool {
	return slices.ContainsFunc(e.Violations, func(v Violation) bool { return v.Rule == r })
}

// Validate checks an assignment for g against every [Rule]. RuleOwned applies
// only to the cooperative protocol. It returns an [*InvalidError] if there are
// violations, or a [*GroupError] if the group is invalid.
//
// The caller names the protocol, because an assignment that is valid in an
// eager group can give a partition two owners in a cooperative one.
//
// Validate cannot check an assignor's own eligibility rules or limits. It
// therefore trusts an assignor that cites those rules or limits as the [Reason]
// for an unassigned partition. Withholding a partition under the eager protocol
// is a violation, because no later round would assign it.
func Validate(g *Group, a *Assignment, p Protocol) error {
	t, err := Tabulate(g)
	if err != nil {
		return err
	}
	return t.Validate(a, p)
}

// Validate is like the function [Validate], but uses the result of an earlier
// [Tabulate] call.
func (t *Table) Validate(a *Assignment, p Protocol) error {
	if a == nil {
		a = &Assignment{}
	}

	v := validator{table: t, answer: a, protocol: p}
	v.withholds = p == ProtocolCooperative && a.Withholds()

	// The first two steps fill in v.owner, in which the last looks for gaps.
	v.members()
	v.unassigned()
	v.complete()
	return v.result()
}

// result returns the violations as an error, or nil.
func (v *validator) result() error {
	if len(v.found) == 0 {
		return nil
	}

	slices.SortFunc(v.found, func(a, b Violation) int {
		return cmp.Or(cmp.Compare(a.Rule, b.Rule), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition),
			cmp.Compare(a.Member, b.Member), cmp.Compare(a.Detail, b.Detail))
	})
	return &InvalidError{Violations: v.found, More: v.more}
}

// A validator collects the violations in one assignment.
type validator struct {
	table    *Table
	answer   *Assignment
	protocol Protocol
	owner    []int32 // each partition's assigned member index, NoOwner or listedUnassigned
	holds    []int32 // partition count per member
	topics   map[int32]subscriberCounts
	ids      map[string]int32 // member indexes, built on first use
	found    []Violation
	listed   map[Rule]int // the number of violations in found, by rule
	more     int

	withholds bool // the assignment withholds at least one partition
}

// listedUnassigned marks a partition that is listed in Unassigned.
const listedUnassigned = -2

func (v *validator) report(rule Rule, member, topic string, partition int32, format string, args ...any) {
	if len(v.found) == maxViolations {
		v.more++
		if v.listed[rule] > 0 {
			return
		}
		v.makeRoom()
	}

	detail := fmt.Sprintf(format, args...)
	v.found = append(v.found, Violation{Rule: rule, Member: member, Topic: topic, Partition: partition, Detail: detail})
	if v.listed == nil {
		v.listed = map[Rule]int{}
	}
	v.listed[rule]++
}

// makeRoom removes the latest violation whose rule stays listed. Callers branch
// on the rules, so the violations of one must not crowd out another.
func (v *validator) makeRoom() {
	for i, violation := range slices.Backward(v.found) {
		if v.listed[violation.Rule] > 1 {
			v.listed[violation.Rule]--
			v.found = slices.Delete(v.found, i, i+1)
			return
		}
	}
}

// members checks Assignment.Members.
func (v *validator) members() {
	group := v.table.Group
	v.owner = v.table.Unowned()
	v.holds = make([]int32, len(group.Members))

	known := 0
	for m := range group.Members {
		id := group.Members[m].ID
		list, ok := v.answer.Members[id]
		if !ok {
			v.report(RuleMember, id, "", -1, "has no entry in Members (add one, even if it is empty)")
			continue
		}
		known++
		v.list(int32(m), list)
	}

	// Any further entry is for an unknown member. Sorting makes the same ones
	// fit within maxViolations every time.
	if known == len(v.answer.Members) {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(v.answer.Members)) {
		if _, ok := v.member(id); !ok {
			v.report(RuleMember, id, "", -1, "is not in the group")
		}
	}
}

// member finds a member by its id.
func (v *validator) member(id string) (index int32, ok bool) {
	if v.ids == nil {
		v.ids = v.table.memberIndexes()
	}
	index, ok = v.ids[id]
	return index, ok
}

// list checks the partitions assigned to one member.
func (v *validator) list(member int32, list []TopicPartitions) {
	table := v.table
	id := table.Group.Members[member].ID
	previous := int32(NoOwner)
	for k := range list {
		entry := &list[k]
		topic := table.names.find(entry.Topic)
		if topic < 0 {
			v.report(RuleTopic, id, entry.Topic, -1, "is not a topic of the group")
			continue
		}

		if topic == previous {
			v.report(RuleOrder, id, entry.Topic, -1, "has two entries (merge them)")
		} else if topic < previous {
			v.report(RuleOrder, id, entry.Topic, -1, "is out of order, after %s (sort the list)",
				table.Group.Topics[previous].Name)
		}
		previous = topic

		if len(entry.Partitions) == 0 {
			v.report(RuleOrder, id, entry.Topic, -1, "is listed without partitions")
		}
		if !table.Subscribed(int(member), int(topic)) {
			v.report(RuleSubscription, id, entry.Topic, -1, "the member does not subscribe to it")
		}

		v.partitions(member, topic, entry.Partitions)
	}
}

// partitions checks a member's partitions of one topic, and records their
// owner.
func (v *validator) partitions(member, topic int32, partitions []int32) {
	table := v.table
	id := table.Group.Members[member].ID
	name := table.Group.Topics[topic].Name
	base := table.base[topic]
	count := table.base[topic+1] - base

	last := int32(-1)
	for _, partition := range partitions {
		if partition < 0 || partition >= count {
			v.report(RulePartition, id, name, -1, "%s", noPartition(partition, count))
			continue
		}
		if partition < last {
			v.report(RuleOrder, id, name, partition, "is out of order, after %d (sort the list)", last)
		}
		last = partition

		if other := v.owner[base+partition]; other != NoOwner {
			v.report(RuleOnce, id, name, partition, "is already assigned to %q", table.Group.Members[other].ID)
			continue
		}
		v.owner[base+partition] = member
		v.holds[member]++

		// In an eager group, all members have already revoked their partitions.
		current := table.owner[base+partition]
		if current == NoOwner || current == member || v.protocol == ProtocolEager {
			continue
		}
		if current == Disputed {
			v.report(RuleOwned, id, name, partition, "is claimed by two members of one generation")
		} else {
			v.report(RuleOwned, id, name, partition, "is still owned by %q (withhold it, as strategy.Cooperative does)",
				table.Group.Members[table.Owner(int(base+partition))].ID)
		}
	}
}

// noPartition says that a topic with count partitions lacks partition p.
func noPartition(p, count int32) string {
	switch count {
	case 0:
		return fmt.Sprintf("has no partition %d, nor any other", p)
	case 1:
		return fmt.Sprintf("has no partition %d, only 0", p)
	}
	return fmt.Sprintf("has no partition %d, only 0 to %d", p, count-1)
}

// unassigned checks Assignment.Unassigned.
func (v *validator) unassigned() {
	table := v.table
	for k := range v.answer.Unassigned {
		entry := &v.answer.Unassigned[k]
		topic := table.names.find(entry.Topic)
		if topic < 0 {
			v.report(RuleTopic, "", entry.Topic, -1, "is not a topic of the group, in Unassigned")
			continue
		}
		if entry.Partition < 0 || entry.Partition >= table.Group.Topics[topic].Partitions {
			v.report(RulePartition, "", entry.Topic, -1, "%s, in Unassigned",
				noPartition(entry.Partition, table.Group.Topics[topic].Partitions))
			continue
		}

		number := table.base[topic] + entry.Partition
		switch owner := v.owner[number]; {
		case owner >= 0:
			v.report(RuleReason, table.Group.Members[owner].ID, entry.Topic, entry.Partition,
				"is assigned, and in Unassigned as well")
			continue
		case owner == listedUnassigned:
			v.report(RuleOnce, "", entry.Topic, entry.Partition, "is in Unassigned twice")
			continue
		}
		v.owner[number] = listedUnassigned

		if entry.Reason == "" {
			v.report(RuleReason, "", entry.Topic, entry.Partition, "is in Unassigned without a Reason (choose from %v)",
				knownReasons)
			continue
		}
		if problem := v.checkReason(entry, topic, number); problem != "" {
			v.report(RuleReason, "", entry.Topic, entry.Partition, "%s: %s", entry.Reason, problem)
		}
	}
}

// checkReason says why entry.Reason cannot apply to the partition with this
// number. It returns "" if the reason is plausible.
func (v *validator) checkReason(entry *Unassigned, topic, number int32) string {
	switch entry.Reason {
	case ReasonIneligible:
		return "" // only the assignor knows its rules
	case ReasonLimit:
		// A subscriber without partitions cannot be at its limit. Skip this
		// check if partitions are withheld, because the subscriber may get them
		// in the next round.
		if !v.withholds && v.subscriberCounts(topic).empty > 0 {
			return "a subscribed member has no partitions at all"
		}
		return ""
	case ReasonDraining:
		if len(v.table.Subscribers(int(topic))) == 0 || v.subscriberCounts(topic).live > 0 {
			return "the topic has a subscriber that is not draining, or no subscriber"
		}
		return ""
	case ReasonWithheld:
		return v.checkWithheld(entry, topic, number)
	}
	return fmt.Sprintf("unknown reason; choose from %v", knownReasons)
}

// subscriberCounts counts one topic's subscribers. The field "live" counts the
// subscribers that are not draining. The field "empty" counts how many of those
// have no partitions.
type subscriberCounts struct {
	live, empty int
}

// subscriberCounts returns a topic's counts, and caches them. Call it only
// after [validator.members] has counted each member's partitions.
func (v *validator) subscriberCounts(topic int32) subscriberCounts {
	if cached, ok := v.topics[topic]; ok {
		return cached
	}

	var counts subscriberCounts
	for _, member := range v.table.Subscribers(int(topic)) {
		if !v.table.Group.Members[member].Draining {
			counts.live++
			if v.holds[member] == 0 {
				counts.empty++
			}
		}
	}

	if v.topics == nil {
		v.topics = map[int32]subscriberCounts{}
	}
	v.topics[topic] = counts
	return counts
}

// checkWithheld is [validator.checkReason] for [ReasonWithheld].
func (v *validator) checkWithheld(entry *Unassigned, topic, number int32) string {
	table := v.table
	if v.protocol == ProtocolEager {
		return "an eager group has no further round"
	}
	if entry.For != "" {
		if m, ok := v.member(entry.For); !ok || !table.Subscribed(int(m), int(topic)) {
			return fmt.Sprintf("it is withheld for %q, which is not a subscriber", entry.For)
		}
	}

	// A partition that waits on its own needs an owner to wait for.
	if entry.With == nil {
		if table.Owner(int(number)) == NoOwner {
			return "nobody owns it"
		}
		return ""
	}

	// One that waits for its unit needs a partner that is still being revoked.
	with := entry.With
	partner, err := table.partition(*with)
	if err != nil {
		return fmt.Sprintf("its unit partner %s-%d does not exist", with.Topic, with.Partition)
	}
	if v.owner[partner] >= 0 || table.Owner(partner) == NoOwner {
		return fmt.Sprintf("its unit partner %s-%d is not withheld from any owner", with.Topic, with.Partition)
	}
	return ""
}

// complete reports the subscribed partitions that the assignment omits.
func (v *validator) complete() {
	table := v.table
	for topic := range table.Group.Topics {
		for partition, owner := range v.owner[table.base[topic]:table.base[topic+1]] {
			if owner == NoOwner && len(table.Subscribers(topic)) > 0 {
				v.report(RuleComplete, "", table.Group.Topics[topic].Name, int32(partition),
					"has no owner, but %q subscribes (assign it, or list it in Unassigned with a Reason)",
					table.Group.Members[table.Subscribers(topic)[0]].ID)
			}
		}
	}
}
