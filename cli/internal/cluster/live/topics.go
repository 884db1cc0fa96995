package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/strategy"
)

// topics resolves the groups' subscription patterns, and fills in their topics'
// partitions, racks, owners and offsets.
func (s *session) topics(groups []*Group) error {
	var wanted []string
	hasPattern := false
	for _, g := range groups {
		wanted = append(wanted, g.topicNames()...)
		hasPattern = hasPattern || slices.ContainsFunc(g.Members, func(m Member) bool { return m.Pattern != "" })
	}
	slices.Sort(wanted)
	named := slices.Compact(wanted)
	wanted = named

	// A pattern can match any topic, so it needs the metadata of all topics,
	// which a nil list requests.
	meta := &sarama.MetadataResponse{}
	if hasPattern || len(wanted) > 0 {
		if hasPattern {
			wanted = nil
		}
		var err error
		meta, err = s.metadata(wanted)
		if err != nil {
			return err
		}
	}

	racks := map[int32]string{}
	for _, b := range meta.Brokers {
		racks[b.ID()] = b.Rack()
	}
	described := topicsByName(meta)

	// A metadata response for all topics omits those that the user may not
	// describe. Request the omitted topics by name, to learn whether they are
	// unauthorized or deleted.
	omitted := slices.DeleteFunc(named, func(name string) bool { return described[name] != nil })
	if hasPattern && len(omitted) > 0 {
		more, err := s.metadata(omitted)
		if err != nil {
			return err
		}
		maps.Copy(described, topicsByName(more))
	}

	for _, g := range groups {
		g.matchPatterns(meta)
		g.fillTopics(described, racks)
	}
	return s.ends(groups, described)
}

func (g *Group) fillTopics(described map[string]*sarama.TopicMetadata, racks map[int32]string) {
	subscribed := map[string]bool{}
	for i := range g.Members {
		for _, topic := range g.Members[i].Topics {
			subscribed[topic] = true
		}
	}
	for _, name := range g.topicNames() {
		t := Topic{Name: name, Subscribed: subscribed[name]}
		n := g.describeTopic(&t, described[name], racks)
		if t.Gone && !t.Subscribed && n == 0 {
			continue // the topic was deleted, but its committed offsets still exist
		}
		t.fill(n, g.committed[name])
		g.Topics = append(g.Topics, t)
	}
	g.committed = nil
	g.owners()
}

// metadata describes the named topics, or all topics if none is named.
func (s *session) metadata(topics []string) (*sarama.MetadataResponse, error) {
	req := sarama.NewMetadataRequest(s.version(), topics)
	resp, err := s.askAny(func(b *sarama.Broker) (*sarama.MetadataResponse, error) { return b.GetMetadata(req) })
	return resp, s.explain(err, anyTopic)
}

func topicsByName(meta *sarama.MetadataResponse) map[string]*sarama.TopicMetadata {
	described := map[string]*sarama.TopicMetadata{}
	for _, t := range meta.Topics {
		described[t.Name] = t
	}
	return described
}

// topicNames lists the topics that are subscribed, are assigned or have
// committed offsets.
func (g *Group) topicNames() []string {
	set := map[string]bool{}
	for name := range g.committed {
		set[name] = true
	}
	for i := range g.Members {
		m := &g.Members[i]
		for _, name := range m.Topics {
			set[name] = true
		}
		for k := range m.Owned {
			set[m.Owned[k].Topic] = true
		}
	}
	return slices.Sorted(maps.Keys(set))
}

// matchPatterns adds the topics that match a member's pattern to its
// subscription. Brokers match the whole name with RE2 syntax, which Go also
// uses. An internal topic is added only if the member owns one of its
// partitions.
func (g *Group) matchPatterns(meta *sarama.MetadataResponse) {
	matches := map[string][]string{}
	for i := range g.Members {
		m := &g.Members[i]
		if m.Pattern == "" {
			continue
		}
		found, ok := matches[m.Pattern]
		if !ok {
			re, err := regexp.Compile("^(?:" + m.Pattern + ")$")
			if err != nil {
				g.addUnknown(fmt.Sprintf("member %q: cannot determine which topics its pattern matches: %v", m.ID, err))
			}
			for _, t := range meta.Topics {
				if err == nil && !t.IsInternal && re.MatchString(t.Name) {
					found = append(found, t.Name)
				}
			}
			matches[m.Pattern] = found
		}
		m.Topics = slices.Concat(m.Topics, found)
		for k := range m.Owned {
			m.Topics = append(m.Topics, m.Owned[k].Topic)
		}
		slices.Sort(m.Topics)
		m.Topics = slices.Compact(m.Topics)
	}
}

