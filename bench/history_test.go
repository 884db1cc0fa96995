package bench

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/golden"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Workloads must not change, so that old results stay comparable. The test pins
// each workload's first events and a checksum of all of them.
func TestWorkloadsKeepTheirEvents(t *testing.T) {
	const shown = 12

	// No built-in workload has random subscriptions or capacities.
	random := Shape{Topics: 10, Partitions: 10, Members: 20, Subscriptions: Half, Capacities: 3}

	var out strings.Builder
	for _, workload := range append(All(), random.Workload()) {
		sequence, err := workload.New(1)
		if err != nil {
			t.Fatal(err)
		}
		events := sequence.Scenario.Events

		fmt.Fprintf(&out, "%s: %d members, %d events, %.6x\n",
			workload.Name, len(sequence.Scenario.Group.Members), len(events), checksum(sequence))
		for i, at := range sequence.At[:min(len(sequence.At), shown)] {
			fmt.Fprintf(&out, "  %v %v\n", at, events[i])
		}
	}

	golden.Check(t, "testdata/histories.txt", out.String())
}

// checksum covers a sequence's initial group, its events and their times.
func checksum(sequence *Sequence) [sha256.Size]byte {
	var lines []string
	for i, event := range sequence.Scenario.Events {
		var at time.Duration
		if sequence.At != nil {
			at = sequence.At[i]
		}
		lines = append(lines, fmt.Sprintf("%v %v", at, formatEvent(event)))
	}

	group := formatFields(sequence.Scenario.Group.Members, sequence.Scenario.Group.Topics)
	return sha256.Sum256([]byte(group + strings.Join(lines, "\n")))
}

// formatEvent formats an event with all of its details.
func formatEvent(event simulation.Event) string {
	switch e := event.(type) {
	case simulation.Relocate:
		return fmt.Sprint(e.Topics)
	case simulation.Change:
		return fmt.Sprintf("%s %v %s %s", e.Label, e.Leave, formatFields(e.Set, nil), formatFields(e.Join, e.Topics))
	}
	return fmt.Sprintf("%+v", event)
}

// formatFields formats the fields of members and topics that workloads set.
func formatFields(members []strategy.Member, topics []strategy.Topic) string {
	var out strings.Builder
	for _, m := range members {
		fmt.Fprintf(&out, "%s %q %q %q %d %v %v\n",
			m.ID, m.InstanceID, m.Rack, m.Topics, m.Capacity, m.Draining, m.Labels)
	}
	for _, t := range topics {
		fmt.Fprintf(&out, "%s %d %q\n", t.Name, t.Partitions, t.Racks)
	}
	return out.String()
}

func TestChangesWithinThreeSecondsShareARebalance(t *testing.T) {
	tests := map[string]struct {
		script []string // each line has a time, an action and a pod's number
		want   []string
	}{
		"the window starts at its first change": {
			script: []string{"0s leave 1", "2s leave 2", "4s leave 3", "6s leave 4"},
			want:   []string{"0s leave pod-1, pod-2", "4s leave pod-3, pod-4"},
		},
		"the window includes its end": {
			script: []string{"1s leave 1", "4s leave 2", "5s leave 3"},
			want:   []string{"1s leave pod-1, pod-2", "5s leave pod-3"},
		},
		"a pod that rejoins at once has a new id": {
			script: []string{"0s leave 1", "1s join 1"},
			want:   []string{"0s leave pod-1; join pod-1~2"},
		},
		"a pod that joins and leaves at once is not recorded": {
			script: []string{"0s leave 1", "5s join 1", "6s leave 1", "9s leave 2"},
			want:   []string{"0s leave pod-1", "9s leave pod-2"},
		},
		"static restarts are an event of their own": {
			script: []string{"0s leave 1", "1s restart 2", "2s restart 3"},
			want:   []string{"0s restart pod-2, pod-3", "0s leave pod-1"},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			deployment := newPods(1, 1, 4)
			for _, line := range test.script {
				scheduleLine(t, deployment, line)
			}

			sequence := deployment.sequence(deployedTopics())

			var got []string
			for i, event := range sequence.Scenario.Events {
				got = append(got, fmt.Sprintf("%v %v", sequence.At[i], event))
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("events = %q, want %q", got, test.want)
			}
		})
	}
}

// scheduleLine schedules an action such as "2s leave 1".
func scheduleLine(t *testing.T, deployment *pods, line string) {
	t.Helper()
	var seconds, number int
	var action string
	if _, err := fmt.Sscanf(line, "%ds %s %d", &seconds, &action, &number); err != nil {
		t.Fatal(err)
	}

	deployment.after(time.Duration(seconds)*time.Second, func() {
		switch action {
		case "leave":
			deployment.leave(deployment.list[number-1])
		case "join":
			deployment.start(number-1, true)
		case "restart":
			deployment.returned(deployment.list[number-1])
		}
	})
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
