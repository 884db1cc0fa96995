package faultsim

import (
	"cmp"
	"flag"
	"strings"
	"testing"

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
	if bad := FirstBad(histories(), Faulty{}, falseHandBack); bad != nil {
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
	if bad := FirstBadConsumer(histories()/4, Faulty{}); bad != nil {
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
				if bad := firstBad(newPlan, histories()/2, Faulty{}, nil); bad != nil {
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
