package table

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// Timestamps need not rise within a partition, but no two are equal.
func TestTheOrderOfReadingPartitionsDoesNotMatter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		times := rapid.SliceOfDistinct(rapid.Int64Range(1, 100), rapid.ID).Draw(t, "timestamps")
		logs := map[int32][]step[int, int]{}
		var turns []int32
		newest := map[int]source{}
		for i, at := range times {
			partition := rapid.Int32Range(0, 2).Draw(t, "partition")
			key := rapid.IntRange(0, 2).Draw(t, "key")
			s := step[int, int]{key: key, value: i, delete: rapid.Bool().Draw(t, "tombstone"), timestamp: at}
			logs[partition] = append(logs[partition], s)
			turns = append(turns, partition)
			if at > newest[key].timestamp {
				newest[key] = source{timestamp: at, partition: partition}
			}
		}

		// A key has the last record of the partition that has its newest one.
		want := map[int]int{}
		for key, from := range newest {
			for _, s := range logs[from.partition] {
				switch {
				case s.key != key:
				case s.delete:
					delete(want, key)
				default:
					want[key] = s.value
				}
			}
		}

		table := newTable(Config[int, int]{})
		for _, partition := range rapid.Permutation(turns).Draw(t, "turns") {
			next := slices.Clone(logs[partition][:1])
			logs[partition] = logs[partition][1:]
			if _, err := table.apply(partition, next, 0); err != nil {
				t.Fatalf("apply() = %v, want nil", err)
			}
		}

		if got := table.Snapshot().Values; !maps.Equal(got, want) || len(table.ties) > 0 {
			t.Fatalf("values = %v, with the ties %v, want %v and none", got, table.ties, want)
		}
	})
}

// applyInAnyOrder applies the partitions' records in a random interleaving.
func applyInAnyOrder(t *rapid.T, logs [][]step[int, int]) *Table[int, int] {
	var turns []int
	for partition, log := range logs {
		turns = append(turns, slices.Repeat([]int{partition}, len(log))...)
	}

	table := newTable(Config[int, int]{})
	for _, partition := range rapid.Permutation(turns).Draw(t, "turns") {
		if _, err := table.apply(int32(partition), logs[partition][:1], 0); err != nil {
			t.Fatalf("apply() = %v, want nil", err)
		}
		logs[partition] = logs[partition][1:]
	}
	return table
}

// A producer may write a key twice in one millisecond, and send the second
// record, such as a tombstone, to every partition.
func TestPartitionsWhoseLastRecordsAgreeDoNotTie(t *testing.T) {
	records := rapid.Custom(func(t *rapid.T) step[int, int] {
		return step[int, int]{value: rapid.IntRange(0, 2).Draw(t, "value"), delete: rapid.Bool().Draw(t, "tombstone")}
	})
	rapid.Check(t, func(t *rapid.T) {
		last := records.Draw(t, "last")
		logs := make([][]step[int, int], 3)
		for i := range logs {
			logs[i] = append(rapid.SliceOfN(records, 0, 3).Draw(t, "earlier"), last)
		}

		table := applyInAnyOrder(t, logs)
		got, has := table.Get(0)
		if err := table.ambiguity(); err != nil || has == last.delete || has && got != last.value {
			t.Fatalf("Get() = %v, %v, with the error %v, want the record %+v and no error", got, has, err, last)
		}
	})
}

func TestAThirdPartitionThatAgreesSettlesNoTie(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		table := applyInAnyOrder(t, [][]step[int, int]{{{value: 1}}, {{value: 2}}, {{value: 1}}})
		if table.ambiguity() == nil {
			t.Fatal("ambiguity() = nil, want an error")
		}
	})
}
