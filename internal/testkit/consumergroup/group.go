// Package consumergroup models the coordinator of a KIP-848 group, for packages
// faultsim and fakecluster.
package consumergroup

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// A Topic is an existing topic. The first eight bytes of its ID must be zero.
type Topic = membership.TopicCount

// Config has the settings and the environment of a [Group].
type Config struct {
	Kafka40  bool   // behave like Kafka 4.0 instead of 4.3
	Assignor string // "sticky", "range", "roundrobin" or "rotating"

	SessionTimeout, HeartbeatInterval, AssignmentInterval time.Duration

	Now    func() time.Duration
	Topics func() []Topic                   // sorted by name
	Logf   func(format string, args ...any) // may be nil
}

// A Group is the coordinator's side of the consumer protocol (KIP-848).
// Kafka persists every change to a group, so successive coordinators can share
// one Group. It has no timers: call Expire before each request.
type Group struct {
	groupState
	cfg        Config
	resolved   map[string][]string // the topics that match each regex
	resolvedAt time.Duration
	assignAt   time.Duration // the earliest time to compute the next target assignment
	sessions   map[string]time.Duration
	rebalances map[string]time.Duration // the revocation deadline of each member that must revoke partitions
}

// groupState is the state that the coordinator persists in its log.
type groupState struct {
	epoch, assignmentEpoch int32 // 0 if there is no group
	members                map[string]groupMember
	holders                map[PartitionID]holder
	targets                map[PartitionID]string
	metadata               []membership.TopicCount // the subscribed topics
}

type groupMember struct {
	instance        string
	rack, regex     string
	epoch, previous int32
	state           memberState
	topics          []string
	rebalance       time.Duration
}

type memberState uint8

const (
	reconciled memberState = iota
	unrevoked              // the member has yet to revoke partitions
	unreleased             // the member waits for other members to revoke partitions
)

// A holder identifies the member that owns a partition or has yet to revoke it.
type holder struct {
	member   string
	since    int32 // the member epoch at which the partition was assigned
	revoking bool
}

// A PartitionID identifies a partition by topic id, so a recreated topic has
// different PartitionIDs.
type PartitionID struct {
	topic     uint64
	partition int32
}

// IDOf returns the id of a topic's partition.
func IDOf(topic [16]byte, partition int32) PartitionID {
	return PartitionID{binary.BigEndian.Uint64(topic[8:]), partition}
}

// Compare orders partitions by topic id, and then by number.
func (p PartitionID) Compare(other PartitionID) int {
	return cmp.Or(cmp.Compare(p.topic, other.topic), cmp.Compare(p.partition, other.partition))
}

func flatten(list []wire.TopicPartitions) (ids []PartitionID) {
	for _, t := range list {
		for _, n := range t.Partitions {
			ids = append(ids, IDOf(t.ID, n))
		}
	}
	return ids
}

func byTopic(ids []PartitionID) (list []wire.TopicPartitions) {
	for i, p := range ids {
		if i == 0 || p.topic != ids[i-1].topic {
			list = append(list, wire.TopicPartitions{})
			binary.BigEndian.PutUint64(list[len(list)-1].ID[8:], p.topic)
		}
		list[len(list)-1].Partitions = append(list[len(list)-1].Partitions, p.partition)
	}
	return list
}

// where returns the sorted keys of m whose values satisfy match.
func where[V any](m map[PartitionID]V, match func(V) bool) (ids []PartitionID) {
	for p, v := range m {
		if match(v) {
			ids = append(ids, p)
		}
	}
	slices.SortFunc(ids, PartitionID.Compare)
	return ids
}

// New returns a group without members.
func New(cfg Config) *Group {
	return &Group{
		cfg: cfg, sessions: map[string]time.Duration{}, rebalances: map[string]time.Duration{},
		members: map[string]groupMember{}, holders: map[PartitionID]holder{}, targets: map[PartitionID]string{},
	}
}

// Clone returns a copy that changes independently.
func (g *Group) Clone() *Group {
	c := *g
	c.members = maps.Clone(g.members)
	c.holders = maps.Clone(g.holders)
	c.targets = maps.Clone(g.targets)
	c.sessions = maps.Clone(g.sessions)
	c.rebalances = maps.Clone(g.rebalances)
	return &c
}

func (g *Group) held(id string, revoking bool) []PartitionID {
	return where(g.holders, func(h holder) bool { return h.member == id && h.revoking == revoking })
}

// Target returns a member's target assignment, sorted.
func (g *Group) Target(id string) []PartitionID {
	return where(g.targets, func(member string) bool { return member == id })
}

// Load restarts all timeouts, as a new coordinator does when it loads the
// group.
func (g *Group) Load() {
	for id, m := range g.members {
		g.sessions[id] = g.cfg.Now() + g.cfg.SessionTimeout
		if _, runs := g.rebalances[id]; runs {
			g.rebalances[id] = g.cfg.Now() + m.rebalance
		}
	}
}

