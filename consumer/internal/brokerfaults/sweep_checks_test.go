package brokerfaults_test

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/callbacks"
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
	sameOwners     sweepCheck = "owners"          // an undone edit of the policy moves nothing
	noExit         sweepCheck = "exit"            // a passing fault does not end Run
)

// patienceAfterFault is how much longer than the fault explains a record may
// wait, or an offset stay fallen.
const patienceAfterFault = 10 * time.Second

// A sweepViolation is a broken promise.
type sweepViolation struct {
	check     sweepCheck
	partition strategy.TopicPartition // zero if it concerns none
	when      time.Time
	text      string
	// former is the previous owner, in an overlap or a repeat. It hears of a
	// loss only afterwards, so its OnLost may still account for the violation.
	former *sweepProcess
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
	owner       *sweepProcess
	closer      *sweepProcess // the last owner that began to shut down

	gainedInFault bool // the sender of the late request got it while that was on its way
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
	if echo && (r.mode == modeAuto || r.mode == modeTransact) {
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

// delivered notes a call of a handler, and reports whether that may write
// echoes.
func (r *sweepRun) delivered(p *sweepProcess, o sweepOffset) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p.dead {
		return false
	}
	r.note("%s handles %v", p.name, o)
	if r.partition(o.TopicPartition).owner != p {
		r.violate(oneOwner, o.TopicPartition, "%s handles %v without owning it, want OnAssign first", p.name, o)
	}
	record := r.record(o)
	if record.handler != nil && !record.mayRepeat {
		v := r.violate(noRepeat, o.TopicPartition,
			"%s handles %v after %s, which neither died nor lost it; want it once", p.name, o, record.handler.name)
		v.former = record.handler
	}
	record.handler, record.mayRepeat = p, false
	return !record.echo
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

func (r *sweepRun) assigned(p *sweepProcess, added []strategy.TopicPartitions) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p.dead {
		return
	}
	r.note("%s gets %v", p.name, added)
	for at := range callbacks.Each(added) {
		partition := r.partition(at)
		if partition.owner != nil {
			v := r.violate(oneOwner, at, "%s gets %s while %s has it, want one owner",
				p.name, name(at), partition.owner.name)
			v.former = partition.owner
		}
		partition.owner = p
		if p == r.struckSender && time.Since(r.struck) < r.fault.Delay {
			partition.gainedInFault = true
		}
	}
}

// released notes a revocation, or a loss if there is a reason.
func (r *sweepRun) released(p *sweepProcess, removed []strategy.TopicPartitions, loss callbacks.LossReason) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p.dead {
		return
	}
	r.note("%s gives up %v %s", p.name, removed, loss)
	for at := range callbacks.Each(removed) {
		if r.partition(at).owner == p {
			r.partition(at).owner = nil
		}
		if loss != "" {
			r.noteLoss(p, at)
		}
	}
}

// lossNotice is how long OnLost may come after the next owner has begun. A call
// of the former owner's handler in that time is still a violation.
const lossNotice = 2 * time.Second

// noteLoss lets the records that a process has handled of a partition repeat.
// The caller holds the mutex.
func (r *sweepRun) noteLoss(p *sweepProcess, at strategy.TopicPartition) {
	r.lost = true
	for _, record := range r.records {
		if record.handler == p && record.TopicPartition == at {
			record.mayRepeat = true
		}
	}
	r.violations = slices.DeleteFunc(r.violations, func(v *sweepViolation) bool {
		return v.former == p && v.partition == at && time.Since(v.when) <= lossNotice
	})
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

// watchWaits adds up, second by second, how long records wait in silence.
func (r *sweepRun) watchWaits() {
	for r.sleep(time.Second) {
		unready := map[*sweepProcess]bool{}
		for p, ready := range r.readiness() {
			unready[p] = ready() != nil
		}
		r.mu.Lock()
		for _, record := range r.waiting {
			if time.Now().After(r.downUntil) && !r.isExplained(record, unready) {
				record.silent += min(time.Second, time.Since(record.written))
			}
		}
		r.mu.Unlock()
	}
}

// readiness returns the Ready methods of the live processes, if a record waits.
func (r *sweepRun) readiness() map[*sweepProcess]func() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting = slices.DeleteFunc(r.waiting, r.isFinished)
	if len(r.waiting) == 0 {
		return nil
	}
	methods := map[*sweepProcess]func() error{}
	for _, p := range r.processes {
		if !p.dead && p.ready != nil {
			methods[p] = p.ready
		}
	}
	return methods
}

// isExplained reports whether a record's owner is not ready, or has warned
// since the fault or the write. Any member may speak for a partition without an
// owner.
func (r *sweepRun) isExplained(record *sweepRecord, unready map[*sweepProcess]bool) bool {
	since := record.written
	if !r.struck.IsZero() && r.struck.Before(since) {
		since = r.struck
	}
	owner := r.partition(record.TopicPartition).owner
	for _, p := range r.processes {
		if !p.dead && (owner == nil || owner == p) && (unready[p] || !p.warned.Before(since)) {
			return true
		}
	}
	return false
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

// checkRecords checks that each record after the start was handled, and in
// time.
func (r *sweepRun) checkRecords() {
	r.mu.Lock()
	defer r.mu.Unlock()
	limit := patienceAfterFault + r.story.noticing
	if !r.struck.IsZero() {
		limit += r.fault.explains(r.struckKey, r.pace)
	}
	for _, record := range r.sortedRecords() {
		at := record.TopicPartition
		switch {
		case !r.isDue(record) || record.written.IsZero():
		case record.handler == nil:
			r.violate(noSkip, at, "%v was never handled, want all from offset %d", record, r.partition(at).start)
		case !r.isFinished(record):
			r.violate(noSkip, at, "%v has no committed result, want one", record)
		case record.silent > limit:
			r.violate(noSilentWait, at, "%v waited %v with Ready nil and no warning, want at most %v",
				record, record.silent, limit)
		}
	}
}

// owners returns each partition's owner, or nil.
func (r *sweepRun) owners() (owners []*sweepProcess) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, at := range r.fed {
		owners = append(owners, r.partition(at).owner)
	}
	return owners
}

// wantOwners waits for the group to settle, and compares the owners with earlier
// ones. A death or a loss may have changed them.
func (r *sweepRun) wantOwners(want []*sweepProcess) {
	time.Sleep(2 * time.Minute)
	got := r.owners()
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, at := range r.fed {
		if got[i] != want[i] && !r.lost && (r.fault == nil || !r.fault.kills) {
			r.violate(sameOwners, at, "%s has changed its owner, want it to stay with %s", name(at), want[i].name)
		}
	}
}
