// Package deliveries checks what a consumer group did with its records. A test
// collects a [History], and runs the checks for which it has the events.
package deliveries

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Kind says what happened in an [Event].
type Kind string

// The kinds of events.
const (
	Produced  Kind = "produced"  // a record is in the log, and must be handled
	Handled   Kind = "handled"   // a handler has finished a record
	Cancelled Kind = "cancelled" // a handler has returned because its context ended
	Assigned  Kind = "assigned"  // OnAssign, for one partition
	Revoked   Kind = "revoked"   // OnRevoke, for one partition
	Lost      Kind = "lost"      // OnLost, for one partition
	Killed    Kind = "killed"    // a member's process is gone, without a callback
)

// An Event is one step of a [History]. The fields after Offset are optional,
// and make the checks stricter or, for Workers, laxer.
type Event struct {
	Kind      Kind
	Member    string // a restarted member has a new name
	Partition string
	Offset    int64

	Value      string        // of the record
	At, Began  time.Duration // when the event happened, and when its handler was called
	Generation int32         // of the callback
	Instance   string        // a static member's ID, which outlasts restarts
	Workers    bool          // the member handles a partition's records concurrently
}

// A History lists events in the order in which they happened. Each of its
// checks returns nil, or an error that lists the first faults.
type History []Event

// Add appends an event for each name. A name is "partition@offset", or any
// other text that identifies a partition or a record.
func (h *History) Add(kind Kind, member string, names ...string) {
	for _, name := range names {
		e := Event{Kind: kind, Member: member, Partition: name}
		partition, digits, _ := strings.Cut(name, "@")
		if offset, err := strconv.ParseInt(digits, 10, 64); err == nil {
			e.Partition, e.Offset = partition, offset
		}
		*h = append(*h, e)
	}
}

type record struct {
	partition string
	offset    int64
}

func (e Event) record() record { return record{e.Partition, e.Offset} }

// CheckLosses checks that every produced record was handled, with its value if
// that is known.
func (h History) CheckLosses() error {
	values := map[record][]string{}
	for _, e := range h {
		if e.Kind == Handled {
			values[e.record()] = append(values[e.record()], e.Value)
		}
	}

	var found faults
	for _, e := range h {
		got := values[e.record()]
		if e.Kind == Produced && (got == nil || e.Value != "" && !slices.Contains(got, e.Value)) {
			found.add(e, "offset %d with value %q was never handled", e.Offset, e.Value)
		}
	}
	return found.err()
}

// CheckRepeats checks that no record is handled again, except in three cases:
//
//   - Its previous owner could not commit, as it was killed or lost the
//     partition.
//   - Workers finished it after a gap, and a later owner has no workers. Such
//     an owner ignores the finished records that a commit lists.
//   - One of the members that handled it is excused.
func (h History) CheckRepeats(excused ...string) error {
	exempt := map[record]bool{}
	for _, e := range h {
		if e.Kind == Handled && slices.Contains(excused, e.Member) {
			exempt[e.record()] = true
		}
	}

	// A tenure is the index of the event that gave a member a partition.
	type delivery struct {
		member    string
		tenure    int
		afterGap  bool // at its tenure's revocation, an earlier record was unfinished
		mayRepeat bool
	}
	latest := map[string]map[int64]*delivery{} // by partition and offset
	tenures := map[string]int{}
	var found faults
	for i, e := range h {
		if latest[e.Partition] == nil {
			latest[e.Partition] = map[int64]*delivery{}
		}
		offsets := latest[e.Partition]

		switch e.Kind {
		case Assigned:
			tenures[e.Partition] = i
			for _, d := range offsets {
				d.mayRepeat = d.mayRepeat || d.afterGap && !e.Workers
			}
		case Revoked:
			var gap int64
			for offsets[gap] != nil {
				gap++
			}
			for offset, d := range offsets {
				d.afterGap = d.afterGap || offset > gap && d.tenure == tenures[e.Partition]
			}
			tenures[e.Partition] = i // a later kill does not excuse what was committed here
		case Lost, Killed:
			for partition, offsets := range latest {
				for _, d := range offsets {
					uncommitted := d.member == e.Member && d.tenure == tenures[partition]
					d.mayRepeat = d.mayRepeat || uncommitted && (e.Kind == Killed || partition == e.Partition)
				}
			}
		case Handled:
			if d := offsets[e.Offset]; d != nil && !d.mayRepeat && !exempt[e.record()] {
				found.add(e, "offset %d is repeated, though %q could commit it", e.Offset, d.member)
			}
			offsets[e.Offset] = &delivery{member: e.Member, tenure: tenures[e.Partition]}
		}
	}
	return found.err()
}

// CheckOrder checks that an owner without workers handles its partition in
// offset order, without gaps or repeats.
func (h History) CheckOrder() error {
	next := map[string]int64{}
	var found faults
	for _, e := range h {
		switch e.Kind {
		case Assigned:
			delete(next, e.Partition)
		case Handled, Cancelled:
			if want, ok := next[e.Partition]; ok && e.Offset != want && !e.Workers {
				found.add(e, "offset %d is out of order, want %d", e.Offset, want)
			}
			if e.Kind == Handled {
				next[e.Partition] = e.Offset + 1
			}
		}
	}
	return found.err()
}

// CheckOwners checks that a partition has at most one owner at any time, and in
// any generation. Ownership lasts from OnAssign until OnRevoke, OnLost or the
// member's death, and must have ended. Every handler call must fall within it.
func (h History) CheckOwners() error {
	owners := map[string]Event{} // the Assigned event of each owned partition
	latest := map[string]Event{} // each partition's latest callback
	var found faults
	for _, e := range h {
		owner, owned := owners[e.Partition]
		isOwner := owned && owner.Member == e.Member

		switch e.Kind {
		case Assigned:
			if owned {
				found.add(e, "it is assigned while %s owns it", owner.Member)
			}
			// A restarted static member continues its predecessor's generation.
			last := latest[e.Partition]
			other := cmp.Or(e.Instance, e.Member) != cmp.Or(last.Instance, last.Member)
			if other && e.Generation != 0 && e.Generation <= last.Generation {
				found.add(e, "it is assigned in generation %d, but %s owned it in %d",
					e.Generation, last.Member, last.Generation)
			}
			owners[e.Partition], latest[e.Partition] = e, e
		case Revoked, Lost:
			if !isOwner {
				found.add(e, "it is %s but was not owned", e.Kind)
				continue
			}
			delete(owners, e.Partition)
			latest[e.Partition] = e
		case Killed:
			maps.DeleteFunc(owners, func(_ string, owner Event) bool { return owner.Member == e.Member })
		case Handled, Cancelled:
			if !isOwner || e.Began < owner.At {
				found.add(e, "a handler ran without owning it")
			}
		}
	}

	for _, partition := range slices.Sorted(maps.Keys(owners)) {
		found.add(owners[partition], "it was never given up")
	}
	return found.err()
}

type faults []string

func (f *faults) add(e Event, format string, args ...any) {
	where := fmt.Sprintf("partition %s, member %q, at %d: ", e.Partition, e.Member, e.At)
	*f = append(*f, where+fmt.Sprintf(format, args...))
}

func (f faults) err() error {
	if len(f) == 0 {
		return nil
	}
	return fmt.Errorf("%d faults, want none:\n%s", len(f), strings.Join(f[:min(len(f), 20)], "\n"))
}
