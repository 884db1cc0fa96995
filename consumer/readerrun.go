package consumer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/ranges"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/strategy"
)

// A readerRun holds and connects the components of a [Reader] for one call of
// Run on one cluster.
type readerRun struct {
	runner
	topics  *topics.Static
	ranges  *ranges.Set
	commits *commit.Standalone // commits offsets; nil if the reader has no Group

	// handlers is the context passed to handlers. It ends with Run's context,
	// or when shutdown takes too long.
	handlers       context.Context
	cancelHandlers context.CancelCauseFunc
	reading        context.Context // ends when no new records may be delivered
	stopReading    context.CancelFunc

	mu      sync.Mutex
	failure error // the error that ends Run
}

// newReaderRun builds a [readerRun] without connecting to a broker. If it
// succeeds, the caller must call the run method.
func newReaderRun(ctx context.Context, reader *Reader, deliver handlerDelivery, from origin) (*readerRun, error) {
	r := &readerRun{}
	if err := r.init(reader.base, deliver, from, r.fetchReported); err != nil {
		return nil, err
	}

	r.fail = r.setFailure
	r.runContext = ctx
	r.closing = func() bool { return r.reading.Err() != nil }
	r.handlers, r.cancelHandlers = context.WithCancelCause(ctx)
	r.reading, r.stopReading = context.WithCancel(r.handlers)

	// A reader never joins its group. It needs the coordinator only for
	// offsets.
	if r.cfg.Group != "" {
		client := r.clientConfig()
		client.Rebalance = r.conf.Net.ReadTimeout
		r.client = groupclient.New(client, func(groupclient.Delivery) {})
	}

	r.wireRanges(reader, deliver)
	if r.client != nil {
		r.commits = commit.NewStandalone(commit.StandaloneOptions{
			Manual: r.cfg.Commits == CommitManual, Interval: r.cfg.CommitInterval, DialTimeout: r.conf.Net.DialTimeout,
			Client: r.client, Partitions: r.ranges, Positions: &r.positions, Log: r.log,
			Fail: r.fail, Reporter: r.commitReporter(),
		})
	}

	r.watchdog.Partitions = r.ranges.All
	r.watchdog.AfterCheck = r.ranges.CheckCompaction
	r.watchdog.Stuck = func(p strategy.TopicPartition, offset int64, since time.Duration) {
		r.observe(HandlerStuck{Err: &StuckError{Partition: p, Offset: offset, For: since}})
	}
	return r, nil
}

var endKinds = map[To]ranges.EndKind{
	ToNever: ranges.Never, ToNow: ranges.Now, ToTimestamp: ranges.AtTime, ToOffset: ranges.AtOffset,
	ToLastStable: ranges.LastStable,
}

// wireRanges creates the set of ranges to read, and the watcher of their
// topics.
func (r *readerRun) wireRanges(reader *Reader, deliver handlerDelivery) {
	opts := ranges.Options{
		WaitMissing: reader.cfg.WaitMissing, ManualCommits: r.cfg.Commits == CommitManual,
		OutOfRange: r.cfg.OutOfRange.policy(), FailIfDeleted: r.cfg.OutOfRange == OutOfRangeAuto,
		StalledAfter: r.cfg.StalledAfter,
		Handlers:     r.handlers, Reading: r.reading,
		Sarama: r.conf, Fetcher: r.fetcher, Client: r.client, Topics: r.metadata, Positions: &r.positions, Log: r.log,
		NewDispatcher: func(p *partition.Partition) partition.Dispatcher {
			return deliver.newDispatcher(r.newSink(reader, p))
		},
		CaughtUp: r.callback(reader.cfg.OnCaughtUp), Deleted: r.callback(reader.cfg.OnDeleted),
		Fail: r.fail, ReadError: readError,
		RangeError: func(topic string, p int32, err error) error {
			return &RangeError{Topic: topic, Partition: p, Err: err}
		},
		Events: ranges.Events{
			Events: r.topicEvents(), Trouble: r.observeTrouble,
			StartOutOfRange: func(e fetch.OutOfRangeReport) { r.observe(OffsetOutOfRange(e)) },
			Ended: func(p strategy.TopicPartition, next int64) {
				r.observe(RangeEnded{Partition: p, Next: next})
			},
		},
	}

	var names []string
	for _, wanted := range reader.cfg.Ranges {
		end := ranges.End{Kind: endKinds[wanted.To.To], Offset: wanted.To.Offset, Time: wanted.To.Time}
		opts.Ranges = append(opts.Ranges,
			ranges.Range{Topic: wanted.Topic, Partitions: wanted.Partitions, From: wanted.From, End: end})
		names = append(names, wanted.Topic)
	}

	r.ranges = ranges.New(opts)
	r.topics = topics.NewStatic(r.metadata, names, r.cfg.TopicInterval, r.log, r.ranges)
}

// newSink returns the sink that delivers a partition's records.
func (r *readerRun) newSink(reader *Reader, p *partition.Partition) *sink {
	return &sink{Partition: p, runner: &r.runner,
		commit: func(ctx context.Context, offsets commit.Offsets, epoch uint64) error {
			// The application may commit a message that it has kept from before
			// a reset, or from the previous cluster.
			if epoch != p.SeekEpoch.Load() {
				return commit.Failures{p.At: ErrSought}.Err()
			}
			if r.moved() {
				return notOwned(offsets)
			}
			return reader.Commit(ctx, offsets)
		},
	}
}

