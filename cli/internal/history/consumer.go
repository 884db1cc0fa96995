package history

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/strategy"
)

// consumer builds snapshots from KIP-848 records. Each record holds one part of
// the group, such as a member's metadata or target assignment. The record with
// the target epoch comes last and completes the snapshot.
type consumer struct {
	members map[string]*consumerMember
	last    *Snapshot
	ids     map[string]grouplog.TopicID // keyed by the ID's string form, which is the topic's temporary name
	topics  map[string]bool             // every topic that a member ever subscribed to
	lists   *subscriptions
}

type consumerMember struct {
	meta    *grouplog.ConsumerMetadata
	target  []strategy.TopicPartitions
	epoch   int32
	stable  bool
	current *Member // cached from the last snapshot; nil after a change
}

func newConsumer() *consumer {
	return &consumer{
		members: map[string]*consumerMember{}, ids: map[string]grouplog.TopicID{}, topics: map[string]bool{},
		lists: newSubscriptions(),
	}
}

// forget resets the state when the group is deleted.
func (c *consumer) forget() { c.members, c.last = map[string]*consumerMember{}, nil }

// maxMembers limits the members tracked for one group.
const maxMembers = 1 << 16

// add processes a record. It returns a snapshot if the record completes an
// epoch, or else nil.
func (c *consumer) add(record *grouplog.Record, written time.Time, offset int64) *Snapshot {
	// A nil value is a tombstone. Any change to a member's metadata or target
	// clears current, so that the next snapshot rebuilds the member.
	value := record.Consumer
	switch record.Kind {
	case grouplog.ConsumerMember:
		if value == nil {
			delete(c.members, record.Member)
		} else if m := c.member(record.Member); m != nil {
			// The record's own copy of the topics would outweigh all the rest.
			meta := *value.Member
			meta.Topics = c.lists.sorted(meta.Topics)
			m.meta = &meta
			m.current = nil
			c.subscribe(value.Member)
		}

	case grouplog.ConsumerTargetMember:
		if m := c.members[record.Member]; m != nil && value == nil {
			m.target = nil
			m.current = nil
		} else if value != nil {
			m = c.member(record.Member)
			if m != nil {
				m.target = c.partitions(value.Assigned)
				m.current = nil
			}
		}

	case grouplog.ConsumerCurrentAssignment:
		if m := c.members[record.Member]; m != nil && value != nil {
			m.epoch = value.Epoch
			m.stable = value.State == 0 // Kafka's MemberState.STABLE
			c.settle(written)
		}

	case grouplog.ConsumerGroup:
		if value != nil && c.empty() { // before Kafka 4.4, an empty group gets no target epoch
			return c.snapshot(value.Epoch, written, offset)
		}

	case grouplog.ConsumerTarget:
		if value != nil && !c.emptiedAt(value.Epoch) {
			return c.snapshot(value.Epoch, written, offset)
		}
	}
	return nil
}

func (c *consumer) member(id string) *consumerMember {
	m := c.members[id]
	if m == nil && len(c.members) < maxMembers {
		m = &consumerMember{}
		c.members[id] = m
	}
	return m
}

// empty reports whether no member has a metadata record. In a compacted log, a
// member's target assignment can appear before its metadata.
func (c *consumer) empty() bool {
	for _, m := range c.members {
		if m.meta != nil {
			return false
		}
	}
	return true
}

// emptiedAt reports whether the group is empty, and the epoch already has its
// snapshot.
func (c *consumer) emptiedAt(epoch int32) bool {
	return c.last != nil && c.last.Generation == epoch && c.empty()
}

