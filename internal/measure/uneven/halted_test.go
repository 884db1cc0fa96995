//go:build e2e

package uneven

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

var halts = flag.Int("halts", min(6, tune.Cases(12)), "the number of halted rollouts to draw")

// A fault is what is wrong with a member's image.
type fault string

const (
	failsRecords fault = "fails records"
	hangs        fault = "hangs"
	neverReady   fault = "works, but is never ready"
)

// A halt is a rollout that stops at its surge pods, and is undone.
type halt struct {
	scenario
	fault    fault
	surge    int
	from, to float64
}

func drawHalt(t *testing.T, seed uint64) halt {
	r := rand.New(rand.NewPCG(seed, 3))
	mode := []string{"one-slot", "four-slots", "workers", "batches"}[r.IntN(4)]
	setup := []string{"load-needed", "sticky-needed"}[seed/3%2]
	h := halt{
		scenario: newScenario(t, "noise", mode, setup), fault: []fault{failsRecords, hangs, neverReady}[seed%3],
		surge: 1 + r.IntN(2), from: float64(70 + r.IntN(30)),
	}
	h.to = h.from + float64(100+r.IntN(100))
	h.seed = seed
	h.profile = profile{"few, slow records", func(w *workload, _ draw) {
		w.rate = constant(totalRate / partitions / 10)
		w.cost = constant(10 * meanCost)
	}}
	h.length = duration(h.to) + 3*time.Minute
	return h
}

func (h halt) String() string {
	return fmt.Sprintf("%v: %d pods whose image %s, from %v s to %v s", h.scenario, h.surge, h.fault, h.from, h.to)
}

// rolledOut returns the scenario with the rollout.
func (h halt) rolledOut() scenario {
	s := h.scenario
	s.profile.shape = func(w *workload, d draw) {
		h.profile.shape(w, d)
		w.changes = []change{{at: h.from, join: h.surge, fault: h.fault}, {at: h.to, undo: true}}
	}
	return s
}

func TestHaltedRolloutAddsNoReplicas(t *testing.T) {
	for seed := range uint64(*halts) {
		h := drawHalt(t, seed)
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			t.Parallel()
			control := slices.Max(run(t, h.scenario).replicas)
			r := run(t, h.rolledOut())
			during := r.replicas[int(h.from):int(h.to)]
			if slices.Max(during) > control+1 || slices.Min(during) < control-1 || r.lost > 0 {
				t.Errorf("%v: %d to %d replicas and %d records lost; without the rollout %d replicas",
					h, slices.Min(during), slices.Max(during), r.lost, control)
			}
		})
	}
}
