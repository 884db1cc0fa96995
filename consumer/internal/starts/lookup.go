package starts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A Start is a position that means the same whenever reading begins.
type Start struct {
	callbacks.Start
	LeaderEpoch int32 // -1 if unknown
}

// A position is a start as an offset.
type position struct {
	offset   int64
	epoch    int32
	added    bool  // the partition counted as added
	override bool  // the application has set it, and it is not stored yet
	late     bool  // other partitions had offsets before this end was looked up; false once logged
	backlog  int64 // offsets up to the log's end at the time of the lookup; 0 once logged
}

func startAt(offset int64, leaderEpoch int32) Start {
	return Start{callbacks.Start{From: callbacks.FromOffset, Offset: offset}, leaderEpoch}
}

// start returns a partition's resolved start. It ignores one from before the
// member learned whether the partition was added.
func (t *topic) start(partition int32) (position, bool) {
	at, ok := t.resolved[partition]
	return at, ok && (at.override || at.added == t.isAdded(partition))
}

// A lookup is one partition's query, and its result.
type lookup struct {
	position
	at          strategy.TopicPartition
	topic       *topic
	timestamp   int64
	leaderEpoch int32     // the epoch that the leader must have; -1 for any
	written     time.Time // of the record that a search by time has found; else zero
	err         error
}

// lookUp resolves the partitions' starts, unless they are resolved already. It
// returns the errors of those that stay unresolved. A search by time may
// outlast the timeout, but not ctx.
func (t *Tracker) lookUp(
	ctx context.Context, parts []strategy.TopicPartition, timeout time.Duration,
) map[strategy.TopicPartition]error {
	lookups, asked := t.prepare(parts)
	t.askLeaders(ctx, lookups, asked, timeout)

	failed := map[strategy.TopicPartition]error{}
	t.mu.Lock()
	defer t.mu.Unlock()
	for p, l := range lookups {
		_, resolved := l.topic.start(p.Partition)
		switch {
		case resolved: // a concurrent lookup came first
		case l.err == nil:
			l.topic.resolved[p.Partition] = l.position
		case p.Partition >= l.topic.firstSeen:
			// The lookup has failed, but this member saw the partition appear,
			// so its log begins at 0.
			l.topic.resolved[p.Partition] = position{epoch: -1, added: true}
		default:
			failed[p] = l.err
		}
	}
	return failed
}

// prepare returns a lookup for each unresolved partition, and the partitions
// whose leader must be asked. An added partition starts at its first offset, so
// that none of its records is skipped. The others use the configured start,
// which needs no request if it is an offset.
func (t *Tracker) prepare(
	parts []strategy.TopicPartition,
) (lookups map[strategy.TopicPartition]*lookup, asked []strategy.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	lookups = map[strategy.TopicPartition]*lookup{}
	for _, p := range parts {
		s := t.topicLocked(p.Topic)
		// With Options.ReaderFindsEnd, the partition's own fetch looks up the
		// log's end.
		if _, ok := s.start(p.Partition); ok || t.leftToReader(s, p) {
			continue
		}

		l := &lookup{at: p, topic: s, timestamp: sarama.OffsetNewest, leaderEpoch: -1}
		lookups[p] = l
		switch start := t.opts.Start; {
		case s.isAdded(p.Partition):
			l.added = true
			l.timestamp = sarama.OffsetOldest
		case start.From == callbacks.FromTimestamp:
			l.timestamp = fetch.Timestamp(start)
		case start.From == callbacks.FromOffset:
			l.position = position{offset: start.Offset, epoch: -1}
			continue
		default:
			// The group has begun this topic before. Its end may have been
			// lower then, which is worth a warning. With manual commits that is
			// expected, as starts are not stored at first.
			l.late = s.offsets != noOffsets && !t.opts.Manual
		}
		l.err = sarama.ErrLeaderNotAvailable // until a leader responds
		asked = append(asked, p)
	}
	return lookups, asked
}

