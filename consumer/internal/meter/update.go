package meter

import (
	"cmp"
	"math"
	"runtime"
	"slices"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/process"
	"github.com/assignkit/assignkit/internal/group/workload"
)

const (
	// knownAfter is how many seconds a partition is watched before it is
	// reported. Until then, its previous owner's report counts.
	knownAfter = 4
	// hotAfter is how many seconds a partition's load must exceed the member's
	// capacity before TooHot is set.
	hotAfter = 10
	// throughputTime is the time constant of the finished and the failed calls,
	// in seconds.
	throughputTime = 15
	// failing is the number of failed calls per record at which a member counts
	// as failing.
	failing = 0.1
	// mostlyTimed is the largest fraction of untimed records at which a cost
	// still counts as measured.
	mostlyTimed = 0.2
)

// A Reading is the state of one owned partition.
type Reading struct {
	Account *Account
	End     int64 // log end offset; negative if unknown
	Lag     int64
	Paused  bool
	// Unreadable says that fetches fail. The partition then only seems idle.
	Unreadable bool
}

// A Result is the measured load of one partition.
type Result struct {
	workload.Report      // the report's Writer and At fields are not set
	Known           bool // enough has been measured for the report to be stored
	TooHot          bool // the member could not keep up with the partition even at its usual speed
}

// Update adds the measurements since the last call to the averages, and returns
// a result for each reading. Call it about once a second, from one goroutine.
func (m *Meter) Update(readings []Reading) []Result {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.now()
	last := m.updated
	dt := (now - last).Seconds()
	m.updateSlots(now)
	m.updated = now

	accounts := make([]*Account, len(readings))
	for i, r := range readings {
		accounts[i] = r.Account
	}
	if len(accounts) != m.owned || slices.ContainsFunc(accounts, func(a *Account) bool { return a.age == 0 }) {
		m.burst.helped = true
	}
	m.owned = len(accounts)

	full := m.opts.MaxSlots > 0 && m.served/dt > workload.TargetUtilisation*float64(m.slots)
	m.served = 0
	for _, r := range readings {
		r.Account.update(dt, r.End)
		r.Account.updateWaiting(dt, r, r.Account.due > last, full)
	}

	m.updateCalls(dt, accounts)
	m.updateCosts(accounts)
	m.burst.update(dt, accounts, float64(m.slots))
	delay := noticeable(m.delay(accounts))
	m.slowdown = updateSlowdown(dt, m.slowdown, accounts, m.burst.window(), delay > 0)
	return m.results(dt, readings, delay)
}

func (m *Meter) updateSlots(now time.Duration) {
	found, peak := m.limit.update((now - m.updated).Seconds(), m.running)
	processors := m.cpu.update(now-m.updated, process.CPUTime(), m.calls)
	serves := min(cmp.Or(found, unlimited), cmp.Or(processors, unlimited), cmp.Or(m.opts.MaxSlots, unlimited))
	m.slots = serves
	if found == 0 { // without a sign of a limit, trust only the calls that were seen at once
		m.slots = min(serves, max(peak, m.opts.MaxSlots))
	}
	m.setServes(serves, now)
}

// updateCalls adds up the calls of all partitions.
func (m *Meter) updateCalls(dt float64, accounts []*Account) {
	var total usage
	for _, a := range accounts {
		total.inFlight += a.last.inFlight
		total.records += a.last.records + a.last.untimed
		total.failures += a.last.failures
	}
	m.calls = total.inFlight / dt
	m.finished.add(fade(dt, throughputTime), total.records, dt)
	m.failures.add(fade(dt, throughputTime), total.failures, dt)
	m.polls.fade(dt)
}

func (m *Meter) updateCosts(accounts []*Account) {
	var mean ratio
	var waiting float64
	for _, a := range accounts {
		a.cost = a.costs.average(m.burst.window(), costVariance)
		mean.add(1, a.cost.amount, a.cost.units)
		waiting += a.last.waiting
	}

	for _, a := range accounts {
		a.needed = a.batches.needed(m.opts.MaxBatch, a.last.waiting)
		if m.opts.MaxSlots > 0 {
			a.needed = m.polls.needed(m.opts.MaxBatch, waiting)
		}
		// Store the cost relative to the mean, so that a new partition's
		// default of 1 means average cost.
		if a.cost.value() > 0 {
			a.expected = a.cost.value() / mean.value()
		}
	}
}

func (m *Meter) results(dt float64, readings []Reading, delay float64) []Result {
	member := workload.Report{
		Slots: float64(m.slots), PartitionSlots: m.partitionSlots(), Slowness: m.slowdown, Slowdown: m.slowdown,
		Delay: delay, Burst: noticeable(m.burst.peak.value()),
	}
	if member.Delay > 0 {
		member.Throughput = m.finished.value()
	}
	member.Failing = m.failures.amount > max(0.5, failing*m.finished.amount)

	settling := false
	for _, r := range readings {
		cold := r.Account.settle()
		settling = settling || cold
		member.Failing = member.Failing || r.Unreadable || r.Account.isHeldUp()
	}

	results := make([]Result, len(readings))
	for i, r := range readings {
		results[i] = m.result(dt, r, member)
		if settling {
			results[i].Waiting = 0
		}
	}
	return results
}

