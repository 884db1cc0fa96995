package history

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/deploy"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// classic builds snapshots from classic group records. Each record contains the
// whole group.
type classic struct {
	members map[string]*classicMember // the last generation's members, by id
	texts   texts
	lists   *subscriptions
	since   time.Time // state timestamp of the last record

	// An assignor such as range passes the same assignments from member to
	// member, so each is decoded once.
	assignments     map[string]*classicAssignment // by their stored bytes
	assignmentBytes int                           // the size of those keys
}

// maxAssignmentBytes bounds the assignments that outlive their dropped
// generations.
const maxAssignmentBytes = 1 << 20

// A classicAssignment is a decoded assignment, which members may share.
type classicAssignment struct {
	partitions []strategy.TopicPartitions
	role       deploy.Role
	problem    string
}

// A classicMember caches a decoded member with its raw bytes, because most
// members do not change between generations.
type classicMember struct {
	subscription, assignment []byte
	member                   *Member
}

func newClassic() *classic {
	return &classic{texts: texts{}, lists: newSubscriptions(), assignments: map[string]*classicAssignment{}}
}

func (c *classic) snapshot(g *grouplog.GroupValue, at time.Time, offset int64) *Snapshot {
	s := &Snapshot{
		Generation: g.Generation, Time: g.Since, Offset: offset, Protocol: Classic,
		Assignor: c.texts.intern(g.Protocol), Leader: c.texts.intern(g.Leader),
		Members: make([]*Member, 0, len(g.Members)),
	}
	if g.Since.IsZero() || g.Since.Equal(c.since) { // a static member's restart keeps the old state timestamp
		s.Time = at
	}
	c.since = g.Since
	now := make(map[string]*classicMember, len(g.Members))
	for i := range g.Members {
		m := &g.Members[i]
		if now[m.ID] != nil {
			continue // ignore duplicates
		}
		decoded := c.member(m, g.ProtocolType)
		now[m.ID] = decoded
		s.Members = append(s.Members, decoded.member)
	}
	c.members = now
	slices.SortFunc(s.Members, compareMembers)
	return s
}

func compareMembers(a, b *Member) int { return cmp.Compare(a.ID, b.ID) }

// member decodes a member, and reuses the previous value if nothing changed.
func (c *classic) member(m *grouplog.GroupMember, of string) *classicMember {
	was := c.members[m.ID]
	if was == nil || !bytes.Equal(was.subscription, m.Subscription) || !sameMetadata(was.member, m) {
		return c.decode(m, of, was)
	}
	if bytes.Equal(was.assignment, m.Assignment) {
		return was
	}

	// Malformed data is decoded again, which yields its problem.
	if of != "consumer" || was.member.Problem != "" {
		return c.decode(m, of, was)
	}

	// Only the assignment differs. Earlier snapshots keep the previous Member.
	reassigned := *was.member
	c.decodeAssignment(&reassigned, m.Assignment)
	was.update(&reassigned, m.Assignment)
	return was
}

// update stores the member and its raw assignment. It keeps the previous Member
// if that is equal, so that snapshots share it.
func (m *classicMember) update(member *Member, assignment []byte) {
	if m.member == nil || !same(m.member, member) {
		m.member = member
	}
	m.assignment = append(m.assignment[:0], assignment...)
}

func sameMetadata(was *Member, m *grouplog.GroupMember) bool {
	return was.InstanceID == m.InstanceID && was.ClientID == m.ClientID && was.Host == m.Host &&
		was.Session == m.SessionTimeout && was.Rebalance == m.RebalanceTimeout
}

// decode decodes a whole member into cached, which is its entry in the last
// generation, or nil.
func (c *classic) decode(stored *grouplog.GroupMember, protocolType string, cached *classicMember) *classicMember {
	member := &Member{
		ID: c.texts.intern(stored.ID), InstanceID: c.texts.intern(stored.InstanceID),
		ClientID: c.texts.intern(stored.ClientID), Host: c.texts.intern(stored.Host),
		Session: stored.SessionTimeout, Rebalance: stored.RebalanceTimeout,
	}
	if protocolType == "consumer" {
		c.decodeSubscription(member, stored.Subscription)
		c.decodeAssignment(member, stored.Assignment)
	}

	if cached == nil {
		cached = &classicMember{}
	}
	cached.subscription = append(cached.subscription[:0], stored.Subscription...)
	cached.update(member, stored.Assignment)
	return cached
}

func (c *classic) decodeSubscription(member *Member, stored []byte) {
	subscription, err := protocol.DecodeSubscription(stored)
	if err != nil {
		member.Problem = err.Error()
	}

	// Only assignkit's members send these fields in their user data.
	if data, ours, err := protocol.DecodeUserData(subscription.UserData); ours && err == nil {
		member.Capacity = data.Capacity
		member.Draining = data.Draining
		member.Labels = data.Labels
		member.Started = data.Started
		member.Policy = c.texts.intern(data.Policy)
		subscription.Rack = cmp.Or(data.Rack, subscription.Rack)
	}

	member.Rack = c.texts.intern(subscription.Rack)
	member.Topics = c.lists.sorted(subscription.Topics)
}

func (c *classic) decodeAssignment(member *Member, stored []byte) {
	assignment := c.assignment(stored)
	member.Assigned = assignment.partitions
	member.Deploy = assignment.role
	member.Problem = cmp.Or(assignment.problem, member.Problem)
}

func (c *classic) assignment(stored []byte) *classicAssignment {
	if known := c.assignments[string(stored)]; known != nil {
		return known
	}

	decoded, err := protocol.DecodeAssignment(stored)
	assignment := &classicAssignment{
		partitions: normalise(decoded.Partitions), role: deploy.DecodeRole(decoded.UserData),
	}
	if err != nil {
		assignment.problem = err.Error()
	}
	for i := range assignment.partitions {
		assignment.partitions[i].Topic = c.texts.intern(assignment.partitions[i].Topic)
	}

	if c.assignmentBytes > maxAssignmentBytes {
		clear(c.assignments)
		c.assignmentBytes = 0
	}
	c.assignments[string(stored)] = assignment
	c.assignmentBytes += len(stored)
	return assignment
}

// same compares all fields of two members.
func same(a, b *Member) bool {
	return a.ID == b.ID && a.InstanceID == b.InstanceID && a.ClientID == b.ClientID &&
		a.Host == b.Host && a.Rack == b.Rack && a.Pattern == b.Pattern &&
		a.Session == b.Session && a.Rebalance == b.Rebalance && a.Problem == b.Problem &&
		slices.Equal(a.Topics, b.Topics) &&
		a.Capacity == b.Capacity && a.Draining == b.Draining && maps.Equal(a.Labels, b.Labels) &&
		a.Started.Equal(b.Started) && a.Policy == b.Policy &&
		a.Deploy == b.Deploy && partitionlist.Equal(a.Assigned, b.Assigned)
}

// maxPartition bounds partition numbers. Topic sizes are inferred from them, so
// a corrupt number could exhaust memory.
const maxPartition = 1 << 20

// normalise returns the partitions sorted, without duplicates or invalid
// numbers. The result is never nil.
func normalise(list []strategy.TopicPartitions) []strategy.TopicPartitions {
	list = partitionlist.Normalize(list, maxPartition)
	if list == nil {
		return []strategy.TopicPartitions{}
	}
	return list
}
