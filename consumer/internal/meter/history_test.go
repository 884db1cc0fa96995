package meter

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestHistoryMatchesAPlainList(t *testing.T) {
	for _, chance := range []float64{0, 0.02, 0.5, 1} { // of a sample with an amount
		random := rand.New(rand.NewPCG(1, 1))
		var h history
		var list []ratio // the newest first
		for range 3 * memory {
			sample := ratio{units: float64(random.IntN(20) / 19 * 4)}
			if random.Float64() < chance {
				sample.amount = float64(1 + random.IntN(9))
			}
			h.add(sample.amount, sample.units)
			list = slices.Insert(list, 0, sample)
			from, to := random.IntN(memory), 1+random.IntN(2*memory)
			var want ratio
			least := math.Inf(1)
			for age, s := range list[:min(len(list), to, memory)] {
				least = min(least, s.amount)
				if age >= from {
					want.add(1, s.amount, s.units)
				}
			}
			got := h.sum(from, to)
			if got != want {
				t.Fatalf("chance %v: sum(%d, %d) = %v, want %v", chance, from, to, got, want)
			}
			if to <= min(len(list), memory) && h.least(to) != least {
				t.Fatalf("chance %v: least(%d) = %v, want %v", chance, to, h.least(to), least)
			}
		}
	}
}

func TestIdleHistoryIsOneRun(t *testing.T) {
	var h history
	h.add(1, 1)
	for i := range 2 * memory {
		h.add(0, 1+float64(i%3)/100)
	}
	if len(h.runs) != 1 {
		t.Errorf("runs = %d, want 1", len(h.runs))
	}
}
