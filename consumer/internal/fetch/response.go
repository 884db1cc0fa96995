package fetch

import (
	"errors"
	"fmt"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer/internal/fetch/records"
	"github.com/assignkit/assignkit/internal/kafka/transport"
)

// A partition's entry in a request is no longer valid once the partition is
// rescheduled or closed. The result for that entry is then ignored.

const (
	// burstBytes is how much data for one partition in a response suggests that
	// more records are arriving.
	burstBytes = 64 << 10
	// maxMissed is how many consecutive responses may lack a lagging
	// partition's records before the fetcher reports an error.
	maxMissed = 3

	replicaLease   = 5 * time.Minute  // how long to read from a follower before asking the leader again
	replicaPenalty = 10 * time.Second // how long to read from the leader after a replica fails
)

// handleFailure handles a request that got no usable response. It closes the
// connection, and retries the request's partitions.
func (l *requestLoop) handleFailure(list []queueEntry, err error) {
	f := l.broker.fetcher
	f.mu.Lock()
	defer f.mu.Unlock()
	l.inFlight = false
	l.release(true)

	// The broker may or may not have seen the request, so its session epoch is
	// unknown. The next request is a full fetch. The failure concerns the whole
	// session, and not only the partitions that the request named.
	if l.session != nil {
		l.session.epoch = 0
		list = append(list, l.session.entries()...)
	}

	// An oversized fetch response is no fault of the broker, and repeating the
	// request would repeat it. Each partition is fetched alone instead. If its
	// response is still too large, it can never be read.
	tooLarge := l != l.broker.offsets && l != l.broker.search && errors.Is(err, transport.ErrTooLarge)
	if !tooLarge {
		l.broker.noteResult(err)
		l.broker.noteBrokenConnection()
	}

	for _, t := range list {
		switch {
		case !t.valid():
		case !tooLarge:
			l.handleRetriable(t.Partition, err)
		case t.alone:
			t.fail(t.next.Offset, fmt.Errorf("%w: %w", ErrTooLarge, err))
		default:
			// A session's responses are shared, so use the backlog loop.
			t.alone, t.caughtUp = true, false
			f.route(t.Partition)
		}
	}
}

// handleResponse handles a fetch response, and is called without the mutex. It
// returns false if the response may be part of a busy loop: it failed as a
// whole, or had no records and no throttle that delays the next request. An
// immediate response is normal in the backlog loop, where each partition that
// it names has its own backoff.
func (l *requestLoop) handleResponse(round *round, response *kmsg.FetchResponse) (productive bool) {
	fetcher := l.broker.fetcher
	named := l.match(round, response)

	// Build the chunks before taking the mutex, which all partitions share.
	var size int64
	for _, ask := range named {
		if ask.response.ErrorCode == 0 {
			l.link.CountRecords(ask.set.count)
			ask.chunk = newChunk(ask, fetcher.cfg.ReadCommitted)
		}
		if ask.chunk != nil {
			size += ask.chunk.size
		}
	}

	// A broker withholds a response that exceeds the client's quota, so later
	// requests may have to ask for less.
	l.quotaLimit.observe(round.request.MaxBytes, size, response.ThrottleMillis > 0)

	fetcher.mu.Lock()
	defer fetcher.mu.Unlock()
	defer l.release(false)
	l.inFlight = false
	l.broker.noteResult(nil)
	l.broker.throttle(time.Duration(response.ThrottleMillis) * time.Millisecond)

	// These are the addresses of the new leaders that the response names
	// (KIP-951).
	for _, b := range response.Brokers {
		fetcher.cfg.Brokers.Set(b.NodeID, address(b.Host, b.Port))
	}

	if response.ErrorCode != 0 {
		l.handleTopLevelError(round, sarama.KError(response.ErrorCode))
		return false
	}

	// A response that is throttled or may be full can omit partitions. An
	// incremental one omits all that have not changed, so only those that it
	// names are handled.
	asks := round.asks
	mayOmit := size > 0 || response.ThrottleMillis > 0
	if l.session != nil {
		l.session.advance(response.SessionID)
		if round.request.SessionEpoch != 0 {
			asks = named
		}
	}
	l.handlePartitions(asks, mayOmit)

	// A session reuses these entries. If one kept its response, match would
	// ignore the next response as a duplicate.
	for _, a := range named {
		a.response = nil
		a.set = recordSet{}
		a.chunk = nil
	}
	return mayOmit || len(named) > 0 && l == l.broker.backlog
}

