// Package record is how package saramawrap reports to its metrics without
// importing Prometheus. A [Slot] has only private fields and methods, and so adds
// no name to the public API.
package record

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/strategy"
)

// A Recorder counts what happens to a member. Its methods do not block, and are
// safe for concurrent use.
type Recorder interface {
	// Serve gives the recorder to a member of a group until ctx ends.
	Serve(ctx context.Context, group string, member *host.Member) error
	// Assigned gets the assignment in effect, or nil if another member has led.
	Assigned(*strategy.Assignment)
	AssignorFailed()
	SignalFailed()
	SignalMissing()
	Rebalanced(cause string, took time.Duration)
	CallbackReturned(callback string, partitions int, took time.Duration, err error)
	// Replaced says whether the broker assigns in place of the members' assignor.
	Replaced(bool)
}

// Events returns the functions with which a member reports to r, which may be
// nil.
func Events(r Recorder) host.Events {
	if r == nil {
		return host.Events{}
	}
	return host.Events{
		OnLead:          r.Assigned,
		OnFailure:       func(strategy.Failure) { r.AssignorFailed() },
		OnMissingSignal: func(host.MissingSignal) { r.SignalMissing() },
		OnSignalTrouble: func(_ string, err error) {
			if err != nil {
				r.SignalFailed()
			}
		},
	}
}

// A Source is a type that embeds a [Slot].
type Source interface{ recorder() Recorder }

// A Slot holds a recorder.
type Slot struct{ held Recorder }

// NewSlot returns a slot that holds r.
func NewSlot(r Recorder) Slot { return Slot{r} }

func (s Slot) recorder() Recorder { return s.held }

// From returns a source's recorder, or nil if the source is nil.
func From(s Source) Recorder {
	if s == nil {
		return nil
	}
	return s.recorder()
}
