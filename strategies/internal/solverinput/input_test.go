package solverinput

import (
	"strconv"
	"testing"
)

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
