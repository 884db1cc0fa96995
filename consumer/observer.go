package consumer

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// An Observer receives a consumer's events. Observe is called for one event at a
// time, on a goroutine of the consumer, and must not block. It may keep an event,
// but must not change it. Events are also logged to [Config.Logger].
type Observer interface {
	Observe(e Event)
}

// ObserverFunc makes a function an [Observer].
type ObserverFunc func(e Event)

// Observe calls f.
func (f ObserverFunc) Observe(e Event) { f(e) }

// An Event is one of these types. More may be added, so ignore unknown ones.
//
//   - Of the group: [RebalanceBegan], [RebalanceEnded], [CallbackReturned], [CallbackBlocked], [AssignorFailed], [CoordinatorLost],
//     [CoordinatorFound], [SignalTrouble], [SignalMissing], [SentinelTrouble], [PartitionsUnassigned],
//     [AssignorReplaced].
//   - Of processing: [HandlerFailed], [HandlerStuck], [HandlerCancelled], [HandlerReturned], [PollerSlow], [CommitReturned], [CommitFailed].
//   - Of reading: [OffsetOutOfRange], [LogTruncated], [ReadTrouble], [BrokerTrouble],
//     [Throttled], [LeaderMoved], [FetchRestarted], [TopicMissing], [TopicFound],
//     [TopicRecreated], [TopicsMatched], [RangeEnded].
type Event interface{ event() }

// RebalanceBegan says that the member is about to join a new generation of its group.
type RebalanceBegan struct {
	Generation int32  // the one that ends; -1 at first
	Cause      string // the kind of reason; docs/monitoring.md lists them
	Reason     string // the reason as free text
}

// RebalanceEnded says that the member has received its assignment and its
// callbacks have returned. There is one for each generation, even if nothing
// changed. If several generations pass during one callback, they all end when it
// returns, and the last one has their changes in Added and Removed.
type RebalanceEnded struct {
	Generation int32
	MemberID   string
	Assignor   string // its protocol name
	Leader     bool   // this member's assignor decided
	LeaderID   string // the member id of the leader
	Cause      string // as in RebalanceBegan, and so is Reason
	Reason     string
	Began      time.Time
	Joined     time.Duration // until the assignment was received
	Took       time.Duration // until the callbacks had returned
	Assigned   []strategy.TopicPartitions
	Added      []strategy.TopicPartitions
	Removed    []strategy.TopicPartitions // revoked and lost
	Decision   *Decision                  // what this member decided; nil if another leads
	ByBroker   bool                       // the broker decided, and Assignor played no part; see [AssignorReplaced]
}

// CallbackReturned says how long a callback took.
type CallbackReturned struct {
	Callback   string // assign, revoke or lost
	Partitions []strategy.TopicPartitions
	Took       time.Duration
	Err        error
}

// CallbackBlocked says that a callback has run for half of RebalanceTimeout, or
// for all of it.
type CallbackBlocked struct {
	Callback   string
	Partitions []strategy.TopicPartitions
	For        time.Duration
	Left       time.Duration // until the group may remove the member; can be negative
}

// CommitReturned reports the result of a commit, automatic or not, and how long it took. Offsets that are committed in a transaction are not reported.
type CommitReturned struct {
	// Context is the one that the application committed with, for its values, such as a trace; it may have ended. It is context.Background()
	// for automatic commits and for [Consumer.CommitAsync].
	Context   context.Context
	Offsets   map[strategy.TopicPartition]callbacks.Offset // never empty
	Automatic bool                                         // made by the consumer, see [CommitAuto]
	Began     time.Time
	Took      time.Duration // including retries, and waiting for a rebalance or a coordinator
	Err       error         // a [*callbacks.CommitError] if partitions were refused
}

// CommitFailed says that a commit has failed and will not be retried.
type CommitFailed struct{ Err *callbacks.CommitError }

// HandlerFailed says that a handler failed.
type HandlerFailed struct {
	Err     *HandlerError
	Attempt int // from 1
	// what follows: retry, split (a batch), dead letter, skip or stop
	Next string
}

// HandlerStuck says that a handler has run for longer than StuckAfter or, if Lost
// is set, longer than a revocation allows. With [Consumer.Poll], it says that
// records are held or waiting and the application does not poll.
type HandlerStuck struct {
	Err  *StuckError
	Lost bool
}

// HandlerCancelled says that a revoked partition's handler ran out of time, and
// that its context was cancelled. See [Config.RevokeTimeout]. The next owner
// processes the unfinished records again.
type HandlerCancelled struct {
	Partition strategy.TopicPartition
	Offset    int64         // of the record, or of the first of a batch
	After     time.Duration // the time it had
}

