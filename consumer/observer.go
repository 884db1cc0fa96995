package consumer

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// An Observer receives a consumer's events. Observe is called for one event at
// a time, on a goroutine of the consumer, and must not block. The observer may
// keep an event, but must not change it. Events are also logged to
// [Config.Logger], with a rate limit for frequent events. A panic in Observe is
// logged, and later events still arrive.
type Observer interface {
	Observe(e Event)
}

// ObserverFunc adapts a function to the [Observer] interface.
type ObserverFunc func(e Event)

// Observe calls f.
func (f ObserverFunc) Observe(e Event) { f(e) }

// An Event is one of these types. More may be added, so ignore unknown ones.
//
//   - Group events: [RebalanceBegan], [RebalanceEnded], [CallbackReturned],
//     [CallbackBlocked], [AssignorFailed], [CoordinatorLost],
//     [CoordinatorFound], [SignalTrouble], [SignalMissing], [SentinelTrouble],
//     [PartitionsUnassigned], [AssignorReplaced], [GroupTrouble].
//   - Processing events: [HandlerFailed], [HandlerStuck], [HandlerCancelled],
//     [HandlerReturned], [PollerSlow], [PartitionBlocked], [CommitReturned],
//     [CommitFailed].
//   - Fetch and topic events: [OffsetOutOfRange], [LogTruncated],
//     [ReadTrouble], [BrokerTrouble], [Throttled], [LeaderMoved],
//     [FetchRestarted], [TopicMissing], [TopicFound], [TopicRecreated],
//     [TopicsMatched], [RangeEnded].
type Event interface{ event() }

// RebalanceBegan says that the member is about to join a new generation of its group.
type RebalanceBegan struct {
	Generation int32  // the generation that is ending; -1 before the first join
	Cause      string // the category of the reason; docs/reference/metrics.md lists the values
	Reason     string // the reason as free text
}

// RebalanceEnded says that the member has received its assignment and its
// callbacks have returned. The event is reported for every generation, even if
// nothing changed. If several generations pass during one callback, their
// events are all reported when the callback returns. The last event has the
// combined changes in Added and Removed.
type RebalanceEnded struct {
	Generation int32
	MemberID   string
	Assignor   string // the assignor's protocol name
	Leader     bool   // true if this member computed the assignment
	LeaderID   string // the member id of the leader
	// Cause and Reason are the same as in [RebalanceBegan].
	Cause    string
	Reason   string
	Began    time.Time
	Joined   time.Duration // time from Began until the assignment was received
	Took     time.Duration // time from Began until the callbacks had returned
	Assigned []strategy.TopicPartitions
	Added    []strategy.TopicPartitions
	Removed  []strategy.TopicPartitions // the partitions that were revoked or lost
	// Decision is the assignment that this member computed, or nil if another
	// member is the leader.
	Decision *Decision
	// ByBroker is true if the broker computed the assignment without using
	// Assignor. See [AssignorReplaced].
	ByBroker bool
	// Deploy is [Stats.Deploy] after the rebalance.
	Deploy string
}

// CallbackReturned says how long a callback took.
type CallbackReturned struct {
	Callback   string // assign, revoke, lost, prepare or discard
	Partitions []strategy.TopicPartitions
	Took       time.Duration
	Err        error
}

// CallbackBlocked says that a callback is taking too long. It is reported after
// half of RebalanceTimeout, and again after the full timeout. It is also
// reported when a callback returns [callbacks.ErrTimeout].
type CallbackBlocked struct {
	Callback   string
	Partitions []strategy.TopicPartitions
	For        time.Duration
	// Left is the time until the group may remove the member. It can be
	// negative.
	Left time.Duration
}

// CommitReturned reports the result and duration of an automatic or manual
// commit. Offsets that are committed in a transaction are not reported.
type CommitReturned struct {
	// Context is the context that the application passed to the commit. Use it
	// only for its values, such as a trace, because it may already be done. It
	// is context.Background() for automatic commits and for
	// [Consumer.CommitAsync].
	Context context.Context
	Offsets map[strategy.TopicPartition]callbacks.Offset // never empty
	// Automatic is true if the consumer made the commit; see [CommitAuto].
	Automatic bool
	Began     time.Time
	// Took is the duration of the commit, including retries and any wait for a
	// rebalance or a coordinator.
	Took time.Duration
	Err  error // a [*callbacks.CommitError] if partitions were refused
}

