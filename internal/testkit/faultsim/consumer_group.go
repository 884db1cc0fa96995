package faultsim

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// The broker's settings for the consumer protocol. Members use the same.
const (
	sessionTimeout     = 6 * time.Second
	heartbeatInterval  = time.Second
	assignmentInterval = 400 * time.Millisecond
)

// A consumerGroup is the coordinator's side of the consumer protocol (KIP-848),
// as in Kafka 4.0 or 4.3. Kafka logs every change, so one value serves all
// coordinators in turn.
type consumerGroup struct {
	groupState
	w          *World
	old        bool // Kafka 4.0
	assignor   string
	assignAt   time.Duration // no target is computed before then
	sessions   map[string]time.Duration
	rebalances map[string]time.Duration // deadlines of members that must revoke
}

// groupState is what the coordinator logs.
type groupState struct {
	epoch, assignmentEpoch int32 // 0 if there is no group
	members                map[string]groupMember
	holders                map[partitionID]holder
	targets                map[partitionID]string
	metadata               []membership.TopicCount // of subscribed topics
}

type groupMember struct {
	instance        string
	epoch, previous int32
	state           memberState
	topics          []string
	rebalance       time.Duration
}

type memberState uint8

const (
	reconciled memberState = iota
	unrevoked              // the broker waits for the member
	unreleased             // the member waits for others
)

// A holder is the member that a partition is assigned to, or must be revoked by.
type holder struct {
	member   string
	since    int32 // the epoch
	revoking bool
}

// A partitionID names a partition of one incarnation of a topic.
type partitionID struct {
	topic     uint64
	partition int32
}

func idOf(topic [16]byte, partition int32) partitionID {
	return partitionID{binary.BigEndian.Uint64(topic[8:]), partition}
}

func flatten(list []wire.TopicPartitions) (ids []partitionID) {
	for _, t := range list {
		for _, n := range t.Partitions {
			ids = append(ids, idOf(t.ID, n))
		}
	}
	return ids
}

func byTopic(ids []partitionID) (list []wire.TopicPartitions) {
	for i, p := range ids {
		if i == 0 || p.topic != ids[i-1].topic {
			list = append(list, wire.TopicPartitions{})
			binary.BigEndian.PutUint64(list[len(list)-1].ID[8:], p.topic)
		}
		list[len(list)-1].Partitions = append(list[len(list)-1].Partitions, p.partition)
	}
	return list
}

// where returns the keys whose values match, sorted.
func where[V any](m map[partitionID]V, match func(V) bool) (ids []partitionID) {
	for p, v := range m {
		if match(v) {
			ids = append(ids, p)
		}
	}
	slices.SortFunc(ids, func(a, b partitionID) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.partition, b.partition))
	})
	return ids
}

func newConsumerGroup(w *World, version, assignor string) *consumerGroup {
	return &consumerGroup{
		w: w, old: version == "4.0", assignor: assignor,
		sessions: map[string]time.Duration{}, rebalances: map[string]time.Duration{},
		groupState: groupState{
			members: map[string]groupMember{}, holders: map[partitionID]holder{}, targets: map[partitionID]string{},
		},
	}
}

func (g *consumerGroup) clone() *consumerGroup {
	c := *g
	c.members, c.holders, c.targets = maps.Clone(g.members), maps.Clone(g.holders), maps.Clone(g.targets)
	c.sessions, c.rebalances = maps.Clone(g.sessions), maps.Clone(g.rebalances)
	return &c
}

func (g *consumerGroup) held(id string, revoking bool) []partitionID {
	return where(g.holders, func(h holder) bool { return h.member == id && h.revoking == revoking })
}

func (g *consumerGroup) target(id string) []partitionID {
	return where(g.targets, func(member string) bool { return member == id })
}

