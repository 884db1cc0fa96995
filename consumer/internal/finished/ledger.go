// Package finished tracks records that finish out of order. A [Ledger] knows
// which offsets of a partition are finished, and a [Set] carries them to the
// next owner in a commit's metadata. docs/reference/formats.md describes the
// format.
//
// Finished offsets are run lengths with leader epochs. Their size depends on
// the number of unfinished records, not on the distance between them. The
// epochs keep them from matching records that replace truncated ones.
package finished

import (
	"container/list"
	"sync"
)

// A Range is the offsets from From up to, but not including, To. Its records
// have one leader epoch. An offset and an epoch identify a record, so a range
// never matches the records that replace truncated ones.
type Range struct {
	From, To int64
	Epoch    int32
}

// A Ledger tracks one partition. It is safe for concurrent use.
type Ledger struct {
	advance func(next int64)

	mu sync.Mutex
	// The entries list begins with the first unfinished record. Adjacent
	// finished records are merged, so the list's length depends only on the
	// number of unfinished records.
	entries   list.List
	pending   int
	end       int64   // the offset after the last record added
	through   int64   // the next offset to read; -1 if unknown
	inherited []Range // ranges that an earlier owner finished and that reading has not reached yet
}

// An entry is a run of finished records, or one unfinished record at To-1. Its
// range includes any preceding offsets without records, so that such gaps take
// no space in commit metadata.
type entry struct {
	Range
	done bool
}

func entryOf(e *list.Element) *entry { return e.Value.(*entry) }

// A Ticket identifies an unfinished record until the next Reset.
type Ticket struct{ element *list.Element }

// NewLedger returns an empty ledger. The ledger passes each new committable
// offset to the advance function, while holding its own lock.
func NewLedger(advance func(next int64)) *Ledger { return &Ledger{advance: advance, through: -1} }

// Reset forgets all records. The inherited parameter lists the ranges that an
// earlier owner of the partition finished. Records in those ranges are skipped.
func (l *Ledger) Reset(inherited []Range) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries.Init()
	l.pending = 0
	l.end = 0
	l.through = -1
	l.inherited = inherited
}

// Add adds the next record. It returns false if an earlier owner of the
// partition already finished that record.
func (l *Ledger) Add(offset int64, epoch int32) (t Ticket, unfinished bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	t = Ticket{l.entries.PushBack(&entry{Range: Range{l.end, offset + 1, epoch}})}
	l.end, l.through = offset+1, offset+1
	l.pending++
	defer l.report()

	for len(l.inherited) > 0 && l.inherited[0].To <= offset {
		l.inherited = l.inherited[1:]
	}
	switch {
	case len(l.inherited) == 0 || offset < l.inherited[0].From:
	case l.inherited[0].Epoch != epoch: // the log was truncated and has grown again
		l.inherited = nil
	default:
		l.finish(t.element)
		return Ticket{}, false
	}
	return t, true
}

// Read notes that all records below the given offset have been added.
func (l *Ledger) Read(next int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.through = next
	l.report()
}

// Finish marks a record as finished.
func (l *Ledger) Finish(t Ticket) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.finish(t.element)
	l.report()
}

func (l *Ledger) finish(e *list.Element) {
	this := entryOf(e)
	this.done = true
	l.pending--

	for _, neighbour := range [...]*list.Element{e.Prev(), e.Next()} {
		if neighbour == nil {
			continue
		}
		if other := entryOf(neighbour); other.done && other.Epoch == this.Epoch {
			this.From, this.To = min(this.From, other.From), max(this.To, other.To)
			l.entries.Remove(neighbour)
		}
	}

	for e := l.entries.Front(); e != nil && entryOf(e).done; e = l.entries.Front() {
		l.entries.Remove(e)
	}
}

func (l *Ledger) report() { l.advance(l.first()) }

func (l *Ledger) first() int64 {
	if e := l.entries.Front(); e != nil {
		return entryOf(e).To - 1
	}
	return l.through
}

// Pending returns the number of unfinished records.
func (l *Ledger) Pending() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pending
}

// Snapshot returns the first unfinished offset, and the finished ranges after
// it. The offset is -1 if nothing was read since Reset.
func (l *Ledger) Snapshot() (first int64, ranges []Range) {
	l.mu.Lock()
	defer l.mu.Unlock()
	add := func(r Range) {
		if n := len(ranges); n > 0 && ranges[n-1].To == r.From && ranges[n-1].Epoch == r.Epoch {
			ranges[n-1].To = r.To
		} else if r.From < r.To {
			ranges = append(ranges, r)
		}
	}

	for e := l.entries.Front(); e != nil; e = e.Next() {
		if entryOf(e).done {
			add(entryOf(e).Range)
		}
	}

	first = l.first()
	for _, r := range l.inherited {
		r.From = max(r.From, l.end, first)
		add(r)
	}
	return first, ranges
}
