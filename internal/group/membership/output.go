package membership

import (
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// Never is a time that is never reached.
const Never Time = 1<<63 - 1

// An Output lists the actions of one step. The event loop applies them in field
// order. The machine never modifies an output that it has returned.
type Output struct {
	// Close lists connections to close. Drop their remaining responses, and do
	// not report Disconnected.
	Close []Lane

	// Stop lists partitions whose records must no longer be delivered. A
	// running handler may finish its record, and the Revoke callback waits for
	// that handler.
	Stop []strategy.TopicPartition

	// Cancel is the ID of a running callback to cancel, or 0. The event loop
	// must still send [CallbackDone] for it.
	Cancel uint64

	// Answers holds commit results. Each [Commit] input gets exactly one
	// result.
	Answers []Answer
	Ignored []Ignored // offsets in Answers that succeeded without being stored

	// Assigned reports a new assignment to observers. Only callbacks change the
	// application's partitions.
	Assigned *Assigned

	// Callback is a callback to run on another goroutine. Send [CallbackDone]
	// when it returns. Run a Lost callback only after the Stop field has taken
	// effect.
	Callback *Callback

	// Coming, if set, replaces the list of partitions to prefetch from their
	// committed offsets. Deliver their records only once they appear in the
	// Start field. Drop the records of unlisted partitions, unless this
	// output's Assign callback includes them.
	Coming *[]strategy.TopicPartition

	// Prepare, if set, replaces the list of incoming partitions that the
	// application should prepare for. Send a [Prepared] input for each
	// partition that is ready. Cancel the preparation of unlisted partitions,
	// unless this output's Assign callback includes them.
	Prepare *[]strategy.TopicPartition

	// Start begins the delivery of records of these partitions, whose Assign
	// callback has ended.
	Start []strategy.TopicPartition

	// Compute asks the event loop to run the assignor on another goroutine, and
	// to send a [Computed] input. It supersedes any unfinished Compute.
	Compute *Compute

	// Requests lists the requests to send, in order.
	Requests []Request

	// RefreshPattern asks for a metadata refresh if the member subscribes to a
	// pattern. Send a [PatternRefreshed] input even if there is no pattern,
	// because a classic member's next join waits for that input.
	RefreshPattern bool
	// RefreshUserData asks for a [UserData] input.
	RefreshUserData bool

	// Refresh asks for a metadata refresh. Report the result with [Metadata] or
	// [Subscribe].
	Refresh bool

	// Retrying is the error of a rejected heartbeat that the member will retry.
	Retrying error

	// Trouble lists non-fatal errors to report.
	Trouble []error

	// Reserved is the result of a [Reserve] input. Only this member can commit
	// these partitions, and only in this generation. If ReserveAgain is set,
	// repeating the input later may reserve more partitions.
	Reserved     []strategy.TopicPartition
	ReserveAgain bool

	// Deferred lists the topics whose subscription a new member begins to
	// delay; see [Subscribe.Unstarted].
	Deferred []string

	// Plain is set when the member stops handing partitions over for a while.
	Plain *Plain

	// Refused is the error for a rejected input, such as [Drain], [Capacity] or
	// [Labels].
	Refused error

	// Unexpected is an error code without a handler. The member rediscovers its
	// coordinator.
	Unexpected wire.Code

	// Unprepared is set when a leaving member stops waiting for the next owners
	// of its partitions to prepare.
	Unprepared bool

	// HandOverLate is set when a leaving member has no time left for its
	// hand-over.
	HandOverLate bool

	// HandOverSkipped is set when [Leave.Prompt] prevents or interrupts a
	// hand-over to other members.
	HandOverSkipped bool

	// ShortSessionRefused is set when the coordinator refuses
	// [Config.StoppingSession].
	ShortSessionRefused bool

	// Rest is set when the member begins to hand its partitions back. It is the
	// time until its revision's next trial.
	Rest Time

	// HandBackRefused is set when a failing member of a new revision must go
	// on.
	HandBackRefused bool

	// CutOff is set when a [CutOff] input has shortened the shutdown.
	CutOff bool

	// Drained is set in each step in which a draining member is stable and has
	// no partitions.
	Drained bool

	// Wake is the time at which to call Step if no input arrives, or [Never].
	Wake Time

	// Ended is set once, when shutdown is complete.
	Ended *End
}

// Plain holds the reason why a member of the consumer protocol has paused its
// hand-overs: ConsumerGroupDescribe failed, or its response is too large.
type Plain struct {
	Code    wire.Code // [wire.None] if the group is too large
	Members int
	Bytes   int // size of one ConsumerGroupDescribe response
}

// A Lane identifies one of the member's broker connections. Requests on
// different connections do not wait for each other.
type Lane uint8

// Values of [Lane]. Group and Offsets both connect to the most recently found
// coordinator.
const (
	Any     Lane = iota // any broker: FindCoordinator
	Group               // JoinGroup, SyncGroup, Heartbeat; may block for the rebalance timeout
	Offsets             // OffsetCommit, LeaveGroup
)

func (l Lane) String() string { return [...]string{"any", "group", "offsets"}[l] }

// A Request is a request that the event loop must send on the given connection.
type Request struct {
	ID   uint64
	Lane Lane
	Node int32 // the coordinator's node id, or -1 for [Any]
	Body wire.Request
	// ShortSession, if not 0, is how soon the session ends after a lost
	// response to a join or sync. Within that time, the request must be
	// repeated or fail.
	ShortSession Time
}

// A Kind is the type of a callback.
type Kind uint8

// The callbacks.
const (
	Assign Kind = iota + 1 // the member has gained the partitions
	Revoke                 // the member must give the partitions up, and can still commit
	Lost                   // the member no longer owns the partitions, and cannot commit
)

func (k Kind) String() string { return [...]string{"none", "assign", "revoke", "lost"}[k] }

// A Callback is one call of the application's rebalance callbacks.
type Callback struct {
	ID         uint64
	Kind       Kind
	Partitions []strategy.TopicPartition // sorted, never empty
	Deadline   Time                      // when the group stops waiting for the member; Never for Lost
	// Generation is the generation in which the callback began. For a Lost
	// callback, it is the last generation in which the member owned the
	// partitions.
	Generation int32

	// Gone lists the partitions of a Revoke or Lost callback whose topic was
	// deleted or recreated. Their commits fail with
	// [wire.UnknownTopicOrPartition]. The list omits topics that the
	// application unsubscribed from, and partitions created after the latest
	// [Metadata] input.
	Gone []strategy.TopicPartition
}

// Compute is the input for the assignor named by Protocol.
type Compute struct {
	Generation int32
	// Reissue tells apart different inputs for one generation. A coordinator
	// that takes over during a round uses that round's generation again.
	Reissue  int
	Protocol string
	Leader   string
	Members  []protocol.JoinMember
}

// Assigned is the member's assignment in one generation.
type Assigned struct {
	Generation int32
	Protocol   string
	Leader     string // id of the member that computed the assignment
	Partitions []strategy.TopicPartition
	UserData   []byte
	Topics     []string // the member's subscription in that rebalance, sorted
	// Inherited says that the member is a restarted leader, and keeps the
	// assignment of its previous instance. The event loop must check it, and
	// send [InheritanceRefused] in any doubt.
	Inherited bool
}

// An Answer is the result of a [Commit], with one code per offset. A partition
// that the member does not own gets [wire.UnknownMemberID].
// [wire.RequestTimedOut] means that shutdown ran out of time.
type Answer struct {
	ID    uint64
	Codes []wire.Code
}

// Ignored describes an offset of a [Commit] with Explicit set, which was lower
// than one that the member had committed before.
type Ignored struct {
	Partition         strategy.TopicPartition
	Offset, Committed int64
}

// An End describes how the membership ended.
type End struct {
	Err  error // nil after [Leave]
	Left bool  // the member sent a request to leave the group
	// LeaveCode is the error of the request to leave the group, or [wire.None].
	// It is [wire.RequestTimedOut] if no such request succeeded before the
	// deadline.
	LeaveCode wire.Code
}
