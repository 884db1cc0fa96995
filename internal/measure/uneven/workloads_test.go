//go:build e2e

package uneven

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	partitions = 48
	fleet      = 6     // the number of members that the workloads are sized for
	totalRate  = 450.0 // records per second
	meanCost   = 0.010 // seconds per record
	slowMember = 2
	coldTime   = 20 // seconds
)

// A workload defines the actual load of a run. Times are seconds since the
// first record. Partitions are numbered in the order of their first owners. For
// a given seed, every assignor therefore starts with the same load on each
// member.
type workload struct {
	rate     func(t float64, p int) float64      // records per second
	cost     func(t float64, p int) float64      // mean processing time per record, in seconds
	slowness func(t float64, member int) float64 // multiplies the cost

	// downstream, if set, models a shared service that handles six calls at
	// once. It replaces each member's own concurrency limit. It returns the
	// factor by which the service is slowed at time t.
	downstream func(t float64) float64

	stall     func(t float64, member int) float64 // how long a call waits before it begins
	delay     func(p int) float64                 // how much later the partition's records are due
	tail      float64                             // if set, costs are log-normal with this deviation
	cold      float64                             // multiplies the cost for coldTime after a move
	assigning float64                             // seconds that OnAssign takes

	length  time.Duration // how long records arrive
	extra   int           // initial members in addition to the normal number; may be negative
	changes []change      // in order of time
}

// A change adds or removes members.
type change struct {
	at           float64
	join         int
	leave        []int // members, numbered in the order of their start
	leaderLeaves bool
	fault        fault // of the members that join
	undo         bool  // the faulty members leave
}

// A profile is a named modification of the evenly loaded base workload.
type profile struct {
	name  string
	shape func(w *workload, d draw)
}

var profiles = slices.Concat(skewedProfiles, evenProfiles, scaledProfiles)

var skewedProfiles = []profile{
	{"zipf", func(w *workload, d draw) { w.rate = d.skewed }},
	{"cost", func(w *workload, d draw) { w.cost = d.costly }},
	{"slow", func(w *workload, _ draw) { w.slowness = slowBetween(3, 20, 60) }},
	{"shift", func(w *workload, d draw) { w.rate = d.shifted }},
	{"scaleout", func(w *workload, d draw) {
		w.rate = d.skewed
		w.extra = -2
		w.changes = []change{{at: 30, join: 2}}
	}},
	{"leader", func(w *workload, d draw) {
		w.rate = d.skewed
		w.extra = 1
		w.changes = []change{{at: 45, leaderLeaves: true}}
	}},
	{"noise", func(w *workload, d draw) { w.rate = d.noisy }},
	{"slowstays", func(w *workload, _ draw) { w.slowness = slowBetween(3, 20, math.Inf(1)) }},
	{"shared", func(w *workload, _ draw) {
		slow := slowBetween(2, 20, 50)
		w.downstream = func(t float64) float64 { return slow(t, slowMember) }
	}},
	{"wave", func(w *workload, _ draw) { // each rate swings by 80 % in a minute
		w.rate = func(t float64, p int) float64 {
			return (1 + 0.8*math.Sin(2*math.Pi*(t/60+float64(p/8)/fleet))) * totalRate / partitions
		}
	}},
	{"zipfcold", func(w *workload, d draw) {
		w.rate = d.skewed
		w.slower(0.04, 0.75, fiveMinutes)
		w.cold = 5
	}},
	{"twohot", func(w *workload, _ draw) { // one member has two partitions, of which no other has room for one
		w.rate = func(_ float64, p int) float64 { return step(p < 2, 58, step(p < 8, 0, 8.4)) }
	}},
}

func (p profile) String() string { return p.name }

func (p profile) workload(seed uint64) workload {
	w := workload{
		rate: constant(totalRate / partitions), cost: constant(meanCost), slowness: constant(1), stall: constant(0),
		delay: func(int) float64 { return 0 }, cold: 1, length: 90 * time.Second,
	}
	r := rand.New(rand.NewPCG(seed, 7))
	p.shape(&w, draw{seed: seed, rates: zipfRates(r), laterRates: zipfRates(r), rank: r.Perm(partitions)})
	return w
}

// work returns how many seconds of processing a partition needs per second.
func (w workload) work(t float64, p int) float64 { return w.rate(t, p) * w.cost(t, p) }

// A draw holds the random choices of one seed.
type draw struct {
	seed              uint64
	rates, laterRates []float64
	rank              []int
}

func (d draw) skewed(_ float64, p int) float64 { return d.rates[p] }

// shifted makes other partitions hot after 30 s.
func (d draw) shifted(t float64, p int) float64 {
	if t >= 30 {
		return d.laterRates[p]
	}
	return d.rates[p]
}

// costly makes records of eight partitions take ten times as long as the
// others. The mean processing time is unchanged.
func (d draw) costly(_ float64, p int) float64 {
	if d.rank[p] < 8 {
		return 4 * meanCost
	}
	return 0.4 * meanCost
}

// noisy varies each partition's rate by a random amount of up to 30%, which
// changes every 5 s.
func (d draw) noisy(t float64, p int) float64 {
	return (0.7 + 0.6*d.uniform(int(t/5), p)) * totalRate / partitions
}

func step(cond bool, yes, no float64) float64 {
	if cond {
		return yes
	}
	return no
}

func constant(x float64) func(float64, int) float64 {
	return func(float64, int) float64 { return x }
}

func slowBetween(factor, from, until float64) func(float64, int) float64 {
	return func(t float64, member int) float64 {
		if member == slowMember && from <= t && t < until {
			return factor
		}
		return 1
	}
}

// zipfRates splits the total rate by Zipf's law, with an exponent of 0.8.
func zipfRates(r *rand.Rand) []float64 {
	var total float64
	for i := range partitions {
		total += math.Pow(float64(i+1), -0.8)
	}
	rates := make([]float64, partitions)
	for i, p := range r.Perm(partitions) {
		rates[p] = totalRate * math.Pow(float64(i+1), -0.8) / total
	}
	return rates
}
