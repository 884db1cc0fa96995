// Package record is how package saramawrap reports to its metrics without
// importing Prometheus. A [Slot] has only private fields and methods, and so adds
// no name to the public API.
package record

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/host/edit"
)

// A Recorder counts what happens to a member. Its methods do not block, and are
// safe for concurrent use.
type Recorder interface {
	host.Observer
	// Serve gives the recorder to a group until ctx ends. policy returns nil if
	// the group's policy cannot change.
	Serve(ctx context.Context, group string, policy func() *edit.Status) error
	Rebalanced(cause string, took time.Duration)
	CallbackReturned(callback string, partitions int, took time.Duration, err error)
	// Replaced says whether the broker assigns in place of the members' assignor.
	Replaced(bool)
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
