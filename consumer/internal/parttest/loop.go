package parttest

import (
	"context"
	"slices"
	"sync"
	"testing/synctest"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// A Loop stands in for the event loop. It runs functions at once, one at a
// time, and writes each commit to the journal.
type Loop struct {
	Journal *Journal
	Holds   bool // commits wait for Respond, instead of succeeding at once
	Lost    []strategy.TopicPartition

	mu      sync.Mutex
	waiting []func([]wire.Code)
}

// Post runs f.
func (l *Loop) Post(f func()) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
	return true
}

// Call runs f, and returns its error.
func (l *Loop) Call(_ context.Context, f func() error) (err error) {
	l.Post(func() { err = f() })
	return err
}

// Owns reports whether p is missing from l.Lost.
func (l *Loop) Owns(p strategy.TopicPartition) bool { return !slices.Contains(l.Lost, p) }

// Unanswered returns 0.
func (*Loop) Unanswered() int { return 0 }

// SendCommit notes each offset as "commit PARTITION@OFFSET", or with "rewind".
func (l *Loop) SendCommit(offsets []wire.Offset, options wire.CommitOptions, done func([]wire.Code)) {
	verb := "commit"
	if options.Rewind {
		verb = "rewind"
	}
	for _, o := range offsets {
		l.Journal.Notef("%s %d@%d", verb, o.Partition, o.Offset)
	}

	if l.Holds {
		l.waiting = append(l.waiting, done)
	} else {
		done(make([]wire.Code, len(offsets)))
	}
}

// Respond completes the oldest commit that is held.
func (l *Loop) Respond(codes ...wire.Code) {
	synctest.Wait()
	l.Post(func() {
		done := l.waiting[0]
		l.waiting = l.waiting[1:]
		done(codes)
	})
}
