// Package handover computes the hints that let a cooperative group move
// partitions with only a short pause in processing.
//
// A cooperative group moves a partition in two rebalances. The first revokes it
// from the old owner, and the second assigns it to the new one. With the first
// assignment, the leader announces the time of the second rebalance and each
// member's incoming partitions. Members then:
//
//   - prefetch their incoming partitions;
//   - rejoin at the announced time, if they lose no partitions;
//   - otherwise keep processing slightly longer and rejoin last, which
//     completes the rebalance immediately.
//
// Times are relative to the SyncGroup response, which all members receive
// together, so no shared clock is needed. Package membership implements the
// members' side, and strategy.Cooperative makes the second assignment match the
// announcement. Members that ignore the hints, such as other clients, work as
// usual.
//
// A new owner may want to prepare first. The leader then postpones the move: it
// leaves the partition with its old owner, and notifies the new owner. That
// member rejoins when it is prepared, and the move is announced as above. The
// leader keeps no state, because members report their progress in every join.
//
// While a move is postponed, the group is stable in the ordinary way. So a
// warm-up may outlast the rebalance timeout, and other rebalances go on beside
// it.
//
// If a member joins or topics change during a hand-over, the second rebalance
// starts early, and keeps the announced moves where possible. If the new owner
// dies, the old one revokes the partition and then gets it back. If the
// coordinator dies, owners keep processing, and the new one runs the round.
package handover

