package callbacks

import (
	"context"
	"maps"
	"sync"

	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// OnRevoke is the callback for partitions that the member still owns but is
// about to give up. A [Funcs] without OnLost also gets losses here.
type OnRevoke interface {
	// Revoked is called once in each rebalance that removes partitions, and at
	// shutdown if the member owns any. It runs after the handlers of those
	// partitions have returned, and before another member can be assigned them.
	// Package saramawrap also calls Revoked whenever a session ends, after the
	// handler's Cleanup.
	//
	// Revoked runs on a goroutine that neither sends heartbeats nor handles
	// records. No other callback runs at the same time, but handlers of
	// retained partitions keep running.
	//
	// The context's deadline is no later than the time at which the group would
	// remove the member. Closing the consumer does not cancel the context,
	// because revocation is part of shutdown. If the partitions are lost during
	// the call, the context is cancelled, and OnLost is not called for them.
	//
	// If Revoked returns an error, the consumer reports it and still revokes
	// the partitions.
	//
	// [Revocation.Commit] fails after Revoked returns. The callback may keep
	// the argument's fields but must not modify them.
	Revoked(ctx context.Context, r *Revocation) error
}

// A Revocation is the argument of [OnRevoke]. It lists the revoked partitions,
// and lets the callback commit their offsets with [Revocation.Commit].
//
// The client that calls the callbacks, such as package consumer or saramawrap,
// creates a Revocation by setting the exported fields. A test can do the same.
// A Revocation must not be copied.
type Revocation struct {
	Event
	// Removed lists the revoked partitions. It is never empty.
	Removed []strategy.TopicPartitions
	// Positions holds, for each revoked partition, the offset after the last
	// handled record. The next owner should resume there. In a Sarama program,
	// a record counts as handled once the handler has marked it. The map may be
	// nil.
	//
	// A partition is absent if none of its records were handled. Do not treat
	// that as offset 0: committing 0 would rewind the group.
	Positions map[strategy.TopicPartition]int64
	// CommitFunc is the consumer's implementation of [Revocation.Commit]. It
	// may be called concurrently. Each call has at least one offset, and names
	// only partitions in Removed or Current. CommitFunc reports failures as a
	// [*CommitError]. Any other error means that all partitions failed for the
	// same reason. If CommitFunc is nil, commits fail with
	// [errors.ErrUnsupported].
	CommitFunc func(context.Context, map[strategy.TopicPartition]Offset) error

	lost error // the cause, if this stands for a loss; see [Funcs]

	mu    sync.Mutex
	ended bool
}

// End is meant for code that invokes callbacks, such as a consumer or a test.
// It makes later calls of [Revocation.Commit] fail. It does not cancel a commit
// in flight.
func (r *Revocation) End() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = true
}

func (r *Revocation) isEnded() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ended
}

// child returns a copy of r that forwards its commits to r. Calling End on the
// copy does not affect r.
func (r *Revocation) child() *Revocation {
	return &Revocation{
		Event: r.clone(), Removed: partitionlist.Clone(r.Removed), Positions: maps.Clone(r.Positions),
		CommitFunc: r.send, lost: r.lost,
	}
}

// asLateLoss converts r to a loss, for a callback that receives it after the
// deadline.
func (r *Revocation) asLateLoss(cause error) *Loss {
	return &Loss{Event: r.Event, Removed: r.Removed, Reason: LossLate, Err: cause}
}

// OnLost is called instead of [OnRevoke] when the member has already lost
// ownership of partitions.
type OnLost interface {
	// Lost is called as soon as the consumer detects that partitions were lost.
	// Their handlers have returned, except with [LossUndrained], where a
	// handler may still be running with a cancelled context. Package saramawrap
	// always waits until ConsumeClaim has returned for these partitions. Lost
	// runs on a goroutine that neither sends heartbeats nor handles records. No
	// other callback runs at the same time.
	//
	// Another member may already be processing the partitions, so Lost should
	// discard their state instead of saving it. The context's deadline is a
	// time limit that the consumer sets.
	//
	// If Lost returns an error, the consumer reports it and continues. The
	// callback may keep the argument but must not modify it.
	Lost(ctx context.Context, l *Loss) error
}

// A Loss is the argument of [OnLost]. It lists partitions that another member
// may own already. It has no Commit method, because the coordinator would
// reject the commits.
type Loss struct {
	Event
	// Removed lists the lost partitions. It is never empty.
	Removed []strategy.TopicPartitions
	Reason  LossReason
	Err     error // the error that revealed the loss, if any
}

// clone returns a copy that shares no lists with l.
func (l *Loss) clone() *Loss {
	return &Loss{Event: l.Event.clone(), Removed: partitionlist.Clone(l.Removed), Reason: l.Reason, Err: l.Err}
}

// A LossReason says why partitions were lost.
type LossReason string

// Reasons for a loss. More may be added, so handle unknown values like any
// other loss. Package saramawrap never reports LossUndrained, LossDeleted or
// LossClusterChanged.
const (
	// LossExpired means that the coordinator removed the member, or was
	// unreachable for so long that the session must have expired. Package
	// saramawrap reports it if the coordinator removed the member, or the
	// rebalance timeout has passed. It reports an unreachable coordinator as
	// LossFailed.
	LossExpired LossReason = "expired"
	// LossOutrun means that the group moved to a later generation without the
	// member.
	LossOutrun LossReason = "outrun"
	// LossFenced means that another process took over the member's instance id.
	LossFenced LossReason = "fenced"
	// LossUndrained means that a handler did not return within the drain
	// timeout.
	LossUndrained LossReason = "undrained"
	// LossDeleted means that the partition no longer exists.
	LossDeleted LossReason = "deleted"
	// LossClusterChanged means that the consumer has moved to another cluster.
	// That may be a mirror with the same records, so keep stored offsets.
	LossClusterChanged LossReason = "cluster_changed"
	// LossFailed means that an error kept the consumer from revoking the
	// partitions normally.
	LossFailed LossReason = "failed"
	// LossLate means that a revocation reached the callback after its deadline.
	// Only the [Timeout] wrapper reports this reason; the consumer itself does
	// not. Package saramawrap puts all callbacks inside a Timeout, so they can
	// get this reason there.
	LossLate LossReason = "late"
)
