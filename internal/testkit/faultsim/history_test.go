package faultsim

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

var (
	count = flag.Int("histories", 0, "how many histories to run; 0 selects the default")
	seed  = flag.Uint64("seed", 0, "run the history of this seed only, and print it")
)

// The invariants hold under any faults, and the group settles once the faults
// stop.
func TestHistories(t *testing.T) {
	if *seed != 0 {
		report(t, NewPlan(*seed), Faulty{})
		return
	}
	const falseHandBack = 12247 // a rare seed, in which a revision rests because of a false hint
	if bad := FirstBad(NewPlan, histories(), Faulty{}, falseHandBack); bad != nil {
		report(t, bad.Shrink(Faulty{}), Faulty{})
	}
}

// This is TestHistories for the consumer protocol. Its simulations are slower,
// so it runs fewer.
func TestConsumerHistories(t *testing.T) {
	if *seed != 0 {
		report(t, NewConsumerPlan(*seed), Faulty{})
		return
	}
	if bad := FirstBad(NewConsumerPlan, histories()/4, Faulty{}); bad != nil {
		report(t, bad.Shrink(Faulty{}), Faulty{})
	}
}

// A cooperative group settles with any assignor with which an eager one does, and
// keeps the same units and limits at every instant.
func TestAssignorHistories(t *testing.T) {
	for _, protocol := range []strategy.Protocol{strategy.ProtocolEager, strategy.ProtocolCooperative} {
		newPlan := func(seed uint64) *Plan { return NewAssignorPlan(seed, protocol) }
		t.Run(protocol.String(), func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				if *seed != 0 {
					report(t, newPlan(*seed), Faulty{})
					return
				}
				if bad := FirstBad(newPlan, histories()/2, Faulty{}); bad != nil {
					report(t, bad.Shrink(Faulty{}), Faulty{})
				}
			})
		})
	}
}

// report reruns a simulation, and prints its script and log.
func report(t *testing.T, p *Plan, faulty Faulty) {
	t.Helper()
	w := p.Run(faulty, true)
	t.Logf("%s\n%s", p.Script(), strings.Join(w.Lines(), "\n"))
	for _, err := range w.Faults() {
		t.Error(err)
	}
}

// histories is at most 2000 by default, as ".ci/run search" plays more.
func histories() int { return cmp.Or(*count, min(2000, tune.Cases(8000))) }

// NewAssignorPlan is like [NewPlan], but all members offer one of the assignors
// that users write. Half of the simulations have no faults. Both protocols get
// the same commands, so that the eager group is a control for the cooperative
// one. Run the plan in a synctest bubble, because assignors hang.
func NewAssignorPlan(seed uint64, protocol strategy.Protocol) *Plan {
	p, d := newPlan(seed, seed%2 == 0), newGenerator(^seed, seed%2 == 0)
	p.Lies = false
	d.offers = [][]string{nil}
	d.two = true
	d.names = 100
	user := userAssignors[d.below(len(userAssignors))]
	name := user.name
	if protocol == strategy.ProtocolCooperative {
		name = "cooperative-" + name
	}
	if d.below(2) == 0 { // a deploy that adds a topic
		p.Troubles = append(p.Troubles, "run 3s", fmt.Sprintf("topic w %d", 1+d.below(7)), "member "+d.spec().String())
	}
	for _, lines := range [][]string{p.Setup, p.Troubles} {
		for i, line := range lines {
			switch f := strings.Fields(line); f[0] {
			case "member":
				s := offering(f[1:], name)
				if p.Strict && user.within != nil && user.fail != nil {
					s.Revision = "" // after the wait for a successor, a round that hangs leaves no time to commit
				}
				lines[i] = "member " + s.String()
			case "deploy":
				lines[i] = "deploy " + f[1]
			}
		}
	}
	return p
}

// offering adapts a generated process to an assignor that may be eager.
func offering(fields []string, assignor string) Spec {
	s := generatedSpec(fields)
	s.Offers = []string{assignor}
	for kind := range s.Slow {
		s.Slow[kind] %= 1500 * time.Millisecond
	}
	return s
}

// Script returns a script that reproduces the simulation.
func (p *Plan) Script() string {
	first := fmt.Sprintf("seed %d", p.Seed)
	if p.Strict {
		first += " strict"
	}
	if p.Lies {
		first += " lies"
	}
	if p.Consumer != "" {
		first += " " + p.Consumer
	}
	return strings.Join(slices.Concat([]string{first}, p.Setup, p.Troubles, []string{"heal", "settle"}), "\n") + "\n"
}

// Shrink minimizes a failing plan by removing the commands that the failure
// does not need.
func (p *Plan) Shrink(faulty Faulty) *Plan {
	shrunk := *p

	// dropLine removes the first line of a list without which the plan still fails.
	dropLine := func(lines *[]string) bool {
		all := *lines
		for i := range all {
			*lines = slices.Delete(slices.Clone(all), i, i+1)
			if len(shrunk.Run(faulty, false).Faults()) > 0 {
				return true
			}
		}
		*lines = all
		return false
	}

	for again := true; again; {
		again = dropLine(&shrunk.Troubles) || dropLine(&shrunk.Setup)
	}
	return &shrunk
}
