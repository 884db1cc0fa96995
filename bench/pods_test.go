package bench

import (
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/roundrobin"
)

func TestEveryWorkloadPlaysWholePods(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		count := rapid.IntRange(1, 9).Draw(t, "pods")
		size := rapid.IntRange(2, 4).Draw(t, "size")
		members := simulation.NewMembers(nil, count*size)
		if rapid.Bool().Draw(t, "static") {
			for i := range members {
				members[i].InstanceID = members[i].ID
			}
		}
		start := &simulation.Scenario{
			Group: *groupOf(members), Hosts: preview.Pods(members, count), HostLabel: "host",
		}
		workloads, err := ProfilesFor(start)
		if err != nil {
			t.Fatalf("ProfilesFor = %v, want no error", err)
		}

		workload := rapid.SampledFrom(workloads).Draw(t, "workload")
		seed := rapid.Uint64().Draw(t, "seed")
		result, err := Run(t.Context(), workload, seed, "roundrobin", roundrobin.Assignor{}, Options{Keep: true})
		if err != nil {
			t.Fatalf("Run = %v, want no error", err)
		}

		for _, step := range result.Simulation.Steps {
			perHost := map[string]int{}
			for _, member := range step.Group.Members {
				perHost[member.Labels["host"]]++
			}

			// Only in these does a pod overlap with its successor.
			overlaps := workload.Name == "surge" || workload.Name == "crash"
			for host, got := range perHost {
				if host == "" || got%size != 0 || got > size && !overlaps {
					t.Fatalf("%s, %s: host %q has %d members, want %d", workload.Name, step.Event, host, got, size)
				}
			}
		}
	})
}

func TestPodsOfOneMemberPlayAsWithoutHosts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		group := drawGroup(t)
		start := &simulation.Scenario{Group: *group, Hosts: preview.Pods(group.Members, len(group.Members))}
		plain := profilesFor(t, group)

		hosted, err := ProfilesFor(start)
		if err != nil {
			t.Fatalf("ProfilesFor = %v, want no error", err)
		}

		for _, workload := range hosted {
			got, _ := workload.New(1)
			want, _ := plain[workload.Name].New(1)
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("%s with hosts = %v, want %v", workload.Name, got.Scenario, want.Scenario)
			}
		}
	})
}

func TestMembersOfAPodShareTheirTraits(t *testing.T) {
	members := simulation.NewMembers(nil, 6)
	start := &simulation.Scenario{Group: *groupOf(members), Hosts: preview.Pods(members, 3)}

	workload, err := Of("pods", "", start).With(Traits{Racks: []string{"a", "b"}})
	if err != nil {
		t.Fatalf("With = %v, want no error", err)
	}

	sequence, _ := workload.New(1)
	want := map[string]string{"pod-1": "a", "pod-2": "b", "pod-3": "a"}
	for _, member := range sequence.Scenario.Group.Members {
		if host := start.Hosts[member.ID]; member.Rack != want[host] {
			t.Errorf("rack of %s on %s = %q, want %q", member.ID, host, member.Rack, want[host])
		}
	}
}

// A static member leaves the group only if it is down for longer than its
// session timeout.
func TestFewStaticMembersOutlastTheirSession(t *testing.T) {
	const (
		seeds = 40
		stops = seeds * deployed
	)

	var expired, restarted int
	for seed := range uint64(seeds) {
		for _, event := range rolling(seed, true, deployed).Scenario.Events {
			switch event := event.(type) {
			case simulation.Restart:
				restarted += len(event.Members)
			case simulation.Change:
				expired += len(event.Leave)
				for _, member := range event.Join {
					if member.InstanceID != member.ID {
						t.Errorf("seed %d: InstanceID = %q, want %q", seed, member.InstanceID, member.ID)
					}
				}
			}
		}
	}

	if expired == 0 || expired > stops/50 {
		t.Errorf("expired sessions = %d, want 1 to %d", expired, stops/50)
	}
	if expired+restarted != stops {
		t.Errorf("%d sessions expired and %d members restarted in time, want %d in all", expired, restarted, stops)
	}
}

func TestDowntimeHasTheDocumentedDistribution(t *testing.T) {
	deployment := newPods(1, 1, 1)

	seconds := make([]float64, 20_001)
	for i := range seconds {
		seconds[i] = deployment.downtime().Seconds()
	}
	slices.Sort(seconds)

	if median := seconds[len(seconds)/2]; median < 14.7 || median > 15.3 {
		t.Errorf("median = %v s, want 14.7 to 15.3", median)
	}
	if high := seconds[len(seconds)*95/100]; high < 34 || high > 36 {
		t.Errorf("95th percentile = %v s, want 34 to 36", high)
	}
}
