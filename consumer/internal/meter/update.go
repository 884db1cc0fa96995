package meter

import (
	"cmp"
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
