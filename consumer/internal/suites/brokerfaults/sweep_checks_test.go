package brokerfaults_test

import (
	"fmt"
	"maps"
	"slices"
	"time"

	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

// A sweepCheck is one of the promises that the sweep checks.
type sweepCheck string

const (
	noSkip         sweepCheck = "skip"            // no record after the start is skipped
	noFall         sweepCheck = "fall"            // no stored offset falls and stays fallen
	noRepeat       sweepCheck = "repeat"          // a record repeats only after a death or a loss
	noResultRepeat sweepCheck = "repeated result" // a transaction's result never repeats
	oneOwner       sweepCheck = "two owners"      // a partition has one owner
	honestClose    sweepCheck = "close"           // Close returns nil only after its last commit
	noSilentWait   sweepCheck = "silent wait"     // Ready or a warning explains a long wait
	noLongWait     sweepCheck = "long wait"       // an explained wait ends too
	noReplay       sweepCheck = "replay"          // no record from before the group began is handled
	inOrder        sweepCheck = "order"           // an owner gets the records of a key in order
	noLoss         sweepCheck = "loss"            // only a fault that justifies it leads to OnLost
	sameOwners     sweepCheck = "owners"          // an undone edit of the policy moves nothing
	noExit         sweepCheck = "exit"            // a passing fault does not end Run
	intact         sweepCheck = "bytes"           // a reused message is intact while its handler runs
)

// A sweepViolation is a broken promise.
type sweepViolation struct {
	check     sweepCheck
	partition strategy.TopicPartition // zero if it concerns none
	when      time.Time
	text      string

	offset int64         // in a skip, the record's
	former *sweepProcess // in an overlap or a repeat, the previous owner
	excess time.Duration // in a long wait, the time beyond the limit of a silent one
}

type sweepOffset struct {
	strategy.TopicPartition
	offset int64
}

func (o sweepOffset) String() string { return fmt.Sprintf("%s@%d", name(o.TopicPartition), o.offset) }

// A sweepRecord is what has become of one record.
type sweepRecord struct {
	sweepOffset
	id        sim.RecordID
	echo      bool
	written   time.Time
	waited    time.Duration // how long it has waited, other than for busy or failing handlers
	silent    time.Duration // how long it has waited without an explanation
	handler   *sweepProcess // the last process that handled it
	mayRepeat bool          // that process has died, lost it, or heard that its commit failed
}

// A sweepPartition is what the checks know of one partition.
type sweepPartition struct {
	start       int64 // the first offset that must be handled; -1 until that is settled
	appeared    time.Time
	stored      int64
	highest     int64  // of all offsets that were stored
	firstStorer string // the client that stored the first offset
	firstOffset int64
	firstStored time.Time
	owner       *sweepProcess
	closer      *sweepProcess // the last owner that began to shut down

	gainedInFault bool        // the sender of the late request got it while that was on its way
	losses        []time.Time // when OnLost was called for it
}

// A sweepLedger is what the checks know. The run's mutex guards it.
type sweepLedger struct {
	records    map[sweepOffset]*sweepRecord
	waiting    []*sweepRecord // in the order of writing; may include handled ones
	partitions map[strategy.TopicPartition]*sweepPartition
	results    map[sim.RecordID]int
	downUntil  time.Time
	lost       bool // a process has lost partitions
	violations []*sweepViolation
	excused    map[string]bool // the limits of Kafka that the run has met
}

func newSweepLedger() sweepLedger {
	return sweepLedger{
		records: map[sweepOffset]*sweepRecord{}, partitions: map[strategy.TopicPartition]*sweepPartition{},
		results: map[sim.RecordID]int{}, excused: map[string]bool{},
	}
}

func (l *sweepLedger) record(o sweepOffset) *sweepRecord {
	if l.records[o] == nil {
		l.records[o] = &sweepRecord{sweepOffset: o}
	}
	return l.records[o]
}

func (l *sweepLedger) partition(p strategy.TopicPartition) *sweepPartition {
	if l.partitions[p] == nil {
		l.partitions[p] = &sweepPartition{start: -1, stored: -1, highest: -1}
	}
	return l.partitions[p]
}

// startsBy notes that a partition's start is at an offset or before it.
func (p *sweepPartition) startsBy(offset int64) {
	if p.start < 0 || offset < p.start {
		p.start = offset
	}
}

// isDue reports whether a record lies after its partition's start.
func (l *sweepLedger) isDue(record *sweepRecord) bool {
	start := l.partition(record.TopicPartition).start
	return start >= 0 && record.offset >= start
}

// violate records a violation. The caller holds the mutex.
func (r *sweepRun) violate(check sweepCheck, p strategy.TopicPartition, format string, args ...any) *sweepViolation {
	v := &sweepViolation{check: check, partition: p, when: time.Now(), text: fmt.Sprintf(format, args...)}
	r.note("VIOLATION: %s", v.text)
	r.violations = append(r.violations, v)
	return v
}

// reportViolations fails the test once for each check that has a violation
// which no limit of Kafka explains.
func (r *sweepRun) reportViolations() {
	r.mu.Lock()
	defer r.mu.Unlock()
	reported := map[sweepCheck]bool{}
	for _, v := range r.violations {
		i := slices.IndexFunc(kafkaLimits, func(l kafkaLimit) bool { return l.explains(r, v) })
		if i >= 0 {
			r.excused[kafkaLimits[i].name] = true
		} else if !reported[v.check] {
			reported[v.check] = true
			r.t.Errorf("[%s] %s", v.check, v.text)
		}
	}
}

func (r *sweepRun) appeared(parts []strategy.TopicPartition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range parts {
		r.partition(p).startsBy(0)
		r.partition(p).appeared = time.Now()
	}
}

func (r *sweepRun) written(o sweepOffset, id sim.RecordID, echo bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	record := r.record(o)
	record.id, record.echo = id, echo
	record.written = time.Now()
	r.waiting = append(r.waiting, record)
	// With manual commits and in the drop-in, a start holds only once it is
	// stored.
	if echo && (r.mode == modeAuto || r.mode == modeTransact || r.mode.reuses()) {
		r.partition(o.TopicPartition).startsBy(o.offset)
	}
}

func (r *sweepRun) stored(c sim.Commit) {
	r.note("%s stores %v", c.Client, sweepOffset{c.Partition, c.After.Offset})
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.partition(c.Partition)
	p.startsBy(c.After.Offset)
	if p.highest < 0 {
		p.firstStorer = c.Client
		p.firstOffset = c.After.Offset
		p.firstStored = time.Now()
	}
	p.stored = c.After.Offset
	p.highest = max(p.highest, p.stored)
}

func (r *sweepRun) resulted(client string, id sim.RecordID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results[id]++
	if n := r.results[id]; n > 1 {
		r.violate(noResultRepeat, strategy.TopicPartition{},
			"%s has committed a result of record %d, which now has %d; want 1", client, id, n)
	}
}

// A sweepDelivery is a record that is in a handler.
type sweepDelivery struct {
	sweepOffset
	ownership *sweepOwnership // nil if the process had none
}

// keyOf returns the key within which records must keep their order.
func (r *sweepRun) keyOf(offset int64) byte {
	if r.mode == modeWorkers {
		return byte(offset % 2)
	}
	return 0
}

// delivered notes that a handler begins with a record.
func (r *sweepRun) delivered(p *sweepProcess, o sweepOffset) sweepDelivery {
	r.mu.Lock()
	defer r.mu.Unlock()
	at := o.TopicPartition
	d := sweepDelivery{o, p.owned[at]}
	if p.dead {
		return d
	}
	r.note("%s handles %v", p.name, o)
	p.busy++
	if r.partition(at).owner != p {
		r.violate(oneOwner, at, "%s handles %v without owning it, want OnAssign first", p.name, o)
	}
	if r.partition(at).appeared.IsZero() && o.offset < oldRecords {
		r.violate(noReplay, at, "%s handles %v, want no record before offset %d", p.name, o, oldRecords)
	}
	if d.ownership == nil {
		return d
	}
	key := r.keyOf(o.offset)
	if last := d.ownership.last[key]; o.offset < last {
		r.violate(inOrder, at, "%s handles %v after offset %d, want rising offsets", p.name, o, last)
	}
	d.ownership.last[key] = o.offset
	return d
}

// processed notes that a handler has finished a record, and reports whether it
// may write echoes.
func (r *sweepRun) processed(p *sweepProcess, d sweepDelivery) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p.dead {
		return false
	}
	p.busy--
	at := d.TopicPartition
	record := r.record(d.sweepOffset)
	if d.ownership != nil && d.ownership.lost { // OnLost need not wait for a handler
		if record.handler == nil {
			record.handler, record.mayRepeat = p, true
		}
		return false
	}
	if p.owned[at] != d.ownership {
		r.violate(oneOwner, at, "%s finishes %v after OnRevoke, want it finished before", p.name, d)
	}
	if record.handler != nil && !record.mayRepeat {
		v := r.violate(noRepeat, at,
			"%s handles %v after %s, which neither died nor lost it; want it once", p.name, d, record.handler.name)
		v.former = record.handler
	}
	record.handler, record.mayRepeat = p, false
	return !record.echo
}

