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
	texts   map[string]string
	lists   *subscriptions
	since   time.Time // state timestamp of the last record
}

// A classicMember caches a decoded member with its raw bytes, because most
// members do not change between generations.
type classicMember struct {
	subscription, assignment []byte
	member                   *Member
}

func newClassic() *classic { return &classic{texts: map[string]string{}, lists: newSubscriptions()} }

func (c *classic) snapshot(g *grouplog.GroupValue, at time.Time, offset int64) *Snapshot {
	s := &Snapshot{
		Generation: g.Generation, Time: g.Since, Offset: offset, Protocol: Classic, Type: c.intern(g.ProtocolType),
		Assignor: c.intern(g.Protocol), Leader: c.intern(g.Leader), Members: make([]*Member, 0, len(g.Members)),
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
		now[m.ID] = c.member(m, g.ProtocolType)
		s.Members = append(s.Members, now[m.ID].member)
	}
	c.members = now
	slices.SortFunc(s.Members, compareMembers)
	return s
}

func compareMembers(a, b *Member) int { return cmp.Compare(a.ID, b.ID) }

// member decodes a member, and reuses the previous value if nothing changed.
func (c *classic) member(m *grouplog.GroupMember, of string) *classicMember {
	was := c.members[m.ID]
	if was != nil && bytes.Equal(was.subscription, m.Subscription) && bytes.Equal(was.assignment, m.Assignment) &&
		sameMetadata(was.member, m) {
		return was
	}
	n := &Member{ID: c.intern(m.ID), InstanceID: c.intern(m.InstanceID), ClientID: c.intern(m.ClientID),
		Host: c.intern(m.Host), Session: m.SessionTimeout, Rebalance: m.RebalanceTimeout}
	if of == "consumer" {
		c.decode(n, m, was)
	}
	if was != nil && same(was.member, n) {
		n = was.member
	}
	return &classicMember{subscription: bytes.Clone(m.Subscription), assignment: bytes.Clone(m.Assignment), member: n}
}

func sameMetadata(was *Member, m *grouplog.GroupMember) bool {
	return was.InstanceID == m.InstanceID && was.ClientID == m.ClientID && was.Host == m.Host &&
		was.Session == m.SessionTimeout && was.Rebalance == m.RebalanceTimeout
}

// decode fills in member from its stored subscription and assignment. previous
// is the same member in the last generation, or nil.
func (c *classic) decode(member *Member, stored *grouplog.GroupMember, previous *classicMember) {
	// Malformed data is decoded again, which yields its problem.
	reusable := previous != nil && previous.member.Problem == ""

	if reusable && bytes.Equal(previous.subscription, stored.Subscription) {
		was := previous.member
		member.Capacity = was.Capacity
		member.Draining = was.Draining
		member.Labels = was.Labels
		member.Started = was.Started
		member.Policy = was.Policy
		member.Rack = was.Rack
		member.Topics = was.Topics
	} else {
		c.decodeSubscription(member, stored.Subscription)
	}

	if reusable && bytes.Equal(previous.assignment, stored.Assignment) {
		member.Assigned = previous.member.Assigned
		member.Deploy = previous.member.Deploy
	} else {
		c.decodeAssignment(member, stored.Assignment)
	}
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
		member.Policy = c.intern(data.Policy)
		subscription.Rack = cmp.Or(data.Rack, subscription.Rack)
	}

	member.Rack = c.intern(subscription.Rack)
	member.Topics = c.lists.sorted(subscription.Topics)
}

func (c *classic) decodeAssignment(member *Member, stored []byte) {
	assignment, err := protocol.DecodeAssignment(stored)
	if err != nil {
		member.Problem = err.Error()
	}
	member.Deploy = deploy.DecodeRole(assignment.UserData)
	member.Assigned = normalise(assignment.Partitions)
	for i := range member.Assigned {
		member.Assigned[i].Topic = c.intern(member.Assigned[i].Topic)
	}
}

// intern deduplicates strings to save memory.
func (c *classic) intern(text string) string {
	if known, ok := c.texts[text]; ok {
		return known
	}
	if len(c.texts) < 1<<16 {
		c.texts[text] = text
	}
	return text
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