// load starts all timers again, as a new coordinator does.
func (g *consumerGroup) load() {
	for id, m := range g.members {
		g.sessions[id] = g.w.now + sessionTimeout
		if _, runs := g.rebalances[id]; runs {
			g.rebalances[id] = g.w.now + m.rebalance
		}
	}
}

// expire removes members whose session or rebalance timeout has passed.
func (g *consumerGroup) expire() {
	for id := range g.members {
		if at, runs := g.rebalances[id]; runs && g.w.now >= at || g.w.now >= g.sessions[id] {
			g.remove(id)
		}
	}
}

func (g *consumerGroup) remove(id string) {
	delete(g.members, id)
	delete(g.rebalances, id)
	maps.DeleteFunc(g.holders, func(_ partitionID, h holder) bool { return h.member == id })
	maps.DeleteFunc(g.targets, func(_ partitionID, member string) bool { return member == id })
	g.epoch++
}

func (g *consumerGroup) release(ids []partitionID) {
	for _, p := range ids {
		delete(g.holders, p)
	}
}

func (g *consumerGroup) heartbeat(r *wire.ConsumerHeartbeat) wire.ConsumerHeartbeatReply {
	id := r.MemberID
	if r.Epoch == wire.JoinEpoch && (r.State == nil || len(r.State.Owned) > 0) {
		return wire.ConsumerHeartbeatReply{Code: wire.InvalidRequest}
	}
	if code := g.admit(r); code != wire.None {
		return wire.ConsumerHeartbeatReply{Code: code}
	}
	m := g.members[id]
	switch r.Epoch {
	case wire.LeaveEpoch:
		g.remove(id)
		return wire.ConsumerHeartbeatReply{Epoch: r.Epoch}
	case wire.StaticLeaveEpoch:
		m.epoch = r.Epoch
		g.members[id] = m
		g.release(g.held(id, true))
		delete(g.rebalances, id)
		return wire.ConsumerHeartbeatReply{Epoch: r.Epoch}
	}
	resubscribed := r.State != nil && !slices.Equal(m.topics, r.State.Topics)
	if r.State != nil {
		m.instance, m.topics, m.rebalance = r.InstanceID, r.State.Topics, r.State.Rebalance
	}
	g.members[id], g.sessions[id] = m, g.w.now+sessionTimeout
	g.updateTargets(resubscribed)
	before := g.held(id, false)
	g.reconcile(id, r.State, resubscribed && !g.old)
	reply := wire.ConsumerHeartbeatReply{Epoch: g.members[id].epoch, Interval: heartbeatInterval}
	if after := g.held(id, false); r.State != nil || !slices.Equal(before, after) {
		reply.Assignment = new(byTopic(after))
	}
	return reply
}

// admit checks a heartbeat's ids and epoch, and replaces a static member.
func (g *consumerGroup) admit(r *wire.ConsumerHeartbeat) wire.Code {
	joins, static := r.Epoch == wire.JoinEpoch, ""
	for id, m := range g.members {
		if m.instance != "" && m.instance == r.InstanceID {
			static = id
		}
	}
	m, known := g.members[r.MemberID]
	switch {
	case joins && static != "" && g.members[static].epoch != wire.StaticLeaveEpoch:
		return wire.UnreleasedInstanceID
	case joins && static != "":
		g.replace(static, r.MemberID)
	case joins && (!known || !g.old):
	case g.epoch == 0:
		return wire.GroupIDNotFound
	case static != "" && static != r.MemberID:
		return wire.FencedInstanceID
	case !known:
		return wire.UnknownMemberID
	case r.Epoch < wire.JoinEpoch || r.Epoch == m.epoch:
	case r.Epoch > m.epoch || r.Epoch != m.previous || r.State == nil:
		return wire.FencedMemberEpoch
	default: // the last response was lost
		for _, p := range flatten(r.State.Owned) {
			if h := g.holders[p]; h.member != r.MemberID || h.revoking {
				return wire.FencedMemberEpoch
			}
		}
	}
	return wire.None
}

