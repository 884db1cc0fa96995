package main

import (
	"fmt"
	"slices"
	"time"
)

// An application is what a member's program does besides reading records. The
// zero value has no state, handles records one at a time, and calls Close.
type application struct {
	stateful bool
	warmUp   time.Duration // to load state; partitions load concurrently
	work     func()        // if set, handlers call it, on workerCount workers
	signals  bool          // it shuts down when a context ends
}

// applicationScenarios compare assignkit with franz-go in programs that load
// state, have slow handlers, end on a signal, or run on an overloaded machine.
var applicationScenarios = []scenario{
	compared(3, 16*time.Second, scenario{
		name: "crowd", title: "a member joins fifty others on an overloaded machine", play: crowd, adapt: crowdSettings,
		targets: []target{likeFranz("move", ofMoved, 0), likeFranz("stay", ofKept, mostExcess), allOnce},
	}),
	compared(2, 16*time.Second, warm(2*time.Second)),
	compared(1, 44*time.Second, warm(30*time.Second)),
	compared(2, 15*time.Second, scenario{
		name: "signal", title: "one of three members ends by its context", play: signalled,
		targets: []target{movesInTime, allOnce},
	}),
	compared(2, 22*time.Second, workers("workers", "even keys", 0, workersBusy)),
	compared(2, 22*time.Second, workers("workers-zipf", "Zipf keys", 1)),
}

// compared gives assignkit and franz-go the same number of runs.
func compared(runs int, takes time.Duration, sc scenario) scenario {
	sc.application, sc.ours, sc.others = true, effort{runs, takes}, effort{runs, takes}
	return sc
}

// warm returns a join in which the new member needs time to load state.
func warm(warmUp time.Duration) scenario {
	play := func(g *stage, run int) error {
		g.app.stateful = true // the first members load at once, which saves time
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
		play: play, targets: []target{movesInTime, allOnce},
	}
}

func signalled(g *stage, run int) error {
	g.app.signals = true
	return leave(g, run)
}

var movesInTime = target{
	fmt.Sprintf("partitions that move are silent for at most %.0f ms longer than the control reader", mostMoved),
	func(_ *Report, row *Row) (string, string) {
		excess := row.above(ofMoved)
		if len(excess) == 0 {
			return missed, "nothing has moved"
		}
		worst := slices.Max(excess)
		return judged(worst <= mostMoved, "%.0f ms, at worst of %d in %s", worst, len(excess), row.runs())
	},
}

// likeFranz compares median gaps with franz-go's. The tolerance is in ms.
func likeFranz(what string, of func(*Run) []float64, tolerance float64) target {
	return target{
		fmt.Sprintf("the median gap of partitions that %s is at most franz-go's + %.0f ms", what, tolerance),
		func(r *Report, row *Row) (string, string) {
			own, peer := row.collect(of), r.find(row.Scenario, row.Brokers, franzName).collect(of)
			if len(own) == 0 {
				return missed, "no such partitions"
			}
			if len(peer) == 0 {
				return notMeasured, "franz-go is not in this run"
			}
			return judged(median(own) <= median(peer)+tolerance, "%s ms; franz-go has %s ms, median / worst, in %s",
				spread(own), spread(peer), row.runs())
		},
	}
}
