package simulation

import (
	"maps"
	"math"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// checkTopic returns an error if the topic is invalid.
func checkTopic(topic *strategy.Topic) error {
	switch {
	case topic.Name == "":
		return fail("", "a topic has no name")
	case topic.Partitions < 0 || topic.Partitions > strategy.MaxPartitions:
		return fail(topic.Name, "topic %q has %d partitions; the valid range is 0 to %d",
			topic.Name, topic.Partitions, strategy.MaxPartitions)
	case len(topic.Racks) != 0 && len(topic.Racks) != int(topic.Partitions):
		return fail(topic.Name, "topic %q has racks for %d of %d partitions",
			topic.Name, len(topic.Racks), topic.Partitions)
	case len(topic.Weights) != 0 && len(topic.Weights) != int(topic.Partitions):
		return fail(topic.Name, "topic %q has weights for %d of %d partitions",
			topic.Name, len(topic.Weights), topic.Partitions)
	case len(topic.LeaderRacks) != 0 && len(topic.LeaderRacks) != int(topic.Partitions):
		return fail(topic.Name, "topic %q has leader racks for %d of %d partitions",
			topic.Name, len(topic.LeaderRacks), topic.Partitions)
	}

	for partition, weight := range topic.Weights {
		// The negated comparison also rejects NaN.
		if !(weight >= 0) || math.IsInf(weight, 1) {
			return fail(topic.Name, "topic %q: partition %d has invalid weight %v", topic.Name, partition, weight)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(topic.Signals)) {
		values := topic.Signals[name]
		if len(values) != int(topic.Partitions) {
			return fail(topic.Name, "topic %q has signal %q for %d of %d partitions",
				topic.Name, name, len(values), topic.Partitions)
		}
		for partition, value := range values {
			if !isSignal(value) {
				return fail(topic.Name, "topic %q: partition %d has signal %q of %v, which is not within ±%v",
					topic.Name, partition, name, value, strategy.MaxWeight)
			}
		}
	}

	return nil
}

// isSignal reports whether x is in the valid range for a signal.
func isSignal(x float64) bool { return x >= -strategy.MaxWeight && x <= strategy.MaxWeight }

// listsOf counts a topic's per-partition lists: racks, weights and signals.
func listsOf(t *strategy.Topic) int {
	lists := len(t.Signals)
	for _, n := range []int{len(t.Racks), len(t.Weights), len(t.LeaderRacks)} {
		if n > 0 {
			lists++
		}
	}
	return lists
}

// extend grows a topic to count partitions, and continues its racks, weights
// and signals. It replaces them with copies, because earlier steps share them.
func extend(topic *strategy.Topic, count int32) {
	equal := func(a, b float64) bool { return a == b }
	topic.Racks = repeat(topic.Racks, int(count), slices.Equal)
	topic.Weights = repeat(topic.Weights, int(count), equal)
	topic.LeaderRacks = repeat(topic.LeaderRacks, int(count), func(a, b string) bool { return a == b })

	topic.Signals = maps.Clone(topic.Signals)
	for name, list := range topic.Signals {
		topic.Signals[name] = repeat(list, int(count), equal)
		if len(list) == 0 { // no values to repeat
			delete(topic.Signals, name)
		}
	}

	topic.Partitions = count
}

// repeat extends a list to the given length by continuing its shortest
// repeating pattern. A pattern from a scenario file therefore continues when
// the topic grows.
func repeat[T any](list []T, length int, equal func(a, b T) bool) []T {
	if len(list) == 0 {
		return nil
	}

	// border[i] is the length of the longest proper prefix of list[:i+1] that
	// is also its suffix, as in the Knuth-Morris-Pratt algorithm.
	border := make([]int, len(list))
	for i := 1; i < len(list); i++ {
		matched := border[i-1]
		for matched > 0 && !equal(list[i], list[matched]) {
			matched = border[matched-1]
		}
		if equal(list[i], list[matched]) {
			matched++
		}
		border[i] = matched
	}

	// The longest border gives the shortest period: "abcab" has the border
	// "ab", and so repeats after three entries.
	period := len(list) - border[len(list)-1]
	out := make([]T, length)
	copy(out, list)
	for i := len(list); i < length; i++ {
		out[i] = out[i-period]
	}
	return out
}
