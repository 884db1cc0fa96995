package bench

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

const someUUID = "00d6965b-3ded-4725-8ca5-d89bd64cfb"

func groupOf(members []strategy.Member) *strategy.Group {
	return &strategy.Group{Name: "billing", Topics: topics(2, 6), Members: members}
}

func named(ids ...string) (members []strategy.Member) {
	for _, id := range ids {
		members = append(members, strategy.Member{ID: id})
	}
	return members
}

// drawGroup gives each member the label pod, by which tests know its
// successors.
func drawGroup(t *rapid.T) *strategy.Group {
	form := rapid.SampledFrom([]string{"member-%d", "pod-%d", "a~%d", "app-" + someUUID + "%02d"}).Draw(t, "form")
	statics := rapid.SampledFrom([][]bool{{false}, {true}, {false, true}}).Draw(t, "statics")
	subscriptions := [][]string{nil, {"topic-1"}, {"topic-2"}, {"topic-2", "topic-1"}}

	members := make([]strategy.Member, rapid.IntRange(1, 10).Draw(t, "members"))
	for i := range members {
		m := &members[i]
		m.ID = fmt.Sprintf(form, i+1)
		m.Labels = map[string]string{"pod": strconv.Itoa(i)}
		m.Rack = rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "rack")
		m.Capacity = rapid.Int32Range(0, 3).Draw(t, "capacity")
		m.Draining = rapid.IntRange(0, 7).Draw(t, "draining") == 7
		m.Topics = rapid.SampledFrom(subscriptions).Draw(t, "topics")
		if rapid.SampledFrom(statics).Draw(t, "static") {
			m.InstanceID = fmt.Sprintf("instance-%d", i)
		}
	}
	return groupOf(members)
}

func profilesFor(t rapid.TB, group *strategy.Group) map[string]Workload {
	t.Helper()
	list, err := ProfilesFor(&simulation.Scenario{Group: *group})
	if err != nil {
		t.Fatalf("ProfilesFor = %v, want no error", err)
	}

	byName := map[string]Workload{}
	for _, workload := range list {
		byName[workload.Name] = workload
	}
	return byName
}

func play(t rapid.TB, workload Workload, seed uint64, assignor strategy.Assignor) *Result {
	t.Helper()
	options := Options{Keep: true, Deploys: true}
	result, err := Run(context.Background(), workload, seed, assignor.Name(), assignor, options)
	if err != nil {
		t.Fatalf("Run = %v, want no error", err)
	}
	return result
}

// propertiesOf formats what a replacement must keep.
func propertiesOf(m *strategy.Member) string {
	subscribed := slices.Sorted(slices.Values(m.Topics))
	if m.Topics == nil {
		subscribed = []string{"topic-1", "topic-2"}
	}
	return fmt.Sprint(m.Rack, m.Labels, m.Capacity, m.Draining, subscribed, m.InstanceID != "")
}

func TestProfilesForKeepsProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		group := drawGroup(t)
		workloads := profilesFor(t, group)
		name := rapid.SampledFrom(slices.Sorted(maps.Keys(workloads))).Draw(t, "workload")
		result := play(t, workloads[name], rapid.Uint64().Draw(t, "seed"), sticky.Assignor{})

		size := len(group.Members)
		scales := name == "autoscale/any"
		for _, step := range result.Simulation.Steps {
			for _, m := range step.Group.Members {
				pod, _ := strconv.Atoi(m.Labels["pod"])
				first := &group.Members[pod]
				if got, want := propertiesOf(&m), propertiesOf(first); got != want {
					t.Fatalf("%s: %s has %s, want %s", step.Event, m.ID, got, want)
				}
				if !scales && m.InstanceID != first.InstanceID {
					t.Fatalf("%s: instance id = %q, want %q", step.Event, m.InstanceID, first.InstanceID)
				}
			}

			n := len(step.Group.Members)
			if scales && (2*n < size || n > 2*size) {
				t.Fatalf("%s: %d members, want half to twice %d", step.Event, n, size)
			}
			if got, want := step.Metrics.Partitions, result.Steps[0].Metrics.Partitions; scales && got != want {
				t.Fatalf("%s: %d partitions have a subscriber, want %d", step.Event, got, want)
			}
		}

		if got := result.Steps[len(result.Steps)-1].Metrics.Members; !scales && got != size {
			t.Fatalf("the group ends with %d members, want %d", got, size)
		}
		for _, d := range result.Deploys {
			if d.Problem != "" {
				t.Fatalf("the deploy with revisions failed: %s, want no problem", d.Problem)
			}
		}
	})
}

func TestProfilesForDependsOnlyOnGroupAndSeed(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		group := drawGroup(t)
		seed := rapid.Uint64().Draw(t, "seed")
		before := group.Clone()

		// The same group on another day has another order, owners and UUIDs.
		later := group.Clone()
		later.Members = rapid.Permutation(later.Members).Draw(t, "order")
		later.Members[0].Owned = []strategy.TopicPartitions{{Topic: "topic-1", Partitions: []int32{0}}}
		for i := range later.Members {
			m := &later.Members[i]
			m.ID = strings.Replace(m.ID, someUUID, fmt.Sprintf("%02d", i)+someUUID[2:], 1)
		}

		others := profilesFor(t, later)
		for name, workload := range profilesFor(t, group) {
			want, _ := workload.New(seed)
			got, _ := others[name].New(seed)
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("%s = %+v, want %+v", name, got.Scenario, want.Scenario)
			}
		}
		if !reflect.DeepEqual(group.Members, before.Members) {
			t.Fatalf("members = %+v, want them unchanged: %+v", group.Members, before.Members)
		}
	})
}

