package partitionlist

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

type list = []strategy.TopicPartitions

func topic(name string, partitions ...int32) strategy.TopicPartitions {
	return strategy.TopicPartitions{Topic: name, Partitions: partitions}
}

func check[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("%s = %#v, want %#v", what, got, want)
	}
}

func TestUntidyList(t *testing.T) {
	untidy := list{topic("b", 9, 1, -1), topic("a"), topic("b", 1, 8)}

	check(t, "Sorted", Sorted(untidy), list{topic("a"), topic("b", -1, 1, 1, 8, 9)})
	check(t, "Normalize", Normalize(untidy, 9), list{topic("b", 1, 8)})
	check(t, "ToMap", ToMap(untidy), map[string][]int32{"a": nil, "b": {9, 1, -1, 1, 8}})
	check(t, "FromMap", FromMap(ToMap(untidy)), list{topic("b", -1, 1, 1, 8, 9)})
	check(t, "Equal to the sorted list", Equal(untidy, Sorted(untidy)), false)
	check(t, "Equivalent", Equivalent(untidy, list{topic("a"), topic("b", -1, 1, 8, 9)}), true)
	check(t, "Equivalent without a partition", Equivalent(untidy, list{topic("a"), topic("b", 1, 8, 9)}), false)
	check(t, "Equivalent without the empty topic", Equivalent(untidy, list{topic("b", -1, 1, 8, 9)}), false)
}

// JSON tells nil from empty.
func TestEmptyResults(t *testing.T) {
	check(t, "Clone of nil", Clone(nil), nil)
	check(t, "Clone of an empty list", Clone(list{}), list{})
	check(t, "ToMap", ToMap(nil), map[string][]int32{})
	check(t, "FromMap", FromMap(map[string][]int32{"a": {}}), nil)
	check(t, "Normalize", Normalize(list{topic("a", 1)}, 1), nil)
	check(t, "Difference", Difference(list{topic("a", 1)}, list{topic("a", 1, 2)}), nil)
	check(t, "Flatten", Flatten(list{topic("a")}), nil)
}

func TestSharing(t *testing.T) {
	array := []int32{1, 2}
	sorted := list{topic("a", array[:1]...)}
	shares := func(l list) bool { return &l[0].Partitions[0] == &array[0] }

	check(t, "Sorted shares", shares(Sorted(sorted)), true)
	check(t, "Union with nothing shares", shares(Union(sorted, nil)), true)
	check(t, "Clone shares", shares(Clone(sorted)), false)
	check(t, "Normalize shares", shares(Normalize(sorted, 9)), false)
	check(t, "FromMap shares", shares(FromMap(ToMap(sorted))), false)

	ToMap(list{sorted[0], topic("a", 7)})
	check(t, "the array after ToMap", array, []int32{1, 2})
}

// The oracle searches flat lists.
func TestSetsAgainstOracle(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		a, b := randomList(random), randomList(random)
		before := []list{Clone(a), Clone(b)}

		var missing []strategy.TopicPartition
		for _, p := range Flatten(a) {
			found := slices.Contains(Flatten(b), p)
			check(t, "Contains", Contains(b, p), found)
			if !found {
				missing = append(missing, p)
			}
		}

		check(t, "Difference", Flatten(Difference(a, b)), missing)
		check(t, "ContainsAll", ContainsAll(Sorted(b), a), len(missing) == 0)
		if more := Flatten(b); len(more) > 0 {
			check(t, "Union", Union(a, more), Normalize(slices.Concat(a, b), 4))
		}
		check(t, "the arguments afterwards", []list{a, b}, before)
	}
}

func randomList(random *rand.Rand) list {
	out := make(list, random.IntN(4))
	for i := range out {
		out[i].Topic = string('a' + random.Int32N(3))
		for range random.IntN(4) {
			out[i].Partitions = append(out[i].Partitions, random.Int32N(4))
		}
	}
	return out
}

func TestTotalAddsUpTheTopics(t *testing.T) {
	topics := []strategy.Topic{{Name: "t", Partitions: 3}, {Name: "u"}, {Name: "v", Partitions: 4}}
	if got := Total(topics); got != 7 {
		t.Errorf("Total(%v) = %d, want 7", topics, got)
	}
}