// match pairs the response's partitions with the requested ones. It ignores
// unrequested and duplicate partitions.
func (l *requestLoop) match(r *round, response *kmsg.FetchResponse) (named []*partitionRequest) {
	l.broker.fetcher.mu.Lock()
	defer l.broker.fetcher.mu.Unlock()

	// The transport has passed each partition's records to l.sets, in the
	// response's order. An invalid entry's partition has been closed or
	// rescheduled, so its records may no longer follow its position.
	sets := l.sets
	named = make([]*partitionRequest, 0, len(sets))
	for i := range response.Topics {
		t := &response.Topics[i]
		for j := 0; j < len(t.Partitions) && len(sets) > 0; j, sets = j+1, sets[1:] {
			a := r.index[key{t.Topic, t.TopicID, t.Partitions[j].Partition}]
			if a != nil && a.valid() && a.response == nil && response.ErrorCode == 0 {
				a.response, a.set = &t.Partitions[j], sets[0]
				named = append(named, a)
			}
		}
	}
	return named
}

// handleTopLevelError handles an error code of a whole fetch response. Session
// epoch 0 marks a full fetch, which starts a new session. Brokers evict
// sessions routinely, so a lost session is no failure of its partitions. A
// rejected full fetch is one, or it would be repeated without a backoff.
func (l *requestLoop) handleTopLevelError(r *round, code sarama.KError) {
	list := entriesOf(r.asks)
	if s := l.session; s != nil {
		s.epoch = 0
		if transport.KindOf(code) == transport.SessionLost && r.request.SessionEpoch != 0 {
			return // the next request starts a new session
		}
		s.id, list = 0, s.entries()
	}

	for _, t := range list {
		if t.valid() {
			l.handleRetriable(t.Partition, fmt.Errorf("broker %d: %w", l.broker.node, code))
		}
	}
}

// handlePartitions applies each partition's part of a response, and schedules
// its next fetch. Partitions that got records are queued last, so that the
// others come first in the next request. mayOmit is true if the response may
// omit partitions, because it is throttled or may have reached MaxBytes.
func (l *requestLoop) handlePartitions(asks []*partitionRequest, mayOmit bool) {
	f, now := l.broker.fetcher, time.Now()
	served := make([]*Partition, 0, len(asks))
	for _, a := range asks {
		switch {
		case !a.valid():
		case a.response == nil && !mayOmit:
			l.handleRetriable(a.Partition, fmt.Errorf("broker %d: %w", l.broker.node, sarama.ErrIncompleteResponse))
		case a.response == nil:
			// The broker is alive, so the partition must not count as stalled.
			a.answered = now
			l.requeue(a.Partition)
		case a.response.ErrorCode != 0:
			l.handlePartitionError(a)
		case a.chunk == nil && a.set.corrupt != nil:
			// Valid batches before a corrupt one are delivered first. The
			// corrupt one then leads the next response, and ends up here.
			l.handleCorrupt(a.Partition, a.set.corrupt)
		case a.chunk == nil:
			l.noteOffsets(a, now)
			l.handleEmpty(a, len(served) == 0 && !now.Before(l.broker.mutedUntil))
		default:
			l.noteOffsets(a, now)
			a.advance(a.chunk, &a.outline)
			// During a burst, a partition outside the session stays in the
			// backlog loop. It would probably lag again by the next response.
			a.caughtUp = a.next.Offset >= a.readable && (l.session != nil || a.chunk.size < burstBytes)
			served = append(served, a.Partition)
		}
	}

	for _, p := range served {
		f.route(p)
	}
}

// requeue includes a partition in this loop's next request too. A session does
// that by itself.
func (l *requestLoop) requeue(p *Partition) {
	if l.session == nil {
		l.add(p)
	}
}

// noteOffsets stores the log offsets and the preferred replica from a response.
func (l *requestLoop) noteOffsets(a *partitionRequest, now time.Time) {
	f, r := l.broker.fetcher, a.response
	a.highWatermark = r.HighWatermark
	a.readable = r.HighWatermark
	a.logStart = r.LogStartOffset
	a.answered = now
	if f.cfg.ReadCommitted && r.LastStableOffset >= 0 {
		a.readable = r.LastStableOffset
	}

	// Only the leader chooses a replica to read from (KIP-392).
	node := r.PreferredReadReplica
	if node < 0 || node == a.leader || l.broker.node != a.leader {
		return
	}
	// Kafka sends no records when it names a replica, which must then be
	// followed. But Sarama's mock broker names broker 0 in every response. So
	// ignore a replica without an address if the leader withholds nothing.
	withholds := a.chunk == nil && a.offset < a.readable
	if withholds || f.cfg.Brokers.Addr(node) != "" {
		a.replica, a.replicaUntil = node, now.Add(replicaLease)
	}
}