// askLeaders fills in the lookups of the asked partitions that have a leader.
// The timeout covers everything but a search by time. It asks all leaders at
// once, so that a silent one delays no other. A lookup without a leader keeps
// its error.
func (t *Tracker) askLeaders(
	ctx context.Context, lookups map[strategy.TopicPartition]*lookup, asked []strategy.TopicPartition,
	timeout time.Duration,
) {
	led, _ := t.opts.Topics.ByLeader(asked)
	var asking sync.WaitGroup
	for leader, list := range led {
		var own []*lookup
		for _, p := range list {
			own = append(own, lookups[p])
		}
		asking.Go(func() {
			if err := t.askLeader(ctx, leader.Addr, own, timeout); err != nil {
				for _, l := range own {
					l.err = err
				}
			}
		})
	}
	asking.Wait()
}

// askLeader fills in the lookups of one leader. For a timestamp, it lists the
// log's end first. If no record is that new, starting at that end skips none.
func (t *Tracker) askLeader(ctx context.Context, addr string, lookups []*lookup, timeout time.Duration) error {
	quick, cancel := context.WithTimeoutCause(ctx, timeout, conn.Silence(timeout.Round(time.Millisecond)))
	defer cancel()
	leader, err := transport.Dial(quick, t.opts.Sarama, addr, timeout)
	if err != nil {
		return err
	}
	defer leader.Close()

	committed := t.opts.Sarama.Consumer.IsolationLevel == sarama.ReadCommitted
	var forEnds, forStarts []transport.OffsetQuery
	for _, l := range lookups {
		q := transport.OffsetQuery{TopicPartition: l.at, Timestamp: l.timestamp, LeaderEpoch: l.leaderEpoch}
		forStarts = append(forStarts, q)
		if l.timestamp >= 0 || l.added { // an added partition's backlog is logged
			q.Timestamp = sarama.OffsetNewest
		}
		forEnds = append(forEnds, q)
	}

	ends, err := transport.ListOffsets(quick, leader, forEnds, committed, timeout)
	found := ends // a start at the log's end needs no second request
	// Only a search by time may outlast the timeout.
	if !transport.HasSearch(forStarts) {
		ctx = quick
	}
	if err == nil && !slices.Equal(forStarts, forEnds) {
		found, err = transport.ListOffsets(ctx, leader, forStarts, committed, timeout)
	}
	if err != nil {
		return err
	}

	for i, lookup := range lookups {
		start := found[i]
		lookup.err = cmp.Or(ends[i].Err, start.Err)
		if start.Offset < 0 { // no record is as new as the timestamp
			start = ends[i]
		} else if lookup.timestamp >= 0 {
			lookup.written = time.UnixMilli(start.Timestamp)
		}
		lookup.offset = start.Offset
		lookup.epoch = start.LeaderEpoch
		lookup.backlog = max(0, ends[i].Offset-start.Offset)
	}
	return nil
}

// ListOffsets retries, because leaders move routinely and a failed OnAssign
// ends Run. It stops soon, because the other added partitions wait meanwhile.
const (
	listAttempts = 5
	listBackoff  = 150 * time.Millisecond // doubles, up to a second
	listTimeout  = 10 * time.Second       // an attempt uses up at most half of it
	// listLimit bounds a whole call, including its searches by time.
	listLimit = listTimeout + transport.SearchTimeout
)

// ListOffsets implements [callbacks.Assignment.ListOffsets]. It changes no
// start. It returns the offsets that it has found, even if others have failed.
func (t *Tracker) ListOffsets(
	ctx context.Context, parts []strategy.TopicPartition, at callbacks.Start,
) (map[strategy.TopicPartition]int64, error) {
	found := map[strategy.TopicPartition]int64{}
	err := t.List(ctx, parts, at, func(p strategy.TopicPartition, offset int64, _ time.Time) { found[p] = offset })
	return found, err
}

