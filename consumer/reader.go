package consumer

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

var (
	// ErrIncomplete is part of what [Reader.Run] returns when it ended before a range that has an end was read to it.
	ErrIncomplete = errors.New("consumer: a range was not read to its end")
	// ErrGroupHasMembers refuses commits of a [Reader] under the name of a group that has members: only they may commit then.
	ErrGroupHasMembers = commit.ErrGroupHasMembers
	// ErrNoGroup is returned where a [Reader] is to commit that has no Group to commit for.
	ErrNoGroup = errors.New("consumer: there is no group to commit offsets for; set ReaderConfig.Group")
)

// A Reader reads chosen partitions, without being a member of a group: what of them, and to where, its [Range] says. It is made by [NewReader]
// and runs once. Its methods are safe for concurrent use.
//
// Each partition has a goroutine, on which its records are handled one after another, in order. A partition that is slow, failing or
// full stops no other.
type Reader struct {
	cfg  ReaderConfig
	base *Config // what a member would have of it

	mu      sync.Mutex
	run     *readerRun // while it runs, and after
	ran     bool
	running bool
	closing bool
	ended   chan struct{} // closed when Run has returned
	endErr  error         // of Run
}

// NewReader checks the configuration, all of it, and connects to nothing yet.
func NewReader(cfg ReaderConfig) (*Reader, error) {
	base, err := cfg.validate()
	if err != nil {
		return nil, err
	}
	return &Reader{cfg: cfg, base: base, ended: make(chan struct{})}, nil
}

// Run has records handled by h until all ranges are read to their ends, ctx ends, [Reader.Close] is called, or something happens that trying
// again does not mend. It returns nil in the first case, and in the next two if no range has an end that was not reached: else
// [ErrIncomplete], with the context's cause. An error may also be one of the last commit, or [ErrUnclean]. When it returns, no handler runs, but
// those that [ErrUnclean] is about.
//
// It does not return because brokers cannot be reached, once one of them was: it goes on when they are back. If none answers in the first ten
// seconds, Run returns why.
func (r *Reader) Run(ctx context.Context, h Handler) error {
	if h == nil {
		return errors.New("consumer: Run needs a handler")
	}
	return r.start(ctx, recordsTo(h))
}

// RunBatches is Run with a handler of batches.
func (r *Reader) RunBatches(ctx context.Context, h BatchHandler) error {
	if h == nil {
		return errors.New("consumer: RunBatches needs a handler")
	}
	return r.start(ctx, batchesTo(h))
}

func (r *Reader) start(ctx context.Context, deliver handlerDelivery) error {
	r.mu.Lock()
	if r.ran {
		r.mu.Unlock()
		return ErrRan
	}
	run, err := newReaderRun(ctx, r, deliver)
	r.ran, r.run, r.running = true, run, err == nil
	if r.running && r.closing {
		run.stop()
	}
	r.mu.Unlock()
	if err == nil {
		err = run.run(ctx)
	}
	r.mu.Lock()
	r.running, r.endErr = false, err
	r.mu.Unlock()
	close(r.ended)
	return err
}

// Stop ends Run as [Reader.Close] does, and does not wait for it.
func (r *Reader) Stop() {
	r.mu.Lock()
	r.closing = true
	run := r.run
	r.mu.Unlock()
	if run != nil {
		run.stop()
	}
}

// Close ends Run in good order: handlers finish the record that they are in, and what was handled is committed, if there is a Group. It waits
// until Run has returned, and returns the same error; CloseTimeout bounds that. Called by a handler of this reader, it does not wait, as that
// has to return first, and returns nil.
func (r *Reader) Close() error {
	r.Stop()
	r.mu.Lock()
	ran := r.ran
	r.mu.Unlock()
	if !ran || calledBack() {
		return nil
	}
	<-r.ended
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.endErr
}

// A Progress is how reading of one partition is doing.
type Progress struct {
	PartitionStats       // Position is -1 while it is not known where to begin
	First          int64 // offset at which its range begins, -1 while that is not known
	Last           int64 // offset at which it ends, which is not read any more; -1 if it has no end, or that is not known yet
	Done           bool  // it was read to its end
}

// Left returns how many offsets are to be read yet: to the end of the range, or if it has none, of the log; and whether that is known. As with
// [PartitionStats.Lag], it is an upper bound of the records.
func (p *Progress) Left() (offsets int64, known bool) {
	switch {
	case p.Done:
		return 0, true
	case p.Position < 0 || p.Last < 0:
		return p.Lag()
	}
	return max(0, p.Last-p.Position), true
}

// Progress returns how the reader is doing, or did: of each partition, in their order. It asks nobody and answers at once, at any time. It is
// nil before Run.
func (r *Reader) Progress() []Progress {
	r.mu.Lock()
	run := r.run
	r.mu.Unlock()
	if run == nil {
		return nil
	}
	var list []Progress
	for _, p := range run.ranges.Progress() {
		list = append(list, Progress{PartitionStats(p.Stats), p.First, p.Last, p.Done})
	}
	return list
}

// StateReading is what [Stats] has as the State of a [Reader] while it runs.
const StateReading = "reading"

// Stats returns how the reader is doing, as a member's does: the partitions that it reads are what it owns, until they are read to their ends, and
// Topics are those of which something is left to read. It has no member id and no generation. It asks nobody and answers at once, at any
// time: it is for metrics and the like.
func (r *Reader) Stats() Stats {
	s := Stats{Group: r.cfg.Group, Generation: strategy.NoGeneration, State: membership.Down.String()}
	r.mu.Lock()
	run, running := r.run, r.running
	r.mu.Unlock()
	switch {
	case run == nil:
		return s
	case !running:
		s.State = membership.Ended.String()
		return s
	}
	s.State = StateReading
	read := map[string]bool{} // topics that have come to their end as far as is known
	var left []strategy.TopicPartition
	for _, p := range r.Progress() {
		at := p.Partition
		_, known := read[at.Topic]
		read[at.Topic] = p.Done && (!known || read[at.Topic])
		if !p.Done {
			left = append(left, at)
			s.Partitions = append(s.Partitions, p.PartitionStats)
		}
	}
	s.Owned = strategy.ByTopic(left)
	for i := range r.cfg.Ranges {
		if topic := r.cfg.Ranges[i].Topic; !read[topic] {
			s.Topics = append(s.Topics, topic)
		}
	}
	slices.Sort(s.Topics)
	s.Topics = slices.Compact(s.Topics)
	return s
}

// CaughtUp says whether all is handled that the partitions had when their reading began, or their ranges: it is true when OnCaughtUp is called for
// the last of them, and not any more when a partition comes, or a topic is made anew, until that is handled too.
func (r *Reader) CaughtUp() bool {
	r.mu.Lock()
	run := r.run
	r.mu.Unlock()
	return run != nil && run.ranges.CaughtUp()
}

// Commit commits offsets, each that of the next record to handle, and waits until the coordinator has answered or ctx ends. An error is a
// [*callbacks.CommitError] with an error for each partition that failed, such as [ErrGroupHasMembers], or [ErrNotOwned] for one that is not
// read; those of the others are committed. Or it is [ErrNoGroup] or ErrNotRunning, or ctx's: then the offsets may have been committed or not. Offsets
// may go back.
func (r *Reader) Commit(ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset) error {
	r.mu.Lock()
	run, running := r.run, r.running
	r.mu.Unlock()
	switch {
	case r.cfg.Group == "":
		return ErrNoGroup
	case !running:
		return ErrNotRunning
	}
	return run.commits.Commit(ctx, offsets)
}