// delay returns the seconds that the member needs for the records that wait.
func (m *Meter) delay(accounts []*Account) float64 {
	var total, largest float64
	for _, a := range accounts {
		work := max(0, a.last.waiting-m.partitionSlots()) * a.needed * a.measuredCost()
		total += work
		largest = max(largest, work)
	}
	return max(total/float64(m.slots), largest/m.partitionSlots())
}

// noticeable returns 0 for a delay that is too short to be reported.
func noticeable(delay float64) float64 {
	if delay < workload.LeastDelay {
		return 0
	}
	return delay
}

// result adds a partition's measurements to those of its member.
func (m *Meter) result(dt float64, r Reading, report workload.Report) Result {
	a := r.Account
	window := m.burst.window()
	report.Arrivals = a.arrivals.average(window, arrivalVariance).value()
	if r.Paused { // only the records that are handled between pauses are work
		report.Arrivals = min(report.Arrivals, a.costs.sum(0, window).units/float64(window))
	}
	report.Waiting = max(0, a.waiting.least(window)-1) // one record is being handled
	report.Cost = a.needed * a.measuredCost() / m.slowdown
	if !a.showsCost() && a.normal > report.Cost/workload.ClearlySlower {
		report.Cost = a.needed * a.normal
	}
	report.Unmeasured = report.Arrivals > 0 && a.untimed.value() > mostlyTimed

	a.hotFor += dt
	if report.Work() <= report.PartitionSlots || report.Waiting == 0 || a.isHeldUp() {
		a.hotFor = 0
	}
	return Result{Report: report, Known: a.arrivals.added >= knownAfter, TooHot: a.hotFor >= hotAfter}
}

// saturated is the CPU utilisation at which a process counts as CPU-bound.
const saturated = 0.8

// A cpuLimit detects a CPU-bound handler. The [limit] estimator cannot detect
// such a handler, because most calls finish within one scheduler time slice and
// so do not appear to wait.
type cpuLimit struct {
	quota     float64       // the container's CPU limit; 0 if there is none
	used      time.Duration // the process's CPU time
	saturated bool          // the CPU was saturated at the last update
	limits    bool
}

// update returns the number of processors if the handler is CPU-bound, and 0 if
// not. The handler counts as CPU-bound after two consecutive updates with a
// saturated CPU. It stops counting as CPU-bound when its calls mostly wait for
// something else. The calls parameter is the mean number of calls in flight.
func (c *cpuLimit) update(dt, used time.Duration, calls float64) int {
	processors := float64(runtime.GOMAXPROCS(0))
	busy := (used - c.used).Seconds() / dt.Seconds()
	if c.quota > 0 {
		processors = min(processors, c.quota)
	}

	full := c.used > 0 && busy >= saturated*processors
	computing := calls <= 2*busy/min(1, processors)+0.1
	c.limits = full && c.saturated || c.limits && (full || c.saturated || computing)
	c.used = used
	c.saturated = full

	if c.limits {
		return int(math.Ceil(processors))
	}
	return 0
}

const maxSlowdown = 1e6

// updateSlowdown returns how many times slower than normal the member is, given
// the previous result. It also updates the partitions' normal costs.
//
// A slowdown becomes normal only while the member keeps up. Until then, the
// leader must know that its partitions would cost less elsewhere.
func updateSlowdown(dt, slowdown float64, accounts []*Account, window int, behind bool) float64 {
	if len(accounts) == 0 { // an emptied member is still slow when it is tried again
		return slowdown
	}

	// The previous result fades towards 1. The new one is a median, as a slow
	// member raises the cost of most partitions, not just of one.
	keep := fade(dt, fadeTime)
	slowdown = math.Pow(slowdown, keep)
	var ratios []float64
	for _, a := range accounts {
		if a.normal > 0 && a.showsCost() && a.costs.sum(0, window).units > 0 {
			ratios = append(ratios, a.measuredCost()/a.normal)
		}
	}
	slowdown = min(maxSlowdown, medianNear(ratios, slowdown))

	// A member is never faster than normal. Otherwise one that has recovered
	// would seem to have room for everything.
	faster := min(1, slowdown)
	slowdown = max(1, slowdown)

	// Normal costs drift towards the measured ones. While the member is behind,
	// its slowdown is divided out first.
	remembered := 1.0
	if behind {
		remembered = slowdown
	}
	for _, account := range accounts {
		account.normal *= faster
		switch {
		case !account.showsCost():
		case account.normal == 0:
			account.normal = account.measuredCost() / slowdown
		default:
			account.normal *= math.Pow(account.measuredCost()/remembered/account.normal, 1-keep)
		}
	}
	return slowdown
}

// medianNear returns the median. For an even count, any value between the two
// middle elements is a median, so it picks the value closest to the previous
// estimate.
func medianNear(list []float64, last float64) float64 {
	if len(list)%2 == 0 {
		list = append(list, last)
	}
	slices.Sort(list)
	return list[len(list)/2]
}
