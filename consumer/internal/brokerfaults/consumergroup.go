package brokerfaults

import (
	"bytes"
	"cmp"
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// The broker's settings for the consumer protocol.
const (
	ConsumerSessionTimeout = 15 * time.Second
	consumerHeartbeat      = 3 * time.Second
	regexRefreshPause      = 10 * time.Second
)

// A consumerGroup is the coordinator's side of the consumer protocol (KIP-848),
// for one group. It notices timeouts at the next request.
type consumerGroup struct {
	epoch   int32
	members map[string]*consumerMember
	targets map[partitionID]string

	resolved   map[string][]string // the topics of each regex
	resolvedAt time.Time
}

type consumerMember struct {
	epoch, previous    int32
	topics             []string
	instance, regex    string
	rack               *string
	left               bool // a static member waits for its successor
	assigned, revoking []partitionID
	rebalanceTimeout   time.Duration
	seen, toldToRevoke time.Time
}

type partitionID struct {
	topic [16]byte
	index int32
}

func (m *consumerMember) holds(p partitionID) bool {
	return slices.Contains(m.assigned, p) || slices.Contains(m.revoking, p)
}

func (g *consumerGroup) expire() {
	for id, m := range g.members {
		if time.Since(m.seen) >= ConsumerSessionTimeout ||
			len(m.revoking) > 0 && time.Since(m.toldToRevoke) >= m.rebalanceTimeout {
			delete(g.members, id)
		}
	}
}

// AddDepartedMember adds a static member of the consumer protocol that has just
// shut down.
func (c *Cluster) AddDepartedMember(instance, regex, rack string) {
	defer c.lock()()
	c.groups.consumer.members["departed-"+instance] = &consumerMember{
		instance: instance, regex: regex, rack: &rack, left: true, seen: time.Now(),
	}
}

// resolveRegexes matches the members' regexes against all topics. Like Kafka, it
// does so at most once in regexRefreshPause, and after the response.
func (g *consumerGroup) resolveRegexes(topics map[string]*topic) {
	if len(g.resolved) > 0 && time.Since(g.resolvedAt) <= regexRefreshPause {
		return
	}
	resolved := map[string][]string{}
	for _, m := range g.members {
		if m.regex != "" {
			r := regexp.MustCompile("^(?:" + m.regex + ")$")
			resolved[m.regex] = slices.DeleteFunc(slices.Sorted(maps.Keys(topics)), func(name string) bool {
				return !r.MatchString(name)
			})
		}
	}
	if !maps.EqualFunc(resolved, g.resolved, slices.Equal) {
		g.resolved, g.resolvedAt = resolved, time.Now()
	}
}

// retarget shares each topic among its subscribers in turn, which moves many
// partitions. A new target, or a changed member, raises the epoch.
func (g *consumerGroup) retarget(topics map[string]*topic, changed bool) {
	targets := map[partitionID]string{}
	for name, t := range topics {
		ids := slices.DeleteFunc(slices.Sorted(maps.Keys(g.members)), func(id string) bool {
			m := g.members[id]
			return !slices.Contains(m.topics, name) && !slices.Contains(g.resolved[m.regex], name)
		})
		for i := 0; i < len(t.partitions) && len(ids) > 0; i++ {
			targets[partitionID{t.id, int32(i)}] = ids[(i+len(name))%len(ids)]
		}
	}
	if changed || !maps.Equal(targets, g.targets) {
		g.epoch, g.targets = g.epoch+1, targets
	}
}

func (g *consumerGroup) target(id string) []partitionID {
	list := slices.DeleteFunc(slices.Collect(maps.Keys(g.targets)), func(p partitionID) bool {
		return g.targets[p] != id
	})
	slices.SortFunc(list, func(a, b partitionID) int {
		return cmp.Or(bytes.Compare(a.topic[:], b.topic[:]), cmp.Compare(a.index, b.index))
	})
	return list
}

// reconcile moves a member one step towards its target. It keeps its epoch until
// it has released all revoked partitions.
func (g *consumerGroup) reconcile(id string, claims func(partitionID) bool) {
	m := g.members[id]
	if slices.ContainsFunc(m.revoking, claims) {
		return
	}
	target := g.target(id)
	if m.epoch != g.epoch || !slices.Equal(m.assigned, target) {
		m.previous = m.epoch
	}
	m.revoking = slices.DeleteFunc(slices.Clone(m.assigned), func(p partitionID) bool {
		return slices.Contains(target, p)
	})
	if slices.ContainsFunc(m.revoking, claims) {
		m.assigned = slices.DeleteFunc(target, func(p partitionID) bool { return !slices.Contains(m.assigned, p) })
		m.toldToRevoke = time.Now()
		return
	}
	m.epoch, m.revoking = g.epoch, nil
	m.assigned = slices.DeleteFunc(target, func(p partitionID) bool {
		return slices.ContainsFunc(slices.Collect(maps.Values(g.members)), func(o *consumerMember) bool {
			return o != m && o.holds(p)
		})
	})
}

func (c *Cluster) consumerHeartbeat(r *kmsg.ConsumerGroupHeartbeatRequest) kmsg.Response {
	g := &c.groups.consumer
	g.expire()
	var owned []partitionID
	for _, t := range r.Topics {
		for _, index := range t.Partitions {
			owned = append(owned, partitionID{t.TopicID, index})
		}
	}
	m, full := g.members[r.MemberID], r.Topics != nil
	response := &kmsg.ConsumerGroupHeartbeatResponse{HeartbeatIntervalMillis: int32(consumerHeartbeat.Milliseconds())}
	switch {
	case r.RackID != nil && *r.RackID == "":
		response.ErrorCode = int16(wire.InvalidRequest)
		return response
	case r.ServerAssignor != nil && *r.ServerAssignor == "":
		response.ErrorCode = int16(wire.UnsupportedAssignor)
		return response
	case r.MemberEpoch == wire.JoinEpoch:
		for id, former := range g.members {
			if former.left && former.instance == text(r.InstanceID) { // it passes on all its fields
				delete(g.members, id)
				m, former.left, former.epoch = former, false, 0
			}
		}
		m = cmp.Or(m, &consumerMember{})
		g.members[r.MemberID] = m
	case m == nil:
		response.ErrorCode = int16(wire.UnknownMemberID)
		return response
	case r.MemberEpoch == wire.LeaveEpoch:
		delete(g.members, r.MemberID)
		response.MemberEpoch = wire.LeaveEpoch
		return response
	case r.MemberEpoch == wire.StaticLeaveEpoch: // it keeps its partitions until its session expires
		m.left, response.MemberEpoch = true, wire.StaticLeaveEpoch
		return response
	case r.MemberEpoch != m.epoch && (r.MemberEpoch != m.previous || !full ||
		slices.ContainsFunc(owned, func(p partitionID) bool { return !slices.Contains(m.assigned, p) })):
		response.ErrorCode = int16(wire.FencedMemberEpoch)
		return response
	}
	changed, before := full && !slices.Equal(m.topics, r.SubscribedTopicNames), m.assigned
	if m.seen = time.Now(); full {
		m.topics = r.SubscribedTopicNames
		m.rebalanceTimeout = time.Duration(r.RebalanceTimeoutMillis) * time.Millisecond
	}
	if m.instance, m.rack = text(r.InstanceID), cmp.Or(r.RackID, m.rack); r.SubscribedTopicRegex != nil {
		m.regex = *r.SubscribedTopicRegex
	}
	defer g.resolveRegexes(c.state.topics)
	g.retarget(c.state.topics, changed || m.epoch == 0)
	g.reconcile(r.MemberID, func(p partitionID) bool { return !full || slices.Contains(owned, p) })
	response.MemberID, response.MemberEpoch = &r.MemberID, m.epoch
	if full || !slices.Equal(before, m.assigned) {
		response.Assignment = &kmsg.ConsumerGroupHeartbeatResponseAssignment{}
		for _, t := range listed(m.assigned).TopicPartitions {
			response.Assignment.Topics = append(response.Assignment.Topics,
				kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{TopicID: t.TopicID, Partitions: t.Partitions})
		}
	}
	return response
}

func (c *Cluster) consumerDescribe(r *kmsg.ConsumerGroupDescribeRequest) kmsg.Response {
	g := &c.groups.consumer
	g.expire()
	g.retarget(c.state.topics, false)
	group := kmsg.ConsumerGroupDescribeResponseGroup{Group: r.Groups[0], Epoch: g.epoch, AssignmentEpoch: g.epoch}
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		m := g.members[id]
		epoch := m.epoch
		if m.left {
			epoch = wire.StaticLeaveEpoch
		}
		group.Members = append(group.Members, kmsg.ConsumerGroupDescribeResponseGroupMember{
			MemberID: id, MemberEpoch: epoch, SubscribedTopics: m.topics, RackID: m.rack,
			Assignment: listed(slices.Concat(m.assigned, m.revoking)), TargetAssignment: listed(g.target(id)),
		})
	}
	return &kmsg.ConsumerGroupDescribeResponse{Groups: []kmsg.ConsumerGroupDescribeResponseGroup{group}}
}

func listed(list []partitionID) (a kmsg.Assignment) {
	for _, p := range list {
		i := slices.IndexFunc(a.TopicPartitions, func(t kmsg.AssignmentTopicPartition) bool {
			return t.TopicID == p.topic
		})
		if i < 0 {
			i, a.TopicPartitions = len(a.TopicPartitions), append(a.TopicPartitions,
				kmsg.AssignmentTopicPartition{TopicID: p.topic})
		}
		a.TopicPartitions[i].Partitions = append(a.TopicPartitions[i].Partitions, p.index)
	}
	return a
}

// commit stores offsets in the classic coordinator. For a consumer group it
// checks only the member's epoch, as Kafka does, and not who owns the partition.
func (c *Cluster) commit(conn *connection, r wire.Commit) wire.Code {
	if g := &c.groups.consumer; g.epoch > 0 && !holdsReports(r.Group) {
		g.expire()
		switch m := g.members[r.MemberID]; {
		case m == nil:
			return wire.UnknownMemberID
		case m.epoch != r.Generation:
			return wire.StaleMemberEpoch
		}
		r.MemberID, r.Generation = "", -1
	}
	return ask[wire.CommitReply](c, conn, r).Codes[0]
}
