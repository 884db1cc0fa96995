package membership

import (
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// Time is the time since some moment that the driver chooses. It never goes back.
type Time = time.Duration

// An Input is what happened: one of the types below.
type Input interface{ input() }

// Start begins membership. Subscribe and Metadata may come before it.
type Start struct{}

// Subscribe sets the topics to read, and what each offered assignor sends along, by its name; nil leaves that as it is. No topics are a
// subscription too: the member is part of the group without partitions. If it changes anything, the driver owes a [UserData] as after an
// [Output.Assigned].
type Subscribe struct {
	Topics   []string
	UserData map[string][]byte
	// Gone are topics that were subscribed to, and are not as they do not exist any more: what the member has of them is [Callback.Gone].
	Gone []string
	// Denied are those of Topics that the user may not describe.
	Denied []string
	// Matched are those of Topics that only a pattern selects.
	Matched []string
	// Created are those of Matched that appeared while the member had the pattern.
	Created []string
	// Regex selects the same topics as the pattern, on a broker; "" for none.
	Regex string
	// Unmarked are those of Topics of which only running members can know whether
	// they are newer than the group. A [ConsumerMachine] lets those members go first.
	Unmarked []string
	// Known is a [Metadata] that comes with it, so that both become one rebalance; nil for none.
	Known []TopicCount
}

// Looked says that the driver has looked at the topics as [Output.Look] asks for, and has told what it saw, or could not.
type Looked struct{}

// Capacity sets [Config.Capacity]. 0 is a [Drain], which any other ends. It is refused, and changes nothing, where it cannot be said: with
// [ErrSticky], or [protocol.ErrLimit].
type Capacity struct{ To int32 }

// Labels sets [Config.Labels]. It is refused as [Capacity] is.
type Labels struct{ To map[string]string }

// UserData sets what each offered assignor sends along with the next join, by its name. It is no reason to join. See
// [Config.UserData] for when it is owed.
type UserData struct {
	ByName map[string][]byte
	Uptime []string // names of the assignors that are to be told [Config.Started] as well
}

// Metadata is what the driver knows of topics: all those that the member subscribes to and, while it leads, those of its plan. A change
// of a topic that matters starts a rebalance. A topic that was deleted and created anew is another one: what the member had of it is lost and,
// as the group still says that it is the member's, assigned anew, without a rebalance.
type Metadata struct{ Topics []TopicCount }

// A TopicCount is a topic that exists and how many partitions it has.
type TopicCount struct {
	Topic      string
	Partitions int32
	ID         [16]byte // Kafka's, which tells a topic from one of that name before; without it they are not told apart
}

// Replied answers the request with this ID. An answer to a request that the machine has given up is passed over.
type Replied struct {
	ID   uint64
	Body wire.Reply
}

// Disconnected says that a lane's connection broke, or could not be made.
type Disconnected struct{ Lane Lane }

// CallbackDone ends the callback with this ID.
type CallbackDone struct {
	ID  uint64
	Err error // that of an Assign makes the member leave, as it cannot process what it was given, unless it was cancelled
}

// Computed answers [Compute]. Topics are those that members subscribe to, as the plan was made from them; one that the leader knew nothing of
// has no partitions, and is planned for when it does. An error makes the member leave the group.
type Computed struct {
	Generation  int32
	Assignments []protocol.MemberAssignment
	Topics      []TopicCount
	Withheld    bool // the plan needs another round, as it withholds partitions that somebody still owns
	Err         error
}

// Commit asks for offsets to be stored. ID comes back with the answer. An offset that is not above what is stored, or asked for before, is
// answered with success without being sent, as it is overtaken.
type Commit struct {
	ID      uint64
	Offsets []wire.Offset
	Rewind  bool // store the offsets as they are, also where that goes back; later commits are compared with these
}

// Rejoin asks for a rebalance.
type Rejoin struct {
	Reason string
	Cause  Cause // "": [Asked]
}

// Drain asks for the member's partitions to be moved to others before it leaves. [Output.Drained] says when they have. It is refused with
// [ErrSticky] if the member offers Java's sticky, whose user data cannot say it; such a member can only leave.
type Drain struct{}

// Leave gives everything up and ends. A static member says no farewell, so that it finds its partitions again when it is back, unless
// Farewell is set, or it has drained and would find nothing. With Stay nobody does: the group keeps the member until its session is over. Who says
// farewell hands its partitions over first, if it can, unless Prompt is set.
type Leave struct {
	Reason   string
	Farewell bool
	Stay     bool
	Prompt   bool
	Linger   bool // stay in the group until EndLinger, if there is time
}

// Reserve asks for partitions that a lingering member may commit; see
// [Output.Reserved].
type Reserve struct{ Partitions []strategy.TopicPartition }

// EndLinger lets a lingering member leave.
type EndLinger struct{}

// Nudged says that somebody knows of a rebalance: the member looks for it by a heartbeat. It may be untrue and come at any time; those that come
// soon after another share one heartbeat, after a pause.
type Nudged struct{}

// Prepared says that a partition of [Output.Prepare] may move now.
type Prepared struct{ Partition strategy.TopicPartition }

// Tick says that time has passed.
type Tick struct{}

func (Start) input()        {}
func (Subscribe) input()    {}
func (UserData) input()     {}
func (Looked) input()       {}
func (Capacity) input()     {}
func (Labels) input()       {}
func (Metadata) input()     {}
func (Replied) input()      {}
func (Disconnected) input() {}
func (CallbackDone) input() {}
func (Computed) input()     {}
func (Commit) input()       {}
func (Rejoin) input()       {}
func (Drain) input()        {}
func (Leave) input()        {}
func (Reserve) input()      {}
func (EndLinger) input()    {}
func (Nudged) input()       {}
func (Prepared) input()     {}
func (Tick) input()         {}