// handleEmpty finds out why a partition got no records, and schedules its next
// fetch. guaranteed means that the response is not throttled, and that no
// earlier partition in it got records. Kafka then sends a partition's first
// batch whatever its size (KIP-74), so its absence is a fault.
func (l *requestLoop) handleEmpty(a *partitionRequest, guaranteed bool) {
	f, p := l.broker.fetcher, a.Partition
	wasCaughtUp := p.caughtUp
	p.caughtUp = a.offset >= p.readable && p.source() == l.broker.node
	partial := records.Size(a.set.raw) // the declared size of an incomplete batch, or 0

	switch {
	case p.source() != l.broker.node:
		// The leader has named a replica instead of sending records.
		f.route(p)
	case p.caughtUp:
		// The position is valid, as it is the log's end. A partition that has
		// only just caught up must move to the poll loop.
		p.confirm()
		if wasCaughtUp {
			l.requeue(p)
		} else {
			f.route(p)
		}
	case partial > int64(max(a.limit, p.neededBytes)) && partial < int64(sarama.MaxResponseSize):
		// The partition's limit cut the batch off, and would do so every time.
		p.neededBytes = int32(partial)
		f.route(p)
	case partial == 0 && len(a.set.raw) >= int(a.limit): // the limit cut off the batch's length field
		p.neededBytes = max(p.neededBytes, records.SizePrefix)
		f.route(p)
	case !guaranteed || l != l.broker.backlog:
		// Other partitions may have filled the response, or a poll has just
		// found that this one lags. The backlog loop fetches it next.
		f.route(p)
	default:
		l.handleWithheld(a, partial > int64(len(a.set.raw)))
	}
}

// handleWithheld handles a response that lacks a partition's records although
// the log has some. The first misses are retried at once. After that, it
// returns from a follower to the leader, or else reports the error and backs
// off. The position stays, as skipping could lose records. cutOff says that
// part of a batch arrived.
func (l *requestLoop) handleWithheld(a *partitionRequest, cutOff bool) {
	f, p := l.broker.fetcher, a.Partition
	p.missed++
	switch {
	case p.missed < maxMissed:
		f.route(p)
	case p.replica != noBroker:
		l.handleRetriable(p, ErrNoRecords)
	case cutOff:
		f.reportAndRetry(p, fmt.Errorf("%w: broker %d sent only part of the batch at offset %d",
			ErrTooLarge, l.broker.node, a.offset))
	default:
		f.reportAndRetry(p, fmt.Errorf(
			"%w: broker %d returned nothing at offset %d, although the log is readable up to %d",
			ErrNoRecords, l.broker.node, a.offset, p.readable))
	}
}

// handlePartitionError handles an error code of one partition. Most codes lead
// to a leader lookup and a retry.
func (l *requestLoop) handlePartitionError(a *partitionRequest) {
	f, p := l.broker.fetcher, a.Partition
	code, hint := sarama.KError(a.response.ErrorCode), a.response.CurrentLeader
	err := fmt.Errorf("broker %d: %w", l.broker.node, code)
	switch {
	case hint.LeaderID >= 0 && hint.LeaderEpoch > p.leaderEpoch && f.cfg.Brokers.Addr(hint.LeaderID) != "":
		// The response names the new leader (KIP-951), which saves a lookup.
		// Only a higher epoch proves that the hint is not stale.
		f.setLeader(p, hint.LeaderID, hint.LeaderEpoch)
		f.route(p)
	case code == sarama.ErrOffsetOutOfRange && p.replica == noBroker:
		// Only the leader's word counts: a follower may merely lag. With this
		// flag, route looks up the log's range to apply Config.OutOfRange.
		p.outOfRange = true
		f.route(p)
	case code == sarama.ErrInvalidMessage: // CORRUPT_MESSAGE
		l.handleCorrupt(p, fmt.Errorf("%w: %w", ErrCorrupt, err))
	default:
		l.handleRetriable(p, err)
	}
}

// handleCorrupt handles corrupt records. It fetches them again a few times,
// because they may have been corrupted in transit. Only the leader's copy can
// fail the partition for good.
func (l *requestLoop) handleCorrupt(p *Partition, err error) {
	if p.replica == noBroker && p.failures >= maxRetries && errors.Is(p.transientErr, ErrCorrupt) {
		p.fail(p.next.Offset, err)
		return
	}
	l.handleRetriable(p, err)
}

// handleRetriable handles an error that a retry or another broker may resolve.
// After a leader's error it looks the leader up again. After a follower's, it
// returns to the leader.
func (l *requestLoop) handleRetriable(p *Partition, err error) {
	f := l.broker.fetcher
	if p.replica == noBroker {
		f.findNewLeader(p, err)
		return
	}
	f.leaveReplica(p)
	f.retryAfterError(p, err)
}

// leaveReplica switches a partition from a follower back to the leader. Fetches
// then omit the rack for a while, so that the leader names no preferred
// replica.
func (f *Fetcher) leaveReplica(p *Partition) {
	f.broker(p.leader).noRackUntil = time.Now().Add(replicaPenalty)
	p.replica = noBroker
	p.caughtUp = false
	p.missed = 0
}