func TestProfilesForChoosesWorkloads(t *testing.T) {
	static := []strategy.Member{{ID: "a", InstanceID: "a"}, {ID: "b", InstanceID: "b"}}
	for want, members := range map[string][]strategy.Member{
		"autoscale/any crash flapper herd rolling/one surge":                 named("a"),
		"autoscale/any crash flapper herd rolling/one rolling/quarter surge": simulation.NewMembers(nil, 8),
		"autoscale/any crash flapper herd rolling/one":                       static,
	} {
		names := slices.Sorted(maps.Keys(profilesFor(t, groupOf(members))))
		if got := strings.Join(names, " "); got != want {
			t.Errorf("workloads = %s, want %s", got, want)
		}
	}
}

func TestProfilesForScalesToHalfAndTwice(t *testing.T) {
	workload := profilesFor(t, groupOf(simulation.NewMembers(nil, 6)))["autoscale/any"]

	var sizes []int
	for _, step := range play(t, workload, 1, sticky.Assignor{}).Steps {
		sizes = append(sizes, step.Metrics.Members)
	}

	if sizes[0] != 6 || slices.Min(sizes) != 3 || slices.Max(sizes) != 12 {
		t.Errorf("sizes = %v, want 6 at first, then 3 to 12", sizes)
	}
}

func TestProfilesForKeepsAMemberOfEachSubscription(t *testing.T) {
	// Half of the group would be two members, but it has three subscriptions.
	members := named("a", "b", "c", "d")
	for i, topic := range []string{"topic-1", "topic-1", "topic-2", "topic-3"} {
		members[i].Topics = []string{topic}
	}
	workload := profilesFor(t, &strategy.Group{Topics: topics(3, 6), Members: members})["autoscale/any"]

	result := play(t, workload, 1, sticky.Assignor{})

	for _, step := range result.Steps {
		if step.Metrics.Partitions != 18 {
			t.Fatalf("%s: %d partitions have a subscriber, want all 18", step.Event, step.Metrics.Partitions)
		}
	}
}

func TestProfilesForCitesTheSourcesOfTheBuiltInProfiles(t *testing.T) {
	workloads := profilesFor(t, groupOf(simulation.NewMembers(nil, 8)))

	for _, builtIn := range Profiles() {
		if got, ok := workloads[builtIn.Name]; ok && got.Source != builtIn.Source {
			t.Errorf("%s: Source = %q, want %q", got.Name, got.Source, builtIn.Source)
		}
	}
}

func TestProfilesForOrdersMembersAsBrokersDo(t *testing.T) {
	uuid := func(prefix string, i int) string { return fmt.Sprintf("%s%s%02d", prefix, someUUID, i) }
	tests := map[string]struct {
		ids  []string
		kept bool // every deploy keeps the members' order
	}{
		"chosen names":     {ids: []string{"a", "b", "c"}, kept: true},
		"own client ids":   {ids: []string{uuid("a-", 3), uuid("b-", 2), uuid("c-", 1)}, kept: true},
		"a count":          {ids: []string{"member-1", "member-2", "member-3"}},
		"shared client id": {ids: []string{uuid("app-", 1), uuid("app-", 2), uuid("app-", 3)}},
		"no client id":     {ids: []string{uuid("", 1), uuid("", 2), uuid("", 3)}},
	}
	for name, test := range tests {
		// The racks identify the members after their ids have changed.
		members := named(test.ids...)
		for i := range members {
			members[i].Rack = strconv.Itoa(i)
		}
		workload := profilesFor(t, groupOf(members))["rolling/one"]

		kept := true
		for seed := range uint64(10) {
			steps := play(t, workload, seed, roundrobin.Assignor{}).Simulation.Steps
			first, last := steps[0].Group.Members, steps[len(steps)-1].Group.Members
			kept = kept && slices.EqualFunc(first, last, func(a, b strategy.Member) bool { return a.Rack == b.Rack })
		}
		if kept != test.kept {
			t.Errorf("%s: every deploy keeps the order = %v, want %v", name, kept, test.kept)
		}
	}
}

func TestProfilesForWithTraits(t *testing.T) {
	workload := profilesFor(t, groupOf(simulation.NewMembers(nil, 3)))["rolling/one"]
	workload, err := workload.With(Traits{Labels: map[string][]string{"tier": {"gold", "trial"}}})
	if err != nil {
		t.Fatalf("With = %v, want no error", err)
	}

	steps := play(t, workload, 1, sticky.Assignor{}).Simulation.Steps
	tiers := map[string]int{}
	for _, m := range steps[len(steps)-1].Group.Members {
		tiers[m.Labels["tier"]]++
	}
	if want := map[string]int{"gold": 2, "trial": 1}; !maps.Equal(tiers, want) {
		t.Errorf("tiers after the deploy = %v, want %v", tiers, want)
	}
}

func TestProfilesForRefusesInvalidAndOversizedGroups(t *testing.T) {
	for want, group := range map[string]*strategy.Group{
		"no members":           groupOf(nil),
		"no topics":            {Members: named("a")},
		"in the group already": groupOf(named("a", "a")),
		"at most 1000 members": groupOf(simulation.NewMembers(nil, 1001)),
		"at most 20000 part":   {Topics: topics(1, 20_001), Members: named("a")},
		"at most 4000 part":    {Topics: topics(1, 4001), Members: simulation.NewMembers(nil, 500)},
	} {
		_, err := ProfilesFor(&simulation.Scenario{Group: *group})

		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ProfilesFor = %v, want an error with %q", err, want)
		}
	}
}
