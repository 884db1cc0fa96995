package brokerfaults_test

import (
	"fmt"
	"slices"
	"time"

	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// maxReadyStall is how long a partition with waiting records may make no
	// progress while its owner reports ready. It is longer than any delay that
	// a member cannot detect: a stale leader, a quota, or a crashed member's
	// session timeout.
	maxReadyStall = 45 * time.Second

	// maxRecovery is how long the group may take to catch up after all faults
	// have ended. It allows for a few request timeouts of 30 s in a row.
	maxRecovery = 3 * time.Minute

	// maxShutdown is the default CloseTimeout plus a margin.
	maxShutdown = 32 * time.Second
)

// unhandled returns the offsets below end that the group has yet to handle.
func (r *run) unhandled(log sim.Log, end int64) (offsets []int) {
	for _, id := range r.handled.missing(log.Records[:min(end, log.End())]) {
		if id > r.skipped {
			offsets = append(offsets, slices.Index(log.Records, id))
		}
	}
	return offsets
}

// checkCommit checks the offset at which the next owner would resume after a
// commit. A commit may cover truncated records, provided that its leader epoch
// lets the next owner detect the truncation.
func (r *run) checkCommit(c sim.Commit) {
	if c.After.Offset < 0 {
		r.fail("no ordinary offset", "%s committed %+v for %s", c.Client, c.After, name(c.Partition))
		return
	}
	before, after := c.Log.Resume(c.Before), c.Log.Resume(c.After)
	if missing := r.unhandled(c.Log, after); len(missing) > 0 {
		r.fail("commit skips records", "%s committed %+v for %s, but %d records from offset %d on are not handled",
			c.Client, c.After, name(c.Partition), len(missing), missing[0])
	}
	if r.program != nil {
		r.program.noteCommit(c)
	}
	if after < before && !r.mayGoBack(c) {
		r.fail("commit goes back", "%s committed %+v for %s after %+v, of which the log still has %d",
			c.Client, c.After, name(c.Partition), c.Before, before)
	}
}

// mayGoBack reports whether a commit may lower the committed offset. If commits
// identify topics by name, a member cannot always tell whether an offset
// belongs to a recreated topic or to the old topic. The member then starts at
// offset 0, which loses no records.
func (r *run) mayGoBack(c sim.Commit) bool {
	return r.program.seeks() || r.commitsByName() && c.After.Offset == 0 &&
		slices.ContainsFunc(r.actions, func(a action) bool { return a.is((*run).recreate) })
}

func (r *run) commitsByName() bool {
	return r.ByName || r.Kafka24 || r.Service != sim.Kafka || r.API == viaTransact
}

// A stall is a period in which a partition's first unhandled record does not
// change.
type stall struct {
	offset int
	ready  time.Duration // how long the responsible members reported ready during the stall
}

// checkMembers checks that no member's Run has returned unexpectedly, and that
// a stalled member does not report ready.
func (r *run) checkMembers(elapsed time.Duration) {
	for _, m := range slices.Concat(r.members, []*app{r.reader}) {
		if m.Ended() && !r.program.mayEnd(m) {
			r.fail("Run ended", "%s: %v", m.Name, m.Result())
		}
	}
	stalls := map[strategy.TopicPartition]*stall{}
	for p, log := range r.Logs() {
		missing := r.unhandled(log, log.End())
		if len(missing) == 0 {
			continue
		}
		s := r.stalls[p]
		if s == nil || s.offset != missing[0] {
			s = &stall{offset: missing[0]}
		}
		stalls[p] = s
		if r.looksHealthy(p) {
			s.ready += elapsed
		}
		if s.ready > maxReadyStall {
			r.fail("ready without progress", "offset %d of %s was not handled in %v", s.offset, name(p), maxReadyStall)
		}
	}
	r.stalls = stalls
}

// looksHealthy reports whether a partition's owner is ready. If the partition
// has no owner, it reports whether all members are ready.
func (r *run) looksHealthy(p strategy.TopicPartition) bool {
	responsible := r.members
	if i := slices.IndexFunc(r.members, func(m *app) bool { return m.owns(p) }); i >= 0 {
		responsible = r.members[i : i+1]
	}
	notReady := func(m *app) bool { return m.consumer.Ready() != nil }
	return len(responsible) > 0 && !slices.ContainsFunc(responsible, notReady)
}

func (r *run) checkShutdown(m *app, ended <-chan struct{}) {
	limit := maxShutdown
	if m.api == viaTransact {
		limit += 5 * time.Second // the documented time for aborting a transaction
	}
	select {
	case <-ended:
	case <-time.After(limit):
		r.fail("slow shutdown", "%s still runs after %v", m.Name, limit)
	}
}

// settle ends all faults and waits until the group has caught up.
func (r *run) settle() {
	r.note("waiting for the group to catch up")
	r.endFaults(time.Now().Add(time.Hour))
	r.leaving.Wait()
	r.stalls = nil
	if r.Manual || r.API == viaTransact {
		// These applications commit only when they handle a record.
		for _, p := range slices.DeleteFunc(r.partitions(), r.isQuiet) {
			r.Produce(p, 1)
		}
	}
	ignore := func(string, string, ...any) {}
	for began := time.Now(); !r.t.Failed() && !r.caughtUp(ignore); r.pass(time.Second) {
		if r.program != nil && r.Manual && time.Since(began)%(20*time.Second) == 10*time.Second {
			r.program.produceUncommitted()
		}
		switch time.Since(began) {
		case maxRecovery / 2:
			// Very rarely, franz-go stops reading a partition after its leader
			// has moved. That is not a fault of the consumer under test, so
			// restart franz-go.
			if err := r.oracleError(); err != nil {
				r.note("franz-go is restarted: %v", err)
				r.oracle.stop()
				r.startOracle()
			}
		case maxRecovery:
			r.caughtUp(r.fail)
		}
	}
	if r.t.Failed() {
		r.t.FailNow()
	}
}

// caughtUp reports whether every record still in the log is handled and
// committed, and every member is ready. It passes each problem to the report
// function.
func (r *run) caughtUp(report func(kind, format string, args ...any)) bool {
	ok := true
	amiss := func(kind, format string, args ...any) {
		ok = false
		report(kind, format, args...)
	}
	if err := r.oracleError(); err != nil {
		amiss("franz-go misses records, so suspect the simulation", "%v", err)
	}
	for p, log := range r.Logs() {
		if missing := r.unhandled(log, log.End()); len(missing) > 0 {
			amiss("records lost", "%s: %d records from offset %d on", name(p), len(missing), missing[0])
		}
		if err := r.reader.outside.hasAll(log.Records); err != nil && p.Topic != lateTopic {
			amiss("the Reader misses records", "%s: %v", name(p), err)
		}
		committed := r.Committed(group, p)
		if committed.Offset < 0 && r.isQuiet(p) { // a restart shows whether the start is kept
			continue
		}
		if max(committed.Offset, 0) != log.End() || max(log.Resume(committed), 0) != log.End() {
			amiss("commit is not at the log end", "%s ends at %d, and the group has %+v", name(p), log.End(), committed)
		}
	}
	for _, m := range r.members {
		if err := m.consumer.Ready(); err != nil {
			amiss("not ready", "%s: %v", m.Name, err)
		}
	}
	return ok
}

// oracleError returns an error if the franz-go reference client has not read
// all records of a partition.
func (r *run) oracleError() error {
	for p, log := range r.Logs() {
		if err := r.oracle.read.hasAll(log.Records); err != nil && p.Topic != lateTopic {
			return fmt.Errorf("%s: %w", name(p), err)
		}
	}
	return nil
}
