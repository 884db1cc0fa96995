package faultsim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/testkit/consumergroup"
	"github.com/assignkit/assignkit/strategy"
)

// The checks in this file are for the consumer protocol only.

// offTarget describes the first process whose partitions or subscription differ
// from the broker's view, or returns "".
func (w *World) offTarget(alive []*Process) string {
	for _, p := range alive {
		id, _, _ := p.Machine.Identity()
		var got []consumergroup.PartitionID
		for _, tp := range p.Machine.Owned() {
			got = append(got, consumergroup.IDOf(p.app.of[tp], tp.Partition))
		}
		slices.SortFunc(got, consumergroup.PartitionID.Compare)
		got = slices.Compact(got)

		if want := w.group.Target(id); !slices.Equal(got, want) {
			return fmt.Sprintf("the target of %s is %v: %s", p.Name, want, p.Machine.Describe())
		}
		if topics := w.group.Topics(id); !slices.Equal(topics, slices.Sorted(slices.Values(p.reads()))) {
			return fmt.Sprintf("the broker has %s subscribed to %v, not %v", p.Name, topics, p.reads())
		}
	}
	return ""
}

// checkCommitter checks that an accepted commit comes from the partition's
// owner. The broker does not check ownership, so the member must.
func (w *World) checkCommitter(id string, tp strategy.TopicPartition) {
	owner := w.group.Owner(consumergroup.IDOf(w.topics[tp.Topic].id, tp.Partition))
	p := w.source.p
	watched := slices.Contains(p.topics, tp.Topic) &&
		slices.ContainsFunc(p.knows, func(t membership.TopicCount) bool { return t.ID == w.topics[tp.Topic].id })
	switch {
	case owner == id:
	case !watched && p.app.of[tp] != w.topics[tp.Topic].id, w.source.stray(w, tp.Topic):
		// Commits identify topics by name. A commit for a deleted topic
		// therefore overwrites the offset of the recreated topic, and the new
		// owner cannot detect that.
		w.offsets.overwritten[tp] = true
	default:
		w.fault("%s commits %s-%d, which belongs to %q", p.Name, tp.Topic, tp.Partition, owner)
	}
}

// commitForeign commits an offset for a partition that the application does not
// own.
func (a *application) commitForeign() {
	w := a.p.w
	if all := w.partitions(); len(all) > 0 {
		if tp := all[w.rng.IntN(len(all))]; a.p.callbacks.state[tp] == 0 {
			a.p.step(membership.Commit{ID: foreignCommit, Offsets: []wire.Offset{{TopicPartition: tp}}})
		}
	}
}

// foreignCommit is the ID of the commits that commitForeign makes.
const foreignCommit = 0

// checkEnd reports a fault if a member ends with an unexpected error.
func (p *Process) checkEnd(err error) {
	replaced := errors.Is(err, wire.UnreleasedInstanceID) || errors.Is(err, wire.FencedInstanceID)
	if err != nil && (p.w.opts.Strict || !replaced && !errors.Is(err, errAssign)) {
		p.w.fault("%s ends with %v", p.Name, err)
	}
}

// traffic records a process's heartbeats and describe requests.
type traffic struct {
	heartbeats, describes int
	epoch                 int32
	beatsAt, describesAt  []time.Duration // request times within the last second; an epoch change resets them
	throttledUntil        time.Duration
	asking                bool // no heartbeat has succeeded since askedAt
	askedAt               time.Duration
}

// A member sends a heartbeat at most every 50 ms, and a describe request at
// most every 200 ms. A describe response may cause one extra heartbeat. A new
// assignment may cause one extra describe request.
const (
	maxDescribesPerSecond  = 5 + 3
	maxHeartbeatsPerSecond = 20 + maxDescribesPerSecond
)

// checkRate checks that a request respects broker throttling and the rate
// limits above.
func (p *Process) checkRate(body wire.Request) {
	t, w := &p.traffic, p.w
	times, limit := &t.describesAt, maxDescribesPerSecond
	switch r := body.(type) {
	case wire.ConsumerHeartbeat:
		t.heartbeats++
		if r.Epoch != t.epoch {
			t.epoch = r.Epoch
			t.beatsAt = nil
			t.describesAt = nil
		}
		if !t.asking {
			t.asking, t.askedAt = true, w.now
		}
		times, limit = &t.beatsAt, maxHeartbeatsPerSecond
	case wire.ConsumerDescribe:
		t.describes++
		if !p.spec.HandOver {
			w.fault("%s describes the group with hand-over off", p.Name)
		}
	default:
		return
	}
	*times = append(slices.DeleteFunc(*times, func(at time.Duration) bool { return at <= w.now-time.Second }), w.now)
	if len(*times) > limit {
		w.fault("%s sends more than %d of %T in a second", p.Name, limit, body)
	}
	if w.now < t.throttledUntil {
		w.fault("%s sends %T while it is throttled", p.Name, body)
	}
}

func (t *traffic) received(now time.Duration, body wire.Reply) {
	switch r := body.(type) {
	case wire.ConsumerHeartbeatReply:
		t.throttledUntil, t.asking = now+r.Throttle, t.asking && r.Code != wire.None
	case wire.ConsumerDescribeReply:
		t.throttledUntil = now + r.Throttle
	}
}

// checkQuiet checks that each member of a settled group sends one heartbeat per
// interval and no describe request.
func (w *World) checkQuiet() {
	const intervals = 3
	if slices.ContainsFunc(w.procs, func(p *Process) bool { return p.cutTo+sessionTimeout > w.now && p.cutTo > 0 }) ||
		slices.ContainsFunc(w.brokers, func(b *broker) bool { return b.deposed }) || w.Unsettled() != "" {
		return // an injected fault may still affect the group
	}
	alive, epoch := w.living(), w.group.Epoch()
	w.Run(w.now + heartbeatInterval)
	for _, p := range alive {
		p.traffic.heartbeats, p.traffic.describes = 0, 0
	}
	w.Run(w.now + intervals*heartbeatInterval)
	for _, p := range alive {
		t := &p.traffic
		if len(w.faults) == 0 && w.group.Epoch() == epoch && p.alive &&
			(t.describes > 0 || t.heartbeats > intervals || t.heartbeats < intervals-1) {
			w.fault("%s sends %d heartbeats and %d describe requests in %d intervals of a stable group",
				p.Name, t.heartbeats, t.describes, intervals)
		}
	}
}