// corrupted notes that a message has changed. That counts in a dead process
// too.
func (r *sweepRun) corrupted(p *sweepProcess, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.violate(intact, strategy.TopicPartition{}, "a handler of %s, %v", p.name, err)
}

// commitFailed notes that the application knows of a record without a commit.
func (r *sweepRun) commitFailed(p *sweepProcess, o sweepOffset, err error) {
	r.note("%s cannot commit %v: %v", p.name, o, err)
	r.mu.Lock()
	defer r.mu.Unlock()
	if record := r.record(o); record.handler == p {
		record.mayRepeat = true
	}
}

// noteClosing notes the partitions for which Close answers. The caller holds
// the mutex.
func (r *sweepRun) noteClosing(p *sweepProcess) {
	for _, partition := range r.partitions {
		if partition.owner == p {
			partition.closer = p
		}
	}
}

func (r *sweepRun) processDied(p *sweepProcess) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p.killed = true
	r.bury(p, true)
}

// bury ends a process's ownership. The caller holds the mutex.
func (r *sweepRun) bury(p *sweepProcess, mayRepeat bool) {
	p.dead = true
	p.ended = time.Now()
	for _, partition := range r.partitions {
		if partition.owner == p {
			partition.owner = nil
		}
	}
	for _, record := range r.records {
		if record.handler == p && mayRepeat {
			record.mayRepeat = true
		}
	}
}

