package replay

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// maxMembers limits the member count, summed over all generations of a trace.
const maxMembers = 4_000_000

// Generations holds the trace lines of one group's leaders, sorted by
// generation and without duplicates. File order is unreliable, because a leader
// writes only after its callbacks return. Timestamps are unreliable too,
// because clocks differ.
type Generations struct {
	list []*trace.Rebalance
	// first is the index in list at which the group was last created. A
	// recreated group restarts at generation 1.
	first int

	members, partitions int64
}

// sameLife is the tolerated clock skew between trace lines. Suppose that a line
// has a lower generation than the last line, but a later timestamp. If the time
// difference exceeds sameLife, the group is assumed to have been recreated.
const sameLife = time.Hour

// List returns the trace lines. Each line has the leader's id, the time, the
// group and the assignment.
func (g *Generations) List() []*trace.Rebalance { return g.list }

// Add inserts a trace line from a group leader, in generation order. If the
// lines exceed a size limit, it returns a [*SizeError] that names the file.
func (g *Generations) Add(file string, r *trace.Rebalance) error {
	at, known := slices.BinarySearchFunc(g.list[g.first:], r.Generation, func(r *trace.Rebalance, n int32) int { return int(r.Generation) - int(n) })
	at += g.first
	switch n := len(g.list); {
	case known && g.list[at].Source != r.Source: // if two sources have a generation, the first wins
		return nil
	case known && g.list[at].Time.Equal(r.Time) && g.list[at].Member == r.Member:
		return nil
	case known, n > g.first && at == g.first && !r.Time.Before(g.list[at].Time), at < n && r.Time.Sub(g.list[n-1].Time) > sameLife:
		g.first, at = n, n
	}
	g.partitions += int64(partitionlist.Total(r.Asked.Topics))
	if g.partitions > simulation.MaxSize {
		return &SizeError{File: file, Group: r.Group, Generation: r.Generation, What: "partitions", Most: simulation.MaxSize}
	}
	g.members += int64(len(r.Asked.Members))
	if g.members > maxMembers {
		return &SizeError{File: file, Group: r.Group, Generation: r.Generation, What: "members", Most: maxMembers}
	}
	kept := &trace.Rebalance{
		Source: r.Source, Time: r.Time, Group: r.Group, Generation: r.Generation, Assignor: r.Assignor, Member: r.Member, Asked: r.Asked, Answer: r.Answer,
		Deploy: r.Deploy,
	}
	if at > g.first {
		share(kept.Asked, g.list[at-1])
	}
	shareKept(kept)
	g.list = slices.Insert(g.list, at, kept)
	return nil
}

// begin drops the initial generations in which the group had no topics.
func (g *Generations) begin() {
	from := slices.IndexFunc(g.list, func(r *trace.Rebalance) bool { return len(r.Asked.Topics) > 0 })
	if from > 0 {
		g.list = g.list[from:]
	}
}

// share saves memory by reusing the unchanged parts of the previous generation.
func share(g *strategy.Group, before *trace.Rebalance) {
	if reflect.DeepEqual(g.Topics, before.Asked.Topics) {
		g.Topics = before.Asked.Topics
	}
	was := make(map[string]*strategy.Member, len(before.Asked.Members))
	for i := range before.Asked.Members {
		was[before.Asked.Members[i].ID] = &before.Asked.Members[i]
	}
	for i := range g.Members {
		m := &g.Members[i]
		old := was[m.ID]
		if old == nil {
			continue
		}
		m.ID = old.ID
		if slices.Equal(m.Topics, old.Topics) && (m.Topics == nil) == (old.Topics == nil) {
			m.Topics = old.Topics
		}
		if len(m.Labels) > 0 && maps.Equal(m.Labels, old.Labels) {
			m.Labels = old.Labels
		}
		if before.Answer == nil {
			continue
		}
		if list := before.Answer.Members[m.ID]; len(list) > 0 && partitionlist.Equal(m.Owned, list) {
			m.Owned = list
		}
	}
}

// shareKept saves memory by reusing the lists of the members whose assignment
// is what they own.
func shareKept(r *trace.Rebalance) {
	if r.Answer == nil {
		return
	}
	for i := range r.Asked.Members {
		m := &r.Asked.Members[i]
		if len(m.Owned) > 0 && partitionlist.Equal(m.Owned, r.Answer.Members[m.ID]) {
			r.Answer.Members[m.ID] = m.Owned
		}
	}
}
