package bench

import (
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/simulation"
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

	for _, plain := range append(Profiles(), movingLeaders(), shape.Workload()) {
		t.Run(plain.Name, func(t *testing.T) {
			workload, err := plain.With(traits)
			if err != nil {
				t.Fatalf("With = %v, want no error", err)
			}

			result, err := Run(t.Context(), workload, 2, "roundrobin", roundrobin.Assignor{}, Options{Keep: true})
			if err != nil {
				t.Fatalf("Run = %v, want no error", err)
			}

			steps := result.Simulation.Steps
			readsPayments := func(m strategy.Member) bool { return slices.Contains(m.Topics, "payments") }
			if !slices.ContainsFunc(steps[0].Group.Members, readsPayments) {
				t.Error("no member subscribes to payments, want at least one")
			}
			checkMemberTraits(t, steps, traits.Racks)
			checkReplicaRacks(t, steps, traits.Racks)
		})
	}
}

// checkMemberTraits checks that each member has a tier and one of the racks,
// and that its successors keep both.
func checkMemberTraits(t *testing.T, steps []simulation.Step, racks []string) {
	t.Helper()
	byPod := map[string]string{}
	for _, step := range steps {
		for _, member := range step.Group.Members {
			got := member.Labels["tier"] + "/" + member.Rack
			if member.Labels["tier"] == "" || !slices.Contains(racks, member.Rack) {
				t.Fatalf("%s: %s has %q, want a tier and a rack of %q", step.Event, member.ID, got, racks)
			}

			pod, _, _ := strings.Cut(member.ID, "~")
			if want, seen := byPod[pod]; seen && got != want {
				t.Fatalf("%s: %s has %q, want %q as before", step.Event, member.ID, got, want)
			}
			byPod[pod] = got
		}
	}
}

// checkReplicaRacks checks that each partition's first replica is in one of the
// racks.
func checkReplicaRacks(t *testing.T, steps []simulation.Step, racks []string) {
	t.Helper()
	for _, step := range steps {
		for _, topic := range step.Group.Topics {
			for p := range topic.Partitions {
				if got := topic.Racks[p][0]; !slices.Contains(racks, got) {
					t.Fatalf("%s: rack of %s-%d = %q, want one of %q", step.Event, topic.Name, p, got, racks)
				}
			}
		}
	}
}

func TestSummarySaysHowTraitsChangeTheTopics(t *testing.T) {
	orders := Traits{Topics: []strategy.Topic{{Name: "orders", Partitions: 6}}}
	subscriber := []strategy.Member{{ID: "a", Topics: []string{"topic-1"}}}
	tests := map[string]struct {
		members []strategy.Member
		traits  Traits
		want    string
	}{
		"no topics": {members: named("a"), traits: Traits{Racks: []string{"a"}}, want: "own"},
		"replaced":  {members: named("a"), traits: orders, want: "own; with the given topics instead (6 partitions)"},
		"renamed, as a member subscribes by name": {
			members: subscriber,
			traits:  orders,
			want:    "own; its first topics have the given names, but their own sizes",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			plain := Of("name", "own", &simulation.Scenario{Group: *groupOf(test.members)})

			got, err := plain.With(test.traits)

			if err != nil || got.Summary != test.want {
				t.Errorf("With = %q, %v, want %q", got.Summary, err, test.want)
			}
		})
	}
}

func TestWithRefusesTraitsThatDoNotFit(t *testing.T) {
	subscriber := []strategy.Member{{ID: "a", Topics: []string{"topic-1"}}}
	for want, scenario := range map[string]*simulation.Scenario{
		"only 2 topics for 3 names": {Group: *groupOf(subscriber)},
		`cannot be applied to the event "join 1"`: {
			Group:  *groupOf(named("a")),
			Events: []simulation.Event{simulation.Join{Count: 1}},
		},
	} {
		_, err := Of("name", "", scenario).With(Traits{Topics: topics(3, 1)})

		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("With = %v, want an error with %q", err, want)
		}
	}
}
