package main

import (
	"fmt"
	"time"
)

// An application describes what a member's program does besides reading
// records. The zero value is a stateless program that handles records one at a
// time and shuts down by calling Close.
type application struct {
	stateful bool
	warmUp   time.Duration // time to load state; partitions load concurrently
	work     func()        // simulated work per record; if set, workerCount workers run it
	signals  bool          // shut down by cancelling a context
}

// applicationScenarios compare assignkit with franz-go in programs that load
// state, have slow handlers, end on a signal, or run on an overloaded machine.
var applicationScenarios = []scenario{
	compared(3, 16*time.Second, scenario{
		name: "crowd", title: "a member joins fifty others on an overloaded machine", play: crowd, adapt: crowdSettings,
	}),
	compared(2, 16*time.Second, warm(2*time.Second)),
	compared(1, 44*time.Second, warm(30*time.Second)),
	compared(2, 15*time.Second, scenario{
		name: "signal", title: "one of three members ends by its context", play: signalled,
	}),
	compared(2, 22*time.Second, workers("workers", "even keys", 0)),
	compared(2, 22*time.Second, workers("workers-zipf", "Zipf keys", 1)),
}

// compared configures a scenario to run with assignkit and with franz-go, the
// same number of times each.
func compared(runs int, takes time.Duration, sc scenario) scenario {
	sc.application = true
	sc.ours = effort{runs, takes}
	sc.others = effort{runs, takes}
	return sc
}

// warm returns a scenario in which a joining member needs time to load state.
func warm(warmUp time.Duration) scenario {
	play := func(g *stage, run int) error {
		g.app.stateful = true // the first members load state without delay, to shorten the run
		if err := g.start("a", "b"); err != nil {
			return err
		}
		if err := g.ready(run); err != nil {
			return err
		}
		g.app.warmUp = warmUp
		return g.watch(func() error { return g.start("c") })
	}
	return scenario{
		name: fmt.Sprint("warm-", warmUp), title: fmt.Sprint("a third member joins and loads state for ", warmUp),
		play: play,
	}
}

func signalled(g *stage, run int) error {
	g.app.signals = true
	return leave(g, run)
}
