package solverinput

import (
	"slices"
	"strconv"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestOfNumbersOwnersAndRacks(t *testing.T) {
	table, err := strategy.Tabulate(&strategy.Group{
		Topics: []strategy.Topic{{Name: "t", Partitions: 2, Racks: [][]string{{"x", "no member's"}, {"y"}}}},
		Members: []strategy.Member{
			{ID: "a", Topics: []string{"t"}, Rack: "x"},
			{ID: "b", Topics: []string{"t"}, Owned: []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0}}}},
			{ID: "c", Topics: []string{"t"}, Rack: "y"},
		},
	})
	if err != nil {
		t.Fatal(err)
	}

	problem := Of(table)

	for field, list := range map[string]struct{ got, want []int32 }{
		"Owner":          {got: problem.Owner, want: []int32{1, -1}},
		"MemberRack":     {got: problem.MemberRack, want: []int32{0, -1, 1}},
		"RackStart":      {got: problem.RackStart, want: []int32{0, 2, 3}},
		"PartitionRacks": {got: problem.PartitionRacks, want: []int32{0, 2, 1}},
	} {
		if !slices.Equal(list.got, list.want) {
			t.Errorf("%s = %v, want %v", field, list.got, list.want)
		}
	}
}

// rackNames searches a list up to fewRacks names, and a map beyond that.
func TestRacksKeepTheirNumbersAsMoreAreAdded(t *testing.T) {
	var names rackNames
	for n := range int32(3 * fewRacks) {
		if got := names.add(strconv.Itoa(int(n))); got != n {
			t.Fatalf("add of a new rack = %d, want %d", got, n)
		}

		for known := range n + 1 {
			name := strconv.Itoa(int(known))
			if got := names.add(name); got != known {
				t.Fatalf("with %d racks, add(%q) = %d, want %d", n+1, name, got, known)
			}
			if got := names.find(name); got != known {
				t.Fatalf("with %d racks, find(%q) = %d, want %d", n+1, name, got, known)
			}
		}

		if got := names.find("elsewhere"); got != n+1 {
			t.Fatalf("find of an unknown rack = %d, want the number of racks, %d", got, n+1)
		}
	}
}