// processEnded checks a process's result, and reports whether it had died
// before.
func (r *sweepRun) processEnded(p *sweepProcess, err error) (died bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p.dead {
		return true
	}
	if r.roles[p.role] == p {
		r.violate(noExit, strategy.TopicPartition{}, "%s has ended with %v, want it to go on", p.name, err)
	}
	for _, record := range r.sortedRecords() {
		partition := r.partition(record.TopicPartition)
		answers := err == nil && partition.closer == p && record.handler == p && !record.mayRepeat
		if answers && partition.highest <= record.offset {
			r.violate(honestClose, record.TopicPartition,
				"Close of %s = nil with offset %d stored after it handled %v, want offset %d or an error",
				p.name, partition.highest, record, record.offset+1)
		}
	}
	r.bury(p, err != nil)
	return false
}

func (l *sweepLedger) sortedRecords() []*sweepRecord {
	return slices.SortedFunc(maps.Values(l.records), func(a, b *sweepRecord) int { return int(a.id - b.id) })
}

// awaitRecords waits until each partition has a start and an owner, and each
// record is handled or has been passed over.
func (r *sweepRun) awaitRecords() {
	for end := time.Now().Add(3*time.Minute + r.pace.session); time.Now().Before(end) && !r.isCaughtUp(); {
		time.Sleep(time.Second)
	}
	time.Sleep(2 * time.Second) // for the commits
}

func (r *sweepRun) isCaughtUp() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, record := range r.records {
		passed := r.partition(record.TopicPartition).stored > record.offset
		if r.isDue(record) && !passed && !r.isFinished(record) {
			return false
		}
	}
	return !slices.ContainsFunc(r.fed, func(p strategy.TopicPartition) bool { return r.partition(p).owner == nil })
}

// isFinished reports whether a record was handled, and has any result it needs.
func (r *sweepRun) isFinished(record *sweepRecord) bool {
	return record.handler != nil && (r.mode != modeTransact || r.results[record.id] > 0)
}

func (r *sweepRun) checkFalls() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, at := range r.fed {
		if p := r.partition(at); p.stored < p.highest {
			r.violate(noFall, at, "the offset of %s has fallen to %d, want %d", name(at), p.stored, p.highest)
		}
	}
}

// checkRecords checks that each record after the start was handled.
func (r *sweepRun) checkRecords() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, record := range r.sortedRecords() {
		at := record.TopicPartition
		switch {
		case !r.isDue(record) || record.written.IsZero():
		case record.handler == nil:
			v := r.violate(noSkip, at, "%v was never handled, want all from offset %d", record, r.partition(at).start)
			v.offset = record.offset
		case !r.isFinished(record):
			v := r.violate(noSkip, at, "%v has no committed result, want one", record)
			v.offset = record.offset
		}
	}
}