// describeTopic copies metadata into topic. It returns the partition count, or
// 0 if that is unknown.
func (g *Group) describeTopic(topic *Topic, meta *sarama.TopicMetadata, racks map[int32]string) int {
	// Only a subscribed topic that may exist leaves a gap in the assignor's
	// input.
	remark := func(format string, args ...any) {
		text := fmt.Sprintf("topic %q ", topic.Name) + fmt.Sprintf(format, args...)
		if topic.Subscribed && !topic.Gone {
			g.addUnknown(text)
		} else {
			g.Remarks = append(g.Remarks, text)
		}
	}

	switch {
	case meta == nil || errors.Is(meta.Err, sarama.ErrUnknownTopicOrPartition) ||
		errors.Is(meta.Err, sarama.ErrInvalidTopic):
		topic.Gone = true
		if topic.Subscribed {
			remark("does not exist, though a member subscribes to it")
		}
		return 0
	case errors.Is(meta.Err, sarama.ErrTopicAuthorizationFailed):
		topic.Denied = true
		remark("cannot be described: missing ACL: Describe on Topic %s; only its assigned partitions are shown",
			topic.Name)
		return 0
	case meta.Err != sarama.ErrNoError && !errors.Is(meta.Err, sarama.ErrLeaderNotAvailable):
		remark("cannot be described: %v", meta.Err)
		return 0
	}

	// The topic's racks stay nil unless some replica has one.
	hasRacks := false
	replicaRacks := make([][]string, len(meta.Partitions))
	leaderRacks := make([]string, len(meta.Partitions))
	for _, partition := range meta.Partitions {
		if partition.ID < 0 || int(partition.ID) >= len(replicaRacks) {
			continue
		}
		leaderRacks[partition.ID] = racks[partition.Leader]
		for _, replica := range partition.Replicas {
			if rack := racks[replica]; rack != "" && !slices.Contains(replicaRacks[partition.ID], rack) {
				replicaRacks[partition.ID] = append(replicaRacks[partition.ID], rack)
				hasRacks = true
			}
		}
	}
	if hasRacks {
		topic.Racks, topic.Leaders = replicaRacks, leaderRacks
	}

	topic.counted = true
	return len(meta.Partitions)
}

// fill allocates a topic's slices for at least n partitions.
func (t *Topic) fill(n int, committed map[int32]int64) {
	for p := range committed {
		// Infer the partition count from committed offsets only if the user may
		// not describe the topic. For other topics, offsets of partition n or
		// higher are left over from a deleted topic of the same name.
		if t.Denied {
			n = max(n, int(p)+1)
		}
	}
	t.Owner = make([]int32, n)
	t.Committed = make([]int64, n)
	t.End = make([]int64, n)
	for p := range n {
		t.Owner[p] = strategy.NoOwner
		t.Committed[p] = Unknown
		t.End[p] = Unknown
		if offset, ok := committed[int32(p)]; ok {
			t.Committed[p] = offset
		}
	}
}

// grow adds a partition that is known only from a member's assignment.
func (t *Topic) grow(partition int32) {
	for len(t.Owner) <= int(partition) {
		t.Owner = append(t.Owner, strategy.NoOwner)
		t.Committed = append(t.Committed, Unknown)
		t.End = append(t.End, Unknown)
		if t.Racks != nil {
			t.Racks, t.Leaders = append(t.Racks, nil), append(t.Leaders, "")
		}
	}
}

// maxUncounted limits the number of partitions that are inferred from members'
// assignments instead of topic metadata.
const maxUncounted = 1 << 20

// owners records each partition's owner. If a faulty assignor gave a partition
// to several members, the first of those members is taken as the owner.
func (g *Group) owners() {
	odd, uncounted := oddities{}, 0
	for i := range g.Members {
		m := &g.Members[i]
		for _, tp := range m.Owned {
			k, ok := slices.BinarySearchFunc(g.Topics, tp.Topic, func(t Topic, name string) int {
				return cmp.Compare(t.Name, name)
			})
			if !ok {
				continue
			}
			t := &g.Topics[k]
			for _, p := range tp.Partitions {
				if missing := int(p) + 1 - len(t.Owner); missing > 0 {
					uncounted += missing
					if t.counted || uncounted > maxUncounted {
						odd.add("member %q owns %s:%d, which does not exist", m.ID, t.Name, p)
						continue
					}
					t.grow(p)
				}
				if o := t.Owner[p]; o >= 0 {
					odd.add("%s:%d is assigned twice, to member %q and to member %q", t.Name, p, g.Members[o].ID, m.ID)
					continue
				}
				t.Owner[p] = int32(i)
			}
		}
	}
	g.Remarks = append(g.Remarks, odd.remarks()...)
}

// oddities collects warnings about invalid assignments. It keeps the first few
// and counts the rest.
type oddities struct {
	first []string
	more  int
}

func (o *oddities) add(format string, args ...any) {
	const most = 5
	if len(o.first) == most {
		o.more++
		return
	}
	o.first = append(o.first, fmt.Sprintf(format, args...))
}

func (o *oddities) remarks() []string {
	if o.more > 0 {
		o.first = append(o.first, fmt.Sprintf("%d more partitions are assigned twice or do not exist", o.more))
	}
	return o.first
}

// TopicIDs returns a map from topic id to name for the given topics. It omits
// missing and unauthorized topics. The map is empty if the brokers or
// --kafka-version are older than 2.8. Cancelling ctx makes the client unusable,
// as in [Read].
func TopicIDs(ctx context.Context, client *connect.Client, names []string) (map[grouplog.TopicID]string, error) {
	defer context.AfterFunc(ctx, client.Cut)()
	s := &session{ctx: ctx, client: client}
	if len(names) == 0 || !s.version().IsAtLeast(sarama.V2_8_0_0) {
		return nil, nil
	}
	meta, err := s.metadata(names)
	if err != nil {
		return nil, err
	}
	ids := map[grouplog.TopicID]string{}
	for _, t := range meta.Topics {
		if t.Err == sarama.ErrNoError && t.Uuid != (sarama.Uuid{}) {
			ids[grouplog.TopicID(t.Uuid)] = t.Name
		}
	}
	return ids, nil
}
