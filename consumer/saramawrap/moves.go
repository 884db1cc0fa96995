package saramawrap

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// moves decides when a session of the constructors' group adds and removes its
// partitions. Setup adds the first ones, and Cleanup removes the last. In an
// eager group, nothing moves in between. Sarama tells a handler nothing of a
// cooperative rebalance, but it calls the wrapper in these places, in this
// order:
//
//  1. The strategy's OnAssignment learns what moves; see synced.
//  2. Sarama waits for each revoked ConsumeClaim, and the last one removes the
//     revoked partitions; see finish.
//  3. Sarama asks its client whether a new claim's partition is readable, before
//     it reads the mark. The first such claim adds all new partitions; see admit.
//  4. The next join removes revoked partitions whose claims have failed to
//     open; see beforeJoin.
//
// It is safe for concurrent use.
type moves struct {
	hooks *hooks

	mu      sync.Mutex
	changed sync.Cond // wakes those that wait for busy
	wanted  []strategy.TopicPartitions
	held    map[strategy.TopicPartition]*holding // from when its addition begins until its removal ends
	busy    bool                                 // an addition or a removal is running
	joining bool                                 // from a join until its assignment; own.joins is locked

	revoked   []strategy.TopicPartition // held, but not wanted
	draining  int                       // how many of those the handler is still reading
	revokedAt time.Time                 // zero if the last assignment has revoked nothing
}

// A holding is a partition of the session. The lock of [moves] guards its
// fields, except for ctx.
type holding struct {
	ctx    context.Context // ends with the session, or when the partition is revoked
	cancel context.CancelCauseFunc

	added   bool  // its claim may open
	start   int64 // where the claim must open; negative if that is not known
	reading bool  // the handler has its claim
	revoked bool
}

var errRevoked = errors.New("the partition is revoked")

func newMoves(h *hooks) *moves {
	m := &moves{hooks: h, held: map[strategy.TopicPartition]*holding{}}
	m.changed.L = &m.mu
	m.wanted = partitionlist.FromMap(h.session.raw.Claims())
	return m
}

// alone runs f without the lock, but keeps other additions and removals out.
// The caller holds mu, and has seen that busy is false.
func (m *moves) alone(f func()) {
	m.busy = true
	m.mu.Unlock()
	defer func() {
		m.mu.Lock()
		m.busy = false
		m.changed.Broadcast()
	}()
	f()
}

// setUp adds the session's first partitions, and calls setup after OnAssign.
func (m *moves) setUp(setup func() error) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.addLocked(setup)
}

// addLocked adds the wanted partitions that Sarama has claimed. The wrapper
// cannot set a mark for a partition that Sarama has not claimed yet.
func (m *moves) addLocked(setup func() error) (err error) {
	s := &m.hooks.session
	parts := slices.DeleteFunc(partitionlist.Flatten(partitionlist.FromMap(s.raw.Claims())),
		func(p strategy.TopicPartition) bool { return m.held[p] != nil || !partitionlist.Contains(m.wanted, p) })
	for _, p := range parts {
		held := &holding{start: -1}
		held.ctx, held.cancel = context.WithCancelCause(s.ctx)
		m.held[p] = held
	}

	var starts map[strategy.TopicPartition]callbacks.Offset
	m.alone(func() { starts, err = m.hooks.add(strategy.ByTopic(parts), setup) })
	for _, p := range parts {
		m.held[p].added = err == nil

		// Sarama promises that Setup precedes the claims, so those need no check.
		if start, ok := starts[p]; ok && setup == nil {
			m.held[p].start = start.Offset
			if s.resuming != nil {
				m.held[p].start = s.resuming.wanted(p, nil).Offset // retention may have deleted that record
			}
		}
	}
	return err
}

// removeLocked removes the revoked partitions, unless the handler is still
// reading one. That claim removes them when it finishes.
func (m *moves) removeLocked() {
	for len(m.revoked) > 0 && m.draining == 0 {
		if m.busy {
			m.changed.Wait()
			continue
		}

		h, parts := m.hooks, m.revoked
		r := removal{running: h.running, revokedAt: m.revokedAt, joining: m.joining}
		m.alone(func() { h.session.remove(h.ctx, partitionlist.Union(nil, parts), r) })
		for _, p := range parts {
			delete(m.held, p)
		}
		m.revoked = nil
	}
}

// wantLocked revokes the partitions that an assignment lacks.
func (m *moves) wantLocked(assigned map[string][]int32) {
	m.wanted = partitionlist.FromMap(assigned)
	for p, held := range m.held {
		if held.revoked || partitionlist.Contains(m.wanted, p) {
			continue
		}
		held.revoked = true
		held.cancel(errRevoked)
		m.revoked, m.revokedAt = append(m.revoked, p), time.Now()
		if held.reading {
			m.draining++
		}
	}
}

// synced follows a cooperative assignment. It must not wait, because Sarama
// holds up its heartbeats and commits meanwhile.
func (m *moves) synced(assigned map[string][]int32, generation int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.hooks.group.generation.Store(generation)
	m.revokedAt = time.Time{}
	m.wantLocked(assigned)
	m.endJoinLocked()
}

func (m *moves) endJoinLocked() {
	if m.joining {
		m.joining = false
		m.hooks.group.brokers.own.joins.Unlock()
	}
}

