package weighted

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestQueuesPlaceAsChooseDoes(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, shape := range shapes {
		for weights := range int64(4) {
			p := shaped(r, shape, "uniform", 1000, 30)
			for i := range p.Weight {
				p.Weight[i] = 1 + r.Int64N(weights+1)
			}
			p.Capacity = make([]int32, p.Members)
			for m := range p.Capacity {
				p.Capacity[m] = r.Int32N(4)
			}
			place := func(queues bool) []item {
				s := newSolver(t.Context(), p, Options{})
				s.limited = !queues
				s.findHomes()
				s.setTargets()
				s.keep()
				s.place()
				return s.item
			}
			if !slices.EqualFunc(place(true), place(false), func(x, y item) bool { return x.owner == y.owner }) {
				t.Errorf("shape %s, %d weights: items with queues = %v, want the owners of %v",
					shape, weights+1, place(true), place(false))
			}
		}
	}
}
