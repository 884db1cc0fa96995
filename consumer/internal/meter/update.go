package meter

import (
	"cmp"

	"github.com/assignkit/assignkit/internal/group/workload"
)

const (
	// warmUp is the number of updates with calls that only estimate the slots.
	warmUp = 1
	// heldUp is the seconds of arrivals that a partition may lag while its handler
	// is idle. With more, it waits for something else, such as a retry.
	heldUp = 2
	// hotAfter is the seconds for which a partition must be too hot to be named.
	hotAfter = 10
)

// A Reading is the state of one owned partition.
type Reading struct {
	Account *Account
	End     int64 // of the log; negative if it is unknown
	Lag     int64
	Paused  bool
}

// A Result is what the meter knows of one partition.
type Result struct {
	workload.Report      // without Writer and At
	Known           bool // the report may be stored
	TooHot          bool // the member could not keep up with it even at its usual speed
}

// Update takes in what has happened since the last call, and returns a result for
// each reading. Call it about once a second, from one goroutine.
func (m *Meter) Update(readings []Reading) []Result {
	m.mu.Lock()
	defer m.mu.Unlock()
	now, before := m.now(), m.slots
	dt := (now - m.updated).Seconds()
	m.setSlots(func() int { return min(m.limit.update(m.running), cmp.Or(m.opts.MaxSlots, unlimited)) }, now)
	m.updated = now
	accounts, served := make([]*Account, len(readings)), 0.0
	for i, r := range readings {
		accounts[i] = r.Account
		r.Account.update(dt, r.End)
		served += r.Account.last.seconds / dt
	}
	if m.updates < warmUp && served == 0 {
		m.slots = unlimited
	} else if m.updates++; m.miscounted(accounts, dt, before) {
		for _, a := range accounts {
			a.cost, a.normal, a.batches = ratio{}, 0, batchFit{}
		}
	}
	busy := served > workload.TargetUtilisation*float64(m.slots)
	m.updateCosts(accounts)
	m.speed.update(dt, accounts, !busy)
	results := make([]Result, len(readings))
	for i, r := range readings {
		results[i] = m.result(r, dt, busy)
	}
	return results
}

// miscounted reports whether the last estimate of slots has distorted the costs.
func (m *Meter) miscounted(accounts []*Account, dt float64, before int) bool {
	calls := 0.0
	for _, a := range accounts {
		calls += a.last.inFlight / dt
	}
	if before == unlimited {
		return m.opts.MaxSlots != 1
	}
	// More slots than before are only the sign of more calls.
	return min(calls, float64(before)) > 1.5*float64(m.slots)
}

func (m *Meter) updateCosts(accounts []*Account) {
	var mean ratio
	for _, a := range accounts {
		mean.add(1, a.cost.amount, a.cost.units)
	}
	for _, a := range accounts {
		if a.needed = a.batches.needed(m.opts.MaxBatch); m.opts.MaxSlots > 0 {
			a.needed = m.polls.needed(m.opts.MaxBatch)
		}
		// Relative to the mean, so that 1 suits a partition that is new.
		if cost := a.cost.value(); cost > 0 {
			a.expected = cost / mean.value()
		}
	}
}

func (m *Meter) result(r Reading, dt float64, busy bool) Result {
	a, slots := r.Account, float64(m.slots)
	if m.slots == unlimited {
		slots = 1
	}
	report := workload.Report{
		Arrivals: a.arrivals.value() * a.recordsPerOffset(), Waiting: float64(r.Lag) * a.recordsPerOffset(),
		Cost: a.measuredCost() / m.speed.slowness, Slots: slots, PartitionSlots: 1,
		Slowness: m.speed.slowness, Slowdown: max(1/maxSlowness, m.speed.slowness/m.speed.usual),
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
	report.Waiting = max(0, report.Waiting-1) // one is in the handler
	if a.hotFor += dt; report.Work()*min(m.speed.slowness, m.speed.usual) <= report.PartitionSlots {
		a.hotFor = 0
	}
	return Result{Report: report, Known: m.slots != unlimited || a.age > heldUp, TooHot: a.hotFor >= hotAfter}
}
