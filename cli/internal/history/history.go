package history

import (
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A History is what happened to one group.
type History struct {
	Group       string
	Generations []*Generation // in the order in which they came about

	from int // generations before it are known, and not told
}

// A Generation is a snapshot, and what had changed since the one before.
type Generation struct {
	*Snapshot
	// Noted says that only notes tell of the generation: its members are not known, but for those that notes name.
	Noted bool
	// Count is how many members it has, -1 if that is not known.
	Count int

	Cause   Cause
	Reason  string // as the broker or a member gave it, "" if neither is known
	Joined  []Arrival
	Gone    []Departure
	Changed []Modification
	Grown   []Growth
	// Missing is how many generations there were since the one before of which nothing is known: they were compacted away, or members came or went
	// before anything was assigned in them.
	Missing int
	// Anew says that generations count from the beginning again: the group was deleted and made anew.
	Anew bool
	// Back is how much earlier than the one before it this generation is: another broker's clock.
	Back time.Duration

	Voluntary int // partitions that moved although their owner was still there and reads the topic
	Forced    int // partitions of members that are gone, or do not read the topic any more
	Placed    int // partitions that nobody had
	Withheld  int // partitions of topics that members read which nobody has
	Idle      int // members without a partition

	// Metrics measures the assignment against what members had in the generation before. Of a cooperative group's rounds, the first one has the
	// voluntary moves, as it takes partitions away. Measured is false where there is nothing to measure.
	Metrics  strategy.Metrics
	Measured bool
}

// A Cause is why a generation came about, as far as the group itself shows it.
type Cause string

// The causes, the first that holds.
const (
	Deleted       Cause = "deleted"       // the group, or what its coordinator kept of it
	Made          Cause = "made"          // the group, without members
	Emptied       Cause = "emptied"       // the last member went
	First         Cause = "first"         // that is known
	Membership    Cause = "members"       // came, went, or came back
	Subscriptions Cause = "subscriptions" // or what else members say of themselves
	Switched      Cause = "assignor"      // the group took another one
	Grew          Cause = "topics"        // got partitions
	Round         Cause = "round"         // that a cooperative group needs after one that withheld partitions
	Unknown       Cause = "unknown"       // nothing visible has changed: a member asked for it, or metadata did
)

// An Arrival is a member that was not there before.
type Arrival struct {
	*Member
	// Returned says that it was there before: a static member by its instance id, another one by its client id and host, with an id of its own.
	Returned bool
	// Instead is the id that a static member had until now, if it came back without having been missed.
	Instead string
}

// A Departure is a member that is not there any more.
type Departure struct {
	*Member
	Exit
}

// An Exit is how a member went.
type Exit struct {
	How How
	Why string // in the broker's or the member's words
}

// How a member went.
type How string

// The ways there are. Records of groups do not tell them apart; logs of brokers do.
const (
	Left    How = "left" // it said so
	Lost    How = "lost" // nothing was heard of it in time
	NotTold How = ""     // not known
)

// A Modification is a member that says something else about itself.
type Modification struct {
	*Member
	What string
}

// A Growth is a topic with more partitions than were seen before.
type Growth struct {
	Topic    string
	From, To int32
}

// A Note is what something beside the group's records tells of a generation.
type Note struct {
	Generation int32
	Protocol   Protocol
	Time       time.Time
	Reason     string
	Assignor   string
	Leader     string
	Count      int // of members, -1 if it is not known
	Joined     []string
	Exits      map[string]Exit // by ids of members
	// Held says that the generation came about; else there is only the beginning of it.
	Held bool
	// Logged says that a broker tells of it, which does so once; of members each does.
	Logged bool
}

// A Move is a partition that another member has than before.
type Move struct {
	strategy.TopicPartition
	From, To string // ids of members
	Forced   bool   // its owner was gone, or did not read the topic any more
}
