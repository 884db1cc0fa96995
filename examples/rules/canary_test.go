package rules_test

import (
	"strconv"
	"testing"

	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// Canaries join one by one, and together keep five percent of the partitions.
func TestCanariesShareFivePercent(t *testing.T) {
	a, err := rules.Load("canary.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, size := range []struct{ partitions, others, draining int }{
		{100, 1, 0}, {100, 5, 0}, {100, 7, 0}, {100, 5, 4}, {200, 12, 0}, {1000, 10, 0}, {1000, 30, 3},
	} {
		g := &strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: int32(size.partitions)}}}
		for i := range size.others + 12 {
			m := strategy.Member{ID: "m" + strconv.Itoa(i), Topics: []string{"t"}, Draining: i < size.draining}
			if i >= size.others {
				m.Labels = map[string]string{"version": "canary"}
			}
			g.Members = append(g.Members, m)
			got, err := a.Assign(t.Context(), g)
			if err != nil {
				t.Fatal(err)
			}
			held := 0
			for k := range g.Members {
				m := &g.Members[k]
				m.Owned = got.Members[m.ID]
				if k >= size.others && len(m.Owned) > 0 {
					held += len(m.Owned[0].Partitions)
				}
			}
			if percent := 100 * float64(held) / float64(size.partitions); i >= size.others && percent != 5 {
				t.Errorf("%+v: %d canaries have %v percent", size, i+1-size.others, percent)
			}
		}
	}
}
