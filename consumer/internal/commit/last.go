package commit

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// lastCommits holds the result of each partition's last commit during shutdown.
// It is safe for concurrent use.
type lastCommits struct {
	shutdown *shutdown.State
	manual   bool

	mu      sync.Mutex
	results map[strategy.TopicPartition]lastCommit
}

type lastCommit struct {
	callbacks.Offset
	err error
}

// note records a commit's result. If the keep function returns true, the
// partition's previous result stays instead. That function's second argument is
// true if both commits have the same offset and metadata.
func (l *lastCommits) note(o wire.Offset, err error, keep func(previous lastCommit, same bool) bool) {
	if !l.shutdown.HasBegun() {
		return
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	next := lastCommit{callbacks.Offset{Offset: o.Offset, Metadata: o.Metadata}, err}
	if previous, ok := l.results[o.TopicPartition]; ok && keep(previous, previous.Offset == next.Offset) {
		return
	}

	if l.results == nil {
		l.results = map[strategy.TopicPartition]lastCommit{}
	}
	l.results[o.TopicPartition] = next
}

// stored records a successful commit, which supersedes failed commits of the
// same or a lower offset.
func (l *lastCommits) stored(c partition.Commit) {
	l.note(c.Offset, nil, func(previous lastCommit, _ bool) bool {
		return !c.Rewind && c.Offset.Offset < previous.Offset.Offset
	})
}

func (l *lastCommits) failed(c partition.Commit, err error) {
	if l.needless(c) {
		return
	}

	if c.Rewind {
		err = fmt.Errorf("the last Seek or reset is lost: %w", err)
	}
	l.note(c.Offset, err, func(previous lastCommit, same bool) bool { return same && previous.err == nil })
}

// unsent records a commit that was never sent, unless an identical commit
// already has a result.
func (l *lastCommits) unsent(o wire.Offset, cause error) {
	l.note(o, cause, func(_ lastCommit, same bool) bool { return same })
}

// needless reports whether an automatic commit covers no new records. Such a
// commit repeats the stored offset, or only skips transaction markers and
// similar gaps that follow a manual commit.
func (l *lastCommits) needless(c partition.Commit) bool {
	return c.Worker != nil && !c.Rewind &&
		(l.manual || c.Offset.Offset == c.Worker.Committed.Load() && finished.Application(c.Metadata) == c.Metadata)
}

// Lost records that shutdown gives up offsets that workers have processed but
// not committed. Before shutdown it does nothing. Call it from a callback's
// goroutine, before the table removes the partitions.
func (c *Committer) Lost(workers []*partition.Worker, cause error) {
	if !c.last.shutdown.HasBegun() {
		return
	}

	var due []partition.Commit
	err := c.loop.Call(context.Background(), func() error {
		due = c.table.Due(workers, false)
		return nil
	})
	if err != nil {
		return // the loop has ended before this callback, which Run reports
	}

	for _, o := range due {
		if !c.last.needless(o) {
			c.last.unsent(o.Offset, cause)
		}
	}
}

// Deleted drops the failed commits of partitions whose topic was deleted, as
// nobody needs their offsets.
func (c *Committer) Deleted(parts []strategy.TopicPartition) {
	c.loop.Post(func() { // runs after the event loop has failed the partitions' pending commits
		c.last.mu.Lock()
		defer c.last.mu.Unlock()
		for _, p := range parts {
			delete(c.last.results, p)
		}
	})
}

// Err returns a [*callbacks.CommitError] for the partitions that could not be
// committed during shutdown, or nil.
func (c *Committer) Err() error { return c.lastFailures().Err() }

// Uncommitted returns the partitions of [Committer.Err], sorted.
func (c *Committer) Uncommitted() []strategy.TopicPartition {
	return slices.SortedFunc(maps.Keys(c.lastFailures()), strategy.TopicPartition.Compare)
}

func (c *Committer) lastFailures() Failures {
	c.last.mu.Lock()
	defer c.last.mu.Unlock()
	failed := Failures{}
	for p, result := range c.last.results {
		if result.err != nil {
			failed[p] = result.err
		}
	}
	return failed
}
