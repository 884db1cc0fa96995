//go:build e2e

package uneven

import (
	"math"
	"math/rand/v2"
	"time"
)

// This file has the parts of which the longer workloads are made. Each changes a
// workload whose rates and costs are set.

// slower makes records cost the given seconds on average, for a run of that
// length. It lowers the rates, so that the members have the given utilisation.
// Fewer records make a long run cheap.
func (w *workload) slower(cost, utilisation float64, length time.Duration) {
	w.cost = times(w.cost, cost/meanCost)
	w.rate = times(w.rate, utilisation*fleet/cost/totalRate)
	w.length = length
}

func times(f func(float64, int) float64, factor float64) func(float64, int) float64 {
	return func(t float64, n int) float64 { return factor * f(t, n) }
}

// during multiplies f by the factor for some time.
func during(f func(float64, int) float64, factor, from, seconds float64) func(float64, int) float64 {
	return func(t float64, n int) float64 { return step(from <= t && t < from+seconds, factor, 1) * f(t, n) }
}

// uniform returns a number below 1 that depends only on the seed and the
// arguments.
func (d draw) uniform(a, b int) float64 {
	return rand.New(rand.NewPCG(d.seed<<20+uint64(a), uint64(b+1)*0x9e3779b97f4a7c15)).Float64()
}

// keyless sends all records to one random partition until it has that many, as
// Java's producer does. The rates must be even.
func (w *workload) keyless(d draw, records float64) {
	total := partitions * w.rate(0, 0)
	w.rate = func(t float64, p int) float64 {
		return step(p == int(d.uniform(int(t*total/records), 0)*partitions), total, 0)
	}
}

// periodic sends each partition's records at once, at its own time in each
// period.
func (w *workload) periodic(d draw, seconds float64) {
	rate := w.rate
	ticks := int(seconds / tick.Seconds())
	w.rate = func(t float64, p int) float64 {
		due := int(math.Round(t/tick.Seconds()))%ticks == int(d.uniform(0, p)*float64(ticks))
		return step(due, float64(ticks), 0) * rate(t, p)
	}
}

// stalls stops each member's handler for that long, once a minute.
func (w *workload) stalls(d draw, seconds float64) {
	w.stall = func(t float64, member int) float64 {
		since := math.Mod(t, 60) - d.uniform(int(t/60), member)*(60-seconds)
		return step(0 <= since && since < seconds, seconds-since, 0)
	}
}

// hangs stops all handlers, as a database that does not respond would.
func (w *workload) hangs(from, seconds float64) {
	stall := w.stall
	w.stall = func(t float64, member int) float64 {
		return step(from <= t && t < from+seconds, from+seconds-t, stall(t, member))
	}
}

// delayed makes the records of every fourth partition due that much later.
func (w *workload) delayed(seconds float64) {
	w.delay = func(p int) float64 { return step(p%4 == 0, seconds, 0) }
}

const fiveMinutes = 5 * time.Minute

// evenProfiles have no lasting skew, so that no move is needed.
var evenProfiles = []profile{
	{"keyless", func(w *workload, d draw) {
		w.slower(0.04, 0.5, fiveMinutes)
		w.keyless(d, 62)
	}},
	{"minutely", func(w *workload, d draw) {
		w.slower(0.04, 0.5, fiveMinutes)
		w.periodic(d, 60)
	}},
	{"tails", func(w *workload, _ draw) {
		w.slower(0.04, 0.75, fiveMinutes)
		w.tail = 1.5
	}},
	{"stalls", func(w *workload, d draw) {
		w.slower(0.04, 0.6, fiveMinutes)
		w.stalls(d, 2)
		w.cold = 5
	}},
	{"neighbour", func(w *workload, d draw) { // each minute, some member is three times slower for 20 s
		w.slower(0.04, 0.75, 20*time.Minute)
		w.slowness = func(t float64, member int) float64 {
			return step(math.Mod(t+30, 60) < 20 && member == int(d.uniform(int(t/60), 0)*fleet), 3, 1)
		}
	}},
	{"delayed", func(w *workload, _ draw) {
		w.slower(0.04, 0.7, fiveMinutes)
		w.delayed(100)
	}},
}

// scaledProfiles are for the setups with an autoscaler.
var scaledProfiles = []profile{
	{"daily", func(w *workload, _ draw) { // the traffic rises from a fifth to its peak, and falls again
		w.slower(0.2, 1, time.Hour)
		rate := w.rate
		w.rate = func(t float64, p int) float64 { return (0.6 - 0.4*math.Cos(2*math.Pi*t/3600)) * rate(t, p) }
		w.extra = -2
	}},
	{"hang", func(w *workload, _ draw) {
		w.forFour(15 * time.Minute)
		w.hangs(120, 30)
	}},
	{"dearer", func(w *workload, _ draw) {
		w.forFour(20 * time.Minute)
		w.cost = during(w.cost, 2, 120, math.Inf(1))
	}},
	{"backlog", func(w *workload, _ draw) { // the records of twenty minutes arrive at once
		w.forFour(20 * time.Minute)
		w.rate = during(w.rate, 1200, 240, 1)
	}},
	{"bottleneck", func(w *workload, _ draw) { // the downstream is too slow for ten minutes
		w.forFour(25 * time.Minute)
		w.downstream = func(t float64) float64 { return step(120 <= t && t < 720, 2.5, 1) }
	}},
}

// forFour makes the workload that of four members at 75 %.
func (w *workload) forFour(length time.Duration) {
	w.slower(0.1, 0.75*4/fleet, length)
	w.extra = 4 - fleet
}
