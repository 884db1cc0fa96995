package grouplog_test

import (
	"math"
	"slices"
	"testing"
	"unicode/utf16"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

// The expected values come from real brokers and from Java.
func TestKnownPlaces(t *testing.T) {
	for _, test := range []struct {
		group     string
		hash      int32
		of50, of4 int32
	}{
		{"coord-g1", -540632446, 46, 2},
		{"coord-g2", -540632445, 45, 1},
		{"coord-g3", -540632444, 44, 0},
		{"coord-g4", -540632443, 43, 3},
		{"coord-g5", -540632442, 42, 2},
		{"coord-g6", -540632441, 41, 1},
		{"coordx-a", -540562121, 21, 1},
		{"coordx-b", -540562120, 20, 0},
		{"coordx-c", -540562119, 19, 3},
		{"", 0, 0, 0},
		{"a", 97, 47, 1},
		{"polygenelubricants", math.MinInt32, 0, 0}, // Math.abs overflows; Kafka's abs returns 0
		{"Gruppe-ä", 738167026, 26, 2},
		{"😀", 31*0xd83d + 0xde00, 49, 3}, // two units in UTF-16
	} {
		if got := grouplog.Hash(test.group); got != test.hash {
			t.Errorf("%q: hash %d, want %d", test.group, got, test.hash)
		}
		if got := grouplog.Partition(test.group, 50); got != test.of50 {
			t.Errorf("%q: partition %d of 50, want %d", test.group, got, test.of50)
		}
		if got := grouplog.Partition(test.group, 4); got != test.of4 {
			t.Errorf("%q: partition %d of 4, want %d", test.group, got, test.of4)
		}
		if got := grouplog.Partition(test.group, math.MaxInt32); got < 0 || got == math.MaxInt32 {
			t.Errorf("%q: partition %d", test.group, got)
		}
	}
	for _, n := range []int32{0, -1, math.MinInt32} {
		if got := grouplog.Partition("g", n); got != -1 {
			t.Errorf("partition %d of %d", got, n)
		}
	}
}

// Hash is s[0]*31^(n-1) + ... + s[n-1], as Java defines it, over UTF-16 units.
func TestHashIsJava(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.String().Draw(t, "name")
		want, power := uint32(0), uint32(1)
		units := utf16.Encode([]rune(name))
		for _, unit := range slices.Backward(units) {
			want += uint32(unit) * power
			power *= 31
		}
		if got := grouplog.Hash(name); got != int32(want) {
			t.Fatalf("%q: %d, want %d", name, got, int32(want))
		}
		n := rapid.Int32Range(1, math.MaxInt32).Draw(t, "partitions")
		if p := grouplog.Partition(name, n); p < 0 || p >= n {
			t.Fatalf("%q: partition %d of %d", name, p, n)
		}
	})
}
