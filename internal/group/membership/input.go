package membership

import (
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// Time is monotonic time since an origin that the event loop chooses.
type Time = time.Duration

// An Input is an event for Step. This file defines all input types.
type Input interface{ input() }

// Start makes the member join the group. Subscribe and Metadata inputs may
// precede it.
type Start struct{}

// Subscribe sets the topics to read. With no topics, the member stays in the
// group without partitions. The UserData field, unless nil, replaces each
// assignor's user data. After a changed subscription, the event loop must send
// a [UserData] input.
type Subscribe struct {
	Topics   []string
	UserData map[string][]byte
	// Gone lists topics that left the subscription because they were deleted.
	// Their partitions appear in [Callback.Gone].
	Gone []string
	// Denied lists the entries of Topics that the user may not describe.
	Denied []string
	// Matched lists the entries of Topics that only a pattern selects.
	Matched []string
	// Created lists the entries of Matched that were created while the member
	// was subscribed to the pattern.
	Created []string
	// Regex is the pattern in a form that a broker can evaluate, or "".
	Regex string
	// Baselines go to the leader in the next join, if not nil. Topics must then
	// be sorted. A change starts no rebalance.
	Baselines *protocol.Baselines
	// Unstarted lists the topics with partitions that have no offset, sorted. A
	// new [ConsumerMachine] defers subscribing to them.
	Unstarted []Unstarted
	// Known, unless nil, updates the topic metadata like a [Metadata] input.
	// One rebalance covers both changes.
	Known []TopicCount
}

// PatternRefreshed reports that the metadata refresh requested by
// [Output.RefreshPattern] has finished or failed. Send the new metadata before
// this input.
type PatternRefreshed struct{}

// Capacity sets [Config.Capacity]. A value of 0 starts draining the member, as
// [Drain] does, and any other value stops the draining. A value that cannot be
// encoded is refused with [ErrSticky] or [protocol.ErrLimit].
type Capacity struct{ To int32 }

// Labels sets [Config.Labels]. Labels that cannot be encoded are refused with
// the same errors as a [Capacity].
type Labels struct{ To map[string]string }

// UserData sets the user data for the next join, by assignor name. It does not
// start a rebalance. See [Config.UserData] for when to send this input.
type UserData struct {
	ByName   map[string][]byte // lacks the assignors that have failed; nil if a hook hangs
	Changing bool              // an assignor's data can change between assignments
	Uptime   []string          // names of the assignors whose user data must include the member's start time
}

// OutdatedUserData is the result of a request that a later one has replaced. A
// join still waits for the later result, and sends this one if that fails.
type OutdatedUserData struct{ ByName map[string][]byte }

// Metadata lists the subscribed topics and, on the leader, all topics of the
// group's assignment. A changed partition count starts a rebalance. If a topic
// was recreated, its partitions get a Lost and then an Assign callback, without
// a rebalance.
type Metadata struct{ Topics []TopicCount }

// A TopicCount holds the name and partition count of an existing topic.
type TopicCount struct {
	Topic      string
	Partitions int32
	ID         [16]byte // topic id; if it is zero, recreation goes undetected
}

// Replied carries the response to a request. Responses to abandoned requests
// are ignored.
type Replied struct {
	ID   uint64
	Body wire.Reply
}

// Disconnected reports that a connection broke or could not be opened.
type Disconnected struct{ Lane Lane }

// CallbackDone reports that a callback has returned.
type CallbackDone struct {
	ID uint64
	// Err is the callback's error. A failed Assign callback makes the member
	// leave the group, unless the callback was cancelled.
	Err error
}

// Computed is the result of [Compute]. Topics is the metadata that the assignor
// used, with 0 partitions for an unknown topic. An error makes the member leave
// the group.
type Computed struct {
	Generation  int32
	Reissue     int
	Assignments []protocol.MemberAssignment
	Topics      []TopicCount
	Withheld    bool // some partitions must be revoked before they move, so another rebalance must follow
	Err         error
}

// Commit requests an offset commit. Its [Answer] has the same ID. An offset
// that does not exceed the committed offset succeeds without a request. If
// several offsets are queued for a partition, only the highest is sent.
type Commit struct {
	ID      uint64
	Offsets []wire.Offset
	Rewind  bool // store the offsets even if they are lower than the stored ones
	// Explicit marks the application's own commit. It is also stored if only
	// its metadata is new, and [Output.Ignored] reports an offset that is too
	// low.
	Explicit bool
	// Starts marks start offsets. Any other commit of the member takes their
	// place, even one of a lower offset, and they are never sent again.
	Starts bool
	// Renewals is how many of the last Offsets are stored already. The member
	// sends them again, or its own last commit in their place. Any other commit
	// replaces them, and they fail after [RenewalPatience].
	Renewals int
}

// Rejoin asks for a rebalance.
type Rejoin struct {
	Reason string
	Cause  rejoin.Cause // defaults to [rejoin.Asked]
}

// InheritanceRefused starts a rebalance, unless one has replaced the assignment
// that was [Assigned.Inherited].
type InheritanceRefused struct{}

// Drain moves the member's partitions to other members. [Output.Drained]
// reports completion. Drain is refused with [ErrSticky] if an assignor's user
// data format cannot carry the draining flag.
type Drain struct{}

// Leave revokes all partitions and shuts the machine down.
//
// A dynamic or draining member sends LeaveGroup. A static member does so only
// if AlwaysLeave is set, and otherwise keeps its assignment for a restart. If
// Stay is set, no member sends LeaveGroup. Before LeaveGroup, the member tries
// to hand its partitions over, unless Prompt is set.
type Leave struct {
	Reason      string
	AlwaysLeave bool
	Stay        bool
	Prompt      bool
	Linger      bool // stay in the group until an [EndLinger] input or the shutdown deadline
}

// Reserve asks for the right to commit these partitions during a shutdown with
// [Leave.Linger]. The result is in [Output.Reserved].
type Reserve struct{ Partitions []strategy.TopicPartition }

// EndLinger ends the wait that [Leave.Linger] requested, so that the member
// leaves.
type EndLinger struct{}

// StopWaiting makes the member wait for no partner in a rolling deploy.
type StopWaiting struct{}

// Health sets [protocol.Rollout.Health] for later joins. A failing member
// starts a rebalance if the group has an older revision, unless it has ever
// passed.
type Health struct {
	Is     protocol.Health
	Proven bool // see [protocol.Rollout.Proven]
	Passed bool // the member has handled a record, or is proven and retries no failure
}

// CutOff reports that no broker can be reached. If that has ended a hand-over,
// the member fails its commits and ends without leaving the group. Otherwise it
// keeps trying.
type CutOff struct{}

// Nudged reports another member's hint that a rebalance has begun. The hint may
// be false, so the member checks with a rate-limited heartbeat.
type Nudged struct{}

// Prepared reports that the application is ready for a partition listed in
// [Output.Prepare].
type Prepared struct{ Partition strategy.TopicPartition }

// Abandon ends the membership with an error, because the cluster is gone. The
// member sends no further request, and its partitions are lost.
type Abandon struct{ Err error }

// Tick is the input to use when only the time has changed.
type Tick struct{}

func (Start) input()              {}
func (Subscribe) input()          {}
func (UserData) input()           {}
func (OutdatedUserData) input()   {}
func (PatternRefreshed) input()   {}
func (Capacity) input()           {}
func (Labels) input()             {}
func (Metadata) input()           {}
func (Replied) input()            {}
func (Disconnected) input()       {}
func (CallbackDone) input()       {}
func (Computed) input()           {}
func (Commit) input()             {}
func (Rejoin) input()             {}
func (Drain) input()              {}
func (InheritanceRefused) input() {}
func (Leave) input()              {}
func (Reserve) input()            {}
func (EndLinger) input()          {}
func (StopWaiting) input()        {}
func (Health) input()             {}
func (CutOff) input()             {}
func (Nudged) input()             {}
func (Prepared) input()           {}
func (Abandon) input()            {}
func (Tick) input()               {}
