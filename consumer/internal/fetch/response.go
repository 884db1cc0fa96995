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

const (
	// The constant steady is a threshold in bytes. If a response has this much
	// data for a partition, more records are probably arriving.
	steady = 64 << 10
	// maxMissed is how many consecutive responses may lack a lagging
	// partition's records before the fetcher reports an error.
	maxMissed = 3

	replicaLease   = 5 * time.Minute  // how long to read from a follower before asking the leader again
	replicaPenalty = 10 * time.Second // how long to read from the leader after a replica fails
)

// failed handles a request that got no response.
func (l *requestLoop) failed(list []queueEntry, err error) {
	f := l.broker.fetcher
	f.mu.Lock()
	defer f.mu.Unlock()
	l.inFlight = false
	l.release(true)

	if l.session != nil {
		l.session.epoch = 0
		list = append(list, l.session.entries()...)
	}

	tooLarge := l != l.broker.offsets && l != l.broker.search && errors.Is(err, transport.ErrTooLarge)
	if !tooLarge {
		l.broker.reached(err)
		l.broker.broke()
	}

	for _, t := range list {
		switch {
		case !t.valid():
		case !tooLarge:
			l.refused(t.Partition, err)
		case t.alone:
			t.fail(t.next.Offset, fmt.Errorf("%w: %w", ErrTooLarge, err))
		default:
			t.alone, t.caughtUp = true, false
			f.route(t.Partition)
		}
	}
}

// handleResponse handles a fetch response. It returns false if the response was
// empty and nothing else will delay the next request.
func (l *requestLoop) handleResponse(round *round, response *kmsg.FetchResponse) (news bool) {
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
	l.quotaLimit.observe(round.request.MaxBytes, size, response.ThrottleMillis > 0)

	fetcher.mu.Lock()
	defer fetcher.mu.Unlock()
	defer l.release(false)
	l.inFlight = false
	l.broker.reached(nil)
	l.broker.throttle(time.Duration(response.ThrottleMillis) * time.Millisecond)

	for _, b := range response.Brokers {
		fetcher.cfg.Brokers.Set(b.NodeID, address(b.Host, b.Port))
	}

	if response.ErrorCode != 0 {
		l.rejected(round, sarama.KError(response.ErrorCode))
		return false
	}

	// A response that is throttled or may be full can omit partitions. An
	// incremental one omits all that have not changed, so only the others are
	// settled.
	asks := round.asks
	mayOmit := size > 0 || response.ThrottleMillis > 0
	if l.session != nil {
		l.session.advance(response.SessionID)
		if round.request.SessionEpoch != 0 {
			asks = named
		}
	}
	l.settle(asks, mayOmit)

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

// rejected handles a fetch response's top-level error code.
func (l *requestLoop) rejected(r *round, code sarama.KError) {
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
			l.refused(t.Partition, fmt.Errorf("broker %d: %w", l.broker.node, code))
		}
	}
}

// settle schedules the next fetch for each partition of a response. Partitions
// that got records are queued last, so that the others come first in the next
// request. The mayOmit parameter is true if the response may omit partitions,
// because it is throttled or may have reached MaxBytes.
func (l *requestLoop) settle(asks []*partitionRequest, mayOmit bool) {
	f, now := l.broker.fetcher, time.Now()
	served := make([]*Partition, 0, len(asks))
	for _, a := range asks {
		switch {
		case !a.valid():
		case a.response == nil && !mayOmit:
			l.refused(a.Partition, fmt.Errorf("broker %d: %w", l.broker.node, sarama.ErrIncompleteResponse))
		case a.response == nil:
			a.answered = now
			l.keep(a.Partition)
		case a.response.ErrorCode != 0:
			l.partitionError(a)
		case a.chunk == nil && a.set.corrupt != nil:
			l.damaged(a.Partition, a.set.corrupt)
		case a.chunk == nil:
			l.note(a, now)
			l.empty(a, len(served) == 0 && !now.Before(l.broker.mutedUntil))
		default:
			l.note(a, now)
			a.advance(a.chunk, &a.outline)
			a.caughtUp = a.next.Offset >= a.readable && (l.session != nil || a.chunk.size < steady)
			served = append(served, a.Partition)
		}
	}

	for _, p := range served {
		f.route(p)
	}
}

// keep includes a partition in this loop's next request too.
func (l *requestLoop) keep(p *Partition) {
	if l.session == nil {
		l.add(p)
	}
}

