package consumer

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// An Observer is told what happens in a consumer. Observe is called on goroutines of the consumer, not concurrently, and must not block:
// what it waits for, the group may be waiting for too. Everything that it is told is written to [Config.Logger] as well.
// An event may be kept, and must not be changed.
type Observer interface {
	Observe(e Event)
}

// ObserverFunc makes a function an [Observer].
type ObserverFunc func(e Event)

// Observe calls f.
func (f ObserverFunc) Observe(e Event) { f(e) }

// An Event is one of these. More may come: pass over those that you do not know.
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
	Cause      string // its kind of reason, as far as this member knows: a word of the table in docs/monitoring.md
	Reason     string // in words for a log
}

// RebalanceEnded says that a rebalance is over for this member: the assignment was received, and the callbacks it asked for have
// returned. There is one for each generation that the member was part of, also if nothing changed. Generations that go by while one callback runs end
// when it has returned, so their times overlap, and what they change is Added and Removed of the last one.
type RebalanceEnded struct {
	Generation int32
	MemberID   string
	Assignor   string // its name on the wire
	Leader     bool   // this member's assignor decided
	LeaderID   string // whose did
	Cause      string // as RebalanceBegan had it, and Reason too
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

// CallbackBlocked says that a callback has been running for half of the time that the group waits for the member, or past all of it.
type CallbackBlocked struct {
	Callback   string
	Partitions []strategy.TopicPartitions
	For        time.Duration
	Left       time.Duration // until the group puts the member out; not positive if it may have already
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

// CommitFailed says that offsets were not committed and that this will not be tried again.
type CommitFailed struct{ Err *callbacks.CommitError }

// HandlerFailed says that a handler failed.
type HandlerFailed struct {
	Err     *HandlerError
	Attempt int    // from 1
	Next    string // what is done about it: retry, split (a batch), dead letter, skip, stop
}

// HandlerStuck says that a handler does not return: it has been working for longer than StuckAfter, or, if Lost is set, longer than
// a revoked partition may take. With [Consumer.Poll] it is who polls that does not return, with records of this partition in hand or waiting.
type HandlerStuck struct {
	Err  *StuckError
	Lost bool
}

// HandlerCancelled says that a revoked partition's handler had all the time that [Config.RevokeTimeout] and the group leave it, and that its context was
// cancelled. What it did not finish, whoever gets the partition does again.
type HandlerCancelled struct {
	Partition strategy.TopicPartition
	Offset    int64         // of the record, or of the first of a batch
	After     time.Duration // the time it had
}

// PollerSlow says that records of a revoked partition, which [Consumer.Poll] has returned, were in the application's hand for all the time that
// [Config.RevokeTimeout] and the group leave it. The partition is lost for that, unless there is another Poll within a second. Whoever gets it processes
// them again.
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
	End       int64 // behind the last
	Next      int64 // where reading goes on, -1 if it does not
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

// ReadTrouble says that a partition cannot be read for now, or, with a nil Err, that it can again.
type ReadTrouble struct {
	Partition strategy.TopicPartition
	Err       error
}

// LeaderMoved says that another broker leads a partition than before. Reading goes on there.
type LeaderMoved struct {
	Partition strategy.TopicPartition
	From, To  int32 // node ids of brokers
	Epoch     int32 // of the new leader; -1 if brokers do not say
}

// BrokerTrouble says that a broker cannot be read from for now, or, with a nil Err, that it can again. Its partitions may be read from others
// meanwhile; those that cannot be are told by [ReadTrouble].
type BrokerTrouble struct {
	Broker int32  // its node id
	Addr   string // host:port
	Err    error
}

// FetchRestarted says that a partition that is owned was not read for too long, without any error, and that its reading was begun anew. See
// [Config.StalledAfter].
type FetchRestarted struct {
	Partition strategy.TopicPartition
	For       time.Duration // since it was read last, or began to be
	Next      int64         // the offset that was waited for, -1 if it was still looked for
}

// TopicMissing says that a subscribed topic does not exist. It is waited for.
type TopicMissing struct{ Topic string }

// TopicFound says that a subscribed topic that did not exist, does.
type TopicFound struct {
	Topic      string
	Partitions int32
}

// TopicsMatched says which topics [Config.Pattern] picks: at first, also if these are none, and whenever that has changed. While there is none and
// nothing else is subscribed to, the member is part of its group without partitions, and waits. The lists are sorted.
type TopicsMatched struct{ Topics, Added, Removed []string }

// TopicRecreated says that a subscribed topic was deleted and made anew. What the member had of the one before is lost; the new one is read
// from its beginning.
type TopicRecreated struct {
	Topic      string
	Partitions int32
}

// RangeEnded says that a [Reader] has read a partition to the end of its range.
type RangeEnded struct {
	Partition strategy.TopicPartition
	Next      int64 // offset behind what was handled
}

// AssignorFailed says that an assignor's answer was not used, and that another took its place.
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

// SignalTrouble says that a signal cannot be measured for now, wholly or in part, or, with a nil Err, that it can again. See [Config.Signals].
type SignalTrouble struct {
	Signal string
	Err    error
}

// SignalMissing says that this member, as the leader, made a plan without a signal that the assignor looks at, as it was not measured in time.
type SignalMissing struct {
	Generation int32
	Signal     string
	Topics     []string // that go without
	Partly     []string // in which partitions that are not known count as the others do on average
	Members    []string // that go without
	Err        error    // why, if something has gone wrong
}

// SentinelTrouble says that nobody would leave the group for this member if its process died, or, with a nil Err, that somebody would again. See
// [Config.Sentinel].
type SentinelTrouble struct{ Err error }

// CoordinatorLost says that the group's coordinator cannot be reached, does not answer or has moved, which Err tells. Nothing is lost by that.
type CoordinatorLost struct{ Err error }

// CoordinatorFound says that it, or its successor, answers again.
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
