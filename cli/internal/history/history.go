package history

import (
	"time"

	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/strategy"
)

// A History lists the past generations of one group.
type History struct {
	Group       string
	Generations []*Generation // oldest first

	from int // index of the first generation that Keep selected
}

// A Generation is a snapshot of the group, with the changes since the previous
// snapshot.
type Generation struct {
	*Snapshot
	// Noted means that the generation is known only from a [Note], without a
	// snapshot. Only the members that the note names are known.
	Noted bool
	// Count is the number of members, or -1 if unknown.
	Count int

	Cause   Cause
	Reason  string // the rebalance reason from the broker or a member; "" if unknown
	Joined  []Arrival
	Gone    []Departure
	Changed []Modification
	Grown   []Growth
	// Missing counts the unknown generations just before this one. They were
	// compacted away, or ended before they had an assignment.
	Missing int
	// Recreated means that the group was recreated, so generation numbers
	// restarted.
	Recreated bool
	// Back is how far the timestamp went backwards since the previous
	// generation. Clock skew between brokers causes this.
	Back time.Duration

	Voluntary int // partitions that moved although their owner was still subscribed
	Forced    int // partitions that moved because their owner left or unsubscribed
	Placed    int // previously unowned partitions that got an owner
	Withheld  int // partitions of subscribed topics that have no owner
	Idle      int // members without a partition

	// Metrics compares the assignment with the previous assignment. It is valid
	// only if Measured is set. If a cooperative rebalance takes a partition
	// from a subscribed owner, the move counts in the first round, which
	// revokes the partition.
	Metrics  strategy.Metrics
	Measured bool
}

// Judged reports whether Metrics.Excess counts moves that the generation's
// strategy could have avoided.
func (g *Generation) Judged() bool {
	return g.Measured && !g.Metrics.Bound && judge.ByCounts(g.Assignor)
}

// A Cause is the reason for a generation, as inferred from the group's state.
type Cause string

// The causes, in order of precedence.
const (
	Deleted       Cause = "deleted"       // the group or its metadata was deleted
	Made          Cause = "made"          // the group was created without members
	Emptied       Cause = "emptied"       // the last member left
	First         Cause = "first"         // the earliest known generation
	Membership    Cause = "members"       // members joined, left or returned
	Subscriptions Cause = "subscriptions" // subscriptions or other member metadata changed
	Switched      Cause = "assignor"      // the group chose another assignor
	Grew          Cause = "topics"        // a topic's partition count changed
	Policy        Cause = "policy"        // the leader joined with another version of its rules file or plugin
	Round         Cause = "round"         // the follow-up round of a cooperative rebalance
	Unknown       Cause = "unknown"       // no visible change; a member may have requested the rebalance
)

// An Arrival is a member that joined since the previous generation.
type Arrival struct {
	*Member
	// Returned means that the member was in the group earlier. Static members
	// are recognised by instance id, and others by client id and host.
	Returned bool
	// PreviousID holds the previous id of a static member that restarted
	// within its session timeout.
	PreviousID string
}

// A Departure is a member that left or was removed since the previous
// generation.
type Departure struct {
	*Member
	Exit
}

// An Exit describes how and why a member left.
type Exit struct {
	How How
	Why string // the reason, as the broker or the member reported it
}

// How distinguishes a clean departure from a timeout.
type How string

// Kinds of departure. Broker logs distinguish them, but group records do not.
const (
	Left    How = "left" // the member asked to leave
	Lost    How = "lost" // the member timed out
	NotTold How = ""     // not known
)

// A Modification is a change in a member's metadata.
type Modification struct {
	*Member
	What string
	// OnlyPolicy means that nothing but the policy's version has changed. That
	// starts no rebalance, except in the leader.
	OnlyPolicy bool
}

// A Growth is a change in a topic's partition count. The count can also fall,
// if the topic was recreated.
type Growth struct {
	Topic    string
	From, To int32
}

// A Note holds facts about a generation from a broker log or a trace.
type Note struct {
	Generation int32
	Protocol   Protocol
	Time       time.Time
	Reason     string
	Assignor   string
	Leader     string
	Count      int // number of members, or -1 if unknown
	Joined     []string
	Exits      map[string]Exit // by member id
	// Held is true if the rebalance completed, and false if only its start is
	// known.
	Held bool
	// Logged means that the note comes from a broker log. A broker reports each
	// generation once, whereas every member's trace repeats it.
	Logged bool
}

// A Move is a partition that changed owner.
type Move struct {
	strategy.TopicPartition
	From, To string // ids of members
	Forced   bool   // the old owner left or unsubscribed
}
