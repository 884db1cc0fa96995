// Package solverinput converts a group to the numeric input of the solvers in
// internal/balance. Each assignor adds its own rules and calls the solver.
package solverinput

import (
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
	"github.com/assignkit/assignkit/strategy"
)

// Of returns the solver input for a table. It shares slices with the table, so
// callers must not modify them.
func Of(t *strategy.Table) *balance.Problem {
	problem := &balance.Problem{Partitions: t.Sizes(), Members: len(t.Group.Members), Capacity: t.Shares()}
	// If no member claims a partition, solvers can ignore owners.
	if slices.ContainsFunc(t.Group.Members, func(m strategy.Member) bool { return len(m.Owned) > 0 }) {
		problem.Owner = t.Keepers()
	}
	problem.Start, problem.Subscribers = t.Subscriptions()
	problem.MemberRack, problem.RackStart, problem.PartitionRacks = racks(t.Group, t.Len())
	return problem
}

// OfRacks is like [Of]. If leaders is true, only the leader's rack counts as
// local to a partition. See [ByLeader].
func OfRacks(t *strategy.Table, leaders bool) *balance.Problem {
	p := Of(t)
	if leaders {
		p.MemberRack, p.RackStart, p.PartitionRacks = racks(ByLeader(t.Group), t.Len())
	}
	return p
}

// racks converts the racks of members and partitions to integers. It returns
// nil if no member or no partition has a rack. Racks matter even if no member
// is in any partition's rack, because a member without a rack is local to every
// partition.
func racks(group *strategy.Group, total int) (members, start, partitions []int32) {
	if !slices.ContainsFunc(group.Topics, func(t strategy.Topic) bool { return len(t.Racks) > 0 }) {
		return nil, nil, nil
	}

	// Only racks that have a member need numbers of their own.
	var names rackNames
	members = make([]int32, len(group.Members))
	for i := range group.Members {
		members[i] = -1
		if rack := group.Members[i].Rack; rack != "" {
			members[i] = names.add(rack)
		}
	}
	if len(names.list) == 0 {
		return nil, nil, nil
	}

	listed := 0
	for i := range group.Topics {
		for _, racks := range group.Topics[i].Racks {
			listed += len(racks)
		}
	}

	// The racks of partition i are partitions[start[i]:start[i+1]].
	start = make([]int32, 1, total+1)
	partitions = make([]int32, 0, listed)
	for i := range group.Topics {
		topic := &group.Topics[i]
		for p := range topic.Partitions {
			if len(topic.Racks) > 0 {
				for _, rack := range topic.Racks[p] {
					partitions = append(partitions, names.find(rack))
				}
			}
			start = append(start, int32(len(partitions)))
		}
	}
	return members, start, partitions
}

// rackNames maps rack names to integers. While there are few racks, it uses a
// linear search, which is faster than a map.
//
// With a map alone, sticky's BenchmarkGrid is about 15 % slower for a stable
// group with racks. Small groups with racks are where sticky has no lead to
// spare over franz-go, so the search stays.
type rackNames struct {
	list   []string
	number map[string]int32 // nil while the list is short
}

const fewRacks = 8

// add returns a rack's number, and adds the rack if it is new.
func (r *rackNames) add(rack string) int32 {
	n := r.find(rack)
	if n < int32(len(r.list)) {
		return n
	}
	r.list = append(r.list, rack)
	switch {
	case r.number != nil:
		r.number[rack] = n
	case len(r.list) > fewRacks:
		r.number = make(map[string]int32)
		for i, name := range r.list {
			r.number[name] = int32(i)
		}
	}
	return n
}

// find returns the number of a rack. All unknown racks get the next unused
// number.
func (r *rackNames) find(rack string) int32 {
	if r.number == nil {
		for i, name := range r.list {
			// Rack names usually differ in their last byte, so compare that
			// first. This gives most of the gain over a map.
			if len(name) == len(rack) && name[len(name)-1] == rack[len(name)-1] && name == rack {
				return int32(i)
			}
		}
	} else if n, known := r.number[rack]; known {
		return n
	}
	return int32(len(r.list))
}

// LabelInput returns the name of one label for a [strategy.InputUser].
func LabelInput(label string) string { return strategy.InputLabels + "." + label }
