package offsetrule

import "github.com/assignkit/assignkit/callbacks"

// A Seek is the state of a partition after its latest seek. It says which
// offset a transaction may store.
//
//  1. The offset of records from before the seek falls to its target, so that a
//     crash skips none that it delivers again. It never rises.
//  2. It falls no further than the log's start. The next owner could fail at a
//     lower offset, or jump to the log's end.
//  3. Records in flight wait for the lookup of a target that may lead back.
//     Finished records do not wait.
//  4. Finished records ignore a target that cannot be read, or that a
//     truncation has replaced.
//  5. A stopped partition stores its position if it has followed the seek, and
//     can be read. A pending seek could skip the results of a batch that has
//     failed.
type Seek struct {
	To        callbacks.Start
	Pending   bool // the partition's goroutine has not followed the seek yet
	Truncated bool // a truncation of the log has moved the partition since

	// These fields count once the seek is followed.
	Began      int64 // the offset at which reading began, or NoOffset
	Processed  int64 // the offset after the records handled since, or NoOffset
	Unreadable bool  // reading has failed for good
	Missing    bool  // the topic is deleted or recreated

	LogStart int64 // as far as it is known
	Newest   int64 // the highest timestamp of the delivered records, or 0
}

// MayLeadBack reports whether the seek may deliver records again.
func (s Seek) MayLeadBack() bool {
	if s.To.From == callbacks.FromTimestamp && s.Newest > 0 {
		return s.To.Time.UnixMilli() <= s.Newest
	}
	return s.To.From != callbacks.FromLatest
}

// LimitInFlight returns the offset for the records in flight, which end before
// next. It reports false if the target must be looked up first.
func (s Seek) LimitInFlight(next int64) (offset int64, known bool) {
	switch {
	case !s.Pending, !s.MayLeadBack():
		return next, true
	case s.To.From == callbacks.FromOffset:
		return s.lower(next, s.To.Offset), true
	}
	return NoOffset, false
}

// LimitFinished returns the offset for finished records from before the seek,
// which end before next.
func (s Seek) LimitFinished(next int64) int64 {
	switch {
	case s.Truncated:
		return next
	case s.Pending && s.To.From == callbacks.FromOffset:
		return s.lower(next, s.To.Offset)
	case s.Pending, s.Began == NoOffset, s.Unreadable:
		return next
	}
	return s.lower(next, s.Began)
}

func (s Seek) lower(next, target int64) int64 { return min(next, max(target, s.LogStart)) }

// Last returns the offset to store for a stopped partition, or NoOffset.
func (s Seek) Last() int64 {
	switch {
	case s.Pending, s.Unreadable, s.Missing:
		return NoOffset
	case s.Processed != NoOffset:
		return s.Processed
	}
	return s.Began
}
