package membership

import (
	"slices"
	"testing"
)

// Bit p of a mask says whether a set has partition p. The test tries every pair
// of sets of six partitions.
func TestSetOperationsAgreeWithBitMasks(t *testing.T) {
	const partitions = 6
	setOf := func(mask int) set {
		var s set
		for p := range int32(partitions) {
			if mask>>p&1 != 0 {
				s = append(s, partitionOfT(p))
			}
		}
		return s
	}

	for maskA := range 1 << partitions {
		a := setOf(maskA)
		for p := range int32(partitions) {
			if got, want := a.has(partitionOfT(p)), maskA>>p&1 != 0; got != want {
				t.Fatalf("%v.has(%d) = %t, want %t", a, p, got, want)
			}
		}

		for maskB := range 1 << partitions {
			b := setOf(maskB)
			if got, want := a.minus(b), setOf(maskA&^maskB); !slices.Equal(got, want) {
				t.Fatalf("%v.minus(%v) = %v, want %v", a, b, got, want)
			}
			if got, want := a.and(b), setOf(maskA&maskB); !slices.Equal(got, want) {
				t.Fatalf("%v.and(%v) = %v, want %v", a, b, got, want)
			}
			if got, want := a.plus(b), setOf(maskA|maskB); !slices.Equal(got, want) {
				t.Fatalf("%v.plus(%v) = %v, want %v", a, b, got, want)
			}
		}
	}
}