// callback wraps OnCaughtUp or OnDeleted, which may be nil. A panic ends Run,
// and the wrapper then returns false.
func (r *readerRun) callback(call func(strategy.TopicPartition)) func(*partition.Partition) bool {
	return func(part *partition.Partition) bool {
		if call == nil {
			return true
		}

		err := r.problems.Call("a callback for "+name(part.At), r.cfg.StuckAfter, func() error {
			return enterCode(func() error { call(part.At); return nil })
		})
		if err != nil {
			r.fail(&HandlerError{Partition: part.At, Offset: part.Progress.Committable(), Err: err})
		}
		return err == nil
	}
}

// fetchReported handles a report from the fetcher. It ignores errors caused by
// the reader closing its own connections.
func (r *readerRun) fetchReported(report fetch.Report) {
	if r.gate.Cause() == nil && r.ranges.Report(report) {
		r.observeFetch(report)
	}
}

// run implements [Reader.Run].
func (r *readerRun) run(ctx context.Context) error {
	defer r.close()
	defer r.cancelHandlers(nil)

	if err := r.connect(r.reading, r.topics.Start); err != nil {
		if r.reading.Err() != nil {
			return r.result(ctx)
		}
		return err
	}

	// The background tasks outlive ctx, so that commits go on while the
	// handlers finish.
	background, stopBackground := context.WithCancel(context.WithoutCancel(ctx))
	defer stopBackground()
	tasks := []func(context.Context){r.topics.Run, r.ranges.FindOffsets, r.watchdog.Run}
	if r.commits != nil {
		tasks = append(tasks, r.commits.Run, r.commits.KeepAlive)
	}
	var running sync.WaitGroup
	for _, task := range tasks {
		running.Go(func() { task(background) })
	}
	running.Go(func() { r.watchCluster(background, r.cancelHandlers) })

	r.ranges.Start(r.commits)
	select {
	case <-r.reading.Done():
	case <-r.ranges.Complete():
	}

	// The handlers and the last commit share CloseTimeout. The handlers come
	// first, so that the commit includes their records.
	r.stop()
	closing, cancel := context.WithTimeoutCause(context.WithoutCancel(ctx), r.cfg.CloseTimeout, ErrUnclean)
	defer cancel()
	unclean := r.awaitHandlers()
	stopBackground()

	// After a move, the offsets belong to a cluster that no longer responds.
	var uncommitted error
	if moved := r.move.Load(); moved != nil {
		uncommitted = moved.err
	} else if r.commits != nil {
		uncommitted = r.commits.Flush(closing)
	}

	// Disconnect before the wait, because that ends the requests that are still
	// in flight.
	r.disconnect()
	running.Wait()

	if _, refused := r.firstFailure().(*callbacks.CommitError); refused { //nolint:errorlint // not a handler's
		uncommitted = nil // the final commit's error would only repeat the failure
	}
	return errors.Join(r.result(ctx), uncommitted, unclean)
}

// stop stops delivery. Records in flight may finish.
func (r *readerRun) stop() {
	r.stopReading()
	r.ranges.Stop()
}

// setFailure ends Run with the first error. Errors about further missing
// partitions are joined to it, so that the user sees them all. During shutdown
// only a handler or callback failure counts, because shutdown itself interrupts
// other work.
func (r *readerRun) setFailure(err error) {
	r.mu.Lock()
	_, byHandler := errors.AsType[*HandlerError](err)
	first := r.failure == nil && (r.reading.Err() == nil || byHandler && r.handlers.Err() == nil)
	if first {
		r.failure = err
		r.log.Error("reader failed; shutting down", "error", err)
	} else if r.failure != nil && errors.Is(err, ErrNoPartition) {
		r.failure = errors.Join(r.failure, err)
	}
	r.mu.Unlock()

	if first {
		r.stop()
	}
}

func (r *readerRun) firstFailure() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.failure
}

// awaitHandlers waits for the handlers, and cancels them if they exceed their
// share of CloseTimeout. If the reader has a Group, half of CloseTimeout is
// reserved for the last commit.
func (r *readerRun) awaitHandlers() error {
	done := r.ranges.Done()
	grace := min(shutdown.Grace, r.cfg.CloseTimeout/4)
	share := r.cfg.CloseTimeout - grace
	if r.commits != nil {
		share = r.cfg.CloseTimeout / 2
	}

	select {
	case <-done:
		return nil
	case <-r.handlers.Done():
	case <-time.After(share):
		r.log.Warn("handlers are slow; shutdown has cancelled them", "after", share)
		r.cancelHandlers(shutdown.ErrTimeout)
	}

	// The handlers' context has ended either way. Give them a moment to return.
	return shutdown.AwaitWithin(done, grace)
}

// result returns the failure that ended the run, or else [ErrIncomplete] if a
// range was not read to its end.
func (r *readerRun) result(ctx context.Context) error {
	if err := r.firstFailure(); err != nil || !r.ranges.Incomplete() {
		return err
	}
	if cause := context.Cause(ctx); cause != nil {
		return fmt.Errorf("%w: %w", ErrIncomplete, cause)
	}
	return ErrIncomplete
}
