// Package wire defines the requests and responses of Kafka's group protocols
// as plain values, without their encoding. The state machines in
// packages membership and coordinator exchange these values, and the event loop
// converts them to a client library's messages. A value must not be modified
// after it is sent.
package wire

import (
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// A Request is one of the types below that have a request method.
type Request interface{ request() }

// A Reply is one of the types below that have a reply method.
type Reply interface{ reply() }

// FindCoordinator asks any broker which node coordinates the group.
type FindCoordinator struct{ Group string }

// Join is the JoinGroup request. The coordinator responds when the join phase
// ends.
type Join struct {
	Group      string
	MemberID   string // empty in the first request
	InstanceID string // set for a static member
	ClientID   string
	Session    time.Duration
	Rebalance  time.Duration
	Offers     []Offer // in order of preference
	Reason     string
}

// An Offer is an assignor that a member supports, with the member's metadata
// for it.
type Offer struct {
	Name     string
	Metadata []byte // a [protocol.Subscription]
}

// Sync is the SyncGroup request. The leader's request carries all assignments.
// The coordinator responds to each member once the leader's request has
// arrived.
type Sync struct {
	Group, MemberID, InstanceID string
	Generation                  int32
	Protocol                    string // the chosen assignor, from the JoinGroup response
	Assignments                 []protocol.MemberAssignment
}

// Heartbeat keeps a member's session alive.
type Heartbeat struct {
	Group, MemberID, InstanceID string
	Generation                  int32
}

// Leave takes a member out of the group. A static member may leave MemberID
// empty.
type Leave struct {
	Group, MemberID, InstanceID string
	Reason                      string
}

// Commit stores offsets.
type Commit struct {
	Group, MemberID, InstanceID string
	Generation                  int32
	Offsets                     []Offset
}

// An Offset is the position of a group in one partition: the next record to
// process.
type Offset struct {
	strategy.TopicPartition
	Offset      int64
	LeaderEpoch int32 // leader epoch of the previous record; -1 if unknown
	Metadata    string
	TopicID     [16]byte // id of the topic that was read; zero if unknown
}

// Fetch asks for stored offsets.
type Fetch struct {
	Group      string
	Partitions []strategy.TopicPartition
}

func (FindCoordinator) request() {}
func (Join) request()            {}
func (Sync) request()            {}
func (Heartbeat) request()       {}
func (Leave) request()           {}
func (Commit) request()          {}
func (Fetch) request()           {}

// FindCoordinatorReply answers [FindCoordinator].
type FindCoordinatorReply struct {
	Code Code
	Node int32
}

// JoinReply is the response to [Join]. Members is set only for the leader, and
// only if the leader must compute an assignment.
type JoinReply struct {
	Code       Code
	MemberID   string
	Generation int32
	Protocol   string
	Leader     string
	Members    []protocol.JoinMember
}

// SyncReply answers [Sync].
type SyncReply struct {
	Code       Code
	Assignment []byte // a [protocol.Assignment]
}

// HeartbeatReply answers [Heartbeat].
type HeartbeatReply struct{ Code Code }

// LeaveReply answers [Leave].
type LeaveReply struct{ Code Code }

// CommitReply answers [Commit]: a code for each of its offsets, in their order.
type CommitReply struct{ Codes []Code }

// FetchReply answers [Fetch] with the committed offsets that exist, in request
// order.
type FetchReply struct {
	Code    Code
	Offsets []Offset
}

func (FindCoordinatorReply) reply() {}
func (JoinReply) reply()            {}
func (SyncReply) reply()            {}
func (HeartbeatReply) reply()       {}
func (LeaveReply) reply()           {}
func (CommitReply) reply()          {}
func (FetchReply) reply()           {}

// CommitOptions say how a member treats offsets that it is asked to commit. The
// fields are those of membership.Commit.
type CommitOptions struct {
	Rewind, Explicit bool
	Renewals         int
}
