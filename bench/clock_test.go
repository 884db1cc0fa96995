package bench

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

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
