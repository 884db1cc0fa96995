package handover

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// Pin returns the group for the assignor. In it, the moves that members are
// preparing look like announced ones, so that a sticky assignor confirms them
// instead of choosing others. Without such moves it returns g.
func Pin(j *protocol.Join, g *strategy.Group) *strategy.Group {
	preparing := func(p protocol.Preparation) bool { return len(p.Running)+len(p.Done) > 0 }
	if !slices.ContainsFunc(j.Preparations, preparing) {
		return g
	}
	t, err := strategy.Tabulate(g)
	if err != nil {
		return g // the assignor reports it
	}
	expecting, releasing := map[int][]strategy.TopicPartition{}, map[int][]strategy.TopicPartition{}
	for i, prep := range j.Preparations {
		for _, p := range flatten(prep.Running, prep.Done) {
			expecting[i] = append(expecting[i], p)
			if owner := ownerOf(t, p); owner >= 0 && owner != i {
				releasing[owner] = append(releasing[owner], p)
			}
		}
	}
	pinned := &strategy.Group{
		Name: g.Name, Generation: g.Generation, Leader: g.Leader, Topics: g.Topics, Members: slices.Clone(g.Members),
	}
	for i := range pinned.Members {
		m := &pinned.Members[i]
		m.Expecting, m.Releasing = plus(m.Expecting, expecting[i]), plus(m.Releasing, releasing[i])
	}
	return pinned
}

// Arrange returns the assignment to send, and each member's hints. A move whose
// new owner has yet to prepare is postponed: the old owner keeps the partition.
// Other moves are announced.
//
// The group and the assignment are those of the assignor. Partitions of a unit
// are postponed together; units may be nil.
func Arrange(
	j *protocol.Join, g *strategy.Group, a *strategy.Assignment, units strategy.UnitProvider, timing Timing,
) (*strategy.Assignment, map[string]protocol.UserData) {
	postponed := postpone(j, g, a, units)
	if len(postponed) == 0 {
		return a, Announce(j, g, a, timing)
	}
	kept, prepare := map[string][]strategy.TopicPartition{}, map[string][]strategy.TopicPartition{}
	sent := *a
	sent.Members, sent.Unassigned = map[string][]strategy.TopicPartitions{}, nil
	maps.Copy(sent.Members, a.Members)
	for _, u := range a.Unassigned {
		p := strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}
		if owner, ok := postponed[p]; ok {
			kept[owner], prepare[u.For] = append(kept[owner], p), append(prepare[u.For], p)
		} else {
			sent.Unassigned = append(sent.Unassigned, u)
		}
	}
	for id, list := range kept {
		sent.Members[id] = plus(sent.Members[id], list)
	}
	hints := map[string]protocol.UserData{}
	maps.Copy(hints, Announce(j, g, &sent, timing))
	for i := range j.Members {
		id := j.Members[i].ID
		u := hints[id]
		u.Postponed = &protocol.Postponed{Outgoing: len(kept[id]) > 0, Incoming: plus(nil, prepare[id])}
		if !u.Fits(a.UserData[id]) {
			u.Coming = nil // which only saves time
		}
		if u.Fits(a.UserData[id]) {
			hints[id] = u
		}
	}
	return &sent, hints
}

// A move is the partitions that go to one member together: a unit, or a single
// partition.
type move struct {
	to, unit  string
	partition strategy.TopicPartition
}

// postpone returns the withheld partitions that stay for now, with their owners.
// There are none unless all members know of preparations.
func postpone(
	j *protocol.Join, g *strategy.Group, a *strategy.Assignment, units strategy.UnitProvider,
) map[strategy.TopicPartition]string {
	if !a.Withholds() || !canPostpone(j) {
		return nil
	}
	t, err := strategy.Tabulate(g)
	if err != nil {
		return nil
	}
	prepares, releasing := map[string]bool{}, map[strategy.TopicPartition]bool{}
	done := map[move]bool{}
	for i, prep := range j.Preparations {
		m := &j.Members[i]
		prepares[m.ID] = prep.Enabled
		for _, p := range flatten(m.Releasing) {
			releasing[p] = true
		}
		for _, p := range flatten(prep.Done) {
			done[move{to: m.ID, partition: p}] = true
		}
	}

	moves, unprepared, begun := map[move][]strategy.TopicPartition{}, map[move]bool{}, map[move]bool{}
	for _, u := range a.Unassigned {
		topic, known := t.Topic(u.Topic)
		if u.Reason != strategy.ReasonWithheld || !prepares[u.For] || !known {
			continue
		}
		p := strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}
		single := move{to: u.For, partition: p}
		m := single
		if units != nil {
			if unit := units.Unit(t.Group, &t.Group.Topics[topic], u.Partition); unit != "" {
				m = move{to: u.For, unit: unit}
			}
		}
		owner := ownerOf(t, p)
		moves[m] = append(moves[m], p)
		unprepared[m] = unprepared[m] || !done[single]
		// Waiting would leave a partition idle, or with a member that does not read it.
		begun[m] = begun[m] || owner < 0 || releasing[p] || !t.Subscribed(owner, topic)
	}
	waiting := map[string][]strategy.TopicPartition{}
	for m, parts := range moves {
		if unprepared[m] && !begun[m] {
			waiting[m.to] = append(waiting[m.to], parts...)
		}
	}
	postponed := map[strategy.TopicPartition]string{}
	for to, parts := range waiting {
		// The member must be able to report them back, beside its other lists.
		for _, p := range flatten(protocol.Fit(plus(nil, parts), protocol.HintRoom(a.UserData[to])/4)) {
			postponed[p] = t.Group.Members[ownerOf(t, p)].ID
		}
	}
	return postponed
}

func canPostpone(j *protocol.Join) bool {
	return slices.ContainsFunc(j.Preparations, func(p protocol.Preparation) bool { return p.Enabled }) &&
		!slices.ContainsFunc(j.Preparations, func(p protocol.Preparation) bool { return !p.Known })
}

// ownerOf returns the index of a partition's owner, or a negative number.
func ownerOf(t *strategy.Table, p strategy.TopicPartition) int {
	topic, ok := t.Topic(p.Topic)
	if !ok || p.Partition < 0 || p.Partition >= t.Group.Topics[topic].Partitions {
		return strategy.NoOwner
	}
	return t.Owner(t.Base(topic) + int(p.Partition))
}

func flatten(lists ...[]strategy.TopicPartitions) (flat []strategy.TopicPartition) {
	for _, tp := range slices.Concat(lists...) {
		for _, p := range tp.Partitions {
			flat = append(flat, strategy.TopicPartition{Topic: tp.Topic, Partition: p})
		}
	}
	return flat
}

// plus returns a sorted list with more partitions. It changes neither argument.
func plus(list []strategy.TopicPartitions, more []strategy.TopicPartition) []strategy.TopicPartitions {
	if len(more) == 0 {
		return list
	}
	all := append(flatten(list), more...)
	slices.SortFunc(all, strategy.TopicPartition.Compare)
	return strategy.ByTopic(slices.Compact(all))
}
