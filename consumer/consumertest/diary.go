package consumertest

import (
	"bytes"
	"io"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/strategy"
)

// A diary collects members' rebalance traces. It is safe for concurrent use.
type diary struct {
	mu      sync.Mutex
	entries []*trace.Rebalance
}

// A page is an io.Writer that adds one member's trace lines to a [diary].
type page struct {
	diary *diary
	also  io.Writer // the application's trace writer; may be nil
}

// Write parses and stores one trace line.
func (p *page) Write(line []byte) (n int, err error) {
	n = len(line)
	if p.also != nil { // write to the application's writer first, so that it has the line when Settle returns
		n, err = p.also.Write(line)
	}
	for r, err := range trace.Read("trace", bytes.NewReader(line)) {
		if err != nil {
			return 0, err
		}
		p.diary.mu.Lock()
		p.diary.entries = append(p.diary.entries, r)
		p.diary.mu.Unlock()
	}
	return n, err
}

// of returns the trace entries for one generation of a group, in arrival order.
func (d *diary) of(group string, generation int32) []*trace.Rebalance {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(d.entries), func(r *trace.Rebalance) bool { return r.Group != group || r.Generation != generation })
}

// last returns the latest trace entry, or nil if there is none.
func (d *diary) last() *trace.Rebalance {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.entries) == 0 {
		return nil
	}
	return d.entries[len(d.entries)-1]
}

// lost returns the partitions reported as lost after the first n entries.
func (d *diary) lost(group string, n int) map[strategy.TopicPartition]bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	lost := map[strategy.TopicPartition]bool{}
	for _, r := range d.entries[n:] {
		if r.Group != group {
			continue
		}
		for p := range callbacks.Each(r.Lost) {
			lost[p] = true
		}
	}
	return lost
}

func (d *diary) len() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.entries)
}
