package brokerfaults_test

import (
	"slices"
	"time"
)

const (
	// patienceAfterFault is how much longer than the fault explains a record
	// may wait in silence, or an offset stay fallen.
	patienceAfterFault = 10 * time.Second
	// requestTimeout is Sarama's default. A record may wait that much longer if
	// Ready or a warning says why, and a warning counts for that long.
	requestTimeout = 30 * time.Second
)

// waitWarnings are the warnings that tell why records wait.
var waitWarnings = []string{
	"handler failed",
	"the leader's assignment has not arrived; commits wait for it",
	"the metadata refresh of Consume is slow; no session begins meanwhile",
}

// watchWaits adds up, second by second, how long records wait.
func (r *sweepRun) watchWaits() {
	for r.sleep(time.Second) {
		unready := map[*sweepProcess]bool{}
		for p, ready := range r.readiness() {
			unready[p] = ready() != nil
		}
		r.mu.Lock()
		for _, record := range r.waiting {
			r.addWait(record, unready)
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

// addWait counts the last second for a record, unless the story itself keeps it
// waiting. The caller holds the mutex.
func (r *sweepRun) addWait(record *sweepRecord, unready map[*sweepProcess]bool) {
	owner := r.partition(record.TopicPartition).owner
	if !time.Now().After(r.downUntil) || owner != nil && owner.busy > 0 {
		return
	}
	d := min(time.Second, time.Since(record.written))
	if owner == nil || !owner.fails {
		record.waited += d
	}
	if !r.isExplained(owner, unready) {
		record.silent += d
	}
}

// isExplained reports whether an owner is not ready, or has lately warned of a
// wait. Any member may speak for a partition without an owner.
func (r *sweepRun) isExplained(owner *sweepProcess, unready map[*sweepProcess]bool) bool {
	for _, p := range r.processes {
		speaks := !p.dead && (owner == nil || owner == p)
		if speaks && (unready[p] || time.Since(p.warned) <= requestTimeout) {
			return true
		}
	}
	return false
}

// checkWaits checks that the finished records were handled in time.
func (r *sweepRun) checkWaits() {
	r.mu.Lock()
	defer r.mu.Unlock()
	limit := patienceAfterFault
	if r.story.topicsChange {
		limit += r.pace.refresh
	}
	if !r.struck.IsZero() {
		limit += r.fault.explains(r.struckKey, r.pace)
	}
	for _, record := range r.sortedRecords() {
		at := record.TopicPartition
		switch {
		case !r.isDue(record) || !r.isFinished(record):
		case record.silent > limit:
			r.violate(noSilentWait, at, "%v waited %v with Ready nil and no warning of that, want at most %v",
				record, record.silent, limit)
		case record.waited > limit+requestTimeout:
			v := r.violate(noLongWait, at, "%v waited %v, want at most %v", record, record.waited, limit+requestTimeout)
			v.excess = record.waited - limit
		}
	}
}