// note stores the log offsets and the preferred replica from a response.
func (l *requestLoop) note(a *partitionRequest, now time.Time) {
	f, r := l.broker.fetcher, a.response
	a.highWatermark = r.HighWatermark
	a.readable = r.HighWatermark
	a.logStart = r.LogStartOffset
	a.answered = now
	if f.cfg.ReadCommitted && r.LastStableOffset >= 0 {
		a.readable = r.LastStableOffset
	}

	node := r.PreferredReadReplica
	if node < 0 || node == a.leader || l.broker.node != a.leader {
		return
	}
	// Stay with a leader that withholds nothing if the replica is unknown.
	// Sarama's mock broker names broker 0 in every response.
	withholds := a.chunk == nil && a.offset < a.readable
	if withholds || f.cfg.Brokers.Addr(node) != "" {
		a.replica, a.replicaUntil = node, now.Add(replicaLease)
	}
}

// empty handles a partition that got no records. The owed flag means that no
// earlier partition in the response got records either. In that case the broker
// should have sent this partition's records, if it had any.
func (l *requestLoop) empty(a *partitionRequest, owed bool) {
	f, p := l.broker.fetcher, a.Partition
	was := p.caughtUp
	p.caughtUp = a.offset >= p.readable && p.source() == l.broker.node
	partial := records.Size(a.set.raw)

	switch {
	case p.source() != l.broker.node:
		f.route(p)
	case p.caughtUp:
		p.confirm()
		if was {
			l.keep(p)
		} else {
			f.route(p)
		}
	case partial > int64(max(a.limit, p.needs)) && partial < int64(sarama.MaxResponseSize):
		p.needs = int32(partial)
		f.route(p)
	case partial == 0 && len(a.set.raw) >= int(a.limit): // the limit cut off the batch's length field
		p.needs = max(p.needs, records.SizePrefix)
		f.route(p)
	case !owed || l != l.broker.backlog:
		f.route(p)
	default:
		l.withheld(a, partial > int64(len(a.set.raw)))
	}
}

// withheld handles a response that lacks a partition's records although the log
// has some.
func (l *requestLoop) withheld(a *partitionRequest, cutOff bool) {
	f, p := l.broker.fetcher, a.Partition
	p.missed++
	switch {
	case p.missed < maxMissed:
		f.route(p)
	case p.replica != nobody:
		l.refused(p, ErrNoRecords)
	case cutOff:
		f.setback(p, fmt.Errorf("%w: broker %d sent only part of the batch at offset %d", ErrTooLarge, l.broker.node,
			a.offset))
	default:
		f.setback(p, fmt.Errorf("%w: broker %d returned nothing at offset %d, although the log is readable up to %d",
			ErrNoRecords, l.broker.node, a.offset, p.readable))
	}
}

// partitionError handles an error code of one partition.
func (l *requestLoop) partitionError(a *partitionRequest) {
	f, p := l.broker.fetcher, a.Partition
	code, hint := sarama.KError(a.response.ErrorCode), a.response.CurrentLeader
	err := fmt.Errorf("broker %d: %w", l.broker.node, code)
	switch {
	case hint.LeaderID >= 0 && hint.LeaderEpoch > p.leaderEpoch && f.cfg.Brokers.Addr(hint.LeaderID) != "":
		f.lead(p, hint.LeaderID, hint.LeaderEpoch) // the response names the new leader (KIP-951)
		f.route(p)
	case code == sarama.ErrOffsetOutOfRange && p.replica == nobody:
		p.outOfRange = true
		f.route(p)
	case code == sarama.ErrInvalidMessage:
		l.damaged(p, fmt.Errorf("%w: %w", ErrCorrupt, err))
	default:
		l.refused(p, err)
	}
}

// damaged handles corrupt records. It fetches them again a few times, because
// they may have been corrupted in transit.
func (l *requestLoop) damaged(p *Partition, err error) {
	if p.replica == nobody && p.failures >= maxRetries && errors.Is(p.trouble, ErrCorrupt) {
		p.fail(p.next.Offset, err)
		return
	}
	l.refused(p, err)
}

// refused handles an error that a retry or another broker may resolve.
func (l *requestLoop) refused(p *Partition, err error) {
	f := l.broker.fetcher
	if p.replica == nobody {
		f.relead(p, err)
		return
	}
	f.leaveReplica(p)
	f.again(p, err)
}

// leaveReplica switches a partition from a follower back to the leader. Fetches
// then omit the rack for a while, so that the leader names no preferred
// replica.
func (f *Fetcher) leaveReplica(p *Partition) {
	f.broker(p.leader).noRackUntil = time.Now().Add(replicaPenalty)
	p.replica = nobody
	p.caughtUp = false
	p.missed = 0
}
