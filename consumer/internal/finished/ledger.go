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
	"cmp"
	"slices"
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
	// entries begins with the first unfinished record. Adjacent finished records
	// are merged from time to time, so its length depends only on the number of
	// unfinished records.
	entries   []entry
	issued    Ticket // the last one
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
	ticket Ticket // of its first record
	done   bool
}

// A Ticket identifies an unfinished record until the next Reset.
type Ticket uint64

// NewLedger returns an empty ledger. The ledger passes each new committable
// offset to the advance function, while holding its own lock.
func NewLedger(advance func(next int64)) *Ledger { return &Ledger{advance: advance, through: -1} }

// Reset forgets all records. The inherited parameter lists the ranges that an
// earlier owner of the partition finished. Records in those ranges are skipped.
func (l *Ledger) Reset(inherited []Range) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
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

	l.issued++
	t = l.issued
	l.entries = append(l.entries, entry{Range: Range{l.end, offset + 1, epoch}, ticket: t})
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
		l.finish(t)
		return 0, false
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
	l.finish(t)
	l.report()
}

func (l *Ledger) finish(t Ticket) {
	i := 0
	if l.entries[0].ticket != t { // most records finish in order
		i, _ = slices.BinarySearchFunc(l.entries, t, func(e entry, t Ticket) int { return cmp.Compare(e.ticket, t) })
	}
	l.entries[i].done = true
	l.pending--

	for len(l.entries) > 0 && l.entries[0].done {
		l.entries = l.entries[1:]
	}

	// Merging leaves about two entries for each unfinished record. Waiting for
	// twice as many makes its cost per record constant.
	if len(l.entries) > 4*l.pending {
		l.merge()
	}
}

// merge joins adjacent finished entries that have the same epoch.
func (l *Ledger) merge() {
	merged := l.entries[:1]
	for _, e := range l.entries[1:] {
		if last := &merged[len(merged)-1]; last.done && e.done && last.Epoch == e.Epoch {
			last.To = e.To
		} else {
			merged = append(merged, e)
		}
	}
	l.entries = merged
}

func (l *Ledger) report() { l.advance(l.first()) }

func (l *Ledger) first() int64 {
	if len(l.entries) > 0 {
		return l.entries[0].To - 1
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

	for _, e := range l.entries {
		if e.done {
			add(e.Range)
		}
	}

	first = l.first()
	for _, r := range l.inherited {
		r.From = max(r.From, l.end, first)
		add(r)
	}
	return first, ranges
}
