package fetch

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch/records"
	"github.com/assignkit/assignkit/consumer/internal/metadata"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A Fetcher reads partitions. Its methods are safe for concurrent use.
type Fetcher struct {
	cfg     Config
	ended   context.Context // cancelled by Close, which ends all requests
	end     context.CancelFunc
	pool    *records.Pool  // nil without Config.Reuse
	running sync.WaitGroup // tracks the fetcher's goroutines; none is added after Close

	mu         sync.Mutex
	closed     bool
	parts      map[strategy.TopicPartition]*Partition
	brokers    map[int32]*broker
	leaderless map[*Partition]bool // partitions whose leader must be looked up
	lookupDue  wait.Signal         // signalled when a partition needs a leader lookup
	loops      int                 // running request loops, across all brokers
	buffered   int64               // total bytes buffered for all partitions
	starved    []*Partition        // partitions that wait for other partitions to free buffer space
	movedAt    time.Time           // when a partition last got another leader
	reports    []Report            // not yet passed to Config.Report
	reported   wait.Signal         // signals new reports
}

// New returns a fetcher that reads nothing yet.
func New(cfg Config) (*Fetcher, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}

	// Choose the backoff's random jitter only once, so that partitions that
	// failed together are still retried in one request.
	cfg.Backoff = wait.Backoff(cfg.Backoff, cfg.Backoff, 1)
	cfg.MaxBackoff = max(cfg.Backoff, wait.Backoff(cfg.MaxBackoff, cfg.MaxBackoff, 1))

	f := &Fetcher{
		cfg: cfg, parts: map[strategy.TopicPartition]*Partition{}, brokers: map[int32]*broker{},
		leaderless: map[*Partition]bool{},
		lookupDue:  wait.NewSignal(), reported: wait.NewSignal(),
	}
	if cfg.Reuse {
		f.pool = new(records.Pool)
	}
	f.ended, f.end = context.WithCancel(context.Background())

	if cfg.Metadata == nil {
		f.cfg.Metadata = metadata.New(cfg.Sarama, cfg.Brokers, cfg.Timeout)
		context.AfterFunc(f.ended, f.cfg.Metadata.Close)
	}

	f.cfg.Metadata.Watch(f.applyMetadata)
	f.running.Go(f.refreshMetadata)
	f.running.Go(f.reporter)
	return f, nil
}

// Open starts to prefetch a partition and returns at once. A partition that is
// missing or unreachable is reported and retried.
//
// If start is an offset, epoch is the leader epoch of the preceding record, or
// -1 if unknown. The fetcher uses the epoch to detect log truncation.
func (f *Fetcher) Open(at strategy.TopicPartition, start callbacks.Start, epoch int32) (*Partition, error) {
	return f.open(at, start, epoch, false)
}

// OpenGapless is like Open, but the partition fails with a [*DeletedError]
// instead of resuming after deleted records.
func (f *Fetcher) OpenGapless(at strategy.TopicPartition, start callbacks.Start, epoch int32) (*Partition, error) {
	return f.open(at, start, epoch, true)
}

// open registers a partition and schedules its first request. It does not wait
// for the network.
func (f *Fetcher) open(
	at strategy.TopicPartition, start callbacks.Start, epoch int32, gapless bool,
) (*Partition, error) {
	if err := start.Check(); err != nil {
		return nil, fmt.Errorf("fetch: %s-%d: %w", at.Topic, at.Partition, err)
	}
	if start.From == callbacks.FromCommitted {
		return nil, fmt.Errorf("fetch: %s-%d: the caller must resolve the committed offset", at.Topic, at.Partition)
	}

	p := newPartition(f, at, start, epoch)
	p.gapless = gapless
	if f.cfg.TopicID != nil {
		p.topicID = f.cfg.TopicID(at.Topic)
		p.pinned = p.topicID != topicID{}
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.closed:
		return nil, ErrClosed
	case f.parts[at] != nil:
		return nil, fmt.Errorf("%w: %s-%d", ErrOpen, at.Topic, at.Partition)
	}

	f.parts[at] = p
	// Cached metadata saves a request, but may describe a deleted topic of the
	// same name. A pinned partition, whose topic id the caller has given,
	// notices that. Any other would adopt the old id, so it waits for fresh
	// metadata, unless the brokers report no ids.
	if t := f.cfg.Metadata.Topic(at.Topic); t != nil && (p.pinned || t.ID == topicID{}) {
		_ = f.adoptLeader(p, t) // after an error, f.route requests new metadata
	}
	f.route(p)
	return p, nil
}

// Close closes all partitions, fetch sessions and connections, and waits for
// the fetcher's goroutines. It cancels requests in flight, but waits for
// Config.Report to return.
func (f *Fetcher) Close() {
	f.mu.Lock()
	f.closed = true
	f.end()
	for _, p := range f.parts {
		p.close()
	}

	down := map[*broker]bool{} // copied now, because cancelled requests will mark brokers as down
	for _, b := range f.brokers {
		down[b] = b.down
	}
	f.mu.Unlock()

	// No loop may use a session or a connection once they are closed below.
	f.running.Wait()

	// A broker keeps a fetch session in its cache until it is evicted, so end
	// them all, in parallel. Wait is deferred first, so that it runs without
	// the mutex.
	var closing sync.WaitGroup
	defer closing.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()

	for _, b := range f.brokers {
		if down[b] {
			b.poll.session.id = 0 // do not wait for this broker
		}
		// The closer is a connection for that request, which PrepareClose may
		// have opened already. With id 0, which means no session, close only
		// disconnects it.
		b.dialCloser()
		if closer, id := b.closer, b.poll.session.id; closer != nil {
			closing.Go(func() { closer.close(id) })
		}
		b.closer = nil
		b.poll.session.id = 0
		b.closeSpare()
	}
}
