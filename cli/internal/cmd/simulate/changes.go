package simulate

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A change holds the partitions that one member gained, lost and owns.
type change struct {
	member        string
	before, after int // partition counts, or the constant absent if the member is not in the group
	gained, lost  []strategy.TopicPartitions
	owned         []strategy.TopicPartitions // at the end
}

const absent = -1

// changes compares the final assignment with the baseline. It returns one entry
// per member, sorted by name.
func changes(r *simulation.Result) []change {
	before, after := before(r), report.LastStep(r).Assignment.Members
	ids := slices.Collect(maps.Keys(after))
	for id := range before {
		if _, ok := after[id]; !ok {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, words.CompareNatural)
	list := make([]change, len(ids))
	for k, id := range ids {
		was, had := before[id]
		is, has := after[id]
		list[k] = change{
			member: id, before: absent, after: absent,
			gained: partitionlist.Difference(is, was), lost: partitionlist.Difference(was, is), owned: is,
		}
		if had {
			list[k].before = strategy.Count(was)
		}
		if has {
			list[k].after = strategy.Count(is)
		}
	}
	return list
}

// before returns the baseline assignment, which is the result of step 0. If
// that step is the last, or moves partitions, the baseline is what members own
// in the input.
func before(r *simulation.Result) map[string][]strategy.TopicPartitions {
	if startsSettled(r) {
		return r.Steps[0].Assignment.Members
	}
	before := map[string][]strategy.TopicPartitions{}
	t, err := strategy.Tabulate(r.Steps[0].Group)
	if err != nil {
		return before // unreachable: the simulation has validated the group
	}
	owned := t.Assignment(t.Keepers()).Members
	for id, list := range owned {
		if len(list) > 0 {
			before[id] = list
		}
	}
	if len(before) == 0 {
		return before // if no member owns a partition, all members count as new
	}
	return owned
}

// startsSettled reports whether a result has events, and moves nothing before them.
func startsSettled(r *simulation.Result) bool { return len(r.Steps) > 1 && len(r.Steps[0].Moved) == 0 }
