package report

import (
	"testing"

	"github.com/assignkit/assignkit/simulation"
)

func TestNoteOnMemberIDs(t *testing.T) {
	moves := simulation.DeployMoves{WithRevisions: &simulation.RevisionMoves{}}
	for spec, want := range map[string]bool{
		"range": true, "range-even?cooperative": true, "roundrobin": true, "broker-range": true,
		"RoundRobinAssignor": true, "org.apache.kafka.clients.consumer.RangeAssignor": true,

		"sticky": false, "arranged": false, "rules:orange.yaml": false, "rules:by.range": false,
		"plugin:pinned?lock=roundrobin.lock": false,
	} {
		notes := Deploys{{Strategy: spec, DeployMoves: moves}}.notes()
		if got := len(notes) > 0; got != want {
			t.Errorf("%s has a note = %t, want %t", spec, got, want)
		}
	}
}
