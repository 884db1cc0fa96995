package simulation_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// podsOf returns a scenario without events, whose pods have size members each.
func podsOf(pods, size int) *simulation.Scenario {
	members := simulation.NewMembers(nil, pods*size)
	return &simulation.Scenario{
		Group: strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: 24}}, Members: members},
		Hosts: preview.Pods(members, pods),
	}
}

func runSticky(t rapid.TB, scenario *simulation.Scenario) *simulation.Result {
	t.Helper()
	result, err := simulation.Run(context.Background(), scenario, "sticky", sticky.Assignor{})
	if err != nil {
		t.Fatalf("Run = %v, want no error", err)
	}
	return result
}

// membersPerHost counts the members on each host after a step.
func membersPerHost(result *simulation.Result, step int) map[string]int {
	counts := map[string]int{}
	for _, member := range result.Steps[step].Group.Members {
		counts[result.Hosts[member.ID]]++
	}
	return counts
}

func TestDeployReplacesWholePods(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pods := rapid.IntRange(1, 5).Draw(t, "pods")
		size := rapid.IntRange(1, 4).Draw(t, "size")
		surge := rapid.IntRange(0, 2).Draw(t, "surge")
		unavailable := rapid.IntRange(1-min(surge, 1), 2).Draw(t, "unavailable")
		scenario := podsOf(pods, size)
		scenario.Events = []simulation.Event{
			simulation.Deploy{Members: []string{"pod-*"}, Surge: surge, MaxUnavailable: unavailable},
		}

		result := runSticky(t, scenario)

		if got, want := len(result.Steps), 1+2*pods; got != want {
			t.Fatalf("steps = %d, want %d: the start, and a leave and a join for each pod", got, want)
		}
		for i, step := range result.Steps {
			for host, count := range membersPerHost(result, i) {
				if host == "" || count%size != 0 {
					t.Fatalf("%s: host %q has %d members, want whole pods of %d", step.Event, host, count, size)
				}
			}

			running := len(step.Group.Members) / size
			if running < pods-unavailable || running > pods+surge {
				t.Fatalf("%s: %d pods run, want %d to %d", step.Event, running, pods-unavailable, pods+surge)
			}
		}
		for _, member := range result.Steps[2*pods].Group.Members {
			if !strings.HasSuffix(member.ID, "~2") {
				t.Fatalf("%s is there at the end, want only replacements", member.ID)
			}
		}
	})
}

func TestStaticMembersOfAPodStayDuringADeploy(t *testing.T) {
	scenario := podsOf(2, 2)
	for _, i := range []int{0, 1, 2} { // all of pod-1, and one member of pod-2
		scenario.Group.Members[i].InstanceID = fmt.Sprint("instance-", i)
	}
	scenario.Events = []simulation.Event{simulation.Deploy{Members: []string{"*"}, Surge: 1}}

	result := runSticky(t, scenario)

	var got []string
	for _, step := range result.Steps[1:] {
		got = append(got, fmt.Sprintf("%s, %d members, %d rounds", step.Event, len(step.Group.Members), step.Rounds))
	}
	want := []string{
		"deploy 1/4: leave pod-1, 4 members, 0 rounds",
		"deploy 2/4: join pod-1, 4 members, 0 rounds",
		"deploy 3/4: leave pod-2, 3 members, 1 rounds",
		"deploy 4/4: join pod-2, 4 members, 1 rounds",
	}
	if !slices.Equal(got, want) {
		t.Errorf("steps = %q, want %q", got, want)
	}
}

func TestEventsSelectMembersByHost(t *testing.T) {
	scenario := podsOf(3, 2)
	scenario.Events = []simulation.Event{
		simulation.Join{Count: 4, Hosts: []string{"x", "y"}},
		simulation.Restart{Members: []string{"x", "pod-1"}},
		simulation.Leave{Members: []string{"x", "pod-[12]"}},
	}

	result := runSticky(t, scenario)

	if got, want := membersPerHost(result, 3), map[string]int{"pod-3": 2, "y": 2}; !maps.Equal(got, want) {
		t.Errorf("members per host at the end = %v, want %v", got, want)
	}
}

func TestOnlyHostLabelShowsHostsToTheAssignor(t *testing.T) {
	for _, label := range []string{"", "node"} {
		scenario := podsOf(2, 2)
		scenario.HostLabel = label
		scenario.Events = []simulation.Event{
			simulation.Join{Count: 2, Hosts: []string{"new"}},
			simulation.Deploy{Members: []string{"*"}},
		}

		result := runSticky(t, scenario)

		for _, step := range result.Steps {
			for _, member := range step.Group.Members {
				want := map[string]string{}
				if label != "" {
					want[label] = result.Hosts[member.ID]
				}
				if !maps.Equal(member.Labels, want) {
					t.Errorf("HostLabel %q, %s: labels of %s = %v, want %v",
						label, step.Event, member.ID, member.Labels, want)
				}
			}
		}
	}
}

func TestHostOfUnknownMemberIsRefused(t *testing.T) {
	scenario := podsOf(1, 1)
	scenario.Hosts["member-9"] = "x"

	err := scenario.Check()

	const want = `host "x" is given to "member-9", which is no initial member`
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Check = %v, want %q", err, want)
	}
}

func TestReadPods(t *testing.T) {
	for _, test := range []struct {
		name, file string
		want       map[string]int // members per host at the end
		problem    string
	}{
		{
			name: "counts",
			file: "pods: 3\nmembers: 12\nevents: [join: {count: 4, host: new}, leave: pod-2]",
			want: map[string]int{"pod-1": 4, "pod-3": 4, "new": 4},
		},
		{
			name: "names",
			file: "members: [{id: a, host: x}, b]\nevents: [join: [c, {id: d, host: x}, {id: e, host: y}]]",
			want: map[string]int{"x": 2, "y": 1, "": 2},
		},
		{name: "more pods than members", file: "pods: 3\nmembers: 2", problem: "pods 3 is not within 1..2"},
		{name: "no members", file: "pods: 3", problem: "pods needs the field members"},
		{name: "pods and hosts", file: "pods: 1\nmembers: [{id: a, host: x}]", problem: "use only one of them"},
		{name: "count and id", file: "members: 1\nevents: [join: {count: 2, id: a}]", problem: `has no field "id"`},
		{name: "flag's syntax", file: "events:\n- join: 4,host=new", problem: "add a pod as {count: 4, host: new}"},
		{name: "unknown host", file: "pods: 2\nmembers: 2\nevents: [leave: x]", problem: "its hosts are pod-1, pod-2"},
	} {
		t.Run(test.name, func(t *testing.T) {
			scenario, err := simulation.Read("pods.yaml", strings.NewReader("topics: {t: 24}\n"+test.file))
			if err != nil || test.problem != "" {
				if err == nil || test.problem == "" || !strings.Contains(err.Error(), test.problem) {
					t.Fatalf("Read = %v, want the problem %q", err, test.problem)
				}
				return
			}

			result := runSticky(t, scenario)

			if got := membersPerHost(result, len(result.Steps)-1); !maps.Equal(got, test.want) {
				t.Errorf("members per host at the end = %v, want %v", got, test.want)
			}
		})
	}
}