// List is like ListOffsets, but calls found for each offset. If a search by time
// has found a record, written is that record's timestamp, and otherwise zero.
func (t *Tracker) List(
	ctx context.Context, parts []strategy.TopicPartition, at callbacks.Start,
	found func(p strategy.TopicPartition, offset int64, written time.Time),
) error {
	lookups := map[strategy.TopicPartition]*lookup{}
	for _, p := range parts {
		lookups[p] = &lookup{at: p, timestamp: fetch.Timestamp(at), err: sarama.ErrLeaderNotAvailable}
	}
	t.askRepeatedly(ctx, lookups, slices.Clone(parts))

	var errs []error
	for _, p := range parts {
		err := lookups[p].err
		if err == nil {
			found(p, lookups[p].offset, lookups[p].written)
			continue
		}
		// Keep both: why the retries ended, and why they were needed.
		if cause := context.Cause(ctx); cause != nil && !errors.Is(err, cause) {
			err = fmt.Errorf("%w; before that: %w", cause, err)
		}
		errs = append(errs, &callbacks.PartitionError{Op: "list the offset of", Partition: p, Err: err})
	}
	return errors.Join(errs...)
}

// askRepeatedly is like askLeaders, but follows leaders that have moved.
// Between attempts it backs off and refreshes the metadata. It gives up after
// listAttempts or listTimeout, and never retries an error that would only
// recur. It modifies the list of open partitions.
func (t *Tracker) askRepeatedly(
	ctx context.Context, lookups map[strategy.TopicPartition]*lookup, open []strategy.TopicPartition,
) {
	limit := listLimit
	if deadline, ok := ctx.Deadline(); ok { // OnAssign needs time to go on without the offsets
		limit = min(limit, max(listTimeout, time.Until(deadline).Round(time.Second)*3/4))
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, conn.Silence(limit))
	defer cancel()

	isSettled := func(p strategy.TopicPartition) bool {
		err := lookups[p].err
		return err == nil || transport.Lasts(err) || transport.KindOf(err) == transport.LoginRefused
	}
	isBehind := func(p strategy.TopicPartition) bool { return errors.Is(lookups[p].err, sarama.ErrUnknownLeaderEpoch) }

	left := listTimeout
	for attempt := 1; left > 0 && ctx.Err() == nil; attempt++ {
		for _, p := range open {
			lookups[p].leaderEpoch = t.expectedEpoch(lookups[p])
		}
		timeout := min(left, listTimeout/2)
		began := time.Now()
		t.askLeaders(ctx, lookups, open, timeout)
		left -= min(time.Since(began), timeout) // a slow search must leave time to retry other partitions

		// A broker that does not know the leader epoch yet is catching up with
		// an election. Only the time limits its retries.
		open = slices.DeleteFunc(open, isSettled)
		if len(open) == 0 || attempt >= listAttempts && !slices.ContainsFunc(open, isBehind) {
			return
		}

		began = time.Now()
		refreshing, stop := context.WithTimeout(ctx, left)
		if wait.Sleep(refreshing, wait.Backoff(listBackoff, time.Second, attempt)) {
			t.opts.Topics.RefreshLeaders(refreshing, open)
		}
		stop()
		left -= time.Since(began)
	}
}

// expectedEpoch returns the leader epoch for a lookup's next request, or -1.
// The epoch keeps a broker that has missed an election from reporting an old
// offset. A broker that has fenced it knows more than the metadata, and needs
// no check.
func (t *Tracker) expectedEpoch(l *lookup) int32 {
	metadata := t.opts.Topics.Responses().Topic(l.at.Topic)
	if metadata == nil {
		return -1
	}
	p := metadata.Partition(l.at.Partition)
	if p == nil || errors.Is(l.err, sarama.ErrFencedLeaderEpoch) && p.LeaderEpoch <= l.leaderEpoch {
		return -1
	}
	return p.LeaderEpoch
}
