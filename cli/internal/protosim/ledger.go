package protosim

import (
	"slices"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A ledger counts the members that process each partition. It sums the time
// that partitions spend with no owner, or with more than one.
//
// Call [ledger.advance] before changing a count, so that the time elapsed so
// far is added to the sums using the old count.
type ledger struct {
	entries   map[strategy.TopicPartition]*entry
	last      time.Duration // time of the last call of the advance method
	ownerless int
	surplus   int // owners beyond the first, summed over partitions

	unowned, double time.Duration
	stopped         map[string]bool // members that had to stop a partition
}

type entry struct {
	workers int
	idle    bool          // the partition needs no owner, so unowned time is not counted
	since   time.Duration // when the partition last became unowned
	longest time.Duration // longest finished period without an owner
}

func newLedger() *ledger {
	return &ledger{entries: map[strategy.TopicPartition]*entry{}, stopped: map[string]bool{}}
}

// setTopics adds and removes partitions to match the new list of topics.
func (l *ledger) setTopics(before, after []strategy.Topic, now time.Duration) {
	was := map[string]int32{}
	for i := range before {
		was[before[i].Name] = before[i].Partitions
	}
	for i := range after {
		t := &after[i]
		for p := was[t.Name]; p < t.Partitions; p++ {
			l.add(strategy.TopicPartition{Topic: t.Name, Partition: p}, now)
		}
		for p := t.Partitions; p < was[t.Name]; p++ {
			l.drop(strategy.TopicPartition{Topic: t.Name, Partition: p}, now)
		}
		delete(was, t.Name)
	}
	for name, n := range was {
		for p := range n {
			l.drop(strategy.TopicPartition{Topic: name, Partition: p}, now)
		}
	}
}

// read records which topics have subscribers. Time without an owner is counted
// only for partitions of subscribed topics.
func (l *ledger) read(topics []strategy.Topic, by func(topic string) bool, now time.Duration) {
	for i := range topics {
		for p := range topics[i].Partitions {
			l.want(strategy.TopicPartition{Topic: topics[i].Name, Partition: p}, by(topics[i].Name), now)
		}
	}
}

// add registers a new partition without an owner.
func (l *ledger) add(tp strategy.TopicPartition, now time.Duration) {
	if l.entries[tp] != nil {
		return
	}
	l.advance(now)
	l.entries[tp] = &entry{since: now}
	l.ownerless++
}

// drop removes a deleted partition.
func (l *ledger) drop(tp strategy.TopicPartition, now time.Duration) {
	if l.entries[tp] != nil {
		l.want(tp, false, now)
		delete(l.entries, tp)
	}
}

// want records whether a partition should have an owner.
func (l *ledger) want(tp strategy.TopicPartition, wanted bool, now time.Duration) {
	e := l.entries[tp]
	if e == nil || e.idle != wanted {
		return
	}
	l.work(e, 0, now) // ends any current unowned period
	l.count(e, -1)
	e.idle = !wanted
	l.count(e, 1)
	e.since = now
}

// count updates l.ownerless or l.surplus for one partition. A sign of 1 adds
// the partition's contribution, and -1 subtracts it.
func (l *ledger) count(e *entry, sign int) {
	switch {
	case e.idle:
	case e.workers == 0:
		l.ownerless += sign
	default:
		l.surplus += sign * (e.workers - 1)
	}
}

// start notes that a member processes a partition from now on.
func (l *ledger) start(tp strategy.TopicPartition, now time.Duration) {
	if e := l.entries[tp]; e != nil {
		l.work(e, 1, now)
	}
}

// stop records that a member no longer processes a partition. A member that is
// leaving the group does not count towards [Cost.Disturbed].
func (l *ledger) stop(tp strategy.TopicPartition, member string, gone bool, now time.Duration) {
	if !gone {
		l.stopped[member] = true
	}
	if e := l.entries[tp]; e != nil {
		l.work(e, -1, now)
	}
}

func (l *ledger) work(e *entry, more int, now time.Duration) {
	l.advance(now)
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

func (l *ledger) advance(now time.Duration) {
	l.unowned += time.Duration(l.ownerless) * (now - l.last)
	l.double += time.Duration(l.surplus) * (now - l.last)
	l.last = now
}

// account returns the totals and resets them. For a partition that still has no
// owner, it includes the time up to now.
func (l *ledger) account(now time.Duration) Cost {
	l.advance(now)
	c := Cost{Unowned: l.unowned, Double: l.double, Disturbed: len(l.stopped)}
	for tp, e := range l.entries {
		gap := e.longest
		if e.workers == 0 && !e.idle {
			gap = max(gap, now-e.since)
			e.since = now
		}
		if gap > c.LongestGap || gap == c.LongestGap && gap > 0 && tp.Compare(c.Longest) < 0 {
			c.LongestGap, c.Longest = gap, tp
		}
		e.longest = 0
	}
	l.unowned, l.double = 0, 0
	clear(l.stopped)
	return c
}

// orphans returns the partitions that should have an owner but have none.
func (l *ledger) orphans() []strategy.TopicPartition {
	var list []strategy.TopicPartition
	for tp, e := range l.entries {
		if e.workers == 0 && !e.idle {
			list = append(list, tp)
		}
	}
	slices.SortFunc(list, strategy.TopicPartition.Compare)
	return list
}
