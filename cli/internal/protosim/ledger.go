package protosim

import (
	"cmp"
	"slices"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A ledger keeps how many members process each partition, and adds up for how long it was nobody or more than one.
type ledger struct {
	entries map[strategy.TopicPartition]*entry
	last    time.Duration // when the number of partitions with nobody or several last changed
	nobody  int
	several int // members beyond the first, of all partitions

	unowned, double time.Duration
	stopped         map[string]bool // members that stopped something
}

type entry struct {
	workers int
	idle    bool          // no member may have it, so that nobody misses it
	since   time.Duration // of the gap, while nobody works on it
	longest time.Duration // of the gaps that have ended
}

func newLedger() *ledger {
	return &ledger{entries: map[strategy.TopicPartition]*entry{}, stopped: map[string]bool{}}
}

// become notes which topics there are from now on.
func (l *ledger) become(before, after []strategy.Topic, now time.Duration) {
	was := map[string]int32{}
	for i := range before {
		was[before[i].Name] = before[i].Partitions
	}
	for i := range after {
		t := &after[i]
		for p := was[t.Name]; p < t.Partitions; p++ {
			l.exist(strategy.TopicPartition{Topic: t.Name, Partition: p}, now)
		}
		for p := t.Partitions; p < was[t.Name]; p++ {
			l.vanish(strategy.TopicPartition{Topic: t.Name, Partition: p}, now)
		}
		delete(was, t.Name)
	}
	for name, n := range was {
		for p := range n {
			l.vanish(strategy.TopicPartition{Topic: name, Partition: p}, now)
		}
	}
}

// read notes of which topics somebody reads: nobody misses the others.
func (l *ledger) read(topics []strategy.Topic, by func(topic string) bool, now time.Duration) {
	for i := range topics {
		for p := range topics[i].Partitions {
			l.want(strategy.TopicPartition{Topic: topics[i].Name, Partition: p}, by(topics[i].Name), now)
		}
	}
}

// exist notes a partition that is there from now on, and that nobody processes yet.
func (l *ledger) exist(tp strategy.TopicPartition, now time.Duration) {
	if l.entries[tp] != nil {
		return
	}
	l.pass(now)
	l.entries[tp] = &entry{since: now}
	l.nobody++
}

// vanish notes a partition that is gone.
func (l *ledger) vanish(tp strategy.TopicPartition, now time.Duration) {
	if l.entries[tp] != nil {
		l.want(tp, false, now)
		delete(l.entries, tp)
	}
}

// want notes whether somebody may have a partition, or nobody misses it.
func (l *ledger) want(tp strategy.TopicPartition, wanted bool, now time.Duration) {
	e := l.entries[tp]
	if e == nil || e.idle != wanted {
		return
	}
	l.work(e, 0, now) // a gap that has counted so far ends here
	l.count(e, -1)
	e.idle = !wanted
	l.count(e, 1)
	e.since = now
}

// count adds what an entry has to the sums, or takes it away.
func (l *ledger) count(e *entry, sign int) {
	switch {
	case e.idle:
	case e.workers == 0:
		l.nobody += sign
	default:
		l.several += sign * (e.workers - 1)
	}
}

// start notes that a member processes a partition from now on.
func (l *ledger) start(tp strategy.TopicPartition, now time.Duration) {
	if e := l.entries[tp]; e != nil {
		l.work(e, 1, now)
	}
}

// stop notes that a member no longer does. Who has gone by itself is not disturbed.
func (l *ledger) stop(tp strategy.TopicPartition, member string, gone bool, now time.Duration) {
	if !gone {
		l.stopped[member] = true
	}
	if e := l.entries[tp]; e != nil {
		l.work(e, -1, now)
	}
}

func (l *ledger) work(e *entry, more int, now time.Duration) {
	l.pass(now)
	if e.workers == 0 && !e.idle {
		e.longest = max(e.longest, now-e.since)
	}
	l.count(e, -1)
	e.workers += more
	l.count(e, 1)
	if e.workers == 0 {
		e.since = now
	}
}

func (l *ledger) pass(now time.Duration) {
	l.unowned += time.Duration(l.nobody) * (now - l.last)
	l.double += time.Duration(l.several) * (now - l.last)
	l.last = now
}

// account adds to a cost what has come up until now, and begins anew. Partitions that still nobody processes have a gap until now.
func (l *ledger) account(c *Cost, now time.Duration) {
	l.pass(now)
	c.Unowned, c.Double, c.Disturbed = l.unowned, l.double, len(l.stopped)
	for tp, e := range l.entries {
		gap := e.longest
		if e.workers == 0 && !e.idle {
			gap = max(gap, now-e.since)
			e.since = now
		}
		if gap > c.LongestGap || gap == c.LongestGap && gap > 0 && before(tp, c.Longest) {
			c.LongestGap, c.Longest = gap, tp
		}
		e.longest = 0
	}
	l.unowned, l.double = 0, 0
	clear(l.stopped)
}

// orphans are the partitions that nobody processes.
func (l *ledger) orphans() []strategy.TopicPartition {
	var list []strategy.TopicPartition
	for tp, e := range l.entries {
		if e.workers == 0 && !e.idle {
			list = append(list, tp)
		}
	}
	slices.SortFunc(list, func(a, b strategy.TopicPartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return list
}

func before(a, b strategy.TopicPartition) bool {
	return a.Topic < b.Topic || a.Topic == b.Topic && a.Partition < b.Partition
}
