package consumer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/deadletter"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/loglimit"
	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/strategy"
)

// The constant none stands for an unknown offset.
const none = partition.NoOffset

// A runner holds the parts that a [member] and a [readerRun] have in common, for
// one Run on one cluster.
type runner struct {
	cfg    *Config
	log    *slog.Logger
	events *queue      // calls the observer
	fail   func(error) // ends Run with the given error

	runContext context.Context // the context passed to Run; it ends before the contexts derived from it
	closing    func() bool     // reports whether shutdown was asked for

	// conf is Sarama's configuration. It uses r.pin to dial brokers, and
	// r.registry to record metrics.
	conf     *sarama.Config
	gate     *conn.Gate
	pin      *transport.Pin // wraps gate
	registry *conn.Registry
	brokers  *conn.Directory
	metadata *topics.Cache
	fetcher  *fetch.Fetcher
	client   *groupclient.Client // nil for a reader without a group

	deadLetters *deadletter.Producer

	storesMu sync.Mutex // held to change stores
	stores   atomic.Pointer[[]offsetstore.Store]

	origin      origin
	move        atomic.Pointer[move] // set once the cluster has been replaced
	unreachable atomic.Bool          // no broker responded in time to the first request

	problems  readiness.Problems
	positions partition.Positions
	watchdog  partition.Watchdog

	recordHandled, recordFailed latch // read by [member.observeTrial]

	connectWarning sync.Once
	logLimits      loglimit.ByKey
}

// init sets up the runner without connecting to a broker. If it succeeds, the
// caller must call close.
func (r *runner) init(cfg *Config, deliver delivery, from origin, report func(fetch.Report)) (err error) {
	r.cfg = cfg
	r.origin = from
	r.log = cfg.Logger
	r.conf = cfg.saramaConfig()
	if cfg.Group != "" {
		r.log = r.log.With("group", cfg.Group)
	}

	// Sarama's proxy setting routes every dial through the pin, which refuses
	// other clusters, and the gate, which can close all connections at once.
	r.gate = conn.NewGate(conn.DialerOf(r.conf))
	r.pin = transport.NewPin(r.gate, from.cluster, r.logForeign)
	r.pin.LenientVersions = cfg.dropIn.lenientVersions
	r.conf.Net.Proxy.Enable = true
	r.conf.Net.Proxy.Dialer = r.pin

	r.registry = &conn.Registry{Registry: r.conf.MetricRegistry}
	r.conf.MetricRegistry = r.registry

	r.brokers = conn.NewDirectory(nil)
	r.brokers.OnReset = r.gate.Break
	r.metadata = topics.NewCache(r.conf, r.brokers, r.connectFailed)
	r.fetcher, err = fetch.New(r.fetchConfig(deliver, report))
	if err != nil {
		return err
	}

	r.deadLetters = deadletter.New(r.conf, r.brokers)

	// The queue starts a goroutine, so create it only once nothing can fail.
	r.events = newQueue()
	r.events.failed = func(err error) {
		r.logRepeated(slog.LevelError, "an observer, trace writer or CommitAsync callback failed", "error", err)
	}

	watchdog := &r.watchdog
	watchdog.StuckAfter = cfg.StuckAfter
	watchdog.StalledAfter = cfg.StalledAfter
	watchdog.Trouble = r.observeTrouble
	watchdog.Returned = func(p strategy.TopicPartition) { r.observe(HandlerReturned{Partition: p}) }
	watchdog.Restarted = func(p strategy.TopicPartition, silence time.Duration, next int64) {
		r.observe(FetchRestarted{Partition: p, For: silence, Next: next})
	}
	return nil
}

