package replay_test

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/sticky"
)

func TestMembersAgeInAReplay(t *testing.T) {
	g := newGroup(t, "g", sticky.Assignor{}, 4)
	g.join("a")
	g.member("a").Uptime = time.Second
	g.rebalance()
	g.join("b")
	g.member("a").Uptime = time.Hour
	g.rebalance()
	r, err := simulation.Run(t.Context(), &past(t, g.lines...).Scenario, "sticky", sticky.Assignor{})
	if err != nil {
		t.Fatal(err)
	}
	before, after := r.Steps[0].Group.Members[0].Uptime, r.Steps[1].Group.Members[0].Uptime
	if event := r.Steps[1].Event; before != time.Second || after != time.Hour || event != "generation 2: join b" {
		t.Errorf("got the uptimes %v and %v in %q, want 1s and 1h in a join", before, after, event)
	}
}
