package fetch

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

// A query is one partition's offset lookup, with a snapshot of the partition's
// state.
type query struct {
	queueEntry
	leaderEpoch, positionEpoch int32
	timestamp                  int64      // the partition's start position, as a ListOffsets timestamp
	found                      []Position // the result of each request, in the order of sending
	err                        error      // the first error code that a response had for the partition
}

// findOffsets sends one round of offset lookups. It checks positions for log
// truncation, resolves start offsets, and resets out-of-range positions. It is
// called without the mutex.
func (l *requestLoop) findOffsets() {
	fetcher := l.broker.fetcher
	all := l.drain()

	// The requests run without the mutex, so each query copies the state that
	// it needs. Sorting keeps a topic's partitions together in a request.
	//
	// unchecked positions predate an election, starting ones are not resolved
	// yet, and outside ones are out of range. timed holds the starting ones
	// that begin at a time. An invalid entry's partition has been closed or
	// rescheduled.
	var unchecked, starting, timed, outside []*query
	fetcher.mu.Lock()
	all = slices.DeleteFunc(all, func(t queueEntry) bool { return !t.valid() })
	slices.SortFunc(all, func(a, b queueEntry) int { return a.at.Compare(b.at) })
	for _, entry := range all {
		lookup := &query{queueEntry: entry, leaderEpoch: entry.leaderEpoch, positionEpoch: entry.next.Epoch,
			timestamp: Timestamp(entry.start)}
		switch {
		case entry.next.Offset == unknown:
			starting = append(starting, lookup)
			if entry.start.From == callbacks.FromTimestamp {
				timed = append(timed, lookup)
			}
		case entry.needsTruncationCheck():
			unchecked = append(unchecked, lookup)
		default:
			outside = append(outside, lookup)
		}
	}
	fetcher.mu.Unlock()
	if len(all) == 0 {
		return
	}

	// Each request appends one result to the found list of its queries.
	err := l.connect()
	if err == nil {
		err = l.epochEnds(unchecked)
	}
	// A request can name a partition only once, so each offset takes its own.
	for _, list := range []struct {
		queries   []*query
		timestamp int64 // the timestamp to look up; 0 means use each query's own timestamp
		committed bool
	}{
		// Look up the log end before the timestamp, or records written between
		// the two requests would be skipped.
		{timed, sarama.OffsetNewest, fetcher.cfg.ReadCommitted}, {starting, 0, fetcher.cfg.ReadCommitted},
		// An offset is valid up to the high watermark, even beyond the last
		// stable offset. But a reset to the latest record must not skip an open
		// transaction, so both ends are needed.
		{outside, sarama.OffsetOldest, false}, {outside, sarama.OffsetNewest, false},
		{outside, sarama.OffsetNewest, fetcher.cfg.ReadCommitted},
	} {
		if err == nil {
			err = l.listOffsets(list.queries, list.timestamp, list.committed)
		}
	}
	if err != nil {
		l.handleFailure(all, err)
		return
	}

	fetcher.mu.Lock()
	defer fetcher.mu.Unlock()
	l.release(false)
	l.broker.noteResult(nil)

	l.apply(unchecked, func(q *query) {
		q.checkTruncation(q.found[0])
		fetcher.route(q.Partition)
	})
	l.apply(starting, func(q *query) {
		// Only a start by timestamp has two results; the first is the log end.
		q.begin(q.found[len(q.found)-1], q.found[0])
		fetcher.route(q.Partition)
	})
	l.apply(outside, func(q *query) {
		start, end := q.found[0], q.found[1]
		readable := q.found[2]
		q.handleOutOfRange(start, end, readable)
	})
}

// apply passes each successful query to the callback. A failed one makes its
// partition look up the leader and try again. It ignores partitions that were
// closed or rescheduled during the requests.
func (l *requestLoop) apply(queries []*query, then func(*query)) {
	for _, q := range queries {
		switch {
		case !q.valid():
		case q.err != nil:
			l.broker.fetcher.findNewLeader(q.Partition,
				fmt.Errorf("finding the position at broker %d: %w", l.broker.node, q.err))
		default:
			then(q)
		}
	}
}

