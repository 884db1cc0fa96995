package consumer

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

var (
	// ErrIncomplete is wrapped by the error of [Reader.Run] if the reader stops
	// before it reaches the end of a range.
	ErrIncomplete = errors.New("consumer: a range was not read to its end")
	// ErrGroupHasMembers is returned when a [Reader] commits for a group that
	// has members. Only the members may commit for such a group.
	ErrGroupHasMembers = commit.ErrGroupHasMembers
	// ErrNoGroup is returned when a [Reader] without a Group commits.
	ErrNoGroup = errors.New("consumer: there is no group to commit offsets for; set ReaderConfig.Group")
)

// A Reader reads chosen partitions without joining a group. Each [Range]
// selects partitions and says where reading starts and ends. Create a Reader
// with [NewReader]. It can run only once. Its methods are safe for concurrent
// use.
//
// Each partition has a goroutine that handles its records in order. A slow or
// failing partition does not hold up the others.
type Reader struct {
	cfg  ReaderConfig
	base *Config // the settings that a Reader has in common with a Consumer

	mu      sync.Mutex
	run     *readerRun // set once Run has started
	ran     bool
	running bool
	closing bool
	stopped chan struct{} // closed when closing is set
	ended   chan struct{} // closed when Run has returned
	endErr  error         // Run's result
}

// NewReader validates the configuration and reports all errors in it. It does not
// connect yet.
func NewReader(cfg ReaderConfig) (*Reader, error) {
	base, err := cfg.validate()
	if err != nil {
		return nil, err
	}
	return &Reader{cfg: cfg, base: base, stopped: make(chan struct{}), ended: make(chan struct{})}, nil
}

// Run passes records to h. It returns nil when all ranges are read to their
// ends. It also returns when ctx ends, [Reader.Close] is called, or a permanent
// error occurs. If you cancel ctx or call Close before a range is read to its
// end, the error is [ErrIncomplete], together with the context's cause.
//
// The error may also come from the last commit, or be [ErrUnclean]. After Run
// has returned, no handler is running, unless the error wraps ErrUnclean.
//
// If no broker responds in the first ten seconds, Run returns an error that
// says why. Once a broker has responded, Run keeps retrying through any outage.
//
// Errors about a topic or range are wrapped in a [*RangeError]:
//
//   - [ErrNoPartition], if a topic or partition does not exist and WaitMissing
//     is not set.
//   - [ErrTopicGone], if a topic is deleted or recreated. With WaitMissing, a
//     range without an end calls OnDeleted instead, and starts over.
//   - [ErrRange], if the range does not fit the log, or records of it were
//     deleted; see [ReaderConfig.OutOfRange].
//   - [ErrTopicUnauthorized], if ACLs deny a topic.
//
// Run returns a [*HandlerError] if a handler fails and Failure says to stop. If
// Group has members, it returns [ErrGroupHasMembers] at the first commit. A
// failed last commit gives a [*callbacks.CommitError], with ErrUnclean if it
// got no response within CloseTimeout. Stopping a reader is no error if none of
// its ranges has an end.
func (r *Reader) Run(ctx context.Context, h Handler) error {
	if h == nil {
		return errors.New("consumer: Run needs a handler")
	}

	deliver := recordsTo(h)
	if err := r.cfg.Batch.checkDelivery(deliver); err != nil {
		return err
	}
	return r.start(ctx, deliver)
}

// RunBatches is Run with a handler that takes batches. [ReaderConfig.Batch]
// limits their size and how long they wait.
func (r *Reader) RunBatches(ctx context.Context, h BatchHandler) error {
	if h == nil {
		return errors.New("consumer: RunBatches needs a handler")
	}
	return r.start(ctx, batchesTo(h).handlerDelivery)
}

// start runs the reader until it ends.
func (r *Reader) start(ctx context.Context, deliver handlerDelivery) error {
	r.mu.Lock()
	if r.ran {
		r.mu.Unlock()
		return ErrRan
	}

	run, err := newReaderRun(ctx, r, deliver, origin{})
	r.ran = true
	r.run = run
	r.running = err == nil
	if r.running && r.closing {
		// Stop came before Run, and had no run to stop.
		run.stop()
	}
	r.mu.Unlock()

	if err == nil {
		run.logBuffer()
		err = r.runAll(ctx, run, deliver)
	}

	// Store the result first: Shutdown reads it once r.ended is closed.
	r.mu.Lock()
	r.running = false
	r.endErr = err
	r.mu.Unlock()
	close(r.ended)
	return err
}

// Stop begins the same shutdown as [Reader.Close], and does not wait for it.
func (r *Reader) Stop() {
	r.mu.Lock()
	if !r.closing {
		close(r.stopped)
	}
	r.closing = true
	run := r.run
	r.mu.Unlock()

	if run != nil {
		run.stop()
	}
}