func (g *consumerGroup) replace(former, id string) {
	m := g.members[former]
	m.epoch, m.previous = 0, 0
	delete(g.members, former)
	g.members[id] = m
	for _, p := range g.held(former, false) {
		g.holders[p] = holder{member: id}
	}
	for _, p := range g.target(former) {
		g.targets[p] = id
	}
}

// reconcile moves a member one step towards its target. With prune, it loses
// unsubscribed topics even if the targets are out of date.
func (g *consumerGroup) reconcile(id string, said *wire.MemberState, prune bool) {
	m := g.members[id]
	claims := func(ids []partitionID) bool {
		return len(ids) > 0 && (said == nil || slices.ContainsFunc(flatten(said.Owned), func(p partitionID) bool {
			return slices.Contains(ids, p)
		}))
	}
	unsubscribed := func(p partitionID) bool { return !slices.Contains(m.topics, g.w.topicName(p)) }
	pending, assigned := g.held(id, true), g.held(id, false)
	stays := m.state == reconciled && m.epoch == g.assignmentEpoch || m.state == unrevoked && claims(pending)
	target := g.target(id)
	if stays {
		target = slices.Clone(assigned)
	}
	if prune || !stays && !g.old {
		target = slices.DeleteFunc(target, unsubscribed)
	}
	revoked := slices.DeleteFunc(assigned, func(p partitionID) bool { return slices.Contains(target, p) })
	if stays && len(revoked) == 0 {
		return
	}
	m.previous = m.epoch
	if !stays && !g.old {
		g.release(pending)
	}
	switch {
	case claims(revoked) || stays && m.state == unrevoked:
		if g.old && m.state == unrevoked {
			m.epoch++
		}
		for _, p := range revoked {
			g.holders[p] = holder{id, g.holders[p].since, true}
		}
		m.state, g.rebalances[id] = unrevoked, g.w.now+m.rebalance
	case stays:
		g.release(revoked)
	default:
		g.release(revoked)
		delete(g.rebalances, id)
		m.state, m.epoch = reconciled, g.assignmentEpoch
		for _, p := range target {
			if h, taken := g.holders[p]; !taken {
				g.holders[p] = holder{member: id, since: m.epoch}
			} else if h.member != id || h.revoking {
				m.state = unreleased
			}
		}
	}
	if g.old {
		g.release(pending)
	}
	g.members[id] = m
}

func (g *consumerGroup) describe() wire.ConsumerDescribeReply {
	if g.epoch == 0 {
		return wire.ConsumerDescribeReply{Code: wire.GroupIDNotFound}
	}
	deleted := func(p partitionID) bool { return g.w.topicName(p) == "" }
	r := wire.ConsumerDescribeReply{Epoch: g.epoch, AssignmentEpoch: g.assignmentEpoch}
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		owned := where(g.holders, func(h holder) bool { return h.member == id && (!h.revoking || !g.old) })
		r.Members = append(r.Members, wire.DescribedMember{
			ID: id, Epoch: g.members[id].epoch, Topics: g.members[id].topics,
			Owned:  byTopic(slices.DeleteFunc(owned, deleted)),
			Target: byTopic(slices.DeleteFunc(g.target(id), deleted)),
		})
	}
	return r
}

// mayCommit accepts any partition at the member's epoch. Kafka 4.3 also accepts
// an older epoch for a partition that the member has held since (KIP-1251).
func (g *consumerGroup) mayCommit(id string, epoch int32, p partitionID) wire.Code {
	m, known := g.members[id]
	switch h := g.holders[p]; {
	case g.epoch == 0:
		return wire.GroupIDNotFound
	case !known:
		return wire.UnknownMemberID
	case epoch == m.epoch, !g.old && epoch < m.epoch && h.member == id && epoch >= h.since:
		return wire.None
	}
	return wire.StaleMemberEpoch
}
