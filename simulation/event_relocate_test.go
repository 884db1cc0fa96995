package simulation

import (
	"fmt"
	"strings"
	"testing"
)

func TestRelocateMovesReplicasAndLeaders(t *testing.T) {
	scenario := mustRead(t, `
topics:
  t: {partitions: 3, racks: [[a, b]], leader_racks: [a]}
  u: 2
members: [{id: m, rack: a}]
events:
  - relocate: {t: {0: [b, a]}}
  - relocate: {t: {2: [c, b, c]}, u: {1: [b]}}
`)

	result := mustRun(t, scenario, keep{})

	// A line has the racks of replicas and of leaders, for t and then for u.
	for i, want := range []string{
		"start: [[a b] [a b] [a b]] [a a a], [] [], 0 misses",
		"relocate partitions of t: [[a b] [a b] [a b]] [b a a], [] [], 0 misses",
		"relocate partitions of t, u: [[a b] [a b] [b c]] [b a c], [[] [b]] [ b], 2 misses",
	} {
		step := &result.Steps[i]
		a, b := step.Group.Topics[0], step.Group.Topics[1]
		got := fmt.Sprintf("%s: %v %v, %v %v, %d misses",
			step.Event, a.Racks, a.LeaderRacks, b.Racks, b.LeaderRacks, step.Metrics.RackMisses)
		if got != want {
			t.Errorf("step %d = %s, want %s", i, got, want)
		}
		if step.Rounds != 1 {
			t.Errorf("step %d: Rounds = %d, want 1", i, step.Rounds)
		}
	}
}

func TestReadRefusesInvalidRelocations(t *testing.T) {
	problems := map[string]string{
		"t":                     "relocate must be a mapping of topics to partitions, not t",
		"{}":                    "relocate must be a mapping of topics to partitions, not an empty mapping",
		"{t: [a]}":              `relocate: topic "t" must be a mapping of partitions to racks`,
		"{t: {}}":               `topic "t": no partitions to relocate`,
		"{x: {0: [a]}}":         `no topic "x"`,
		"{t: {3: [a]}}":         "cannot relocate partition 3: the topic has 3 partitions",
		"{t: {first: [a]}}":     "a partition must be",
		"{t: {0: a}}":           "the racks of a partition must be a list, not a",
		"{t: {0: []}}":          "partition 0 needs the racks of its replicas",
		"{t: {1: [a], 1: [b]}}": `duplicate key "1"`,
	}
	for event, want := range problems {
		_, err := Read("x", strings.NewReader("topics: {t: 3}\nmembers: [m]\nevents: [{relocate: "+event+"}]"))

		if err == nil || !strings.Contains(err.Error(), want) || !strings.HasPrefix(err.Error(), "x:3:") {
			t.Errorf("Read(relocate: %s) = %v, want an error in line 3 with %q", event, err, want)
		}
	}
}
