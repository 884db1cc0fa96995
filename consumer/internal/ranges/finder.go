package ranges

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/leaderepoch"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// The backoff after a failed lookup doubles from retryFirst up to retryMost.
const (
	retryFirst = 50 * time.Millisecond
	retryMost  = 2 * time.Second
)

var errNoLeader = errors.New("the partition has no leader")

type committedOffsets = map[strategy.TopicPartition]groupclient.Offset

// A finder looks up the start and end offsets of the ranges to read. It uses
// its own broker connections.
type finder struct {
	opts *Options
	wake wait.Signal
	done chan *lookup // receives each lookup when it has ended

	// Only the finder's goroutine uses these fields.
	askers  map[int32]*transport.Asker // broker connections, by node id
	running map[int32]*lookup          // lookups in flight, by node id

	mu     sync.Mutex
	wanted map[*incarnation]bool
}

func newFinder(opts *Options) *finder {
	return &finder{
		opts: opts, wake: wait.NewSignal(), done: make(chan *lookup),
		askers: map[int32]*transport.Asker{}, running: map[int32]*lookup{}, wanted: map[*incarnation]bool{},
	}
}

func (f *finder) timeout() time.Duration { return f.opts.Sarama.Net.ReadTimeout }

// want queues a lookup of a partition's start and end offsets. A second lookup
// of the same partition only resolves an end timestamp that was still in the
// future during the first lookup.
func (f *finder) want(inc *incarnation) {
	inc.wanted.CompareAndSwap(nil, new(time.Now()))
	f.mu.Lock()
	f.wanted[inc] = true
	f.mu.Unlock()
	f.wake.Notify()
}

func (f *finder) found(inc *incarnation) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.wanted, inc)
}

// pending returns the partitions that still wait for an offset lookup.
func (f *finder) pending() map[strategy.TopicPartition]*incarnation {
	f.mu.Lock()
	defer f.mu.Unlock()
	pending := map[strategy.TopicPartition]*incarnation{}
	for inc := range f.wanted {
		if inc.replaced.Load() || inc.reader.Reading.Err() != nil {
			delete(f.wanted, inc)
		} else {
			pending[inc.reader.At] = inc
		}
	}
	return pending
}

// run starts the wanted lookups and retries the failed ones, until ctx ends.
func (f *finder) run(ctx context.Context) {
	// Running lookups still use the connections, and block until their result
	// is received.
	defer func() {
		for range f.running {
			<-f.done
		}
		for _, a := range f.askers {
			a.Close()
		}
	}()

	var retry <-chan time.Time
	var failing bool // the retry timer was set because a lookup failed
	for failures := 0; ; {
		var failed map[*incarnation]error
		select {
		case <-ctx.Done():
			return
		case l := <-f.done:
			delete(f.running, l.node)
			failed = l.failed
			// Other partitions have waited for this leader's connection.
			if l.overtaken {
				f.wake.Notify()
			}
		case <-f.wake:
			failed = f.round(ctx)
		case <-retry:
			retry = nil
			if failing {
				failing = false
				f.opts.Topics.RefreshSoon() // leaders may have moved; the refresh wakes the finder
			}
			failed = f.round(ctx)
		}
		if ctx.Err() != nil {
			return
		}

		f.report(failed)
		switch {
		case len(f.pending()) == 0:
			failures = 0
			failing = false
			retry = nil
		case len(failed) > 0 && !failing:
			failures++
			failing = true
			retry = time.After(wait.Backoff(retryFirst, retryMost, failures))
		// Check again later: a committed offset is in an open transaction, an
		// end offset is not known yet, or a lookup is still running.
		case retry == nil:
			retry = time.After(wait.Backoff(topics.RetryInterval, topics.RetryInterval, 1))
		}
	}
}

// round starts an offset lookup at each leader, unless a lookup is already
// running there. It returns errors for the partitions that have no leader.
func (f *finder) round(ctx context.Context) (failed map[*incarnation]error) {
	pending := f.pending()
	for _, l := range f.running {
		for _, inc := range l.list {
			if pending[inc.reader.At] == inc {
				delete(pending, inc.reader.At)
			}
		}
	}

	parts := slices.SortedFunc(maps.Keys(pending), strategy.TopicPartition.Compare)
	committed, held, err := f.committed(ctx, parts, pending)
	if err != nil {
		return nil // either ctx has ended, or f.committed has made Run fail
	}

	// Partitions whose committed offset is pending wait for a later round.
	for p, why := range held {
		pending[p].reader.setTrouble(fmt.Errorf("the committed offset: %w", why))
	}
	parts = slices.DeleteFunc(parts, func(p strategy.TopicPartition) bool { return held[p] != nil })

	led, leaderless := f.opts.Topics.ByLeader(parts)
	failed = map[*incarnation]error{}
	for _, p := range leaderless {
		failed[pending[p]] = ErrNoPartition
		if f.opts.Topics.Exists(p) {
			failed[pending[p]] = errNoLeader
		}
	}

	for leader, list := range led {
		if l := f.running[leader.Node]; l != nil {
			l.overtaken = true
			continue
		}

		if f.askers[leader.Node] == nil {
			f.askers[leader.Node] = transport.NewAsker(f.opts.Sarama, f.timeout)
		}
		started := &lookup{
			finder: f, asker: f.askers[leader.Node], node: leader.Node, addr: leader.Addr,
			failed: map[*incarnation]error{},
		}
		for _, p := range list {
			started.list = append(started.list, pending[p])
		}
		f.running[leader.Node] = started
		go func() {
			started.resolve(ctx, committed)
			f.done <- started
		}()
	}
	return failed
}