func (c *consumer) snapshot(epoch int32, at time.Time, offset int64) *Snapshot {
	s := &Snapshot{Generation: epoch, Time: at, Offset: offset, Protocol: Consumer}
	s.Members = slices.Grow(s.Members, len(c.members))
	wanted := map[string]int{}
	for id, m := range c.members {
		if m.meta == nil {
			continue
		}
		if m.current == nil {
			m.current = &Member{
				ID: id, InstanceID: m.meta.InstanceID, ClientID: m.meta.ClientID, Host: m.meta.Host, Rack: m.meta.Rack,
				Topics: m.meta.Topics, Pattern: m.meta.Pattern,
				Session: m.meta.SessionTimeout, Rebalance: m.meta.RebalanceTimeout, Assigned: m.target,
			}
		}
		if m.meta.Assignor != "" {
			wanted[m.meta.Assignor]++
		}
		s.Members = append(s.Members, m.current)
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) { // the coordinator picks the most requested assignor
		if wanted[name] > wanted[s.Assignor] {
			s.Assignor = name
		}
	}
	slices.SortFunc(s.Members, compareMembers)
	c.last = s
	return s
}

// settle sets the last snapshot's Settled time once all members have reached
// their target assignments.
func (c *consumer) settle(at time.Time) {
	if c.last == nil || !c.last.Settled.IsZero() || len(c.last.Members) == 0 {
		return
	}
	for _, member := range c.last.Members {
		m := c.members[member.ID]
		if m == nil || !m.stable || m.epoch < c.last.Generation {
			return
		}
	}
	c.last.Settled = at
}

// partitions converts an assignment. It uses topic ids as names until all
// records have been read.
func (c *consumer) partitions(list []grouplog.TopicNumbers) []strategy.TopicPartitions {
	out := make([]strategy.TopicPartitions, len(list))
	for i, t := range list {
		name := t.ID.String()
		if len(c.ids) < 1<<16 {
			c.ids[name] = t.ID
		}
		out[i] = strategy.TopicPartitions{Topic: name, Partitions: t.Partitions}
	}
	return normalise(out)
}

// unnamed reports whether any assigned topic ID is missing from names.
func (c *consumer) unnamed(names map[grouplog.TopicID]string) bool {
	for _, id := range c.ids {
		if names[id] == "" {
			return true
		}
	}
	return false
}

// subscribe remembers a member's topics, so that their ids can be resolved even
// after the member has left.
func (c *consumer) subscribe(meta *grouplog.ConsumerMetadata) {
	for _, topic := range meta.Topics {
		if len(c.topics) < 1<<16 {
			c.topics[topic] = true
		}
	}
}

// rename replaces topic ids with names. It copies the list, which other Member
// values may share.
func (c *consumer) rename(m *Member, names map[grouplog.TopicID]string) {
	list := slices.Clone(m.Assigned)
	for i := range list {
		if id, ok := c.ids[list[i].Topic]; ok && names[id] != "" {
			list[i].Topic = names[id]
		}
	}
	slices.SortFunc(list, func(a, b strategy.TopicPartitions) int { return cmp.Compare(a.Topic, b.Topic) })
	m.Assigned = list
}

// subscribeByPattern infers the topics of members that subscribe by pattern,
// because their records do not list the matching topics. It assumes that a
// pattern matches every topic assigned to any member with that pattern.
func (c *consumer) subscribeByPattern(members []*Member) {
	matched := map[string]map[string]bool{}
	for _, m := range members {
		if m.Pattern == "" {
			continue
		}
		if matched[m.Pattern] == nil {
			matched[m.Pattern] = map[string]bool{}
		}
		for i := range m.Assigned {
			matched[m.Pattern][m.Assigned[i].Topic] = true
		}
	}

	// Members with the same pattern and list get the same result.
	type input struct {
		pattern string
		topics  listID
	}
	results := map[input][]string{}
	for _, m := range members {
		if len(matched[m.Pattern]) == 0 {
			continue
		}
		key := input{m.Pattern, idOf(m.Topics)}
		if results[key] == nil {
			all := slices.AppendSeq(slices.Clone(m.Topics), maps.Keys(matched[m.Pattern]))
			slices.Sort(all)
			results[key] = c.lists.sorted(slices.Compact(all))
		}
		m.Topics = results[key]
	}
}
