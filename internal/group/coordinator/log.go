package coordinator

import (
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// A Record is an entry of the log: a [GroupRecord] or an [OffsetRecord]. A
// record replaces earlier records with the same key. The key is the group, plus
// the partition for an OffsetRecord.
type Record interface{ record() }

// A GroupRecord is a snapshot of a group. It is written when a generation gets
// its assignment, and when the last member leaves.
type GroupRecord struct {
	Group      string
	Generation int32
	Protocol   string
	Leader     string
	Members    []MemberRecord // in the order in which they joined
	Deleted    bool           // a tombstone for the group and its offsets
}

// MemberRecord is a member in a [GroupRecord].
type MemberRecord struct {
	ID, InstanceID, ClientID string
	Session, Rebalance       time.Duration
	Metadata                 []byte // subscription for the chosen assignor only, not for the member's other assignors
	Assignment               []byte
}

// OffsetRecord is a committed offset.
type OffsetRecord struct {
	Group string
	wire.Offset
	Deleted bool // a tombstone; the partition was deleted
}

func (GroupRecord) record()  {}
func (OffsetRecord) record() {}

// persist appends the group's current state to the log.
func (m *Machine) persist(g *group) {
	r := GroupRecord{Group: g.name, Generation: g.generation, Protocol: g.protocol, Leader: g.leader}
	for _, x := range g.members {
		r.Members = append(r.Members, MemberRecord{ID: x.id, InstanceID: x.instance, ClientID: x.client, Session: x.session, Rebalance: x.rebalance,
			Metadata: x.metadata(g.protocol), Assignment: x.assignment})
	}
	m.out.Append = append(m.out.Append, r)
}

// replay rebuilds the groups from the log. All sessions restart, because the
// log does not record heartbeats.
func (m *Machine) replay(records []Record) {
	for _, r := range records {
		switch r := r.(type) {
		case OffsetRecord:
			if r.Deleted {
				delete(m.group(r.Group).offsets, r.TopicPartition)
				continue
			}
			m.group(r.Group).offsets[r.TopicPartition] = r.Offset
		case GroupRecord:
			if r.Deleted {
				delete(m.groups, r.Group)
				continue
			}
			g := m.group(r.Group)
			g.generation = r.Generation
			g.protocol = r.Protocol
			g.leader = r.Leader
			g.members = nil
			g.state = Empty
			g.deadline = Never
			for _, x := range r.Members {
				g.members = append(g.members, &member{id: x.ID, instance: x.InstanceID, client: x.ClientID, session: x.Session, rebalance: x.Rebalance,
					offers: []wire.Offer{{Name: r.Protocol, Metadata: x.Metadata}}, assignment: x.Assignment, synced: true})
				g.state = Stable
			}
		}
	}
	for _, g := range m.groups {
		for _, x := range g.members {
			m.touch(x)
		}
	}
}

// Committed returns the stored offsets of a group, sorted.
func (m *Machine) Committed(name string) []wire.Offset {
	g := m.groups[name]
	if g == nil {
		return nil
	}
	list := make([]wire.Offset, 0, len(g.offsets))
	for _, o := range g.offsets {
		list = append(list, o)
	}
	slices.SortFunc(list, func(a, b wire.Offset) int { return a.Compare(b.TopicPartition) })
	return list
}