// report reports why lookups failed. A missing ACL makes Run return an error.
func (f *finder) report(failed map[*incarnation]error) {
	for inc, err := range failed {
		if transport.KindOf(err) == transport.Denied {
			f.opts.failRange(inc.reader.At, topics.ErrUnauthorized)
		}
		// Unless WaitMissing is set, a missing partition makes Run fail at the
		// next metadata refresh.
		if f.opts.WaitMissing || !errors.Is(err, ErrNoPartition) {
			inc.reader.setTrouble(err)
		}
	}
}

// committed fetches the group's offsets for the partitions that start at their
// committed offset. The result named held lists the partitions whose offsets
// are pending in an open transaction.
func (f *finder) committed(
	ctx context.Context, parts []strategy.TopicPartition, pending map[strategy.TopicPartition]*incarnation,
) (found committedOffsets, held map[strategy.TopicPartition]error, err error) {
	parts = slices.DeleteFunc(slices.Clone(parts),
		func(p strategy.TopicPartition) bool { return !pending[p].needsCommitted() })
	if len(parts) == 0 {
		return nil, nil, nil
	}

	found, err = f.opts.Client.CommittedWithin(ctx, parts, 0)
	held, _ = groupclient.SplitRefusal(err)
	if len(held) > 0 && !slices.ContainsFunc(parts, func(p strategy.TopicPartition) bool {
		return held[p] != nil && !groupclient.IsPending(held[p])
	}) {
		return found, held, nil
	}

	if err != nil && ctx.Err() == nil {
		if errors.Is(err, sarama.ErrGroupAuthorizationFailed) {
			err = fmt.Errorf("%w (%w)", groupclient.ErrUnauthorized, err)
		}
		f.opts.Fail(fmt.Errorf("consumer: %w", err))
	}
	return found, nil, err
}

// needsCommitted reports whether reading cannot start until the group's
// committed offset is fetched.
func (in *incarnation) needsCommitted() bool {
	return in.from.From == callbacks.FromCommitted && !in.isResolved()
}

// A lookup requests offsets from one leader.
type lookup struct {
	*finder
	asker  *transport.Asker
	node   int32
	addr   string
	list   []*incarnation
	failed map[*incarnation]error

	// overtaken is true if more partitions are waiting for a lookup at this
	// leader. Only the finder's goroutine uses this field.
	overtaken bool
}

// logOffsets holds a log's start and end offsets.
type logOffsets struct{ low, high, latest int64 }

// resolve finds the bounds of the lookup's ranges, and lets their readers
// begin. It leaves the errors of its requests in l.failed.
func (l *lookup) resolve(ctx context.Context, committed committedOffsets) {
	// The log's ends are listed before the timestamps. If no record is that
	// new, starting at the end then skips none that was written in between.
	always := func(at int64) query { return func(*incarnation) (int64, bool) { return at, true } }
	low := l.offsets(ctx, sarama.ReadUncommitted, always(sarama.OffsetOldest))
	high := l.offsets(ctx, sarama.ReadUncommitted, always(sarama.OffsetNewest))
	stable := l.offsets(ctx, sarama.ReadCommitted, func(inc *incarnation) (int64, bool) {
		return sarama.OffsetNewest, inc.reader.end.Kind == LastStable || l.mayBeginAtStable(inc)
	})

	// Under read_committed, a search would miss the records behind an open
	// transaction. Negative timestamps have special meanings in ListOffsets.
	from := l.offsets(ctx, sarama.ReadUncommitted, func(inc *incarnation) (int64, bool) {
		return max(0, inc.from.Time.UnixMilli()), inc.from.From == callbacks.FromTimestamp
	})
	to := l.offsets(ctx, sarama.ReadUncommitted, func(inc *incarnation) (int64, bool) {
		end := inc.reader.end
		return max(0, end.Time.UnixMilli()), end.Kind == AtTime && !end.Time.After(time.Now())
	})

	for _, inc := range l.list {
		if l.failed[inc] != nil {
			continue
		}

		reader := inc.reader
		span := bounds{logEnd: high[inc], end: none, leaderEpoch: none}
		switch offset, asked := to[inc]; {
		case reader.end.Kind == Now, asked && offset < 0:
			// The offset is negative if no record is at or after the end
			// timestamp yet.
			span.end = span.logEnd
		case reader.end.Kind == LastStable:
			span.end = stable[inc]
		case reader.end.Kind == AtOffset:
			span.end = reader.end.Offset
		case asked:
			span.end = offset
		}

		// A second lookup only supplies an end whose time was still in the
		// future during the first.
		if inc.isResolved() {
			if span.end != none {
				l.found(inc)
				inc.lateEnd.Store(span.end)
				inc.wake()
			}
			continue
		}

		if o, ok := committed[reader.At]; ok && leaderepoch.Trusted(o.LeaderEpoch, o.Metadata) != none {
			// The fetcher validates this offset, because it can find where a
			// truncated log diverges.
			span.begin = o.Offset
			span.leaderEpoch = o.LeaderEpoch
			reader.Committed.Store(o.Offset)
		} else if inc.from.From == callbacks.FromTimestamp && from[inc] >= 0 {
			span.begin = from[inc]
		} else {
			log := logOffsets{low: low[inc], high: high[inc], latest: high[inc]}
			if l.mayBeginAtStable(inc) {
				log.latest = stable[inc]
			}

			var err error
			span.begin, err = l.begin(inc, committed, log, span.end)
			if err != nil {
				l.opts.Fail(err)
				continue
			}
		}

		// Closing the channel publishes the bounds to the reader, so it comes
		// last.
		l.found(inc)
		inc.bounds = span
		l.opts.Positions.TrackTopic(reader.At, l.opts.Topics.ID)
		l.opts.Positions.Begin(reader.At, span.begin, span.leaderEpoch)
		reader.setTrouble(nil)
		close(inc.resolved)
	}
}

