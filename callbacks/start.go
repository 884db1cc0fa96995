package callbacks

import (
	"errors"
	"fmt"
	"time"
)

// A Start is the position at which reading of a partition begins. The zero
// Start is the committed offset.
type Start struct {
	From   From  // the kind of start
	Offset int64 // for FromOffset: the offset of the first record, 0 or more
	// Time is used with FromTimestamp. Reading starts at the first record with
	// this timestamp or a later one. If there is no such record, reading starts
	// at the end of the log.
	Time time.Time
}

// From is a kind of [Start].
type From int

// The kinds of start position.
const (
	// FromCommitted starts at the group's committed offset. If there is none,
	// the consumer's configuration decides where to start.
	FromCommitted From = iota
	FromEarliest       // the oldest available record
	FromLatest         // the end of the log
	FromTimestamp      // the first record at or after Start.Time
	// FromOffset starts at Start.Offset. If that offset is out of range, the
	// consumer's configuration decides where to start.
	FromOffset
)

func (f From) String() string {
	names := [...]string{"committed", "earliest", "latest", "timestamp", "offset"}
	if f < 0 || int(f) >= len(names) {
		return fmt.Sprintf("From(%d)", int(f))
	}
	return names[f]
}

// Check returns an error if s is invalid, for example if it sets Offset without
// FromOffset.
func (s Start) Check() error {
	switch {
	case s.From < FromCommitted || s.From > FromOffset:
		return fmt.Errorf("invalid Start.From value %s", s.From)
	case s.From != FromOffset && s.Offset != 0:
		return fmt.Errorf("offset %d is set, but the start is from %s; set From to callbacks.FromOffset",
			s.Offset, s.From)
	case s.From != FromTimestamp && !s.Time.IsZero():
		return fmt.Errorf("a time is set, but the start is from %s; set From to callbacks.FromTimestamp", s.From)
	case s.Offset < 0:
		return fmt.Errorf("offset %d is negative; for an end of the log, use FromLatest or FromEarliest", s.Offset)
	case s.From == FromTimestamp && s.Time.IsZero():
		return errors.New("the start is from a timestamp, but no time is set")
	}
	return nil
}
