package fetch

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/transport"
)

// A key identifies a partition in a Fetch request. It uses the topic id from
// version 13 on, and the topic name in earlier versions.
type key struct {
	topic     string
	id        topicID
	partition int32
}

// A partitionRequest is one partition of a fetch request, with its state at the
// time that the request was built. A session reuses it for the next request.
type partitionRequest struct {
	queueEntry
	key    key
	offset int64
	epoch  int32 // leader epoch
	limit  int32 // the partition's maximum response size, in bytes

	response *kmsg.FetchResponseTopicPartition // set while the response is being handled
	set      recordSet
	chunk    *chunk
	outline  outline
}

// A session mirrors the partitions that a broker remembers for an incremental
// fetch session (KIP-227), so that requests name only what has changed. The
// fetcher's mutex guards it. No key is in both asks and forgotten, because a
// broker drops a partition that one request both adds and forgets.
type session struct {
	id, epoch int32                     // epoch 0 means that the next request is a full fetch
	byID      bool                      // the keys have topic ids, and not names
	asks      map[key]*partitionRequest // each one's Partition points back to it
	forgotten map[key]bool              // removed since the last request, so the broker still has them
	answered  time.Time                 // the last response, which counts for every partition
}

func newSession() *session {
	return &session{asks: map[key]*partitionRequest{}, forgotten: map[key]bool{}}
}

// remove takes a partition out of the session. The broker goes on sending its
// records until a request lists it as forgotten.
func (s *session) remove(p *Partition) {
	k := p.inSession.key
	delete(s.asks, k)
	s.forgotten[k], p.session = true, nil
}

// entries returns the session's partitions, except partitions that were
// rescheduled after they were added.
func (s *session) entries() []queueEntry {
	var list []queueEntry
	for _, a := range s.asks {
		if a.valid() {
			list = append(list, a.queueEntry)
		}
	}
	return list
}

// prepare returns the partitions that the next request must name: the changed
// ones, or all of them if it starts a new session.
func (s *session) prepare(changed []queueEntry, version int16) []queueEntry {
	hasIDs := version >= firstWithTopicIDs
	if s.byID && (!hasIDs || slices.ContainsFunc(changed, lacksID)) {
		s.epoch = 0 // start a new session, as one session cannot mix topic ids and topic names
	}
	if s.epoch != 0 {
		return changed
	}

	all := append(s.entries(), changed...)
	// Sorting by topic keeps the request small. The fixed order causes no
	// starvation, because a lagging partition that gets no records leaves the
	// session and is fetched in a separate request.
	slices.SortFunc(all, func(a, b queueEntry) int { return a.at.Compare(b.at) })
	s.byID = hasIDs && !slices.ContainsFunc(all, lacksID)
	return all
}

// add returns a partition's entry, and first makes one unless the session has
// the partition under that key. The key changes when the session switches
// between topic names and ids, or the topic gets another id.
func (s *session) add(p *Partition, k key) *partitionRequest {
	if p.session == s && p.inSession.key != k {
		s.remove(p)
	}
	if p.session != s {
		p.session, p.inSession = s, &partitionRequest{key: k}
		s.asks[k] = p.inSession
		delete(s.forgotten, k)
	}
	return p.inSession
}

// update fills in a request's session fields. The request must then be sent,
// because no later one names the same forgotten partitions.
func (s *session) update(r *kmsg.FetchRequest) {
	r.SessionID, r.SessionEpoch = s.id, s.epoch
	// A full fetch replaces the session, so it has nothing to forget.
	if s.epoch != 0 {
		topics := map[key][]int32{}
		for k := range s.forgotten {
			topic := key{topic: k.topic, id: k.id}
			topics[topic] = append(topics[topic], k.partition)
		}
		for k, partitions := range topics {
			r.ForgottenTopics = append(r.ForgottenTopics,
				kmsg.FetchRequestForgottenTopic{Topic: k.topic, TopicID: k.id, Partitions: partitions})
		}
	}
	clear(s.forgotten)
}

// advance bumps the session epoch after a successful response. A broker grants
// no session if its cache is full or it throttles a full request.
func (s *session) advance(id int32) {
	s.id, s.answered = id, time.Now()
	s.epoch = s.epoch%math.MaxInt32 + 1 // wraps to 1, as 0 and -1 have special meanings
	if id == 0 {
		s.epoch = 0
	}
}

// closeTimeout limits how long Close waits to end a fetch session. It is short,
// because that only frees a slot in the broker's cache.
const closeTimeout = 250 * time.Millisecond

// A sessionCloser removes a fetch session from a broker's cache, where it would
// stay until evicted. It needs a connection of its own, because cancelling the
// long poll breaks that of the poll loop.
type sessionCloser struct {
	id     chan int32 // receives the session's id, once no fetch uses it
	cancel context.CancelFunc
	done   chan struct{}
}

// PrepareClose opens the connections that [Fetcher.Close] needs, so that it
// does not wait for their handshakes. It does not block, and fetching goes on.
func (f *Fetcher) PrepareClose() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return
	}
	// Close does not wait for a broker that is down, so such a broker needs no
	// connection.
	for _, b := range f.brokers {
		if !b.down {
			b.dialCloser()
		}
	}
}

// dialCloser starts the broker's closer, if there is a session and no closer.
func (b *broker) dialCloser() {
	if b.closer != nil || b.poll.session.id == 0 {
		return
	}

	// The fetcher's own context has ended by the time that the closer sends its
	// request.
	ctx, cancel := context.WithCancel(context.Background())
	closer := &sessionCloser{id: make(chan int32, 1), cancel: cancel, done: make(chan struct{})}
	b.closer = closer
	go func() {
		defer close(closer.done)
		err := closer.run(ctx, b)
		if err != nil {
			b.fetcher.cfg.Logger.Debug("closing the fetch session failed", "broker", b.node, "error", err)
		}
	}()
}

// run connects, waits for the session's id, and ends the session. It needs no
// mutex.
func (s *sessionCloser) run(ctx context.Context, b *broker) error {
	cfg := &b.fetcher.cfg
	c, err := transport.Dial(ctx, cfg.Sarama, b.addr(), cfg.Timeout)
	if err != nil {
		return err
	}
	defer c.Close()

	r := kmsg.NewPtrFetchRequest()
	r.Version = c.Version(kmsg.Fetch)
	r.ReplicaID = -1    // the sender is a consumer
	r.SessionEpoch = -1 // closes the session (KIP-227)

	select {
	case r.SessionID = <-s.id:
	case <-ctx.Done():
		return nil // no session is left to end
	}

	// The transport needs this callback for any Fetch response.
	c.OnRecords = func([]byte) {}
	_, err = transport.Do[*kmsg.FetchResponse](ctx, c, r, closeTimeout)
	return err
}

// close ends a session, unless its id is 0, and closes the connection. It gives
// up after closeTimeout, even during the dial, but always waits for the
// goroutine. It needs no mutex.
func (s *sessionCloser) close(id int32) {
	if id != 0 {
		s.id <- id
		select {
		case <-s.done:
		case <-time.After(closeTimeout):
		}
	}
	s.cancel()
	<-s.done
}
