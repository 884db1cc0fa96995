package strategytest

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// diff describes the first difference between two assignments, or returns "".
// It ignores the order of Unassigned, and treats nil and empty lists as equal.
func diff(a, b *strategy.Assignment) string {
	if !maps.EqualFunc(a.Members, b.Members, partitionlist.Equal) || !equalReasons(a, b) {
		return describeMove(a, b)
	}

	for _, id := range slices.Sorted(maps.Keys(a.Members)) {
		if !bytes.Equal(a.UserData[id], b.UserData[id]) {
			return fmt.Sprintf("member %q gets the user data %s, and then %s",
				id, quoted(a.UserData[id]), quoted(b.UserData[id]))
		}
	}
	if !maps.EqualFunc(a.UserData, b.UserData, bytes.Equal) {
		return "Assignment.UserData has other entries"
	}
	return ""
}

// describeMove names the first partition whose fate differs.
func describeMove(a, b *strategy.Assignment) string {
	first, second := fates(a), fates(b)
	all := slices.AppendSeq(slices.Collect(maps.Keys(first)), maps.Keys(second))
	slices.SortFunc(all, strategy.TopicPartition.Compare)

	for _, p := range all {
		if first[p] != second[p] {
			const absent = "is not listed"
			return fmt.Sprintf("%s-%d %s, and then %s",
				p.Topic, p.Partition, cmp.Or(first[p], absent), cmp.Or(second[p], absent))
		}
	}
	return "the partitions go to the same members, but the lists differ in their order or their empty entries"
}

// fates says in words what an assignment does with each partition.
func fates(a *strategy.Assignment) map[strategy.TopicPartition]string {
	all := map[strategy.TopicPartition]string{}
	for _, id := range slices.Sorted(maps.Keys(a.Members)) {
		for _, p := range partitionlist.Flatten(a.Members[id]) {
			all[p] = fmt.Sprintf("goes to %q", id)
		}
	}

	for _, u := range a.Unassigned {
		fate := fmt.Sprintf("is unassigned (%s)", u.Reason)
		if u.With != nil {
			fate += fmt.Sprintf(" with %s-%d", u.With.Topic, u.With.Partition)
		}
		all[strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}] = fate
	}
	return all
}

// unrepeatable returns the problem of a result that differs from an earlier one
// for the same group, or nil.
func unrepeatable(earlier *strategy.Assignment, got result, circumstances string) []problem {
	if got.err != nil {
		return []problem{failure("Assign", got.err).when(circumstances)}
	}
	if difference := diff(earlier, &got.answer); difference != "" {
		return []problem{problemf("the assignment differs: %s", difference).when(circumstances)}
	}
	return nil
}

// reason is a comparable form of [strategy.Unassigned].
type reason struct {
	strategy.TopicPartition
	reason strategy.Reason
	with   strategy.TopicPartition
}

func equalReasons(a, b *strategy.Assignment) bool {
	x, y := reasons(a), reasons(b)

	// The lists usually have the same order, so compare them before sorting.
	if slices.Equal(x, y) {
		return true
	}
	slices.SortFunc(x, compareReasons)
	slices.SortFunc(y, compareReasons)
	return slices.Equal(x, y)
}

func reasons(a *strategy.Assignment) []reason {
	list := make([]reason, len(a.Unassigned))
	for i, u := range a.Unassigned {
		list[i] = reason{
			Topic: u.Topic, Partition: u.Partition,
			reason: u.Reason,
		}
		if u.With != nil {
			list[i].with = *u.With
		}
	}
	return list
}

func compareReasons(a, b reason) int {
	return cmp.Or(a.Compare(b.TopicPartition), cmp.Compare(a.reason, b.reason), a.with.Compare(b.with))
}

// deepCopy copies the parts of an assignment that diff compares, and Stopped.
func deepCopy(original *strategy.Assignment) strategy.Assignment {
	copied := strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}, Stopped: original.Stopped}
	for id, list := range original.Members {
		copied.Members[id] = partitionlist.Clone(list)
	}

	for _, u := range original.Unassigned {
		if u.With != nil {
			u.With = new(*u.With)
		}
		copied.Unassigned = append(copied.Unassigned, u)
	}

	if original.UserData != nil {
		copied.UserData = map[string][]byte{}
	}
	for id, data := range original.UserData {
		copied.UserData[id] = slices.Clone(data)
	}
	return copied
}

// intendedOwners returns each partition's owner, or the member that it is
// withheld for. It also reports whether each withheld partition names that
// member.
func intendedOwners(table *strategy.Table, a *strategy.Assignment) (owner []int32, complete bool) {
	indexes := make(map[string]int32, len(table.Group.Members))
	for m := range table.Group.Members {
		indexes[table.Group.Members[m].ID] = int32(m)
	}

	owner = table.Owners(a)
	complete = true
	for _, u := range a.Unassigned {
		number, exists := numberOf(table, u)
		if !exists || u.Reason != strategy.ReasonWithheld {
			continue
		}
		if m, named := indexes[u.For]; named {
			owner[number] = m
		} else {
			complete = false
		}
	}
	return owner, complete
}

// numberOf returns the number of an unassigned partition, if it exists.
func numberOf(table *strategy.Table, u strategy.Unassigned) (number int, exists bool) {
	topic, known := table.Topic(u.Topic)
	if !known || u.Partition < 0 || u.Partition >= table.Group.Topics[topic].Partitions {
		return 0, false
	}
	return table.Base(topic) + int(u.Partition), true
}

// ownerCounts returns each member's number of partitions.
func ownerCounts(table *strategy.Table, owner []int32) []int {
	counts := make([]int, len(table.Group.Members))
	for _, m := range owner {
		if m >= 0 {
			counts[m]++
		}
	}
	return counts
}

// withholds reports whether the assignment withholds the partition.
func withholds(a *strategy.Assignment, p strategy.TopicPartition) bool {
	return slices.ContainsFunc(a.Unassigned, func(u strategy.Unassigned) bool {
		return u.Topic == p.Topic && u.Partition == p.Partition && u.Reason == strategy.ReasonWithheld
	})
}