func (r *runner) fetchConfig(deliver delivery, report func(fetch.Report)) fetch.Config {
	conf := r.conf
	cfg := r.cfg
	fetching := fetch.Config{
		Sarama:          conf,
		Brokers:         r.brokers,
		Metadata:        r.metadata.Responses(),
		TopicID:         r.metadata.ID,
		Report:          report,
		Logger:          r.log,
		Rack:            conf.RackID,
		ReadCommitted:   conf.Consumer.IsolationLevel == sarama.ReadCommitted,
		MinBytes:        conf.Consumer.Fetch.Min,
		MaxBytes:        conf.Consumer.Fetch.MaxBytes,
		PartitionBytes:  conf.Consumer.Fetch.Default,
		MaxWait:         conf.Consumer.MaxWaitTime,
		PartitionBuffer: cfg.PartitionBuffer,
		Buffer:          cfg.prefetchBuffer(deliver),
		Reuse:           cfg.ReuseMessages,
		OutOfRange:      cfg.outOfRangePolicy(),
		ReplicaRefresh:  cfg.TopicInterval,
		// Replace an unresponsive connection well before its partitions count
		// as stalled.
		Timeout: min(max(cfg.StalledAfter/3, time.Second), 5*time.Second),
	}

	// Sarama holds one fetch for each partition, and a fetch may fill only half of
	// a partition's buffer. Unless Fetch.Default is lowered, the usual buffer stays:
	// a single partition needs it for its throughput.
	if cfg.dropIn.bufferFollowsFetch && cfg.PartitionBuffer == 0 {
		fetching.PartitionBuffer = 2 * int64(max(fetching.PartitionBytes, fetching.MinBytes))
		if fetching.PartitionBytes >= conn.SaramaDefaults().Consumer.Fetch.Default {
			fetching.PartitionBuffer = max(fetching.PartitionBuffer, fetch.DefaultPartitionBuffer)
		}
	}

	if every := conf.Metadata.RefreshFrequency; every > 0 {
		fetching.Refresh = min(every, 10*time.Second)
	}

	// Sarama's backoff is constant. Its default counts as unset.
	if backoff := conf.Consumer.Retry.Backoff; backoff != conn.SaramaDefaults().Consumer.Retry.Backoff {
		fetching.Backoff, fetching.MaxBackoff = backoff, backoff
	}
	return fetching
}

func (r *runner) clientConfig() groupclient.Config {
	return groupclient.Config{
		Sarama: r.conf, Brokers: r.brokers, Group: r.cfg.Group, Logger: r.log, Request: r.conf.Net.ReadTimeout,
		TopicID: r.metadata.ID, UnknownID: r.metadata.RefreshSoon, Borrow: r.metadata.Responses().Borrow,
	}
}

// connect calls fetchMetadata for the first contact with the brokers. It gives
// up when ctx is done.
func (r *runner) connect(ctx context.Context, fetchMetadata func(context.Context) error) error {
	seeds, err := conn.Canonical(ctx, r.conf, r.cfg.Brokers)
	if err != nil {
		return fmt.Errorf("consumer: %w", err)
	}
	r.brokers.SetSeeds(seeds)

	// If ctx ends, shutting the gate interrupts the dials and requests that are
	// in flight.
	unwatch := context.AfterFunc(ctx, func() { r.gate.Shut(context.Cause(ctx)) })
	defer unwatch()

	warning := time.AfterFunc(slowConnect, func() {
		r.log.Warn("no broker has responded yet", "brokers", strings.Join(r.cfg.Brokers, ","), "after", slowConnect)
	})
	defer warning.Stop()

	if err := fetchMetadata(ctx); err != nil {
		r.unreachable.Store(errors.Is(err, context.DeadlineExceeded))
		return fmt.Errorf("consumer: none of the brokers %s can be used: %w",
			strings.Join(r.cfg.Brokers, ", "), conn.ExplainOpen(err, r.conf))
	}
	return nil
}

// slowConnect is how long the first connection may go without a response before
// a warning is logged.
const slowConnect = 2 * time.Second

// connectFailed logs the first failure to reach a broker. Run keeps trying.
func (r *runner) connectFailed(err error) {
	r.connectWarning.Do(func() {
		r.log.Warn("connecting to the brokers failed; retrying",
			"brokers", strings.Join(r.cfg.Brokers, ","), "error", conn.ExplainOpen(err, r.conf))
	})
}

// disconnect closes all connections. It closes the fetcher first, so that the
// fetcher does not report the brokers as unreachable.
func (r *runner) disconnect() {
	r.fetcher.Close()
	r.deadLetters.Close()
	r.gate.Shut(ErrNotRunning)
}