// CommitFailed says that a commit has failed and will not be retried.
type CommitFailed struct{ Err *callbacks.CommitError }

// HandlerFailed says that a handler failed.
type HandlerFailed struct {
	Err     *HandlerError
	Attempt int // the number of the attempt, starting at 1
	// Next is the consumer's next action: "retry", "split" (for a batch), "dead
	// letter", "skip" or "stop".
	Next string
}

// HandlerStuck says that a handler has run for longer than StuckAfter. If Lost
// is set, the handler has instead exceeded the time limit of a revocation. With
// [Consumer.Poll], the event means that the application is not polling although
// records are held or waiting.
type HandlerStuck struct {
	Err  *StuckError
	Lost bool
}

// HandlerCancelled says that a revoked partition's handler ran out of time, and
// that its context was cancelled. See [Config.RevokeTimeout]. The next owner
// processes the unfinished records again.
type HandlerCancelled struct {
	Partition strategy.TopicPartition
	Offset    int64         // the offset of the record, or of a batch's first record
	After     time.Duration // the time limit that was exceeded
}

// PollerSlow says that the application held polled records of a revoked
// partition for too long. See [Config.RevokeTimeout]. Unless the application
// polls within a second, the partition is lost, and the next owner processes
// the records again.
type PollerSlow struct {
	Partition strategy.TopicPartition
	Offset    int64         // the offset of the first held record
	After     time.Duration // the time limit that was exceeded
	Held      time.Duration // the time since Poll returned the records
}

// PartitionBlocked says that a partition cannot pass more records to the
// workers, because a limit is reached. The event is reported after 10 s, or
// after StuckAfter if that is shorter. It occurs only with [Config.Workers].
type PartitionBlocked struct {
	Partition strategy.TopicPartition
	// Limit is the setting that was reached: "MaxPending", "PartitionBuffer",
	// "Buffer" or "Workers".
	Limit   string
	Offset  int64 // the offset of the first unfinished record
	Pending int   // the number of unfinished records
}

// HandlerReturned says that a handler that was stuck has returned.
type HandlerReturned struct{ Partition strategy.TopicPartition }

// OffsetOutOfRange says that the offset to read was not in the log.
type OffsetOutOfRange struct {
	Partition strategy.TopicPartition
	Wanted    int64
	Start     int64 // first offset of the log
	End       int64 // the offset after the log's last record
	Next      int64 // the offset at which reading resumes; -1 if reading stops
}

// LogTruncated says that a new leader's log lacks records that were read or
// committed, for example after an unclean leader election. The offsets of the
// missing records now belong to other records.
type LogTruncated struct {
	Partition strategy.TopicPartition
	Wanted    int64 // the offset that would have been read next
	Diverged  int64 // the first offset at which the logs differ
	// Next is the offset at which reading resumes. It equals Diverged, or -1
	// with [OutOfRangeFail].
	Next int64
}

// Throttled says that a broker delays the next fetch to enforce a quota. The
// member stays ready.
type Throttled struct {
	Broker int32  // the broker's node id
	Addr   string // host:port
	For    time.Duration
}

// ReadTrouble says that a partition cannot be read at present. A nil Err means
// that the partition has recovered.
type ReadTrouble struct {
	Partition strategy.TopicPartition
	Err       error
}

// LeaderMoved says that a partition has a new leader, from which fetching
// continues.
type LeaderMoved struct {
	Partition strategy.TopicPartition
	From, To  int32 // node ids of brokers
	Epoch     int32 // the new leader's epoch; -1 if the brokers do not report it
}

// BrokerTrouble says that fetches from a broker are failing. A nil Err means
// that they have recovered. [ReadTrouble] reports the partitions that no other
// broker can serve.
type BrokerTrouble struct {
	Broker int32  // the broker's node id
	Addr   string // host:port
	Err    error
}

// FetchRestarted says that a partition's fetch stalled without an error, and was
// restarted. See [Config.StalledAfter].
type FetchRestarted struct {
	Partition strategy.TopicPartition
	// For is the time since the last response, or since the fetch began.
	For time.Duration
	// Next is the offset that the fetch was waiting for, or -1 if it was not
	// known yet.
	Next int64
}

// TopicMissing says that a subscribed topic does not exist. The consumer waits for
// it.
type TopicMissing struct{ Topic string }

