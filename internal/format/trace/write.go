package trace

import (
	"encoding/json"
	"fmt"
	"io"
	"sync"

	"github.com/assignkit/assignkit/internal/format/groupjson"
	"github.com/assignkit/assignkit/strategy"
)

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
