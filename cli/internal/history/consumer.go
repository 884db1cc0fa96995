package history

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/strategy"
)

// consumer makes snapshots of records of the consumer protocol, each of which has a part of the group: what a member said, what it is to have, what
// it has. The record of the target's epoch comes last, behind all that changed for it.
type consumer struct {
	members map[string]*consumerMember
	last    *Snapshot
	ids     map[string]grouplog.TopicID // that were met, by their texts, which stand for names meanwhile
	topics  map[string]bool             // that any member has named
}

type consumerMember struct {
	says    *grouplog.ConsumerMetadata
	target  []strategy.TopicPartitions
	epoch   int32
	stable  bool
	current *Member // as it is in the last snapshot, nil if that has changed
}

func newConsumer() *consumer {
	return &consumer{members: map[string]*consumerMember{}, ids: map[string]grouplog.TopicID{}, topics: map[string]bool{}}
}

// forget is called when the group is no more.
func (c *consumer) forget() { c.members, c.last = map[string]*consumerMember{}, nil }

// maxMembers bounds how many members of a group are believed.
const maxMembers = 1 << 16

// add takes in a record, and returns a snapshot if that completes one.
func (c *consumer) add(rec *grouplog.Record, at time.Time, offset int64) *Snapshot {
	v := rec.Consumer
	switch rec.Kind {
	case grouplog.ConsumerMember:
		if v == nil {
			delete(c.members, rec.Member)
		} else if m := c.member(rec.Member); m != nil {
			m.says, m.current = v.Member, nil
			c.subscribe(v.Member)
		}
	case grouplog.ConsumerTargetMember:
		if m := c.members[rec.Member]; m != nil && v == nil {
			m.target, m.current = nil, nil
		} else if v != nil {
			if m = c.member(rec.Member); m != nil {
				m.target, m.current = c.partitions(v.Assigned), nil
			}
		}
	case grouplog.ConsumerCurrentAssignment:
		if m := c.members[rec.Member]; m != nil && v != nil {
			m.epoch, m.stable = v.Epoch, v.State == 0
			c.settle(at)
		}
	case grouplog.ConsumerGroup:
		if v != nil && c.empty() { // nobody is there to compute a target for
			return c.snapshot(v.Epoch, at, offset)
		}
	case grouplog.ConsumerTarget:
		if v != nil {
			return c.snapshot(v.Epoch, at, offset)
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

// empty says whether there is no member. What a member is to have may be there before what it said, where the log was compacted.
func (c *consumer) empty() bool {
	for _, m := range c.members {
		if m.says != nil {
			return false
		}
	}
	return true
}

func (c *consumer) snapshot(epoch int32, at time.Time, offset int64) *Snapshot {
	s := &Snapshot{Generation: epoch, Time: at, Offset: offset, Protocol: Consumer}
	wanted := map[string]int{}
	for id, m := range c.members {
		if m.says == nil {
			continue
		}
		if m.current == nil {
			m.current = &Member{
				ID: id, InstanceID: m.says.InstanceID, ClientID: m.says.ClientID, Host: m.says.Host, Rack: m.says.Rack,
				Topics: slices.Compact(slices.Sorted(slices.Values(m.says.Topics))), Pattern: m.says.Pattern,
				Session: m.says.SessionTimeout, Rebalance: m.says.RebalanceTimeout, Assigned: m.target,
			}
		}
		if m.says.Assignor != "" {
			wanted[m.says.Assignor]++
		}
		s.Members = append(s.Members, m.current)
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) { // the coordinator takes what most want
		if wanted[name] > wanted[s.Assignor] {
			s.Assignor = name
		}
	}
	slices.SortFunc(s.Members, compareMembers)
	c.last = s
	return s
}

// settle finds out whether the last member now has what it was to have.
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

// partitions have ids for names until all records have been read.
func (c *consumer) partitions(list []grouplog.TopicNumbers) []strategy.TopicPartitions {
	out := make([]strategy.TopicPartitions, len(list))
	for i, t := range list {
		name := t.ID.String()
		if len(c.ids) < 1<<16 {
			c.ids[name] = t.ID
		}
		out[i] = strategy.TopicPartitions{Topic: name, Partitions: t.Partitions}
	}
	return tidy(out)
}

// unnamed says whether there is an id without a name.
func (c *consumer) unnamed(names map[grouplog.TopicID]string) bool {
	for _, id := range c.ids {
		if names[id] == "" {
			return true
		}
	}
	return false
}

// subscribe notes topics that a member names. They are needed when it has long been gone.
func (c *consumer) subscribe(says *grouplog.ConsumerMetadata) {
	for _, topic := range says.Topics {
		if len(c.topics) < 1<<16 {
			c.topics[topic] = true
		}
	}
}

// rename puts names in the place of ids. The lists may be those of other members as well, who are not to see it.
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

// subscribeByPattern gives members with a pattern the topics that those with the same one have, as no record of theirs says what it matches; and
// any member what it was given.
func subscribeByPattern(members []*Member) {
	matched := map[string][]string{}
	for _, m := range members {
		if m.Pattern != "" {
			for i := range m.Assigned {
				matched[m.Pattern] = append(matched[m.Pattern], m.Assigned[i].Topic)
			}
		}
	}
	for _, m := range members {
		if list := matched[m.Pattern]; m.Pattern != "" && len(list) > 0 {
			m.Topics = slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.Topics, list))))
		}
	}
}
