package bench

import (
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

func TestTraitsReachEveryStepAndSurviveRestarts(t *testing.T) {
	traits := Traits{
		Labels: map[string][]string{"tier": {"gold", "trial"}},
		Racks:  []string{"a", "b", "c"},
		Topics: []strategy.Topic{{Name: "orders", Partitions: 6}, {Name: "payments", Partitions: 2}},
	}
	shape := Shape{Topics: 4, Partitions: 3, Members: 6, Subscriptions: Nested, Racks: 3}
	for _, plain := range append(Profiles(), Leaders(), shape.Workload()) {
		t.Run(plain.Name, func(t *testing.T) {
			w, err := plain.With(traits)
			if err != nil {
				t.Fatal(err)
			}
			r, err := Run(t.Context(), w, 2, "roundrobin", roundrobin.Assignor{}, Options{Keep: true})
			if err != nil {
				t.Fatal(err)
			}
			start := r.Simulation.Steps[0].Group
			if !slices.ContainsFunc(start.Members, func(m strategy.Member) bool {
				return slices.Contains(m.Topics, "payments")
			}) {
				t.Error("nobody subscribes to payments")
			}
			pods := map[string]string{}
			for _, step := range r.Simulation.Steps {
				for _, m := range step.Group.Members {
					pod, _, _ := strings.Cut(m.ID, "~")
					has := m.Labels["tier"] + "/" + m.Rack
					had, seen := pods[pod]
					if m.Labels["tier"] == "" || !slices.Contains(traits.Racks, m.Rack) || seen && had != has {
						t.Fatalf("%s: %s has %q, and had %q", step.Event, m.ID, has, had)
					}
					pods[pod] = has
				}
				for _, topic := range step.Group.Topics {
					for p := range topic.Partitions {
						if !slices.Contains(traits.Racks, topic.Racks[p][0]) {
							t.Fatalf("%s: %s-%d is in %v", step.Event, topic.Name, p, topic.Racks[p])
						}
					}
				}
			}
		})
	}
}