// begin sets the partition's resolved start position, and queues an empty batch
// that tells the reader of it. If no record is at or after the start timestamp,
// the partition starts at the log end. The current leader has named the
// position, so it needs no truncation check.
func (p *Partition) begin(at, end Position) {
	if at.Offset < 0 {
		at = end
	}
	p.first = at
	p.next = at
	p.checked = p.leaderEpoch
	p.queuePosition(&chunk{})
}

// Timestamp converts a start position to a ListOffsets timestamp.
func Timestamp(s callbacks.Start) int64 {
	switch s.From {
	case callbacks.FromLatest:
		return sarama.OffsetNewest
	case callbacks.FromTimestamp:
		return max(0, s.Time.UnixMilli()) // negative timestamps have special meanings
	default:
		return sarama.OffsetOldest
	}
}

// record stores the result of one request in q. Only the first error is kept.
func (q *query) record(at Position, err error) {
	q.found, q.err = append(q.found, at), cmp.Or(q.err, err)
}

// epochEnds asks the leader for the end offset of each query's leader epoch. It
// is called without the mutex.
func (l *requestLoop) epochEnds(queries []*query) error {
	request := kmsg.NewPtrOffsetForLeaderEpochRequest()
	request.Version = l.link.Version(kmsg.OffsetForLeaderEpoch)
	request.ReplicaID = -1 // the sender is a consumer, not a follower
	// If the broker lacks the request, an unknown end lets reading go on
	// unchecked.
	if len(queries) == 0 || request.Version < 0 {
		for _, q := range queries {
			q.found = []Position{{unknown, unknown}}
		}
		return nil
	}

	// The queries are sorted by topic. CurrentLeaderEpoch makes a deposed
	// leader refuse, as its log may be the one that gets truncated.
	for i, q := range queries {
		if i == 0 || q.at.Topic != queries[i-1].at.Topic {
			request.Topics = append(request.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: q.at.Topic})
		}
		t := &request.Topics[len(request.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{
			Partition: q.at.Partition, CurrentLeaderEpoch: q.leaderEpoch, LeaderEpoch: q.positionEpoch,
		})
	}

	response, err := l.do[*kmsg.OffsetForLeaderEpochResponse](request, 0)
	if err != nil {
		return err
	}

	results := map[strategy.TopicPartition]*kmsg.OffsetForLeaderEpochResponseTopicPartition{}
	for _, t := range response.Topics {
		for i, p := range t.Partitions {
			results[strategy.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = &t.Partitions[i]
		}
	}

	for _, q := range queries {
		switch p := results[q.at]; {
		case p == nil:
			q.record(Position{}, sarama.ErrIncompleteResponse)
		case p.ErrorCode != 0:
			q.record(Position{}, sarama.KError(p.ErrorCode))
		default:
			q.record(Position{p.EndOffset, p.LeaderEpoch}, nil)
		}
	}
	return nil
}

// listOffsets asks for one offset of each partition, and appends it to the
// query's results. A timestamp of 0 stands for each query's own. It is called
// without the mutex.
func (l *requestLoop) listOffsets(queries []*query, timestamp int64, committed bool) error {
	if len(queries) == 0 {
		return nil
	}

	asked := make([]transport.OffsetQuery, len(queries))
	for i, q := range queries {
		asked[i] = transport.OffsetQuery{
			TopicPartition: q.at, Timestamp: cmp.Or(timestamp, q.timestamp), LeaderEpoch: q.leaderEpoch,
		}
	}

	results, err := l.askOffsets(asked, committed)
	for i, r := range results {
		queries[i].record(Position{r.Offset, r.LeaderEpoch}, r.Err)
	}
	return err
}

// askOffsets sends one ListOffsets request. The duration of a search says
// nothing about the connection, so it does not adjust the loop's timeout.
// askOffsets is called without the mutex.
func (l *requestLoop) askOffsets(asked []transport.OffsetQuery, committed bool) ([]transport.ListedOffset, error) {
	send := func(timeout time.Duration) ([]transport.ListedOffset, error) {
		return transport.ListOffsets(l.link.ctx, l.link.Conn, asked, committed, timeout)
	}
	if !transport.HasSearch(asked) {
		return l.timeout.Timed(send)
	}

	l.searching.Store(true)
	defer l.searching.Store(false)
	return send(l.timeout.Get())
}
