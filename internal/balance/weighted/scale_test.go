package weighted_test

import (
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/internal/balance/weighted"
)

func TestScale(t *testing.T) {
	for _, c := range []struct {
		weights []float64
		want    []int64
	}{
		{nil, []int64{}}, {[]float64{0, 0}, []int64{0, 0}}, {[]float64{3, 0, 5}, []int64{3, 0, 5}},
		{[]float64{0.5, 0.25, 0}, []int64{1 << 45 * 2 / 4, 1 << 45 / 4, 0}},
		{[]float64{1e100, 1}, []int64{20107646833859, 1}},
	} {
		if got := weighted.ScaleWeights(c.weights); !slices.Equal(got, c.want) {
			t.Errorf("%v scaled = %v, want %v", c.weights, got, c.want)
		}
	}
	for _, c := range []struct {
		capacities []float64
		want       []int32
	}{
		{nil, nil}, {[]float64{1, 1}, nil}, {[]float64{1, 0}, []int32{1, 0}}, {[]float64{7, 2}, []int32{7, 2}}, {[]float64{0.5, 0.25}, []int32{1 << 18, 1 << 17}},
		{[]float64{1e300, 1}, []int32{391439, 1}},
	} {
		if got := weighted.ScaleCapacities(c.capacities); !slices.Equal(got, c.want) {
			t.Errorf("%v as capacities = %v, want %v", c.capacities, got, c.want)
		}
	}
}

// Scaled values fit the solver's bounds and keep their order. Only 0 maps to 0.
func TestScaleBounds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		weights := rapid.SliceOfN(rapid.Float64Range(0, 1e100), 1, 50).Draw(t, "weights")
		for i := range weights {
			if rapid.Bool().Draw(t, "whole") {
				weights[i] = math.Trunc(weights[i])
			}
		}
		var sum int64
		scaled := weighted.ScaleWeights(weights)
		capacities := weighted.ScaleCapacities(weights)
		for i, w := range scaled {
			sum += w
			if w < 0 || (w == 0) != (weights[i] == 0) || sum >= weighted.MaxWeight {
				t.Fatalf("%v scaled = %v, want none negative, the same zeros and a sum below MaxWeight",
					weights, scaled)
			}
			if capacities != nil && (capacities[i] < 0 || capacities[i] >= 1<<20 || (capacities[i] == 0) != (weights[i] == 0)) {
				t.Fatalf("%v as capacities = %v, want 0 to 1<<20-1, with the same zeros", weights, capacities)
			}
			for k := range i {
				if (weights[k] < weights[i]) && scaled[k] > w {
					t.Fatalf("%v scaled = %v, want the same order", weights, scaled)
				}
			}
		}
	})
}