// leaderPoll is how often Sarama looks for the leader of a claim that has none.
const leaderPoll = 5 * time.Second

// admit reports whether Sarama may open a partition's claim. It returns true
// once the partition is added and has a leader, and false if the partition is
// revoked or the session ends first.
func (m *moves) admit(p strategy.TopicPartition) bool {
	h := m.hooks
	m.mu.Lock()
	defer m.mu.Unlock()
	for (m.held[p] == nil || !m.held[p].added) && partitionlist.Contains(m.wanted, p) && h.session.ctx.Err() == nil {
		switch {
		case m.busy:
			m.changed.Wait()
		case len(m.revoked) > 0 && m.draining == 0:
			m.removeLocked()
		default:
			h.fail(m.addLocked(nil))
		}
	}

	// Sarama could wait for the leader itself. But a revoked partition would then
	// be left to beforeJoin, when its mark is gone.
	held := m.held[p]
	if held == nil {
		return false
	}
	m.mu.Unlock()
	for h.group.brokers.client.PartitionNotReadable(p.Topic, p.Partition) && wait.Sleep(held.ctx, leaderPoll) {
	}
	m.mu.Lock()

	if held.revoked {
		m.removeLocked()
	}
	return held.ctx.Err() == nil
}

// begin gives a claim to the handler, and returns a context that ends with the
// claim. It returns nil if the partition is revoked already. Call finish in
// either case.
//
// Sarama does not promise the order of calls on which admit relies. So begin
// fails if the partition has not been added, or its start offset has had no
// effect.
func (m *moves) begin(claim sarama.ConsumerGroupClaim) (context.Context, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := partitionOf(claim)
	held := m.held[p]

	// Sarama looks the log up a second time if it finds the start offset out of
	// range.
	rejected := claim.InitialOffset() < 0 && m.hooks.group.lookups.of(p).count > 1
	switch {
	case !partitionlist.Contains(m.wanted, p):
		return nil, nil
	case held == nil || !held.added:
		return nil, unsupportedSarama(p, "before OnAssign")
	case held.start >= 0 && claim.InitialOffset() != held.start && !rejected:
		return nil, unsupportedSarama(p, fmt.Sprintf("at offset %d instead of %d", claim.InitialOffset(), held.start))
	}
	held.reading = true
	return held.ctx, nil
}

func unsupportedSarama(p strategy.TopicPartition, when string) error {
	version := "of an unknown version"
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, module := range info.Deps {
			if module.Path == "github.com/IBM/sarama" {
				version = module.Version
			}
		}
	}
	return fmt.Errorf("saramawrap: Sarama %s has opened the claim of %v %s; "+
		"use the version of Sarama in assignkit's go.mod, or an eager strategy", version, p, when)
}

// finish follows a claim's handler, and reports whether the claim is revoked.
func (m *moves) finish(p strategy.TopicPartition) (revoked bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if held := m.held[p]; held != nil && held.reading {
		held.reading = false
		if held.revoked {
			m.draining--
		}
	}

	revoked = !partitionlist.Contains(m.wanted, p)
	if revoked {
		m.removeLocked()
	}
	return revoked
}

// beforeJoin precedes each join within the session, which releases all
// partitions that Sarama no longer claims. It reports whether an earlier join
// has reached a new generation without an assignment.
func (m *moves) beforeJoin() (advanced bool) {
	s := &m.hooks.session
	advanced = m.mayLag() && s.member.brokers.beatOnce(s.member.event(s.raw)) == sarama.ErrIllegalGeneration
	if advanced {
		s.member.generation.Add(1)
	}

	m.mu.Lock()
	first := !m.joining
	m.joining = true
	m.wantLocked(s.raw.Claims()) // Sarama skips OnAssignment if the leader has sent the member nothing

	// Sarama sends no heartbeats now, and the removal may wait for OnAssign.
	if len(m.revoked) > 0 && s.ownership != nil {
		ctx, stop := context.WithCancelCause(context.Background())
		defer stop(nil)
		go s.ownership.keepAlive(ctx, time.Now().Add(s.ownership.timeout()), stop)
	}
	m.removeLocked()
	m.mu.Unlock()

	if first {
		s.member.brokers.own.joins.Lock()
	}
	return advanced
}

// state reports whether a join is running or waiting, and whether a revocation
// will lead to one.
func (m *moves) state() (joining, revoking bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.joining, !m.revokedAt.IsZero()
}

// mayLag reports whether the member may be in the generation after the one that
// it knows. Its last join has then got no assignment, as after a failed
// SyncGroup, and Sarama does not reveal how far that join has come. The member
// still has its partitions there, because the join has listed them. That is not
// certain for a static member, which stays in generations that it has not
// joined.
func (m *moves) mayLag() bool {
	joining, _ := m.state()
	return joining && m.hooks.group.brokers.instanceID() == nil
}

// end follows the session's claims. It returns the partitions that are left to
// remove, and the circumstances.
func (m *moves) end() ([]strategy.TopicPartitions, removal) {
	r := removal{running: m.hooks.running, mayLag: m.mayLag()}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.endJoinLocked()
	r.revokedAt = m.revokedAt
	return partitionlist.Union(nil, slices.Collect(maps.Keys(m.held))), r
}