// Expire removes members whose session or rebalance timeout has passed.
func (g *Group) Expire() {
	for id := range g.members {
		if at, runs := g.rebalances[id]; runs && g.cfg.Now() >= at || g.cfg.Now() >= g.sessions[id] {
			g.remove(id)
		}
	}
}

// Delete deletes the group, which must have no members.
func (g *Group) Delete() {
	g.epoch = 0
	g.assignmentEpoch = 0
	g.metadata = nil
}

func (g *Group) remove(id string) {
	delete(g.members, id)
	delete(g.rebalances, id)
	maps.DeleteFunc(g.holders, func(_ PartitionID, h holder) bool { return h.member == id })
	maps.DeleteFunc(g.targets, func(_ PartitionID, member string) bool { return member == id })
	g.epoch++
}

func (g *Group) release(ids []PartitionID) {
	for _, p := range ids {
		delete(g.holders, p)
	}
}

// Regex returns the regex of a member, or of the static member that it replaces.
func (g *Group) Regex(id, instance string) string {
	return g.members[cmp.Or(g.staticMember(instance), id)].regex
}

// staticMember returns the id of the member with an instance id, or "".
func (g *Group) staticMember(instance string) string {
	for id, m := range g.members {
		if instance != "" && m.instance == instance {
			return id
		}
	}
	return ""
}

// Heartbeat handles ConsumerGroupHeartbeat.
func (g *Group) Heartbeat(request *wire.ConsumerHeartbeat) wire.ConsumerHeartbeatReply {
	id := request.MemberID
	if request.Epoch == wire.JoinEpoch && (request.State == nil || len(request.State.Owned) > 0) {
		return wire.ConsumerHeartbeatReply{Code: wire.InvalidRequest}
	}
	if code := g.admit(request); code != wire.None {
		return wire.ConsumerHeartbeatReply{Code: code}
	}

	member := g.members[id]
	switch request.Epoch {
	case wire.LeaveEpoch:
		g.remove(id)
		return wire.ConsumerHeartbeatReply{Epoch: request.Epoch}
	case wire.StaticLeaveEpoch:
		// A static member keeps its assignment for its restart. Only the
		// partitions that it had yet to revoke become free.
		member.epoch = request.Epoch
		g.members[id] = member
		g.release(g.held(id, true))
		delete(g.rebalances, id)
		return wire.ConsumerHeartbeatReply{Epoch: request.Epoch}
	}

	resubscribed := request.State != nil &&
		(!slices.Equal(member.topics, request.State.Topics) || member.regex != request.State.Regex)
	if request.State != nil {
		member.instance = request.InstanceID
		member.topics = request.State.Topics
		member.rebalance = request.State.Rebalance
		member.rack = cmp.Or(request.State.Rack, member.rack)
		member.regex = request.State.Regex
	}
	g.members[id] = member
	g.sessions[id] = g.cfg.Now() + g.cfg.SessionTimeout

	g.updateTargets(resubscribed)
	before := g.held(id, false)
	g.reconcile(id, request.State, resubscribed && !g.cfg.Kafka40)

	// The response has the assignment only if that changed, or if the member
	// sent its full state.
	reply := wire.ConsumerHeartbeatReply{Epoch: g.members[id].epoch, Interval: g.cfg.HeartbeatInterval}
	if after := g.held(id, false); request.State != nil || !slices.Equal(before, after) {
		reply.Assignment = new(byTopic(after))
	}

	g.resolveRegexes()
	return reply
}

// admit validates a heartbeat's member id, instance id and epoch. If a static
// member rejoins, admit replaces its previous instance.
func (g *Group) admit(r *wire.ConsumerHeartbeat) wire.Code {
	joins, static := r.Epoch == wire.JoinEpoch, g.staticMember(r.InstanceID)
	m, known := g.members[r.MemberID]
	switch {
	case joins && static != "" && g.members[static].epoch != wire.StaticLeaveEpoch:
		return wire.UnreleasedInstanceID
	case joins && static != "":
		g.replace(static, r.MemberID)
	case joins && (!known || !g.cfg.Kafka40):
	case g.epoch == 0:
		return wire.GroupIDNotFound
	case static != "" && static != r.MemberID:
		return wire.FencedInstanceID
	case !known:
		return wire.UnknownMemberID
	case r.Epoch < wire.JoinEpoch || r.Epoch == m.epoch:
	case r.Epoch > m.epoch || r.Epoch != m.previous || r.State == nil:
		return wire.FencedMemberEpoch
	default: // the member has its previous epoch, because the last response was lost
		for _, p := range flatten(r.State.Owned) {
			if h := g.holders[p]; h.member != r.MemberID || h.revoking {
				return wire.FencedMemberEpoch
			}
		}
	}
	return wire.None
}

func (g *Group) replace(former, id string) {
	m := g.members[former]
	m.epoch, m.previous = 0, 0
	delete(g.members, former)
	g.members[id] = m
	for _, p := range g.held(former, false) {
		g.holders[p] = holder{member: id}
	}
	for _, p := range g.Target(former) {
		g.targets[p] = id
	}
}

