package fetch

import (
	"cmp"
	"context"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

const (
	unknown  = -1 // an unknown offset or leader epoch
	noBroker = -1 // the broker id that means no broker
)

// A Position is the offset of the next record to read, with the leader epoch of
// the record before it. Either is -1 if unknown.
type Position struct {
	Offset int64
	Epoch  int32
}

// A Partition prefetches the records of one partition. Only one goroutine may
// call Next and TryNext; the other methods are safe for concurrent use.
type Partition struct {
	// The fetcher's mutex guards every field that changes. Until err is set,
	// the partition waits for one thing at a time: a request loop, a leader
	// lookup, buffer space or a retry timer. Fetcher.route chooses which. The
	// bridge loop only stands in for the poll loop.

	fetcher *Fetcher
	at      strategy.TopicPartition
	wake    wait.Signal // signalled when records or an error are ready for the reader

	// turn is a counter that increases each time the partition is rescheduled.
	// Queued requests, responses and timers that carry an older value are
	// ignored.
	turn      uint64
	loop      *requestLoop      // the loop that the partition waits for, or nil
	session   *session          // the fetch session that includes the partition, or nil
	inSession *partitionRequest // its entry there

	// The position. Records before next are queued or were handed to the
	// reader, so a fetch runs ahead of the reader.
	start      callbacks.Start
	gapless    bool         // see [Fetcher.OpenGapless]
	first      Position     // where reading began
	next       Position     // next position to fetch
	epochs     []epochStart // leader epochs of the fetched records, ascending
	timeline   timeline
	thinned    int64 // the offset up to which the timeline was last thinned
	checked    int32 // the leader epoch in which p.next was last validated against the log
	confirmed  bool  // a fetch has succeeded since the start or the last reset
	outOfRange bool  // the leader rejected p.next as out of range
	recreated  bool  // p.next belongs to a deleted topic
	wasReset   bool  // p.next has been reset at least once
	rejected   int64 // the last offset that was out of range

	// Where to fetch. A replica is set only while the leader is known.
	topicID      topicID
	pinned       bool      // true if topicID came from Config.TopicID, not from metadata
	leader       int32     // noBroker until a lookup finds it, and again after an error
	lastLeader   int32     // outlasts such an error, so that a move can be reported
	leaderEpoch  int32     // the highest leader epoch seen
	mismatches   int       // metadata responses in a row that contradicted topicID or leaderEpoch
	replica      int32     // follower to read from instead of the leader
	replicaUntil time.Time // when to ask the leader for a replica again

	caughtUp bool // true if fetching has reached the log end, so the next fetch may long-poll
	// missed counts consecutive responses that had no records for the
	// partition, although its log has unread records.
	missed       int
	alone        bool  // the partition gets its own request, because it may be making responses too large
	neededBytes  int32 // fetch size needed for a batch that arrived incomplete
	failures     int   // consecutive failures
	missing      bool  // see [State.Missing]
	transientErr error // the current transient error
	err          error // the permanent error that ended reading

	// The buffer. bytes includes held, and is part of Fetcher.buffered.
	queue   []*chunk
	bytes   int64 // size of the records that are queued or that the reader is handling
	held    int64 // size in bytes of the last batch returned to the reader
	loan    loan
	full    bool // the partition is in no request until buffer space is freed
	starved bool // true while the partition is in Fetcher.starved, waiting for buffer space

	highWatermark, logStart int64
	readable                int64 // the high watermark, or the last stable offset
	answered                time.Time
}

// newPartition returns a partition without a leader. Its position is unknown
// unless start is an offset. The given epoch also counts as the highest one
// seen, so that older metadata is recognised as stale.
func newPartition(f *Fetcher, at strategy.TopicPartition, start callbacks.Start, epoch int32) *Partition {
	p := &Partition{
		fetcher: f, at: at, wake: wait.NewSignal(), start: start,
		next: Position{unknown, unknown}, checked: unknown, rejected: unknown,
		leader: noBroker, lastLeader: noBroker, replica: noBroker,
		highWatermark: unknown, logStart: unknown, readable: unknown,
	}
	if start.From == callbacks.FromOffset {
		p.next = Position{start.Offset, max(epoch, unknown)}
	}
	p.first, p.leaderEpoch = p.next, p.next.Epoch
	return p
}

// Start returns the position at which reading began, and whether it is known
// yet. Unless Open was given an offset, a broker must first resolve the
// position.
func (p *Partition) Start() (at Position, known bool) {
	p.fetcher.mu.Lock()
	defer p.fetcher.mu.Unlock()
	return p.first, p.first.Offset != unknown
}

// Next waits for the next batch, and frees the buffer space of the previous
// batch. An error is the context's cause, [ErrClosed], or a [*PartitionError].
// No more batches follow ErrClosed or a PartitionError.
func (p *Partition) Next(ctx context.Context) (*Batch, error) {
	for {
		// Check this first, or a reader that always finds a batch would never
		// notice its cancellation.
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		b, err := p.take()
		if b != nil || err != nil {
			return b, err
		}

		select {
		case <-p.wake:
		case <-ctx.Done():
		}
	}
}

// TryNext is like Next, but does not wait. It returns false if no batch is
// ready or the partition has failed.
func (p *Partition) TryNext() (*Batch, bool) {
	b, _ := p.take()
	return b, b != nil
}

// Close ends reading and drops the prefetched records. It may be called more
// than once. If a call of Next is waiting, that call returns [ErrClosed].
func (p *Partition) Close() {
	p.fetcher.mu.Lock()
	defer p.fetcher.mu.Unlock()
	p.close()
}

// Abandon is like Close, but for a partition that has stalled. It also breaks
// the connections to its broker, so that the next fetch uses a new connection.
// It spares arriving responses that the partition does not wait for.
func (p *Partition) Abandon() {
	p.fetcher.mu.Lock()
	defer p.fetcher.mu.Unlock()
	if b := p.fetcher.brokers[p.source()]; b != nil && p.err == nil {
		b.cut(p.loop)
	}
	p.close()
}

// A State is a snapshot of a partition's fetch progress.
type State struct {
	Next          int64     // the next offset to fetch; -1 while the fetcher looks it up
	HighWatermark int64     // -1 before the first response
	End           int64     // HighWatermark, or with ReadCommitted the last stable offset
	LogStart      int64     // -1 before the first response
	Rejected      int64     // the last offset that was out of range; -1 if none
	Answered      time.Time // time of the last successful response
	Progress      time.Time // when bytes of the awaited response last arrived; the present during a search by time
	Full          bool      // fetching is paused until buffer space is freed
	Throttled     bool      // fetches from the partition's broker are throttled
	Missing       bool      // the fetch has failed with ErrMissing, and has not found the leader since
	Bytes         int64     // bytes that are prefetched or in the last batch handed out
	Err           error     // the current transient or permanent error
}

// State returns the partition's state.
func (p *Partition) State() State {
	p.fetcher.mu.Lock()
	defer p.fetcher.mu.Unlock()
	s := State{
		Next: p.next.Offset, HighWatermark: p.highWatermark, End: p.readable, LogStart: p.logStart,
		Rejected: p.rejected, Answered: p.answered, Full: p.full, Missing: p.missing, Bytes: p.bytes,
		Err: cmp.Or(p.err, p.transientErr),
	}
	if p.session != nil && p.session.answered.After(s.Answered) { // session responses omit unchanged partitions
		s.Answered = p.session.answered
	}

	// Progress lets the caller tell a slow response from a stalled one. A
	// partition that is queued for the loop's next request waits for this
	// response too. The broker's other responses say nothing about it.
	if p.loop != nil && p.loop.link != nil {
		s.Progress = p.loop.link.Progress()
		if p.loop.searching.Load() { // a search has its own timeout, and a restart would only repeat it
			s.Progress = time.Now()
		}
	}
	if b := p.fetcher.brokers[p.source()]; b != nil {
		s.Throttled = time.Now().Before(b.mutedUntil)
	}
	return s
}
