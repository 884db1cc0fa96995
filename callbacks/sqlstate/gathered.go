// This file finds handlers that may store a gathered record twice.

package sqlstate

import (
	"fmt"
	"sync"

	"github.com/assignkit/assignkit/internal/offsetstore"
)

// unnamedRecords are those that the application has finished without a
// successful Do. It has either filtered them out, or gathered them for a later
// call. That makes no difference, unless a seek delivers some of them twice.
//
// It has its own lock, as a handler may finish while another goroutine writes.
type unnamedRecords struct {
	mu sync.Mutex
	// named ends the records for which Do last returned nil.
	named position
	// The unnamed records since then lie from first to end, which is zero if
	// there are none.
	first    int64
	end      position
	repeated bool // a seek has led back among or before them
}

// A position is an offset, with the seek epoch in which it was read.
type position struct {
	seekEpoch uint64
	next      int64
}

// restart forgets the unnamed records, which the application no longer holds.
func (u *unnamedRecords) restart(named position) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.named = named
	u.end = position{}
	u.repeated = false
}

// noteProcessed records that the application has finished a delivery.
func (u *unnamedRecords) noteProcessed(records offsetstore.Span, seekEpoch uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.named.seekEpoch == seekEpoch && records.First < u.named.next {
		return
	}

	if u.end.next == 0 {
		u.first = records.First
	}
	u.repeated = u.repeated || records.First < u.end.next
	u.end = position{seekEpoch, records.Next}
}

// check fails if a write may have the results of a record that is stored, that
// came twice, or that will come again. A Span says itself what it has.
func (u *unnamedRecords) check(update *write, stored int64) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if update.chosen || u.end.next == 0 {
		return nil
	}

	comeAgain := update.First < u.end.next && update.seekEpoch != u.end.seekEpoch
	if u.first >= stored && !u.repeated && !comeAgain {
		return nil
	}
	return fmt.Errorf("sqlstate: records of %s that the handler finished without Do could count twice, as after "+
		"a seek back; call Do for filtered records too, and pass gathered ones as a Span", name(update.Partition))
}
