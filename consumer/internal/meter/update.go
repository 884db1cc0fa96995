package meter

import (
	"cmp"
	"time"

	"github.com/assignkit/assignkit/internal/group/workload"
)

const (
	// settled is the warm-up period in seconds, counting only time with handler
	// calls.
	settled = 8
	// heldUp is the lag, in seconds of traffic, that a partition may have while
	// its handler is idle. A larger lag means that something else blocks the
	// partition, such as a retry backoff.
	heldUp = 2
	// hotAfter is how many seconds a partition's load must exceed the member's
	// capacity before TooHot is set.
	hotAfter = 10
)

// A Reading is the state of one owned partition.
type Reading struct {
	Account *Account
	End     int64 // log end offset; negative if unknown
	Lag     int64
	Paused  bool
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
	now, oldServes, oldSlots := m.now(), m.serves, m.slots
	dt := (now - m.updated).Seconds()
	m.updateSlots(now)
	m.updated = now
	accounts, served, calls := make([]*Account, len(readings)), 0.0, 0.0
	jumped := costsJumped(readings)
	for i, r := range readings {
		accounts[i] = r.Account
		r.Account.update(dt, r.End, jumped)
		served, calls = served+r.Account.last.seconds/dt, calls+r.Account.last.inFlight/dt
	}
	// A new concurrency limit affects the measured costs only if the number of
	// calls in flight came close to the old or new limit.
	if oldServes != m.serves && (m.active == 0 || calls > 0.5*float64(min(oldServes, m.serves))) {
		m.recount(accounts, served > workload.TargetUtilisation*float64(min(oldSlots, m.slots)))
	}
	if m.opts.MaxSlots == 1 && m.opts.MaxBatch > 0 && m.owned != len(accounts) {
		// With Poll, partitions are timed together, so a change of assignment
		// changes their measured costs. That must not count as a change in the
		// member's speed.
		for _, a := range accounts {
			a.normal, a.inherited.compared = 0, true
		}
	}
	m.calls, m.owned, m.usualSlots = calls, len(accounts), max(m.usualSlots, m.slots)
	if served > 0 {
		m.active += dt
	}
	busy := served > workload.TargetUtilisation*float64(m.slots)
	m.updateCosts(readings)
	m.speed.update(dt, accounts, !busy)
	if m.cpu.limits { // do not report a CPU limit as a slowdown, because more members would help
		m.speed.usual, m.usualSlots = m.speed.slowness, m.slots
	}
	results := make([]Result, len(readings))
	for i, r := range readings {
		if results[i] = m.result(r, dt, busy); results[i].Known || !r.Account.result.Known {
			r.Account.result = results[i]
		}
		results[i] = r.Account.result
	}
	return results
}

// recount drops the costs that were measured under the old concurrency limit.
// If the member is past its warm-up and is now busy, a slowdown probably
// changed the limit. In that case recount keeps Account.normal, each
// partition's cost at normal speed.
func (m *Meter) recount(accounts []*Account, busy bool) {
	slowed := m.active > settled && !m.cpu.limits &&
		(busy || m.speed.slowness > slowerThanExpected*m.speed.usual)
	for _, a := range accounts {
		if a.cost, a.costs, a.batches = (ratio{}), 0, (batchFit{}); !slowed {
			a.normal = 0
		}
	}
	if !slowed {
		m.usualSlots = m.slots
	}
}

// costsJumped reports whether the time per record has suddenly changed. It
// combines all partitions, because a slow member finishes too few records to
// judge each partition.
func costsJumped(readings []Reading) bool {
	var records, seconds, expected float64
	for _, r := range readings {
		if a := r.Account; a.cost.units > 0 && a.tick.records > 0 {
			records, seconds = records+a.tick.records, seconds+a.unfinished+a.tick.seconds
			expected += a.tick.records * a.cost.value()
		}
	}
	return isJump(records, seconds, expected)
}

func (m *Meter) updateSlots(now time.Duration) {
	found, peak := m.limit.update(now, m.running)
	processors := m.cpu.update(now-m.updated, processTime(), m.calls)
	serves := min(cmp.Or(found, unlimited), cmp.Or(processors, unlimited), cmp.Or(m.opts.MaxSlots, unlimited))
	// Until a limit is detected, rely only on the observed peak concurrency.
	if m.slots = serves; found == 0 {
		m.slots = min(serves, max(peak, m.opts.MaxSlots))
	}
	m.setServes(serves, now)
}

func (m *Meter) updateCosts(readings []Reading) {
	var mean ratio
	for _, r := range readings {
		mean.add(1, r.Account.cost.amount, r.Account.cost.units)
	}
	for _, r := range readings {
		a := r.Account
		if a.needed = a.batches.needed(m.opts.MaxBatch); m.opts.MaxSlots > 0 {
			a.needed = m.polls.needed(m.opts.MaxBatch)
		}
		if r.Lag > int64(2*m.opts.MaxBatch) { // a lagging partition already gets full batches
			a.needed = 1
		}
		// Store the cost relative to the mean, so that a new partition's
		// default of 1 means average cost.
		if cost := a.cost.value(); cost > 0 {
			a.expected = cost / mean.value()
		}
	}
}

func (m *Meter) result(r Reading, dt float64, busy bool) Result {
	a, slots := r.Account, float64(m.slots)
	report := workload.Report{
		Arrivals: a.arrivals.value() * a.recordsPerOffset(), Waiting: float64(r.Lag) * a.recordsPerOffset(),
		Cost: a.needed * a.measuredCost() / m.speed.slowness, Slots: slots, PartitionSlots: 1,
		Slowness: m.speed.slowness,
		Slowdown: max(1/maxSlowness, m.speed.slowness/m.speed.usual*float64(m.usualSlots)/slots),
	}
	if m.opts.MaxSlots > 0 {
		report.PartitionSlots = slots
	}
	if report.Cost == 0 || a.cost.units < enoughCalls && a.inherited.cost > report.Cost/slowerThanExpected {
		report.Cost = a.inherited.cost
	}
	if a.arrivals.units == 0 {
		report.Arrivals = a.inherited.arrivals
	}
	working := busy || a.last.inFlight > dt/2
	if r.Paused || !working && report.Waiting > heldUp*(report.Arrivals+1) {
		report.Arrivals, report.Waiting = min(report.Arrivals, a.finished.value()), 0
	}
	report.Waiting = max(0, report.Waiting-1) // one record is already being handled
	known := report.Cost > 0 || report.Waiting == 0 && a.last.inFlight == 0 && a.age > heldUp
	if a.hotFor += dt; report.Work()*min(m.speed.slowness, m.speed.usual) <= report.PartitionSlots {
		a.hotFor = 0
	}
	return Result{Report: report, Known: known, TooHot: a.hotFor >= hotAfter}
}
