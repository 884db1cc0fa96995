package strategy

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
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
// same assignment always gives the same error. It lists at most 10,000 and
// counts the rest.
type InvalidError struct {
	Violations []Violation
	More       int // the number of violations that are not listed
}

const maxViolations = 10_000

// Error names the first few violations and how many there are.
func (e *InvalidError) Error() string {
	const shown = 5
	var b strings.Builder
	total := len(e.Violations) + e.More
	plural := "s"
	if total == 1 {
		plural = ""
	}
	fmt.Fprintf(&b, "invalid assignment (%d violation%s)", total, plural)
	for i, v := range e.Violations {
		if i == shown {
			fmt.Fprintf(&b, "; and %d more", total-shown)
			break
		}
		b.WriteString("; ")
		b.WriteString(v.String())
	}
	return b.String()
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

type validator struct {
	table    *Table
	answer   *Assignment
	protocol Protocol
	owner    []int32 // each partition's assigned member index, NoOwner or listedUnassigned
	holds    []int32 // partition count per member
	topics   map[int32]subscriberCounts
	ids      map[string]int // member indexes, built on first use
	found    []Violation
	more     int

	withholds bool // the assignment withholds at least one partition
}

// listedUnassigned marks a partition that is listed in Unassigned.
const listedUnassigned = -2

func (v *validator) report(r Rule, member, topic string, partition int32, format string, args ...any) {
	if len(v.found) == maxViolations {
		v.more++
		return
	}
	v.found = append(v.found, Violation{Rule: r, Member: member, Topic: topic, Partition: partition, Detail: fmt.Sprintf(format, args...)})
}

// members checks Assignment.Members.
func (v *validator) members() {
	g := v.table.Group
	v.owner = v.table.Unowned()
	v.holds = make([]int32, len(g.Members))
	known := 0
	for m := range g.Members {
		id := g.Members[m].ID
		list, ok := v.answer.Members[id]
		if !ok {
			v.report(RuleMember, id, "", -1, "has no entry in Members (add one, even if it is empty)")
			continue
		}
		known++
		v.list(int32(m), list)
	}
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
func (v *validator) member(id string) (m int, ok bool) {
	if v.ids == nil {
		members := v.table.Group.Members
		v.ids = make(map[string]int, len(members))
		for i := range members {
			v.ids[members[i].ID] = i
		}
	}
	m, ok = v.ids[id]
	return m, ok
}

// list checks the partitions assigned to one member.
func (v *validator) list(m int32, list []TopicPartitions) {
	t := v.table
	id := t.Group.Members[m].ID
	at, step := int32(NoOwner), int32(1)
	for k := range list {
		tp := &list[k]
		n := t.names.guess(at+step, tp.Topic)
		if n < 0 {
			v.report(RuleTopic, id, tp.Topic, -1, "is not a topic of the group")
			continue
		}
		if n == at {
			v.report(RuleOrder, id, tp.Topic, -1, "has two entries (merge them)")
		} else if n < at {
			v.report(RuleOrder, id, tp.Topic, -1, "is out of order, after %s (sort the list)", t.Group.Topics[at].Name)
		}
		step, at = n-at, n
		if len(tp.Partitions) == 0 {
			v.report(RuleOrder, id, tp.Topic, -1, "is listed without partitions")
		}
		if !t.Subscribed(int(m), int(n)) {
			v.report(RuleSubscription, id, tp.Topic, -1, "the member does not subscribe to it")
		}
		v.partitions(m, n, tp.Partitions)
	}
}

func (v *validator) partitions(m, topic int32, partitions []int32) {
	t := v.table
	id, name := t.Group.Members[m].ID, t.Group.Topics[topic].Name
	base, count := t.base[topic], t.base[topic+1]-t.base[topic]
	last := int32(-1)
	for _, p := range partitions {
		if p < 0 || p >= count {
			v.report(RulePartition, id, name, -1, "%s", noPartition(p, count))
			continue
		}
		if p < last {
			v.report(RuleOrder, id, name, p, "is out of order, after %d (sort the list)", last)
		}
		last = p
		if o := v.owner[base+p]; o != NoOwner {
			v.report(RuleOnce, id, name, p, "is already assigned to %q", t.Group.Members[o].ID)
			continue
		}
		v.owner[base+p] = m
		v.holds[m]++
		if o := t.owner[base+p]; o == NoOwner || o == m || v.protocol == ProtocolEager {
			continue
		} else if o == Disputed {
			v.report(RuleOwned, id, name, p, "is claimed by two members of one generation")
		} else {
			v.report(RuleOwned, id, name, p, "is still owned by %q (withhold it, as strategy.Cooperative does)",
				t.Group.Members[t.Owner(int(base+p))].ID)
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
	t := v.table
	for k := range v.answer.Unassigned {
		u := &v.answer.Unassigned[k]
		n := t.names.find(u.Topic)
		if n < 0 {
			v.report(RuleTopic, "", u.Topic, -1, "is not a topic of the group, in Unassigned")
			continue
		}
		if u.Partition < 0 || u.Partition >= t.Group.Topics[n].Partitions {
			v.report(RulePartition, "", u.Topic, -1, "%s, in Unassigned",
				noPartition(u.Partition, t.Group.Topics[n].Partitions))
			continue
		}
		i := t.base[n] + u.Partition
		switch o := v.owner[i]; {
		case o >= 0:
			v.report(RuleReason, t.Group.Members[o].ID, u.Topic, u.Partition, "is assigned, and in Unassigned as well")
			continue
		case o == listedUnassigned:
			v.report(RuleOnce, "", u.Topic, u.Partition, "is in Unassigned twice")
			continue
		}
		v.owner[i] = listedUnassigned
		if u.Reason == "" {
			v.report(RuleReason, "", u.Topic, u.Partition, "is in Unassigned without a Reason (choose from %v)",
				Reasons())
			continue
		}
		if problem := v.checkReason(u, n, i); problem != "" {
			v.report(RuleReason, "", u.Topic, u.Partition, "%s: %s", u.Reason, problem)
		}
	}
}

// checkReason says why u.Reason cannot apply to partition number i. It returns
// "" if the reason is plausible.
func (v *validator) checkReason(u *Unassigned, topic, i int32) string {
	switch u.Reason {
	case ReasonIneligible:
		return ""
	case ReasonLimit:
		// A subscriber without partitions cannot be at its limit. Skip this
		// check if partitions are withheld, because the subscriber may get them
		// in the next round.
		if !v.withholds && v.subscriberCounts(topic).empty > 0 {
			return "a subscribed member has no partitions at all"
		}
		return ""
	case ReasonDraining:
		if s := v.subscriberCounts(topic); s.subscribers == 0 || s.live > 0 {
			return "the topic has a subscriber that is not draining, or no subscriber"
		}
		return ""
	case ReasonWithheld:
		return v.checkWithheld(u, topic, i)
	}
	return fmt.Sprintf("unknown reason; choose from %v", Reasons())
}

// subscriberCounts counts one topic's subscribers. The field "live" counts the
// subscribers that are not draining. The field "empty" counts how many of those
// have no partitions.
type subscriberCounts struct {
	subscribers, live, empty int
	first                    int32 // the first subscriber, if there is one
}

func (v *validator) subscriberCounts(topic int32) subscriberCounts {
	if s, ok := v.topics[topic]; ok {
		return s
	}
	var s subscriberCounts
	for _, m := range v.table.Subscribers(int(topic)) {
		if s.subscribers == 0 {
			s.first = m
		}
		s.subscribers++
		if !v.table.Group.Members[m].Draining {
			s.live++
			if v.holds[m] == 0 {
				s.empty++
			}
		}
	}
	if v.topics == nil {
		v.topics = map[int32]subscriberCounts{}
	}
	v.topics[topic] = s
	return s
}

func (v *validator) checkWithheld(u *Unassigned, topic, i int32) string {
	t := v.table
	if v.protocol == ProtocolEager {
		return "an eager group has no further round"
	}
	if u.For != "" {
		if m, ok := v.member(u.For); !ok || !t.Subscribed(m, int(topic)) {
			return fmt.Sprintf("it is withheld for %q, which is not a subscriber", u.For)
		}
	}
	if u.With == nil {
		if t.Owner(int(i)) == NoOwner {
			return "nobody owns it"
		}
		return ""
	}
	n := t.names.find(u.With.Topic)
	if n < 0 || u.With.Partition < 0 || u.With.Partition >= t.Group.Topics[n].Partitions {
		return fmt.Sprintf("its unit partner %s-%d does not exist", u.With.Topic, u.With.Partition)
	}
	if w := t.base[n] + u.With.Partition; v.owner[w] >= 0 || t.Owner(int(w)) == NoOwner {
		return fmt.Sprintf("its unit partner %s-%d is not withheld from any owner", u.With.Topic, u.With.Partition)
	}
	return ""
}

// complete reports the subscribed partitions that the assignment omits.
func (v *validator) complete() {
	t := v.table
	for n := range t.Group.Topics {
		for p, o := range v.owner[t.base[n]:t.base[n+1]] {
			if o == NoOwner && v.subscriberCounts(int32(n)).subscribers > 0 {
				v.report(RuleComplete, "", t.Group.Topics[n].Name, int32(p),
					"has no owner, but %q subscribes (assign it, or list it in Unassigned with a Reason)",
					t.Group.Members[v.subscriberCounts(int32(n)).first].ID)
			}
		}
	}
}
