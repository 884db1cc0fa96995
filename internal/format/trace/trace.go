// Package trace reads and writes rebalance traces. A trace is a versioned JSON
// file with one object per line. docs/history.md describes its fields.
//
// Each member writes one line per generation that it joins. The leader's line
// also holds the assignor's input and result in the format of package
// groupjson, so the assignment can be replayed. Labels are recorded, but user
// data is not. Lines with a group can also be built from a broker's stored
// group metadata.
//
// Package replay combines the lines into a group's history.
package trace

import (
	"errors"
	"slices"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// Version is that of the lines that are written. Readers take it, and lines that name none, and pass over fields that they do not know. It
// goes up when a reader that does not know of a change would take a line for something else than it is.
const Version = 1

// Sources of lines that no member has written: what a broker has stored or logged of a rebalance. Times within it are not known then, nor
// are callbacks.
const (
	SourceRecords = "records" // of the topic __consumer_offsets
	SourceLog     = "log"     // of a broker
)

// ProtocolConsumer marks the lines of a group whose broker assigns (KIP-848). Such
// a group has no leader, and a member may write several lines for one epoch.
const ProtocolConsumer = "consumer"

// kind is of lines about rebalances.
const kind = "rebalance"

// A Rebalance is a line: what one member saw of one rebalance.
type Rebalance struct {
	Version int    `json:"v"` // set by Writer
	Kind    string `json:"kind"`
	Source  string `json:"source,omitempty"` // "" is the member's consumer

	Time       time.Time `json:"time"` // of its beginning
	Group      string    `json:"group"`
	Generation int32     `json:"generation"`
	Assignor   string    `json:"assignor"`           // the name on the wire
	Mode       string    `json:"mode,omitempty"`     // eager or cooperative, "" if it is not known
	Protocol   string    `json:"protocol,omitempty"` // [ProtocolConsumer], or "" for classic or unknown
	Reason     string    `json:"reason"`             // as far as the member knew
	Member     string    `json:"member"`             // who wrote the line, "" if no member did
	Instance   string    `json:"instance,omitempty"`
	Leader     bool      `json:"leader"`              // the member's assignor decided
	LeaderID   string    `json:"leader_id,omitempty"` // whose did, "" if it is not known

	JoinedMS float64 `json:"joined_ms,omitempty"` // until the assignment was received; 0 if it is not known
	TookMS   float64 `json:"took_ms,omitempty"`   // until the callbacks had returned, likewise

	Assigned  Partitions `json:"assigned"`
	Added     Partitions `json:"added"`
	Removed   Partitions `json:"removed"` // revoked and lost
	Kept      Partitions `json:"kept"`    // set by Writer: assigned and not added
	Lost      Partitions `json:"lost"`    // set by Writer: those of the callbacks of that name
	Callbacks []Callback `json:"callbacks,omitempty"`

	// Of the leader and of other sources only.
	Spec     string    `json:"strategy,omitempty"` // what decided, as it was specified, or its name; "" if the name on the wire says it
	AssignMS float64   `json:"assign_ms,omitempty"`
	Failures []Failure `json:"failures,omitempty"`

	// Asked is the group as the leader's assignor was asked, without user data; nil in a line of another member. Answer is what
	// it said; nil if it failed.
	Asked  *strategy.Group      `json:"-"`
	Answer *strategy.Assignment `json:"-"`
}

// A Callback is one call of the application.
type Callback struct {
	Callback   string     `json:"callback"` // assign, revoke, lost
	Partitions Partitions `json:"partitions"`
	MS         float64    `json:"ms"`
	Error      string     `json:"error,omitempty"`
}

// A Failure is an assignor whose answer was not used, see [strategy.Failure].
type Failure struct {
	Assignor string `json:"assignor"`
	Cause    string `json:"cause"`
	Error    string `json:"error,omitempty"`
}

// Milliseconds is a time as lines have it.
func Milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// SetPlan records what the leader's assignor was asked and what it answered, which must not change until the line is written.
func (r *Rebalance) SetPlan(g *strategy.Group, a *strategy.Assignment, took time.Duration) {
	r.Asked, r.Answer, r.AssignMS = g, a, Milliseconds(took)
}

// ErrNotLeader is of a line that does not have the group, as another member's assignor was asked.
var ErrNotLeader = errors.New("only the leader's trace line contains the group")

// Strategy returns the group as it was when the leader's assignor was asked, or [ErrNotLeader].
func (r *Rebalance) Strategy() (*strategy.Group, error) {
	if r.Asked == nil {
		return nil, ErrNotLeader
	}
	return r.Asked, nil
}

// kept returns what is assigned and has not been added.
func (r *Rebalance) kept() Partitions {
	type partition = strategy.TopicPartition
	added := map[partition]bool{}
	for _, tp := range r.Added {
		for _, p := range tp.Partitions {
			added[partition{Topic: tp.Topic, Partition: p}] = true
		}
	}
	var kept Partitions
	for _, tp := range r.Assigned {
		numbers := slices.DeleteFunc(slices.Clone(tp.Partitions), func(p int32) bool { return added[partition{Topic: tp.Topic, Partition: p}] })
		if len(numbers) > 0 {
			kept = append(kept, strategy.TopicPartitions{Topic: tp.Topic, Partitions: numbers})
		}
	}
	return kept
}

// lost returns what callbacks were told is lost.
func (r *Rebalance) lost() Partitions {
	var lost Partitions
	for i := range r.Callbacks {
		if c := &r.Callbacks[i]; c.Callback == "lost" {
			lost = append(lost, c.Partitions...)
		}
	}
	return lost
}
