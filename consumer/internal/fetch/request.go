package fetch

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/wait"
)

const (
	firstWithTopicIDs = 13 // the first Fetch version with topic ids
	// While a long poll is in flight, partitions that it does not include are
	// fetched with short polls. Each short poll waits for about MaxWait /
	// bridgeRounds.
	bridgeRounds = 25
	// minPartitionBytes is the least that a lagging partition is assumed to add
	// to a response. This estimate keeps requests from naming far more
	// partitions than fit in a response.
	minPartitionBytes = 16 << 10
)

// A round is a fetch request and the partitions in it.
type round struct {
	request *kmsg.FetchRequest
	wait    time.Duration
	asks    []*partitionRequest       // the partitions in the request, in order
	index   map[key]*partitionRequest // every partition that the response may contain
}

// fetch sends one fetch request and handles the response. It is called without
// the mutex.
func (l *requestLoop) fetch() {
	fetcher := l.broker.fetcher

	// A broker gets no request while it throttles the client, or just after its
	// connections have broken repeatedly.
	fetcher.mu.Lock()
	muted := time.Until(l.broker.mutedUntil)
	fetcher.mu.Unlock()
	if muted > 0 {
		wait.Sleep(fetcher.ended, muted)
		return
	}

	// Connect before building the request, so that it reflects what has changed
	// during a dial.
	if err := l.connect(); err != nil {
		l.handleFailure(l.drain(), err)
		return
	}
	round := l.collect()
	if round == nil {
		return
	}

	// The record sets are checked as they arrive. Delete zeroes them
	// afterwards, so that the reused slice does not keep the response alive.
	defer func() { l.sets = slices.Delete(l.sets, 0, len(l.sets)) }()
	l.link.OnRecords = func(raw []byte) { l.sets = append(l.sets, checkRecords(raw)) }
	l.link.NewBuffer = fetcher.pool.Get
	l.link.CountBrokerFetch(l.broker.node)

	began := time.Now()
	response, err := l.do[*kmsg.FetchResponse](round.request, round.wait)
	if err != nil {
		l.handleFailure(entriesOf(round.asks), err)
		return
	}
	productive := l.handleResponse(round, response)

	// Back off after repeated early, empty responses. A broker that ignores
	// MaxWait or keeps rejecting the session would otherwise cause a busy loop.
	left := round.wait - time.Since(began)
	if productive || left < round.wait/2 {
		l.early = 0
		return
	}
	l.early++
	if l.early > 2 {
		wait.Sleep(fetcher.ended, min(left, fetcher.cfg.Backoff))
	}
}

func entriesOf(asks []*partitionRequest) []queueEntry {
	list := make([]queueEntry, len(asks))
	for i, a := range asks {
		list[i] = a.queueEntry
	}
	return list
}

// collect builds the next request, or returns nil if it would be empty.
func (l *requestLoop) collect() *round {
	fetcher := l.broker.fetcher
	fetcher.mu.Lock()
	defer fetcher.mu.Unlock()

	// A request in a session names only the changed partitions, unless it
	// starts the session.
	next := &round{request: l.newRequest()}
	list := l.take(next.request.MaxBytes)
	if s := l.session; s != nil {
		list = s.prepare(list, next.request.Version)
	}

	// A request names either all of its topics by id, or none.
	if slices.ContainsFunc(list, lacksID) || l.session != nil && !l.session.byID {
		next.request.Version = min(next.request.Version, firstWithTopicIDs-1)
	}
	l.addAll(next, list)

	// In a session, the response may have partitions that this request omits.
	if s := l.session; s != nil {
		next.index = s.asks
	} else {
		next.index = make(map[key]*partitionRequest, len(next.asks))
		for _, a := range next.asks {
			next.index[a.key] = a
		}
	}

	// Every partition may have been closed or rescheduled by now. The session
	// is updated only after this check, or its forgotten partitions would go
	// into a request that is never sent.
	l.inFlight = len(next.index) > 0
	if !l.inFlight {
		l.release(false)
		return nil
	}
	if l.session != nil {
		l.session.update(next.request)
	}

	// Shorten MaxWait only for the short polls of caught-up partitions. A
	// lagging partition may be in tiered storage, and Kafka 3.6 and 3.7 cancel
	// a remote read when MaxWait expires.
	next.wait = fetcher.cfg.MaxWait
	if l == l.broker.bridge {
		next.wait = min(next.wait, max(next.wait/bridgeRounds, time.Duration(1+len(list)/10)*time.Millisecond))
	}
	next.request.MaxWaitMillis = int32(next.wait.Milliseconds())
	return next
}

func lacksID(e queueEntry) bool { return e.topicID == topicID{} }

