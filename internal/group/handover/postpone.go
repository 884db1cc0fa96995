package handover

import (
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// A postponer chooses the moves that must wait until the new owner has
// prepared.
type postponer struct {
	join   *protocol.Join
	table  *strategy.Table
	units  strategy.UnitProvider // may be nil
	within strategy.Constraints

	prepares  map[string]bool
	done      map[move]bool
	releasing map[strategy.TopicPartition]bool
}

// A move identifies partitions that go to one member together: either a unit
// (see [strategy.UnitProvider]) or a single partition.
type move struct {
	to, unit  string
	partition strategy.TopicPartition
}

func newPostponer(j *protocol.Join, t *strategy.Table, policy Policy) *postponer {
	p := &postponer{
		join: j, table: t, units: policy.Units, within: policy.Within,
		prepares: map[string]bool{}, done: map[move]bool{}, releasing: map[strategy.TopicPartition]bool{},
	}
	for i, prep := range j.Preparations {
		m := &j.Members[i]
		p.prepares[m.ID] = prep.Enabled
		for _, at := range flatten(m.Releasing) {
			p.releasing[at] = true
		}
		for _, at := range flatten(prep.Done) {
			p.done[move{to: m.ID, partition: at}] = true
		}
	}
	return p
}

// postpone selects the partitions whose move must wait for the new owner to
// prepare. The result maps each such partition to its current owner, which
// keeps the partition for now.
func (p *postponer) postpone(a *strategy.Assignment) map[strategy.TopicPartition]string {
	t := p.table
	moves, unprepared, begun := map[move][]strategy.TopicPartition{}, map[move]bool{}, map[move]bool{}
	for _, u := range a.Unassigned {
		topic, known := t.Topic(u.Topic)
		if u.Reason != strategy.ReasonWithheld || !p.prepares[u.For] || !known {
			continue
		}
		at := strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}
		single := move{to: u.For, partition: at}
		m := single
		if unit := p.unit(topic, at); unit != "" {
			m = move{to: u.For, unit: unit}
		}
		owner := ownerOf(t, at)
		moves[m] = append(moves[m], at)
		unprepared[m] = unprepared[m] || !p.done[single]
		// Do not postpone a move if the partition would sit idle, or stay with
		// a member that does not subscribe to its topic.
		begun[m] = begun[m] || owner < 0 || p.releasing[at] || !t.Subscribed(owner, topic)
	}
	waiting := map[string][]strategy.TopicPartition{}
	for m, parts := range moves {
		if unprepared[m] && !begun[m] {
			waiting[m.to] = append(waiting[m.to], parts...)
		}
	}
	postponed := map[strategy.TopicPartition]string{}
	for _, at := range reportable(a, waiting) {
		postponed[at] = t.Group.Members[ownerOf(t, at)].ID
	}
	return postponed
}

func (p *postponer) unit(topic int, at strategy.TopicPartition) string {
	if p.units == nil {
		return ""
	}
	return p.units.Unit(p.table.Group, &p.table.Group.Topics[topic], at.Partition)
}

// reportable limits each member's incoming partitions to as many as fit in its
// next JoinGroup metadata.
func reportable(a *strategy.Assignment, incoming map[string][]strategy.TopicPartition) (all []strategy.TopicPartition) {
	for to, parts := range incoming {
		all = append(all, flatten(protocol.Fit(plus(nil, parts), protocol.HintRoom(a.UserData[to])/4))...)
	}
	return all
}