// PollerSlow says that the application held polled records of a revoked partition
// for too long. See [Config.RevokeTimeout]. Unless it polls within a second, the
// partition is lost, and the next owner processes the records again.
type PollerSlow struct {
	Partition strategy.TopicPartition
	Offset    int64         // of the first of them
	After     time.Duration // the time it had
	Held      time.Duration // since Poll has returned them
}

// HandlerReturned says that a handler that was stuck has returned.
type HandlerReturned struct{ Partition strategy.TopicPartition }

// OffsetOutOfRange says that the offset to read was not in the log.
type OffsetOutOfRange struct {
	Partition strategy.TopicPartition
	Wanted    int64
	Start     int64 // first offset of the log
	End       int64 // the offset after the last
	Next      int64 // where reading resumes; -1 if it does not
}

// LogTruncated says that a new leader's log lacks records that were read or
// committed, as after an unclean election. Their offsets now belong to other
// records.
type LogTruncated struct {
	Partition strategy.TopicPartition
	Wanted    int64 // the offset that would have been read next
	Diverged  int64 // the first offset at which the logs differ
	Next      int64 // where reading goes on: Diverged, or -1 with [OutOfRangeFail]
}

// Throttled says that a broker delays the next fetch to enforce a quota. The
// member stays ready.
type Throttled struct {
	Broker int32  // its node id
	Addr   string // host:port
	For    time.Duration
}

// ReadTrouble says that a partition cannot be read at present or, with a nil Err,
// that it has recovered.
type ReadTrouble struct {
	Partition strategy.TopicPartition
	Err       error
}

// LeaderMoved says that a partition has a new leader, from which fetching
// continues.
type LeaderMoved struct {
	Partition strategy.TopicPartition
	From, To  int32 // node ids of brokers
	Epoch     int32 // of the new leader; -1 if brokers do not say
}

// BrokerTrouble says that fetching from a broker fails or, with a nil Err, that it
// has recovered. [ReadTrouble] reports the partitions that no other broker can
// serve.
type BrokerTrouble struct {
	Broker int32  // its node id
	Addr   string // host:port
	Err    error
}

// FetchRestarted says that a partition's fetch stalled without an error, and was
// restarted. See [Config.StalledAfter].
type FetchRestarted struct {
	Partition strategy.TopicPartition
	For       time.Duration // since the last response, or since the fetch began
	Next      int64         // the offset it waited for; -1 if that was not known yet
}

// TopicMissing says that a subscribed topic does not exist. The consumer waits for
// it.
type TopicMissing struct{ Topic string }

// TopicFound says that a missing topic now exists.
type TopicFound struct {
	Topic      string
	Partitions int32
}

// TopicsMatched lists the topics that [Config.Pattern] selects: once at the start,
// even if there are none, and after each change. A member without topics stays in
// its group and waits. The lists are sorted.
type TopicsMatched struct{ Topics, Added, Removed []string }

// TopicRecreated says that a subscribed topic was deleted and created again. The
// old topic's partitions are lost, and the new one is read from its beginning.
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
	Assignor   string // as in [Decision]
	Partitions []strategy.TopicPartitions
	Reasons    map[strategy.Reason]int // how many partitions for each reason
}

// AssignorReplaced says that the broker now assigns the group in place of the
// members' assignor, or, if Replaced is false, that it no longer does. A broker
// does so while any member uses the consumer protocol of KIP-848.
type AssignorReplaced struct {
	Generation int32
	Assignor   string // the name on the wire of the members' assignor
	Replaced   bool
}

// SignalTrouble says that measuring a signal fails, wholly or in part, or with a
// nil Err that it has recovered. See [Config.Signals].
type SignalTrouble struct {
	Signal string
	Err    error
}

// SignalMissing says that the leader computed an assignment without a signal that
// the assignor uses, because it was not measured in time.
type SignalMissing struct {
	Generation int32
	Signal     string
	Topics     []string // that have no values
	Partly     []string // topics whose missing partitions got the average value
	Members    []string // that have no value
	Err        error    // the cause, if there was an error
}

// SentinelTrouble says that no sentinel guards the member or, with a nil Err, that
// one does again. See [Config.Sentinel].
type SentinelTrouble struct{ Err error }

// CoordinatorLost says that the group coordinator is unreachable, silent or has
// moved; Err says which. The member keeps its partitions.
type CoordinatorLost struct{ Err error }

// CoordinatorFound says that a coordinator responds again. Away is how long the
// outage lasted.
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
func (CoordinatorLost) event()  {}
func (CoordinatorFound) event() {}

func (PartitionsUnassigned) event() {}
func (AssignorReplaced) event()     {}
