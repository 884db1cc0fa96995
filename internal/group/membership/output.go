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

	// Stop ends delivery of these partitions. A running handler may finish its
	// record, and Revoke waits for it.
	Stop []strategy.TopicPartition

	// Cancel is the ID of a running callback to cancel, or 0. CallbackDone is
	// still required.
	Cancel uint64

	// Answers holds commit results. Each commit gets exactly one.
	Answers []Answer

	// Assigned reports a new assignment to observers. Only callbacks change the
	// application's partitions.
	Assigned *Assigned

	// Callback must run on another goroutine, followed by CallbackDone. Run a
	// Lost callback only after Stop has taken effect.
	Callback *Callback

	// Coming, if set, replaces the list of partitions to prefetch from their
	// committed offsets. Deliver their records only after Start. Drop the
	// records of unlisted partitions, unless this output's Assign includes
	// them.
	Coming *[]strategy.TopicPartition

	// Prepare, if set, replaces the list of partitions to prepare. Report each
	// new one with [Prepared]. Cancel unlisted ones, unless this output's
	// Assign includes them.
	Prepare *[]strategy.TopicPartition

	// Start begins the delivery of records of these partitions, whose Assign
	// callback has ended.
	Start []strategy.TopicPartition

	// Compute asks to run the assignor on another goroutine and report
	// Computed. It supersedes any unfinished Compute.
	Compute *Compute

	// Requests are to be sent, in order.
	Requests []Request

	// Look asks for a metadata refresh if the member has a pattern. Report
	// Looked in either case: a classic member's next join waits for it.
	Look bool

	// Refresh asks for a metadata refresh. Report the result with [Metadata] or
	// [Subscribe].
	Refresh bool

	// Retrying is the error of a rejected heartbeat that the member will retry.
	Retrying error

	// Trouble has problems to report that do not end the membership.
	Trouble []error

	// Reserved answers [Reserve]. Only this member can commit these partitions,
	// and only in this generation. ReserveAgain says that more may follow.
	Reserved     []strategy.TopicPartition
	ReserveAgain bool

	// Deferred lists the topics whose subscription a new member begins to
	// delay; see [Subscribe.Unmarked].
	Deferred []string

	// Plain is set when the member stops handing partitions over for a while.
	Plain *Plain

	// Refused says why the input, such as [Drain], [Capacity] or [Labels], was
	// rejected.
	Refused error

	// Unexpected is an error code without a handler. The member rediscovers its
	// coordinator.
	Unexpected wire.Code

	// Unprepared is set when a leaving member stops waiting for the next owners
	// of its partitions to prepare.
	Unprepared bool

	// HandOverLate is set when a leaving member has no time left for its hand-over.
	HandOverLate bool

	// Drained is set in each step in which a draining member is stable and has
	// no partitions.
	Drained bool

	// Wake is when to step next if nothing else happens, or Never.
	Wake Time

	// Ended is set once, when shutdown is complete.
	Ended *End
}

// Plain says why a member of the consumer protocol cannot describe its group.
type Plain struct {
	Code    wire.Code // [wire.None] if the group is too large
	Members int
	Bytes   int // size of one ConsumerGroupDescribe response
}

// A Lane is a connection. Requests of different lanes do not wait for each other.
type Lane uint8

// The lanes. Group and Offsets lead to the coordinator that was found last.
const (
	Any     Lane = iota // any broker: FindCoordinator
	Group               // JoinGroup, SyncGroup, Heartbeat; may block for the rebalance timeout
	Offsets             // OffsetCommit, LeaveGroup
)

func (l Lane) String() string { return [...]string{"any", "group", "offsets"}[l] }

// A Request is to be sent on a lane.
type Request struct {
	ID   uint64
	Lane Lane
	Node int32 // the coordinator, or -1 on lane Any
	Body wire.Request
}

// A Kind is the type of a callback.
type Kind uint8

// The callbacks.
const (
	Assign Kind = iota + 1 // the member has gained the partitions
	Revoke                 // it must give them up, and can still commit
	Lost                   // it no longer owns them, and cannot commit
)

func (k Kind) String() string { return [...]string{"none", "assign", "revoke", "lost"}[k] }

// A Callback is one call of the application's rebalance callbacks.
type Callback struct {
	ID         uint64
	Kind       Kind
	Partitions []strategy.TopicPartition // sorted, never empty
	Deadline   Time                      // when the group stops waiting for the member; Never for Lost
	Generation int32                     // generation at the start; for Lost, the last before the loss

	// Gone lists the partitions of a Revoke or Lost whose topic was deleted or
	// recreated. Their commits fail with [wire.UnknownTopicOrPartition]. It
	// omits topics that the application unsubscribed from, and partitions newer
	// than the latest Metadata.
	Gone []strategy.TopicPartition
}

// Compute is the input for the assignor named by Protocol.
type Compute struct {
	Generation int32
	Protocol   string
	Leader     string
	Members    []protocol.JoinMember
}

// Assigned is the member's assignment in one generation.
type Assigned struct {
	Generation int32
	Protocol   string
	Leader     string // the member whose assignor decided
	Partitions []strategy.TopicPartition
	UserData   []byte
}

// An Answer is the result of a [Commit], with one code per offset. A partition
// that the member does not own gets [wire.UnknownMemberID].
// [wire.RequestTimedOut] means that shutdown ran out of time.
type Answer struct {
	ID    uint64
	Codes []wire.Code
}

// An End says how membership ended.
type End struct {
	Err  error // nil after [Leave]
	Left bool  // the member sent a request to leave the group
	// LeaveCode is why a request to leave failed, or [wire.None]. It is
	// [wire.RequestTimedOut] if the coordinator did not accept one in time.
	LeaveCode wire.Code
}
