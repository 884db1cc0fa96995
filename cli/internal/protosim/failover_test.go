package protosim

import (
	"testing"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestFailover(t *testing.T) {
	for _, p := range []Protocol{Eager, Cooperative, HandOver} {
		for _, phase := range Phases() {
			s, err := Failover(t.Context(), Config{Protocol: p, Seed: 1}, []strategy.Topic{{Name: "t", Partitions: 12}}, sticky.Assignor{}, members(0, 4), Change{Join: members(4, 5)}, phase, DefaultTakeover)
			if err != nil {
				t.Errorf("%s %s: %v", p, phase, err)
				continue
			}
			// A generation survives the crash only if its assignment was
			// stored.
			read := map[Phase]int{Noticed: 4, Heartbeats: 4, Joins: 4, Stored: 5, Answers: 5}
			if len(s.Read.Members) != read[phase] || s.Cost.Double != 0 || s.Cost.Settle <= DefaultTakeover {
				t.Errorf("%s %s: the successor reads %d members, and it costs %+v", p, phase, len(s.Read.Members), s.Cost)
			}
		}
	}
}
