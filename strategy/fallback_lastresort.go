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
func lastResort(group *Group, protocol Protocol) (Assignment, error) {
	table, err := Tabulate(group)
	if err != nil {
		return Assignment{}, err
	}

	owner := slices.Clone(table.Keepers())
	load := make([]int64, len(table.Group.Members))
	for _, o := range owner {
		if o >= 0 {
			load[o]++
		}
	}

	var unassigned []Unassigned
	for topic := range table.Group.Topics {
		readers := loadHeap{members: table.Group.Members, load: load, order: slices.Clone(table.Subscribers(topic))}
		if len(readers.order) == 0 {
			continue
		}
		heap.Init(&readers)

		for i := table.Base(topic); i < table.Base(topic+1); i++ {
			if owner[i] >= 0 {
				continue
			}

			// A member that unsubscribed, or disputes the partition, must
			// revoke it first.
			if protocol == ProtocolCooperative && table.Owner(i) != NoOwner {
				name := table.Name(i)
				withheld := Unassigned{Topic: name.Topic, Partition: name.Partition, Reason: ReasonWithheld}
				unassigned = append(unassigned, withheld)
				continue
			}

			owner[i] = readers.order[0]
			load[owner[i]]++
			heap.Fix(&readers, 0)
		}
	}

	assignment := table.Assignment(owner)
	assignment.Unassigned = unassigned
	return assignment, nil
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
	table, err := Tabulate(g)
	if err != nil {
		return Assignment{}, err
	}

	options := weighted.Options{Trim: true}
	if !r.balances {
		options.MaxMoves = -1 // allow only forced moves
	}
	solved, err := weighted.Solve(context.WithoutCancel(ctx), table.problem(r.within), options)
	if err != nil {
		return Assignment{}, err
	}
	return table.AssignmentWithin(solved.Owner, r.within), nil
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
	first, second := &f.members[a], &f.members[b]
	if first.Draining != second.Draining {
		return second.Draining
	}

	// Cross-multiplying compares the two ratios without rounding.
	firstLoad := (f.load[a] + 1) * int64(max(1, second.Share()))
	secondLoad := (f.load[b] + 1) * int64(max(1, first.Share()))
	return cmp.Or(cmp.Compare(firstLoad, secondLoad), cmp.Compare(a, b)) < 0
}
