//go:build e2e

package uneven

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
)

var (
	drawnFlag = flag.Int("drawn", 0, "compare load with sticky on this many drawn workloads")
	firstFlag = flag.Uint64("first", 1, "the first seed of -drawn")
)

// A choice is one way in which a part of a workload can be.
type choice struct {
	name  string
	shape func(w *workload, d draw)
}

func nothing(*workload, draw) {}

// disturbedAt is the time of a drawn workload's disturbance.
const disturbedAt = 100

var (
	skews = []choice{
		{"even", nothing},
		{"even", nothing},
		{"zipf", func(w *workload, d draw) { w.rate = d.skewed }},
		{"costly", func(w *workload, d draw) { w.cost = d.costly }},
	}
	producers = []choice{
		{"smooth", nothing},
		{"every 10 s", func(w *workload, d draw) { w.periodic(d, 10) }},
		{"every 60 s", func(w *workload, d draw) { w.periodic(d, 60) }},
		{"keyless in 62s", func(w *workload, d draw) { w.keyless(d, 62) }},
		{"keyless in 200s", func(w *workload, d draw) { w.keyless(d, 200) }},
	}
	handlers = []choice{
		{"steady", nothing},
		{"heavy tails", func(w *workload, _ draw) { w.tail = 1.5 }},
		{"stalls of 2 s", func(w *workload, d draw) { w.stalls(d, 2) }},
		{"stalls of 8 s", func(w *workload, d draw) { w.stalls(d, 8) }},
		{"NotBefore", func(w *workload, _ draw) { w.delayed(60) }},
	}
	moveCosts = []choice{
		{"free moves", nothing},
		{"cold caches", func(w *workload, _ draw) { w.cold = 5 }},
		{"2 s to assign", func(w *workload, _ draw) { w.assigning = 2 }},
	}
	disturbances = []choice{
		{"undisturbed", nothing},
		{"hang", func(w *workload, _ draw) { w.hangs(disturbedAt, 30) }},
		{"spike", func(w *workload, _ draw) { w.rate = during(w.rate, 2, disturbedAt, 30) }},
		{"all slow", func(w *workload, _ draw) { w.slowness = during(w.slowness, 2, disturbedAt, 30) }},
		{"one slow for 10 s", func(w *workload, _ draw) { w.slowness = slowBetween(3, disturbedAt, disturbedAt+10) }},
		{"one stays slow", func(w *workload, _ draw) { w.slowness = slowBetween(3, disturbedAt, math.Inf(1)) }},
		{"join", func(w *workload, _ draw) { w.changes = []change{{at: disturbedAt, join: 1}} }},
		{"leave", func(w *workload, _ draw) { w.changes = []change{{at: disturbedAt, leave: []int{1}}} }},
	}
)

func pick[T any](r *rand.Rand, list []T) T { return list[r.IntN(len(list))] }

// drawnModes has the last mode, saramagroup, twice. Another length would change
// the scenarios of the published seeds.
var drawnModes = append(slices.Clone(modes), modes[len(modes)-1])

// drawScenario returns a seed's scenario, without a setup.
func drawScenario(seed uint64) scenario {
	r := rand.New(rand.NewPCG(seed, 3))
	skew := pick(r, skews)
	producer := pick(r, producers)
	handler := pick(r, handlers)
	moveCost := pick(r, moveCosts)
	disturbance := pick(r, disturbances)
	m := pick(r, drawnModes)
	utilisation := pick(r, []float64{0.4, 0.5, 0.6, 0.7, 0.8})
	for skew.name == "zipf" && strings.HasPrefix(producer.name, "keyless") { // skew needs keys
		producer = pick(r, producers)
	}
	for handler.name == "NotBefore" && !m.postpones {
		m = pick(r, drawnModes)
	}
	name := fmt.Sprintf("%s at %.0f %%, %s, %s, %s, %s",
		skew.name, 100*utilisation, producer.name, handler.name, moveCost.name, disturbance.name)
	return scenario{seed: seed, mode: m, profile: profile{name, func(w *workload, d draw) {
		skew.shape(w, d)
		w.slower(0.04, utilisation, fiveMinutes)
		for _, c := range []choice{producer, handler, moveCost, disturbance} {
			c.shape(w, d)
		}
	}}}
}

// A comparison has the results of one scenario with load and with its control.
type comparison struct {
	scenario
	sticky, load result
}

func compare(t *testing.T, s scenario) comparison {
	c := comparison{scenario: s}
	s.setup = selectByName(t, setups, "sticky")[0]
	c.sticky = run(t, s)
	s.setup = selectByName(t, setups, "load")[0]
	c.load = run(t, s)
	return c
}

// harm is above 1 if load is worse than its control, beyond the noise.
func (c comparison) harm() float64 { return c.load.p99 / (1.15*c.sticky.p99 + 0.2) }

func (c comparison) row() string {
	return fmt.Sprintf("| %d | %v | %v | %.2f | %.2f | %d | %d |",
		c.seed, c.profile, c.mode, c.sticky.p99, c.load.p99, c.sticky.moves, c.load.moves)
}

// With -drawn, the test prints the five seeds in which load does worst. Without,
// it only checks a few seeds for lost and repeated records.
func TestDrawn(t *testing.T) {
	list := make([]comparison, cmp.Or(*drawnFlag, 2))
	var runs sync.WaitGroup
	for i := range list {
		cores <- struct{}{}
		runs.Go(func() {
			defer func() { <-cores }()
			s := drawScenario(*firstFlag + uint64(i))
			s.trace = *timelineFlag
			list[i] = compare(t, s)
		})
	}
	runs.Wait()
	worse, better := 0, 0
	for _, c := range list {
		expectAllHandledOnce(t, c.load)
		if c.harm() > 1 {
			worse++
		}
		if c.sticky.p99 > 1.15*c.load.p99+0.2 {
			better++
		}
		fmt.Print(c.load.timeline)
	}
	if *drawnFlag == 0 {
		return
	}
	fmt.Printf("In %d seeds from %d on, `load` is better in %d and worse in %d. These are the worst:\n\n",
		len(list), *firstFlag, better, worse)
	fmt.Println("| seed | workload | mode | sticky | load | sticky's moves | load's moves |")
	fmt.Println("|--:|---|---|--:|--:|--:|--:|")
	slices.SortStableFunc(list, func(a, b comparison) int { return cmp.Compare(b.harm(), a.harm()) })
	for i, c := range list {
		if i < 5 || *eachFlag {
			fmt.Println(c.row())
		}
	}
}