// Close shuts the reader down. Handlers finish their current record, and the
// handled offsets are committed if the reader has a Group. Close waits for Run
// to return, for at most CloseTimeout, and returns Run's error. Inside a
// handler or callback of any consumer, reader or table, Close returns nil
// without waiting. [Reader.Shutdown] always waits.
//
// Handlers get half of CloseTimeout, and the last commit gets the rest. Without
// a Group, handlers have all but the last second.
func (r *Reader) Close() error {
	if calledBack() {
		r.Stop()
		return nil
	}
	return r.Shutdown(context.Background())
}

// Shutdown is like [Reader.Close], but waits wherever it is called. If ctx
// ends first, it returns ctx's error, and the shutdown goes on. The reader's
// own handlers must call Stop, or they wait for themselves.
func (r *Reader) Shutdown(ctx context.Context) error {
	r.Stop()

	r.mu.Lock()
	ran := r.ran
	r.mu.Unlock()
	if !ran {
		return nil
	}

	if err := shutdown.Await(ctx, r.ended); err != nil {
		return err
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	return r.endErr
}

// Progress is a snapshot of a reader's progress in one partition.
type Progress struct {
	PartitionStats       // Position is -1 while the start offset is unknown
	First          int64 // the first offset of the range; -1 while unknown
	// Last is the offset after the range. It is -1 if the range has no end or
	// the end is not known yet.
	Last int64
	Done bool // the partition was read to the end of the range
}

// Left returns how many offsets remain to the end of the range, and whether
// that number is known. If the range has no end, Left counts to the end of the
// log. Like [PartitionStats.Lag], the result is an upper bound on the number of
// records.
func (p *Progress) Left() (offsets int64, known bool) {
	switch {
	case p.Done:
		return 0, true
	case p.Position < 0 || p.Last < 0:
		return p.Lag()
	}
	return max(0, p.Last-p.Position), true
}

// Progress returns the progress of each partition, sorted. It does not block,
// and still works after Run has returned. Before Run, it returns nil.
func (r *Reader) Progress() []Progress {
	r.mu.Lock()
	run := r.run
	r.mu.Unlock()
	if run == nil {
		return nil
	}

	var list []Progress
	failures := run.retriedFailures()
	for _, p := range run.ranges.Progress() {
		stats := PartitionStats(p.Stats)
		stats.addFailure(failures[p.Partition])
		list = append(list, Progress{stats, p.First, p.Last, p.Done})
	}
	return list
}

// StateReading is the value of [Stats.State] while a [Reader] is running.
const StateReading = "reading"

// Stats returns the reader's current state, in the same form as
// [Consumer.Stats]. Owned and Topics list the partitions and topics that are
// not yet read to their end. There is no member id or generation. Stats sends
// no request and returns at once, so it suits metrics.
func (r *Reader) Stats() Stats {
	stats := Stats{Group: r.cfg.Group, Generation: strategy.NoGeneration, State: membership.Down.String()}

	r.mu.Lock()
	run := r.run
	running := r.running
	r.mu.Unlock()
	switch {
	case run == nil:
		return stats
	case !running:
		stats.State = membership.Ended.String()
		return stats
	}
	stats.State = StateReading

	// A topic is finished once all its partitions are done.
	finished := map[string]bool{}
	var left []strategy.TopicPartition
	for _, progress := range r.Progress() {
		topic := progress.Partition.Topic
		_, known := finished[topic]
		finished[topic] = progress.Done && (!known || finished[topic])
		if !progress.Done {
			left = append(left, progress.Partition)
			stats.Partitions = append(stats.Partitions, progress.PartitionStats)
		}
	}
	stats.Owned = strategy.ByTopic(left)

	// Take the topics from the ranges, to include those that have no known
	// partition yet.
	for i := range r.cfg.Ranges {
		if topic := r.cfg.Ranges[i].Topic; !finished[topic] {
			stats.Topics = append(stats.Topics, topic)
		}
	}
	slices.Sort(stats.Topics)
	stats.Topics = slices.Compact(stats.Topics)
	return stats
}

// CaughtUp reports whether every partition has caught up. A partition has
// caught up once the reader has handled all records that existed when reading
// began, or has reached the end of the range. It waits for transactions that
// were open then. After a partition is added or a topic is recreated, CaughtUp
// is false until the new partitions have caught up too.
func (r *Reader) CaughtUp() bool {
	r.mu.Lock()
	run := r.run
	r.mu.Unlock()
	return run != nil && run.ranges.CaughtUp()
}

// Commit commits offsets, and waits until the coordinator responds or ctx is
// done. Each offset is that of the next record to handle, and may be lower than
// the committed one.
//
// If some partitions fail, the error is a [*callbacks.CommitError] that names
// them, and the others are committed. A partition can fail with
// [ErrGroupHasMembers], or with [ErrNotOwned] if the reader does not read it.
// Other errors are [ErrNoGroup] and [ErrNotRunning]. If Commit returns ctx's
// error, the offsets may or may not have been committed.
func (r *Reader) Commit(ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset) error {
	r.mu.Lock()
	run := r.run
	running := r.running
	r.mu.Unlock()

	switch {
	case r.cfg.Group == "":
		return ErrNoGroup
	case !running:
		return ErrNotRunning
	case run.moved():
		return notOwned(offsets)
	}
	return run.commits.Commit(ctx, offsets)
}
