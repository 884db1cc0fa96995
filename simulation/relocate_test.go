package simulation

import (
	"fmt"
	"strings"
	"testing"
)

func TestRelocate(t *testing.T) {
	s, err := Read("x", strings.NewReader(`
topics:
  t: {partitions: 3, racks: [[a, b]], leader_racks: [a]}
  u: 2
members: [{id: m, rack: a}]
events:
  - relocate: {t: {0: [b, a]}}
  - relocate: {t: {2: [c, b, c]}, u: {1: [b]}}
`))
	if err != nil {
		t.Fatal(err)
	}
	r, err := Run(t.Context(), s, "spec", keep{})
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{
		"start: [[a b] [a b] [a b]] [a a a], [] [], 0 misses",
		"relocate partitions of t: [[a b] [a b] [a b]] [b a a], [] [], 0 misses",
		"relocate partitions of t, u: [[a b] [a b] [b c]] [b a c], [[] [b]] [ b], 2 misses",
	} {
		step := &r.Steps[i]
		a, b := step.Group.Topics[0], step.Group.Topics[1]
		got := fmt.Sprintf("%s: %v %v, %v %v, %d misses",
			step.Event, a.Racks, a.LeaderRacks, b.Racks, b.LeaderRacks, step.Metrics.RackMisses)
		if got != want || step.Rounds != 1 {
			t.Errorf("got %s in %d rounds, want %s", got, step.Rounds, want)
		}
	}
}

func TestRelocateErrors(t *testing.T) {
	for event, want := range map[string]string{
		"t":                     "relocate must be a mapping of topics to partitions, not t",
		"{t: [a]}":              `relocate: topic "t" must be a mapping of partitions to racks`,
		"{t: {}}":               `topic "t": no partitions to relocate`,
		"{x: {0: [a]}}":         `no topic "x"`,
		"{t: {3: [a]}}":         "cannot relocate partition 3: the topic has 3 partitions",
		"{t: {first: [a]}}":     "a partition must be",
		"{t: {0: a}}":           "the racks of a partition must be a list, not a",
		"{t: {0: []}}":          "partition 0 needs the racks of its replicas",
		"{t: {1: [a], 1: [b]}}": `duplicate key "1"`,
	} {
		_, err := Read("x", strings.NewReader("topics: {t: 3}\nmembers: [m]\nevents: [{relocate: "+event+"}]"))
		if err == nil || !strings.Contains(err.Error(), want) || !strings.HasPrefix(err.Error(), "x:3:") {
			t.Errorf("%s: got %v, want %s", event, err, want)
		}
	}
}
