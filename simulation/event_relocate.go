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

func (e Relocate) String() string {
	return "relocate partitions of " + enumerate(slices.Sorted(maps.Keys(e.Topics)))
}

func (e Relocate) changes(*state) ([]change, error) {
	if len(e.Topics) == 0 {
		return nil, fail("", "names no topics")
	}
	return []change{{text: e.String(), topics: e.apply}}, nil
}

func (e Relocate) apply(current *state) error {
	if err := current.spend(len(current.topics)); err != nil {
		return err
	}

	topics := slices.Clone(current.topics)
	for _, name := range slices.Sorted(maps.Keys(e.Topics)) {
		i, err := current.topic(name)
		if err != nil {
			return err
		}

		// relocate copies two lists, each with an entry for every partition.
		if err := current.spend(2 * int(topics[i].Partitions)); err != nil {
			return err
		}
		if err := relocate(&topics[i], e.Topics[name]); err != nil {
			return err
		}
	}

	return current.setTopics(topics)
}

// relocate sets the racks of a topic's partitions. It copies the rack lists
// first, because earlier steps share them.
func relocate(topic *strategy.Topic, newRacks map[int32][]string) error {
	if len(newRacks) == 0 {
		return fail(topic.Name, "topic %q: no partitions to relocate", topic.Name)
	}

	racks := make([][]string, topic.Partitions)
	leaders := make([]string, topic.Partitions)
	copy(racks, topic.Racks)
	copy(leaders, topic.LeaderRacks)

	for _, partition := range slices.Sorted(maps.Keys(newRacks)) {
		if partition < 0 || partition >= topic.Partitions {
			return fail(topic.Name, "topic %q: cannot relocate partition %d: the topic has %d partitions",
				topic.Name, partition, topic.Partitions)
		}
		replicas := newRacks[partition]
		if len(replicas) == 0 || slices.Contains(replicas, "") {
			return fail(topic.Name, "topic %q: partition %d needs the racks of its replicas, the leader's first",
				topic.Name, partition)
		}

		racks[partition] = slices.Compact(slices.Sorted(slices.Values(replicas)))
		leaders[partition] = replicas[0]
	}

	topic.Racks = racks
	topic.LeaderRacks = leaders
	return nil
}
