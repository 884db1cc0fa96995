package bench

import (
	"reflect"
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
