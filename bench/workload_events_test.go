package bench

import (
	"crypto/sha256"
	"fmt"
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
