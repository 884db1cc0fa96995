package diagnose

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

func TestProbeNamesOnlySignalsThatMatter(t *testing.T) {
	g := &strategy.Group{
		Topics: []strategy.Topic{{Name: "t", Partitions: 1, Signals: map[string][]float64{"lag": {1}, "rate": {1}}}},
		Members: []strategy.Member{
			{ID: "a", Topics: []string{"t"}, Uptime: time.Hour, Signals: map[string]float64{"cpu": 1}},
			{ID: "b", Topics: []string{"t"}},
		},
	}
	has := func(names ...string) func(*strategy.Group) bool {
		return func(g *strategy.Group) bool {
			return !slices.ContainsFunc(names, func(name string) bool { return !Has(g, signalPrefix+name) })
		}
	}
	random := rand.New(rand.NewPCG(1, 0))
	for name, c := range map[string]struct {
		moves func(*strategy.Group) bool
		want  []string
	}{
		"none":         {has(), nil},
		"declared":     {has("rate"), nil},
		"one":          {has("lag"), []string{"lag"}},
		"two together": {has("cpu", "uptime"), []string{"cpu", "uptime"}},
		"random ties":  {func(*strategy.Group) bool { return random.IntN(2) == 0 }, nil},
	} {
		probe := Probe(func(g *strategy.Group) (strategy.Assignment, error) {
			owner := "a"
			if c.moves(g) {
				owner = "b"
			}
			owned := []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0}}}
			return strategy.Assignment{Members: map[string][]strategy.TopicPartitions{owner: owned}}, nil
		})
		for range 50 {
			if got := probe.Undeclared(g, []string{"rate"}); !slices.Equal(got, c.want) {
				t.Fatalf("%s: undeclared = %v, want %v", name, got, c.want)
			}
		}
	}
}