// close releases all resources, and waits briefly for the observer to receive
// the queued events.
func (r *runner) close() {
	r.disconnect()
	r.metadata.Close()
	if r.client != nil {
		r.client.Close()
	}
	r.registry.Release()

	// Close the queue last, as the parts above may report events until they
	// stop.
	ctx, cancel := context.WithTimeout(context.Background(), shutdown.Grace)
	defer cancel()
	dropped := r.events.close(ctx.Done())
	if dropped > 0 {
		r.log.Warn("the observer was too slow; events were dropped", "dropped", dropped)
	}
}

// observe logs an event and gives it to the observer. It does not block.
func (r *runner) observe(e Event, logArgs ...any) {
	logEvent(r.log, e, logArgs...)
	r.notify(e)
}

// notify passes an event to the observer without logging it.
func (r *runner) notify(e Event) {
	if o := r.cfg.Observer; o != nil {
		r.events.offer(func() { o.Observe(e) })
	}
}

// observeRepeated is like observe, for an event that may be very frequent. It
// limits the rate of logging for each key.
func (r *runner) observeRepeated(key string, e Event) {
	if omitted, ok := r.logLimits.Allow(key); ok {
		logEvent(r.log, e, omitted...)
	}
	r.notify(e)
}

// logRepeated logs a message with a rate limit.
func (r *runner) logRepeated(level slog.Level, message string, args ...any) {
	if omitted, ok := r.logLimits.Allow(message); ok {
		args = append(args, omitted...)
		r.log.Log(context.Background(), level, message, args...)
	}
}

// observeFetch turns a report of the fetcher into an event.
func (r *runner) observeFetch(report fetch.Report) {
	switch e := report.(type) {
	case fetch.OutOfRangeReport:
		r.observe(OffsetOutOfRange(e))
	case fetch.Truncated:
		r.observe(LogTruncated(e))
	case fetch.Throttled:
		r.observe(Throttled(e))
	case fetch.LeaderMoved:
		r.observeRepeated("leader moved", LeaderMoved(e))
	case fetch.BrokerTrouble:
		r.notify(BrokerTrouble(e))
	case fetch.Trouble:
		if errors.Is(e.Err, fetch.ErrMissing) {
			// The topic may be gone, and the usual broker's metadata may be
			// stale.
			r.metadata.RefreshElsewhere()
		}
		if errors.Is(e.Err, fetch.ErrUnauthorized) {
			e.Err = ErrTopicUnauthorized
		}
		r.observeTrouble(e.Partition, e.Err)
	}
}

// observeTrouble reports a [ReadTrouble] event. It limits the rate of logging,
// as one cause may affect thousands of partitions.
func (r *runner) observeTrouble(p strategy.TopicPartition, err error) {
	// Recoveries have their own limit, so that failures do not hide them.
	key := "read trouble"
	if err == nil {
		key = "read recovery"
	}
	r.observeRepeated(key, ReadTrouble{Partition: p, Err: err})
}

func (r *runner) topicEvents() topics.Events {
	return topics.Events{
		Missing:   func(topic string) { r.observe(TopicMissing{Topic: topic}) },
		Found:     func(topic string, n int32) { r.observe(TopicFound{Topic: topic, Partitions: n}) },
		Recreated: func(topic string, n int32) { r.observe(TopicRecreated{Topic: topic, Partitions: n}) },
		Unavailable: func(topic string, err error) {
			r.observeTrouble(strategy.TopicPartition{Topic: topic, Partition: -1}, err)
		},
		Matched: func(all, added, removed []string) {
			r.observe(TopicsMatched{Topics: all, Added: added, Removed: removed})
		},
	}
}

func (r *runner) commitReporter() *commit.Reporter {
	return &commit.Reporter{
		Problems: &r.problems, StalledAfter: r.cfg.StalledAfter,
		Returned: func(result commit.Result) { r.observe(CommitReturned(result)) },
		Failed:   func(err *callbacks.CommitError) { r.observeRepeated("commit", CommitFailed{Err: err}) },
	}
}