// TopicFound says that a missing topic now exists.
type TopicFound struct {
	Topic      string
	Partitions int32
}

// TopicsMatched lists the topics that [Config.Pattern] selects. It is reported
// once at startup, even if no topic matches, and again after each change. A
// member without topics stays in its group and waits. The lists are sorted.
type TopicsMatched struct{ Topics, Added, Removed []string }

// TopicRecreated says that a subscribed topic was deleted and created again.
// The old topic's partitions are lost, and the new topic is read from its
// beginning.
type TopicRecreated struct {
	Topic      string
	Partitions int32
}

// RangeEnded says that a [Reader] has read a partition to the end of its range.
type RangeEnded struct {
	Partition strategy.TopicPartition
	Next      int64 // the offset after the handled records
}

// AssignorFailed says that an assignor failed, and that a fallback was used.
type AssignorFailed struct{ Failure strategy.Failure }

// PartitionsUnassigned says that this member, as the leader, has left subscribed
// partitions without an owner. Nobody reads them until a later rebalance assigns
// them. Partitions withheld for one cooperative round do not count.
type PartitionsUnassigned struct {
	Generation int32
	Assignor   string // the assignor's name, as in [Decision]
	Partitions []strategy.TopicPartitions
	Reasons    map[strategy.Reason]int // the number of unassigned partitions for each reason
}

// AssignorReplaced says that the broker has started or stopped computing the
// group's assignments in place of the members' assignor. Replaced is true if it
// has started. The broker computes the assignments while any member uses the
// consumer protocol of KIP-848.
type AssignorReplaced struct {
	Generation int32
	Assignor   string // the protocol name of the members' assignor
	Replaced   bool
}

// SignalTrouble says that a signal cannot be measured, or can be measured only
// in part. A nil Err means that measuring has recovered. See [Config.Signals].
type SignalTrouble struct {
	Signal string
	Err    error
}

// SignalMissing says that the leader computed an assignment without a signal
// that the assignor uses, because the signal was not measured in time.
type SignalMissing struct {
	Generation int32
	Signal     string
	Topics     []string // topics that have no values
	Partly     []string // topics in which unmeasured partitions were given the average value
	Members    []string // members that have no value
	Err        error    // the cause, if there was an error
}

// SentinelTrouble says that no [Sentinel] process is ready to send LeaveGroup
// if the member crashes. A nil Err means that the sentinel works again. See
// [Config.Sentinel].
type SentinelTrouble struct{ Err error }

// GroupTrouble is a problem with the membership that does not end Run, such as a
// refused join that is retried, or a missing permission to describe the group.
type GroupTrouble struct{ Err error }

// CoordinatorLost says that the group coordinator is unreachable, is not
// responding or has moved. Err says which. The member keeps its partitions.
type CoordinatorLost struct{ Err error }

// CoordinatorFound says that the group coordinator is responding again. Away is
// how long the outage lasted.
type CoordinatorFound struct{ Away time.Duration }

func (RebalanceBegan) event()   {}
func (RebalanceEnded) event()   {}
func (CallbackReturned) event() {}
func (CallbackBlocked) event()  {}
func (CommitReturned) event()   {}
func (CommitFailed) event()     {}
func (HandlerFailed) event()    {}
func (HandlerStuck) event()     {}
func (HandlerCancelled) event() {}
func (HandlerReturned) event()  {}
func (PollerSlow) event()       {}
func (OffsetOutOfRange) event() {}
func (LogTruncated) event()     {}
func (Throttled) event()        {}
func (ReadTrouble) event()      {}
func (LeaderMoved) event()      {}
func (BrokerTrouble) event()    {}
func (FetchRestarted) event()   {}
func (TopicMissing) event()     {}
func (TopicFound) event()       {}
func (TopicRecreated) event()   {}
func (TopicsMatched) event()    {}
func (RangeEnded) event()       {}
func (AssignorFailed) event()   {}
func (SignalTrouble) event()    {}
func (SignalMissing) event()    {}
func (SentinelTrouble) event()  {}
func (GroupTrouble) event()     {}
func (CoordinatorLost) event()  {}
func (CoordinatorFound) event() {}

func (PartitionsUnassigned) event() {}
func (AssignorReplaced) event()     {}
func (PartitionBlocked) event()     {}
