package meter

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/internal/group/workload"
)

const (
	// settleTime is how long a partition that has moved may be costly because
	// its caches are cold, in seconds.
	settleTime = 60
	// blockedAfter is how many seconds a partition's records may wait for an
	// idle member. It allows for a batch that fills.
	blockedAfter = 15
	// stuckAfter is how many seconds a call may take, however cheap it should
	// be.
	stuckAfter = 5
)

// An Account measures one partition for as long as the member owns it. A nil
// Account measures nothing.
type Account struct {
	meter *Meter

	records, offsets atomic.Int64 // records and offsets read since the last update
	next             int64        // next offset to read; accessed only by the reader
	epoch            uint64

	// Meter.mu guards the remaining fields.
	tick     usage
	due      time.Duration // the latest time to which the handler has postponed a record
	service  serviceTime
	expected float64 // relative cost per record; used to split a Poll result's time among partitions
	batches  batchFit

	last, before usage // the two latest update intervals
	age          float64

	end      int64
	unseen   float64 // seconds since the log end offset was last read
	density  ratio   // records per offset
	arrivals history // records per second

	costs   history // seconds per record
	cost    ratio   // the average of costs
	untimed ratio   // the fraction of records whose time is unknown
	needed  float64 // the fraction of the cost that full batches would need
	normal  float64 // seconds per record on a member of normal speed; 0 until it is known
	warm    float64 // the previous owner's cost; 0 once the partition has settled

	waiting history
	notDue  float64 // the records that waited when the handler last postponed one
	idleFor float64 // how long records have waited for an idle member
	hotFor  float64
}

// usage is what has happened in one update interval.
type usage struct {
	seconds, records  float64 // of the calls that have ended
	untimed, failures float64
	inFlight          float64 // seconds of calls, with their waits for a slot
	spent             float64 // seconds used by the calls that have not ended
	waiting           float64 // records at the interval's end that the member could handle
}

// NewAccount returns an account, or nil for a nil meter.
func (m *Meter) NewAccount() *Account {
	if m == nil {
		return nil
	}
	return &Account{meter: m, next: -1, end: -1, expected: 1, needed: 1}
}

// Inherit sets the cost per record that the partition's previous owner
// reported.
func (a *Account) Inherit(cost float64) {
	a.meter.mu.Lock()
	defer a.meter.mu.Unlock()
	a.normal = cost
	if a.meter.slowdown < workload.ClearlySlower { // on a slow member, a high cost is no sign of a cold cache
		a.warm = cost
	}
}

// Read counts records that were read, given the last record's offset. The epoch
// parameter changes with each seek. Records and offsets are counted separately,
// because transaction markers and compaction leave offsets without records.
func (a *Account) Read(records int, last int64, epoch uint64) {
	if a == nil {
		return
	}
	if a.next >= 0 && a.epoch == epoch && last >= a.next {
		a.records.Add(int64(records))
		a.offsets.Add(last + 1 - a.next)
	}
	a.next = last + 1
	a.epoch = epoch
}

// Failed counts a handler call that has failed.
func (a *Account) Failed() {
	if a == nil {
		return
	}
	a.meter.mu.Lock()
	defer a.meter.mu.Unlock()
	a.tick.failures++
}

// Postponed notes that the handler wants a record again after the delay. The
// records after it are taken to be due later still.
func (a *Account) Postponed(delay time.Duration) {
	if a == nil {
		return
	}
	a.meter.mu.Lock()
	defer a.meter.mu.Unlock()
	a.due = max(a.due, a.meter.now()+min(delay, 24*365*time.Hour))
}

// update adds the last dt seconds to the histories. The parameter end is the
// log end offset, or negative if unknown.
func (a *Account) update(dt float64, end int64) {
	a.before = a.last
	a.last = a.tick
	a.tick = usage{}
	a.age += dt
	keep := fade(dt, fadeTime)
	a.density.add(keep, float64(a.records.Swap(0)), float64(a.offsets.Swap(0)))
	a.untimed.add(keep, a.last.untimed, a.last.untimed+a.last.records)
	a.costs.add(a.last.seconds, a.last.records)
	a.batches.fade(dt)

	a.unseen += dt
	if end < 0 {
		return
	}
	if a.end >= 0 && end >= a.end {
		a.arrivals.add(float64(end-a.end)*a.recordsPerOffset(), a.unseen)
	}
	a.end = end
	a.unseen = 0
}

// updateWaiting notes the records that wait for the handler. The parameter full
// says that the member has no free slot, which explains why they wait.
func (a *Account) updateWaiting(dt float64, r Reading, postponed, full bool) {
	lag := float64(r.Lag) * a.recordsPerOffset()
	if postponed {
		a.notDue = lag
	}
	a.notDue = min(a.notDue, lag)
	due := lag - a.notDue

	working := !r.Paused && (full || a.last.inFlight > dt/2)
	if working {
		a.last.waiting = due
	}
	a.waiting.add(a.last.waiting, 1)

	a.idleFor += dt
	if working || due <= math.Ceil(a.arrivals.sum(0, steadyWindow).value()) { // a second's records may be on their way
		a.idleFor = 0
	}
}

// settle reports whether the partition has just moved, and still costs more
// than it did.
func (a *Account) settle() (cold bool) {
	cold = a.measuredCost() > workload.ClearlySlower*a.warm
	if a.age > settleTime || a.showsCost() && !cold {
		a.warm = 0
	}
	return a.warm > 0 && cold
}

// isHeldUp reports whether a call is stuck, or records wait for no visible
// reason.
func (a *Account) isHeldUp() bool {
	longest := 2 * float64(max(1, a.meter.opts.MaxBatch)) * a.cost.value()
	stuck := a.last.spent > max(stuckAfter, longest*a.meter.partitionSlots())
	return stuck || a.idleFor >= blockedAfter
}

// showsCost reports whether enough records were timed.
func (a *Account) showsCost() bool { return a.cost.units >= enoughRecords && a.cost.amount > 0 }

// measuredCost returns the handler time per record on this member, in seconds.
// Calls in flight count too, once they have run longer than a full batch is
// expected to take.
func (a *Account) measuredCost() float64 {
	largest := float64(max(1, a.meter.opts.MaxBatch))
	if a.last.spent <= largest*a.cost.value() {
		return a.cost.value()
	}
	return (a.cost.amount + a.last.spent) / (a.cost.units + largest)
}

func (a *Account) recordsPerOffset() float64 {
	if a.density.amount < 1 {
		return 1
	}
	return a.density.value()
}