// reconcile moves a member one step towards its target assignment. If prune is
// set, the member loses partitions of unsubscribed topics even if the target
// assignment is out of date.
func (g *Group) reconcile(id string, reported *wire.MemberState, prune bool) {
	member := g.members[id]

	// A heartbeat without a list of owned partitions confirms no revocation.
	claims := func(ids []PartitionID) bool {
		listed := func(p PartitionID) bool { return slices.Contains(ids, p) }
		return len(ids) > 0 && (reported == nil || slices.ContainsFunc(flatten(reported.Owned), listed))
	}
	unsubscribed := func(p PartitionID) bool { return !g.subscribes(member, g.topicName(p)) }

	// A member stays with its assignment if it is up to date, or still claims
	// partitions that it must revoke. Only pruning can then take any away.
	pending := g.held(id, true)
	assigned := g.held(id, false)
	upToDate := member.state == reconciled && member.epoch == g.assignmentEpoch
	stays := upToDate || member.state == unrevoked && claims(pending)
	target := g.Target(id)
	if stays {
		target = slices.Clone(assigned)
	}
	if prune || !stays && !g.cfg.Kafka40 {
		target = slices.DeleteFunc(target, unsubscribed)
	}
	revoked := slices.DeleteFunc(assigned, func(p PartitionID) bool { return slices.Contains(target, p) })
	if stays && len(revoked) == 0 {
		return
	}

	member.previous = member.epoch

	// Kafka 4.3 frees the confirmed revocations first, so the member can regain
	// them in this step. Kafka 4.0 frees them afterwards.
	if !stays && !g.cfg.Kafka40 {
		g.release(pending)
	}
	switch {
	case claims(revoked) || stays && member.state == unrevoked:
		// The member holds these partitions until it confirms their revocation,
		// which it must do within its rebalance timeout.
		if g.cfg.Kafka40 && member.state == unrevoked {
			member.epoch++
		}
		for _, p := range revoked {
			g.holders[p] = holder{id, g.holders[p].since, true}
		}
		member.state = unrevoked
		g.rebalances[id] = g.cfg.Now() + member.rebalance
	case stays:
		g.release(revoked)
	default:
		// With nothing left to revoke, the member enters the target's epoch. It
		// gets the free partitions now, and waits for the others.
		g.release(revoked)
		delete(g.rebalances, id)
		member.state = reconciled
		member.epoch = g.assignmentEpoch
		for _, p := range target {
			if h, taken := g.holders[p]; !taken {
				g.holders[p] = holder{member: id, since: member.epoch}
			} else if h.member != id || h.revoking {
				member.state = unreleased
			}
		}
	}
	if g.cfg.Kafka40 {
		g.release(pending)
	}

	g.members[id] = member
}

// Describe handles ConsumerGroupDescribe.
func (g *Group) Describe() wire.ConsumerDescribeReply {
	if g.epoch == 0 {
		return wire.ConsumerDescribeReply{Code: wire.GroupIDNotFound}
	}
	deleted := func(p PartitionID) bool { return g.topicName(p) == "" }
	r := wire.ConsumerDescribeReply{Epoch: g.epoch, AssignmentEpoch: g.assignmentEpoch}
	for _, id := range slices.Sorted(maps.Keys(g.members)) {
		owned := where(g.holders, func(h holder) bool { return h.member == id && (!h.revoking || !g.cfg.Kafka40) })
		r.Members = append(r.Members, wire.DescribedMember{
			ID: id, Epoch: g.members[id].epoch, Topics: g.members[id].topics, Rack: g.members[id].rack,
			InstanceID: g.members[id].instance,
			Owned:      byTopic(slices.DeleteFunc(owned, deleted)),
			Target:     byTopic(slices.DeleteFunc(g.Target(id), deleted)),
		})
	}
	return r
}

// CheckEpoch checks a commit by the member's epoch alone, as Kafka 4.0 does.
func (g *Group) CheckEpoch(id string, epoch int32) wire.Code {
	return g.MayCommit(id, epoch, PartitionID{})
}

// MayCommit accepts a commit for any partition at the member's current epoch.
// Kafka 4.3 also accepts an older epoch if the member has owned the partition
// ever since that epoch (KIP-1251).
func (g *Group) MayCommit(id string, epoch int32, p PartitionID) wire.Code {
	m, known := g.members[id]
	switch h := g.holders[p]; {
	case g.epoch == 0:
		return wire.GroupIDNotFound
	case epoch < 0 && len(g.members) == 0: // an empty group accepts commits from outside
		return wire.None
	case !known:
		return wire.UnknownMemberID
	case epoch == m.epoch, !g.cfg.Kafka40 && epoch < m.epoch && h.member == id && epoch >= h.since:
		return wire.None
	}
	return wire.StaleMemberEpoch
}
