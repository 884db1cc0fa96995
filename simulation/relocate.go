package simulation

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// Relocate moves the leaders or replicas of partitions to other racks, and
// triggers a rebalance. A real group may not rebalance until its next change.
type Relocate struct {
	// Topics holds the racks of the replicas by topic and partition, with the
	// leader's rack first. Other partitions are unchanged.
	Topics map[string]map[int32][]string
}

var _ Event = Relocate{}

func (e Relocate) String() string {
	return "relocate partitions of " + enumerate(slices.Sorted(maps.Keys(e.Topics)))
}

func (e Relocate) changes(*state) ([]change, error) {
	if len(e.Topics) == 0 {
		return nil, fail("", "names no topics")
	}
	return []change{{text: e.String(), topics: e.apply}}, nil
}

func (e Relocate) apply(t *state) error {
	if err := t.spend(len(t.topics)); err != nil {
		return err
	}
	topics := slices.Clone(t.topics)
	for _, name := range slices.Sorted(maps.Keys(e.Topics)) {
		i, err := t.topic(name)
		if err != nil {
			return err
		}
		if err := t.spend(2 * int(topics[i].Partitions)); err != nil {
			return err
		}
		if err := relocate(&topics[i], e.Topics[name]); err != nil {
			return err
		}
	}
	return t.setTopics(topics)
}

// relocate sets the racks of a topic's partitions. It copies the rack lists
// first, because earlier steps share them.
func relocate(t *strategy.Topic, to map[int32][]string) error {
	if len(to) == 0 {
		return fail(t.Name, "topic %q: no partitions to relocate", t.Name)
	}
	racks, leaders := make([][]string, t.Partitions), make([]string, t.Partitions)
	copy(racks, t.Racks)
	copy(leaders, t.LeaderRacks)
	for _, p := range slices.Sorted(maps.Keys(to)) {
		if p < 0 || p >= t.Partitions {
			return fail(t.Name, "topic %q: cannot relocate partition %d: the topic has %d partitions",
				t.Name, p, t.Partitions)
		}
		if len(to[p]) == 0 || slices.Contains(to[p], "") {
			return fail(t.Name, "topic %q: partition %d needs the racks of its replicas, the leader's first", t.Name, p)
		}
		racks[p], leaders[p] = slices.Compact(slices.Sorted(slices.Values(to[p]))), to[p][0]
	}
	t.Racks, t.LeaderRacks = racks, leaders
	return nil
}
