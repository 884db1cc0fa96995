package coordinator

import (
	"maps"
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
		r.Members = append(r.Members, MemberRecord{ID: x.id, InstanceID: x.instance, ClientID: x.client,
			Session: x.session, Rebalance: x.rebalance,
			Metadata: x.metadata(g.protocol), Assignment: x.assignment})
	}
	m.out.Append = append(m.out.Append, r)
}

// replay rebuilds the groups from the log. All sessions restart, because the
// log does not record heartbeats.
func (m *Machine) replay(records []Record) {
	for _, record := range records {
		switch record := record.(type) {
		case OffsetRecord:
			if record.Deleted {
				delete(m.group(record.Group).offsets, record.TopicPartition)
				continue
			}
			m.group(record.Group).offsets[record.TopicPartition] = record.Offset

		case GroupRecord:
			if record.Deleted {
				delete(m.groups, record.Group)
				continue
			}

			// A snapshot replaces all but the group's offsets. None is written
			// in the middle of a rebalance, so the group is either empty or
			// stable.
			restored := m.group(record.Group)
			restored.generation = record.Generation
			restored.protocol = record.Protocol
			restored.leader = record.Leader
			restored.members = nil
			restored.state = Empty
			restored.deadline = Never
			for _, stored := range record.Members {
				restored.members = append(restored.members, &member{
					id: stored.ID, instance: stored.InstanceID, client: stored.ClientID,
					session: stored.Session, rebalance: stored.Rebalance,
					offers:     []wire.Offer{{Name: record.Protocol, Metadata: stored.Metadata}},
					assignment: stored.Assignment, synced: true,
				})
				restored.state = Stable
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
	offsets := maps.Values(m.lookup(name).offsets)
	return slices.SortedFunc(offsets, func(a, b wire.Offset) int { return a.Compare(b.TopicPartition) })
}