// newRequest returns a request without partitions and without a session.
func (l *requestLoop) newRequest() *kmsg.FetchRequest {
	f := l.broker.fetcher
	r := kmsg.NewPtrFetchRequest()
	r.Version = l.link.Version(kmsg.Fetch)
	r.MinBytes = f.cfg.MinBytes
	r.MaxBytes = l.quotaLimit.apply(f.maxBytes())
	r.SessionEpoch = -1 // asks for no session

	// A lagging partition must not wait for MinBytes. The partitions that could
	// supply the missing bytes may be in other requests, or have a full buffer.
	if l == l.broker.backlog {
		r.MinBytes = 0 // the broker responds immediately, unless it reads from tiered storage
	}

	if f.cfg.ReadCommitted {
		r.IsolationLevel = 1 // READ_COMMITTED
	}
	// After a follower has failed, the rack would only make the leader name it
	// again.
	if !time.Now().Before(l.broker.noRackUntil) {
		r.Rack = f.cfg.Rack
	}
	return r
}

// take removes the partitions for the next request from the queue. Their order
// matters, because the broker guarantees records only for the first partition
// that has any.
func (l *requestLoop) take(maxBytes int32) []queueEntry {
	f := l.broker.fetcher
	// Lagging partitions fill a response, so naming more than fit only enlarges
	// the request. The rest stay at the front of the queue.
	most := len(l.queue)
	if l == l.broker.backlog {
		most = max(8, int(maxBytes/minPartitionBytes))
	}

	list := make([]queueEntry, 0, min(most, len(l.queue)))
	taken := 0
	defer func() { l.queue = slices.Delete(l.queue, 0, taken) }()

	for ; taken < len(l.queue) && len(list) < most; taken++ {
		switch t := l.queue[taken]; {
		case !t.valid(): // closed or rescheduled since it was queued
		case !f.hasRoom(t.Partition):
			// The buffer has filled since the partition was queued, so route
			// makes it wait for space.
			f.route(t.Partition)
		case len(list) > 0 && (t.alone || list[0].alone):
			// After an oversized response, each of its partitions is fetched
			// alone to find the cause.
			return list
		default:
			list = append(list, t)
		}
	}
	return list
}

// partitionRequestFor returns a partition's entry in a request of the given
// version. The entry copies the position, as the response is decoded without
// the mutex.
func (l *requestLoop) partitionRequestFor(p *Partition, version int16) *partitionRequest {
	k := key{topic: p.at.Topic, partition: p.at.Partition}
	if version >= firstWithTopicIDs {
		k.topic, k.id = "", p.topicID
	}

	var a *partitionRequest
	if l.session != nil {
		// A new turn invalidates the partition's entries in other loops. That
		// stops the short polls that fetched it until now.
		p.turn++
		a = l.session.add(p, k)
	} else {
		a = &partitionRequest{key: k}
	}

	a.queueEntry = queueEntry{p, p.turn}
	a.offset, a.epoch = p.next.Offset, p.leaderEpoch
	// neededBytes is the size of a record batch that the usual limit cut off.
	a.limit = max(p.fetcher.cfg.PartitionBytes, p.neededBytes)
	return a
}

// addTopic appends partitions of one topic to a request.
func (l *requestLoop) addTopic(r *round, list []queueEntry) {
	topic := kmsg.FetchRequestTopic{Topic: list[0].at.Topic, TopicID: list[0].topicID}
	topic.Partitions = make([]kmsg.FetchRequestTopicPartition, len(list))
	for i, t := range list {
		a := l.partitionRequestFor(t.Partition, r.request.Version)
		r.asks = append(r.asks, a)
		// A batch that needs a higher partition limit must fit in the response
		// too.
		r.request.MaxBytes = max(r.request.MaxBytes, t.neededBytes)

		wire := &topic.Partitions[i]
		wire.Default()
		wire.Partition, wire.FetchOffset = t.at.Partition, a.offset
		wire.CurrentLeaderEpoch, wire.PartitionMaxBytes = a.epoch, a.limit
	}

	r.request.Topics = append(r.request.Topics, topic)
	l.link.CountFetch(topic.Topic)
}

// addAll appends partitions to a request. It groups only neighbours by topic,
// and so may name a topic twice. That keeps their order, in which the broker
// fills the response.
func (l *requestLoop) addAll(r *round, list []queueEntry) {
	r.asks = make([]*partitionRequest, 0, len(list))
	for len(list) > 0 {
		n := 1
		for n < len(list) && list[n].at.Topic == list[0].at.Topic && list[n].topicID == list[0].topicID {
			n++
		}
		l.addTopic(r, list[:n])
		list = list[n:]
	}
}