import (
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// Defaults for [Timing].
const (
	After = 400 * time.Millisecond
	Grace = 60 * time.Millisecond
)

// Timing schedules the second rebalance. Zero values select the defaults.
type Timing struct {
	After time.Duration // time for prefetching, after which members that lose no partition rejoin; default [After]
	Grace time.Duration // extra delay for members that lose partitions, so that they rejoin last; default [Grace]
	// Heartbeat is the assumed heartbeat interval of members that ignore hints.
	// If the group has such a member, Grace is raised to at least Heartbeat.
	// This keeps revoked partitions from sitting idle until that member
	// rejoins. The default is 3.2 s.
	Heartbeat time.Duration
}

// longest caps the delays in a [Timing]. It is longer than any member would
// wait, and small enough to encode.
const longest = 24 * time.Hour

func (t *Timing) fill() {
	for _, d := range []struct {
		value *time.Duration
		zero  time.Duration
	}{{&t.After, After}, {&t.Grace, Grace}, {&t.Heartbeat, 3200 * time.Millisecond}} {
		if *d.value <= 0 {
			*d.value = d.zero
		}
		*d.value = min(*d.value, longest)
	}
}

// announce returns the hints for each member that supports them. It returns nil
// if no partition waits for a second rebalance. The arguments must describe the
// same rebalance.
//
// It does not schedule the second rebalance in these cases, in which the
// members learn of it from heartbeats:
//
//   - A member that ignores hints loses a partition, and revokes it
//     immediately.
//   - A member would exceed its limit if it kept its outgoing partitions.
//   - All moving partitions are already being revoked, and their owners rejoin
//     afterwards.
func announce(
	j *protocol.Join, t *strategy.Table, a *strategy.Assignment, within strategy.Constraints, timing Timing,
) map[string]protocol.UserData {
	if !a.Withholds() {
		return nil
	}

	timing.fill()
	withheld := withheldPartitions{join: j, table: t, timing: timing, coming: map[string][]strategy.TopicPartition{}}
	withheld.members()
	for i := range a.Unassigned {
		if u := &a.Unassigned[i]; u.Reason == strategy.ReasonWithheld {
			withheld.look(u)
		}
	}

	if within.Limit != nil {
		for m, count := range overlaps(t, a) {
			withheld.atOnce = withheld.atOnce || count > within.Limit(m)
		}
	}
	return withheld.hints(a)
}

// overlaps returns the members that may both gain and lose partitions in a
// round that withholds some, each with how many it has until it revokes.
func overlaps(t *strategy.Table, a *strategy.Assignment) map[int]int {
	if !a.Withholds() {
		return nil
	}

	gains, losses := make([]int, len(t.Group.Members)), make([]int, len(t.Group.Members))
	for i, to := range t.Owners(a) {
		from := t.Owner(i)
		if to >= 0 && from != int(to) {
			gains[to]++
		}
		if from >= 0 && from != int(to) {
			losses[from]++
		}
	}

	counts := map[int]int{}
	for m := range gains {
		member := &t.Group.Members[m]
		mayGain := gains[m] > 0 || len(member.Releasing) > 0 // it may get those back
		if mayGain && losses[m] > 0 {
			counts[m] = a.Count(member.ID) + losses[m]
		}
	}
	return counts
}

// withheldPartitions collects what the leader needs to announce about the
// partitions that it leaves unassigned until the second rebalance.
type withheldPartitions struct {
	join   *protocol.Join
	table  *strategy.Table
	timing Timing

	foreign   bool                                 // some member ignores hints
	follows   map[string]bool                      // members that support hints
	releasing map[strategy.TopicPartition]bool     // partitions already being revoked
	coming    map[string][]strategy.TopicPartition // incoming partitions, by member

	fresh bool // this assignment starts at least one new revocation
	// atOnce is true if a member is about to revoke a partition immediately.
	atOnce bool
}

// members records which members support hints, and which partitions they are
// releasing.
func (w *withheldPartitions) members() {
	w.follows, w.releasing = map[string]bool{}, map[strategy.TopicPartition]bool{}
	for i := range w.join.Members {
		m := &w.join.Members[i]
		w.follows[m.ID] = w.join.Follows[i]
		w.foreign = w.foreign || !w.join.Follows[i]
		for _, p := range partitionlist.Flatten(m.Releasing) {
			w.releasing[p] = true
		}
	}
}

// look records one partition that stays unassigned until the second rebalance.
func (w *withheldPartitions) look(u *strategy.Unassigned) {
	p := strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}
	if u.For != "" {
		w.coming[u.For] = append(w.coming[u.For], p)
	}

	if w.fresh && !w.foreign {
		return // no further owner can change the schedule
	}

	topic, ok := w.table.Topic(u.Topic)
	if !ok || w.releasing[p] {
		return
	}
	switch owner := w.table.Owner(w.table.Base(topic) + int(u.Partition)); {
	case owner >= 0:
		w.fresh = true
		w.atOnce = w.atOnce || !w.follows[w.table.Group.Members[owner].ID]
	case owner == strategy.Disputed: // several members claim the partition; assume that any member may revoke it
		w.fresh = true
		w.atOnce = w.atOnce || w.foreign
	}
}

// hints builds each member's hints.
func (w *withheldPartitions) hints(a *strategy.Assignment) map[string]protocol.UserData {
	f := &protocol.FollowUp{Grace: w.timing.Grace}
	if w.foreign {
		f.Grace = max(f.Grace, w.timing.Heartbeat)
	}
	if w.fresh && !w.atOnce {
		f.After = w.timing.After
	}

	hints := map[string]protocol.UserData{}
	for id, follows := range w.follows {
		// Skip a member whose user data has no room for hints. It then behaves
		// like a member that ignores hints.
		if room := protocol.HintRoom(a.UserData[id]); follows && room >= 0 {
			slices.SortFunc(w.coming[id], strategy.TopicPartition.Compare)
			hints[id] = protocol.UserData{FollowUp: f, Coming: protocol.Fit(strategy.ByTopic(w.coming[id]), room)}
		}
	}
	return hints
}

// Possible reports whether a member can take part in hand-overs under an
// assignor. The assignor must be cooperative, and its user data must be a
// [protocol.UserData], which carries the hints. Java's sticky format and the
// formats of raw assignors have no room for them.
func Possible(name string, p strategy.Protocol, raw bool) bool {
	return p == strategy.ProtocolCooperative && name != protocol.StickyName && !raw
}
