// Package trace reads and writes rebalance traces. A trace is a versioned JSON
// file with one object per line. docs/reference/formats.md describes its
// fields.
//
// Each member writes one line per generation that it joins. The leader's line
// also holds the assignor's input and result in the format of package
// groupjson, so the assignment can be replayed. Labels are recorded, but user
// data is not. A line like the leader's can also be built from the group
// metadata that a broker stores.
//
// Package replay combines the lines into a group's history.
package trace

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/format/groupjson"
	"github.com/assignkit/assignkit/internal/group/deploy"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// Version is the format version that Writer writes. Read also accepts lines
// without a version, and ignores unknown fields. Increase Version if an older
// reader would misinterpret a change.
const Version = 1

// These are the values of Rebalance.Source for lines that are built from a
// broker's data. Such lines have no durations or callbacks.
const (
	SourceRecords = "records" // the topic __consumer_offsets
	SourceLog     = "log"     // a broker's log
)

// ProtocolConsumer marks the lines of a KIP-848 group, in which the broker
// assigns the partitions. Such a group has no leader, and a member may write
// several lines for one epoch.
const ProtocolConsumer = "consumer"

// kind is the value of Rebalance.Kind.
const kind = "rebalance"

// A Rebalance is one trace line: one member's view of one rebalance.
type Rebalance struct {
	Version int    `json:"v"` // set by Writer
	Kind    string `json:"kind"`
	Source  string `json:"source,omitempty"` // "" if a member wrote the line

	Time       time.Time `json:"time"` // start of the rebalance
	Group      string    `json:"group"`
	Generation int32     `json:"generation"`
	Assignor   string    `json:"assignor"`           // protocol name sent to the coordinator
	Mode       string    `json:"mode,omitempty"`     // eager or cooperative, "" if it is not known
	Protocol   string    `json:"protocol,omitempty"` // [ProtocolConsumer], or "" for classic or unknown
	Reason     string    `json:"reason"`             // the cause, as far as the member knew
	Member     string    `json:"member"`             // id of the member that wrote the line; "" if Source is set
	Instance   string    `json:"instance,omitempty"`
	Leader     bool      `json:"leader"`              // this member ran the assignor
	LeaderID   string    `json:"leader_id,omitempty"` // "" if unknown

	JoinedMS float64 `json:"joined_ms,omitempty"` // time until the assignment was received; 0 if unknown
	TookMS   float64 `json:"took_ms,omitempty"`   // time until the callbacks returned; 0 if unknown

	Assigned  Partitions `json:"assigned"`
	Added     Partitions `json:"added"`
	Removed   Partitions `json:"removed"` // partitions that were revoked or lost
	Kept      Partitions `json:"kept"`    // partitions in Assigned but not in Added; set by Writer
	Lost      Partitions `json:"lost"`    // set by Writer from the "lost" callbacks
	Callbacks []Callback `json:"callbacks,omitempty"`

	// The remaining fields are set only in the leader's line, and in lines
	// built from a broker's data.
	Spec     string    `json:"strategy,omitempty"` // the assignor's specification or name; "" if same as Assignor
	AssignMS float64   `json:"assign_ms,omitempty"`
	Failures []Failure `json:"failures,omitempty"`
	// Deploy says who waits for whom. In Asked, a new member that waits is
	// draining, and a stopping member that waits may not be.
	Deploy deploy.Roles `json:"deploy,omitempty"`

	// Asked is the assignor's input, without user data, or nil in a follower's
	// line. Answer is the assignor's result, or nil if the assignor failed.
	Asked  *strategy.Group      `json:"-"`
	Answer *strategy.Assignment `json:"-"`
}

// A Callback records one call of an application's rebalance callback.
type Callback struct {
	Callback   string     `json:"callback"` // assign, revoke, lost
	Partitions Partitions `json:"partitions"`
	MS         float64    `json:"ms"`
	Error      string     `json:"error,omitempty"`
}

// A Failure records an assignor whose result was not used; see
// [strategy.Failure].
type Failure struct {
	Assignor string `json:"assignor"`
	Cause    string `json:"cause"`
	Error    string `json:"error,omitempty"`
}

// Milliseconds converts a duration to the unit used in traces.
func Milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// SetPlan records the assignor's input and result. Neither may be modified
// until the line is written.
func (r *Rebalance) SetPlan(g *strategy.Group, a *strategy.Assignment, took time.Duration) {
	r.Asked = g
	r.Answer = a
	r.AssignMS = Milliseconds(took)
}

// kept returns the partitions in Assigned that are not in Added.
func (r *Rebalance) kept() Partitions {
	added := map[strategy.TopicPartition]bool{}
	for _, p := range partitionlist.Flatten(r.Added) {
		added[p] = true
	}
	var kept Partitions
	for _, tp := range r.Assigned {
		numbers := slices.DeleteFunc(slices.Clone(tp.Partitions), func(p int32) bool {
			return added[strategy.TopicPartition{Topic: tp.Topic, Partition: p}]
		})
		if len(numbers) > 0 {
			kept = append(kept, strategy.TopicPartitions{Topic: tp.Topic, Partitions: numbers})
		}
	}
	return kept
}

// lost returns the partitions passed to "lost" callbacks.
func (r *Rebalance) lost() Partitions {
	var lost Partitions
	for i := range r.Callbacks {
		if c := &r.Callbacks[i]; c.Callback == "lost" {
			lost = append(lost, c.Partitions...)
		}
	}
	return lost
}

// A Writer writes lines. It is safe for concurrent use.
type Writer struct {
	mu  sync.Mutex
	out io.Writer
}

// NewWriter returns a Writer that writes each line to out in a single call.
// Several processes can therefore share a file opened with O_APPEND.
func NewWriter(out io.Writer) *Writer { return &Writer{out: out} }

// Write sets r's Version, Kind, Kept and Lost, and writes r as one line. It
// does not retain r. It fails if out fails or if r cannot be encoded, as with a
// time after the year 9999.
func (w *Writer) Write(r *Rebalance) error {
	r.Version = Version
	r.Kind = kind
	r.Kept = r.kept()
	r.Lost = r.lost()
	text, err := encode(r)
	if err != nil {
		return fmt.Errorf("trace: generation %d of group %q: %w", r.Generation, r.Group, err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, err := w.out.Write(append(text, '\n')); err != nil {
		return fmt.Errorf("trace: generation %d of group %q: %w", r.Generation, r.Group, err)
	}
	return nil
}

// encode appends the group and the assignment to the other fields. As a
// json.RawMessage, they would be parsed again.
func encode(r *Rebalance) ([]byte, error) {
	text, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}

	text = text[:len(text)-len("}")]
	if r.Asked != nil {
		text = groupjson.AppendGroup(append(text, `,"asked":`...), r.Asked)
	}
	if r.Answer != nil {
		text = groupjson.AppendAnswer(append(text, `,"answer":`...), r.Answer)
	}
	return append(text, '}'), nil
}

// Partitions lists partition numbers by topic.
type Partitions []strategy.TopicPartitions

// MarshalJSON writes a JSON object that maps topics to partition numbers, in
// sorted order.
func (p Partitions) MarshalJSON() ([]byte, error) { return groupjson.AppendPartitions(nil, p), nil }
