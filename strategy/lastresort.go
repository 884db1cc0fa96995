package strategy

import (
	"cmp"
	"container/heap"
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/balance/weighted"
)

// lastResort leaves partitions with their owners, and gives each remaining one
// to the least loaded subscriber. For a valid group it always returns a valid
// assignment, under either protocol.
func lastResort(g *Group, p Protocol) (Assignment, error) {
	t, err := Tabulate(g)
	if err != nil {
		return Assignment{}, err
	}
	owner := slices.Clone(t.Keepers())
	load := make([]int64, len(t.Group.Members))
	for _, o := range owner {
		if o >= 0 {
			load[o]++
		}
	}
	var unassigned []Unassigned
	for n := range t.Group.Topics {
		readers := loadHeap{members: t.Group.Members, load: load, order: slices.Clone(t.Subscribers(n))}
		if len(readers.order) == 0 {
			continue
		}
		heap.Init(&readers)
		for i := t.Base(n); i < t.Base(n+1); i++ {
			if owner[i] >= 0 {
				continue
			}
			if p == ProtocolCooperative && t.Owner(i) != NoOwner { // the owner must revoke the partition first
				name := t.Name(i)
				unassigned = append(unassigned, Unassigned{Topic: name.Topic, Partition: name.Partition, Reason: ReasonWithheld})
				continue
			}
			owner[i] = readers.order[0]
			load[owner[i]]++
			heap.Fix(&readers, 0)
		}
	}
	a := t.Assignment(owner)
	a.Unassigned = unassigned
	return a, nil
}

// constrainedLastResort is the last resort for one group with constraints.
type constrainedLastResort struct {
	within   Constraints
	balances bool // also move partitions that could stay
}

func (constrainedLastResort) Name() string { return lastResortName }

func (r constrainedLastResort) Constraints(context.Context, *Table) (Constraints, error) {
	return r.within, nil
}

// Assign ignores the deadline, which may have passed. The solver's budget
// bounds its work.
func (r constrainedLastResort) Assign(ctx context.Context, g *Group) (Assignment, error) {
	t, err := Tabulate(g)
	if err != nil {
		return Assignment{}, err
	}
	o := weighted.Options{Exact: true}
	if !r.balances {
		o.MaxMoves = -1
	}
	solved, err := weighted.Solve(context.WithoutCancel(ctx), t.problem(r.within), o)
	if err != nil {
		return Assignment{}, err
	}
	return t.AssignmentWithin(solved.Owner, r.within), nil
}

// loadHeap orders members by the load per capacity that they would have with
// one more partition. Draining members come last.
type loadHeap struct {
	members []Member
	load    []int64
	order   []int32
}

func (f *loadHeap) Len() int      { return len(f.order) }
func (f *loadHeap) Swap(i, j int) { f.order[i], f.order[j] = f.order[j], f.order[i] }
func (f *loadHeap) Push(any)      {} // nothing is ever pushed
func (f *loadHeap) Pop() any      { return nil }

func (f *loadHeap) Less(i, j int) bool {
	a, b := f.order[i], f.order[j]
	m, n := &f.members[a], &f.members[b]
	if m.Draining != n.Draining {
		return n.Draining
	}
	full := cmp.Compare((f.load[a]+1)*int64(max(1, n.Share())), (f.load[b]+1)*int64(max(1, m.Share())))
	return cmp.Or(full, cmp.Compare(a, b)) < 0
}