// mayBeginAtStable reports whether a range may begin at the last stable offset.
// Beginning at the log's end would skip an open transaction's first records.
func (l *lookup) mayBeginAtStable(inc *incarnation) bool {
	latest := inc.from.From == callbacks.FromLatest || l.opts.OutOfRange == fetch.Latest
	return latest && l.opts.Sarama.Consumer.IsolationLevel == sarama.ReadCommitted
}

// begin returns the first offset to read, of a range that ends at end.
func (l *lookup) begin(inc *incarnation, committed committedOffsets, log logOffsets, end int64) (int64, error) {
	part := inc.reader.At
	wanted := inc.from.Offset
	switch inc.from.From {
	case callbacks.FromLatest:
		return log.latest, nil
	case callbacks.FromTimestamp: // no record is at or after it
		return log.high, nil
	case callbacks.FromEarliest:
		return log.low, nil
	case callbacks.FromCommitted:
		o, ok := committed[part]
		if !ok {
			return log.low, nil
		}
		wanted = o.Offset
		inc.reader.Committed.Store(wanted)
	case callbacks.FromOffset:
		if wanted > log.high {
			return 0, l.opts.RangeError(part.Topic, part.Partition, fmt.Errorf(
				"%w: it begins at offset %d, and the log ends at %d; begin there or before", ErrInvalid, wanted,
				log.high))
		}
	}

	if log.low <= wanted && wanted <= log.high {
		return wanted, nil
	}

	report := fetch.OutOfRangeReport{Partition: part, Wanted: wanted, Start: log.low, End: log.high, Next: log.low}
	var err error
	switch l.opts.OutOfRange {
	case fetch.Latest:
		report.Next = log.latest
	case fetch.Fail:
		report.Next = none
		err = l.opts.ReadError(part, &fetch.PartitionError{
			Offset: wanted, Err: fmt.Errorf("%w: %d to %d", fetch.ErrOutOfRange, log.low, log.high),
		})
	case fetch.Earliest:
		if inc.needsAll() && (end == none || wanted < end) {
			report.Next = none
			err = l.opts.deletedError(part, &fetch.DeletedError{From: wanted, LogStart: log.low})
		}
	}
	l.opts.StartOutOfRange(report)
	return report.Next, err
}

// A query returns the ListOffsets timestamp to request for a partition, or
// false to omit the partition.
type query func(*incarnation) (at int64, ok bool)

// offsets sends one ListOffsets request. The result is -1 for a partition
// without a matching offset. offsets skips partitions whose lookup has already
// failed, and records new failures.
func (l *lookup) offsets(ctx context.Context, level sarama.IsolationLevel, q query) map[*incarnation]int64 {
	var queries []transport.OffsetQuery
	var asked []*incarnation
	for _, inc := range l.list {
		if at, ok := q(inc); ok && l.failed[inc] == nil {
			queries = append(queries,
				transport.OffsetQuery{TopicPartition: inc.reader.At, Timestamp: at, LeaderEpoch: none})
			asked = append(asked, inc)
		}
	}
	if len(asked) == 0 {
		return nil
	}

	found := make(map[*incarnation]int64, len(asked))
	responses, err := transport.ListOffsetsAt(ctx, l.asker, l.addr, queries, level == sarama.ReadCommitted, l.timeout())
	for i, inc := range asked {
		switch {
		case err != nil:
			l.failed[inc] = fmt.Errorf("asking broker %s for offsets: %w", l.addr, err)
		case responses[i].Err != nil:
			l.failed[inc] = fmt.Errorf("broker %s: %w", l.addr, responses[i].Err)
		default:
			found[inc] = responses[i].Offset
		}
	}
	return found
}
