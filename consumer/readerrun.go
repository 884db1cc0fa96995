package consumer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/strategy"
)

// A readerRun is one run of a reader.
type readerRun struct {
	reader       *Reader
	cfg          *ReaderConfig
	base         *Config
	work         rangeWork
	log          *slog.Logger
	interceptors []sarama.ConsumerInterceptor
	events       *queue
	positions    positions
	obstacles    obstacles

	network
	fetcher *fetch.Fetcher
	lanes   *groupclient.Lanes // nil without a group
	topics  *readerTopics
	bounds  *finder

	handlers context.Context // the handlers': ends with Run's, or when the end takes too long
	cancel   context.CancelCauseFunc
	reading  context.Context // ends when records in work are to be the last ones
	stop     context.CancelFunc
	complete chan struct{} // closed when all is read

	expanded   []bool        // by range: its partitions are known; guarded by topics.mu
	committing chan struct{} // held while a commit is made

	mu      sync.Mutex
	parts   map[strategy.TopicPartition]*readerPart
	unread  int // partitions that have not come to their end
	whole   int // ranges whose partitions are not known yet
	begun   bool
	failure error // why Run ends
	working sync.WaitGroup
}

func newReaderRun(ctx context.Context, r *Reader, w rangeWork) *readerRun {
	run := &readerRun{
		reader: r, cfg: &r.cfg, base: r.base, work: w, log: r.base.Logger, events: newQueue(), complete: make(chan struct{}),
		committing: make(chan struct{}, 1),
		expanded:   make([]bool, len(r.cfg.Ranges)), parts: map[strategy.TopicPartition]*readerPart{},
	}
	for i := range r.cfg.Ranges {
		if r.cfg.Ranges[i].Partitions == nil {
			run.whole++
		}
	}
	if r.cfg.Group != "" {
		run.log = run.log.With("group", r.cfg.Group)
	}
	if r.base.Sarama != nil {
		run.interceptors = r.base.Sarama.Consumer.Interceptors
	}
	run.handlers, run.cancel = context.WithCancelCause(ctx)
	run.reading, run.stop = context.WithCancel(run.handlers)
	return run
}

// do is Run.
func (r *readerRun) do(ctx context.Context) error {
	defer r.finishEvents()
	defer r.cancel(nil)
	defer r.stop()
	if err := r.connect(r.reading); err != nil {
		r.disconnect()
		return r.result(ctx, err)
	}
	defer r.disconnect()
	helping, unhelp := context.WithCancel(context.WithoutCancel(ctx))
	defer unhelp()
	var helpers sync.WaitGroup
	helpers.Go(func() { r.topics.watch(helping) })
	helpers.Go(func() { r.bounds.find(helping) })
	helpers.Go(func() { r.watch(helping) })
	if r.lanes != nil {
		helpers.Go(func() { r.commitOften(helping) })
		helpers.Go(func() { r.keepOffsets(helping) })
	}
	r.begin()
	select {
	case <-r.reading.Done():
	case <-r.complete:
	}
	r.halt()
	deadline := time.Now().Add(r.base.CloseTimeout)
	unclean := r.awaitHandlers(deadline)
	unhelp()
	if r.lanes != nil {
		r.commitLast(ctx, deadline)
	}
	r.hangUp()
	helpers.Wait()
	return errors.Join(r.result(ctx, nil), unclean)
}

// connect makes the fetcher and the lanes, and looks at the topics. It ends when ctx does.
func (r *readerRun) connect(ctx context.Context) error {
	err := r.open(ctx, r.base)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { r.gate.Shut(context.Cause(ctx)) })()
	r.topics, r.bounds = newReaderTopics(r), newFinder(r)
	c := r.fetchConfig(r.base)
	c.TopicID, c.Report, c.Logger = r.topics.id, r.reported, r.log
	if r.fetcher, err = fetch.New(c); err != nil {
		return err
	}
	if r.cfg.Group != "" {
		r.lanes = groupclient.New(groupclient.Config{
			Sarama: r.conf, Brokers: r.brokers, Group: r.cfg.Group, Rebalance: r.conf.Net.ReadTimeout,
			Request: r.conf.Net.ReadTimeout, Logger: r.log,
		}, func(groupclient.Delivery) {})
	}
	for i := range r.cfg.Ranges {
		ranged := &r.cfg.Ranges[i]
		for _, p := range ranged.Partitions {
			r.add(strategy.TopicPartition{Topic: ranged.Topic, Partition: p}, ranged, false)
		}
	}
	if err = r.topics.begin(ctx); err != nil {
		r.topics.lookup.hangUp()
		return r.unusable(r.base, err)
	}
	return nil
}

// hangUp ends reading, and all connections: in that order, or the fetcher would say that brokers cannot be reached.
func (r *readerRun) hangUp() {
	if r.fetcher != nil {
		r.fetcher.Close()
	}
	r.gate.Shut(ErrNotRunning)
}

// disconnect ends all connections, and what runs on them.
func (r *readerRun) disconnect() {
	r.hangUp()
	if r.lanes != nil {
		r.lanes.Close()
	}
	r.registry.Release()
}

// add has a partition read that is not read yet. One that is new to its topic is read from its beginning.
func (r *readerRun) add(at strategy.TopicPartition, ranged *Range, late bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.parts[at] != nil {
		return
	}
	from := ranged.From
	if late || from.From == callbacks.FromCommitted && r.lanes == nil {
		from = callbacks.Start{From: callbacks.FromEarliest}
	}
	p := newReaderPart(r, at, from, ranged.To)
	r.parts[at] = p
	r.unread++
	if r.begun {
		r.launch(p)
	}
}

// drop ends the reading of partitions that a topic does not have any more, as it was made anew, unless they are wanted by their numbers.
func (r *readerRun) drop(topic string, partitions int32) {
	lacking := r.lacking(topic, partitions)
	r.mu.Lock()
	defer r.mu.Unlock()
	for at, p := range r.parts {
		if at.Topic == topic && at.Partition >= partitions && !slices.Contains(lacking, at.Partition) {
			delete(r.parts, at)
			p.retire()
		}
	}
}

// caughtUp says whether all is handled that there was when reading began.
func (r *readerRun) caughtUp() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.parts {
		if !p.now().caught.Load() && !p.done.Load() {
			return false
		}
	}
	return r.whole == 0 && r.begun
}

// begin launches the partitions that are known.
func (r *readerRun) begin() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.begun = true
	for _, p := range r.parts {
		r.launch(p)
	}
}

func (r *readerRun) launch(p *readerPart) {
	r.working.Go(p.goOn)
	r.bounds.want(p.now())
}

// left notes that a partition's goroutine is about to end.
func (r *readerRun) left(p *readerPart) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.unread--; r.unread == 0 && r.whole == 0 && p.done.Load() {
		close(r.complete)
	}
}

// part returns what reads a partition, nil if nothing does.
func (r *readerRun) part(at strategy.TopicPartition) *readerPart {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.parts[at]
}

func (r *readerRun) list() []*readerPart {
	r.mu.Lock()
	defer r.mu.Unlock()
	var list []*readerPart
	for _, p := range r.parts {
		list = append(list, p)
	}
	slices.SortFunc(list, func(a, b *readerPart) int { return a.at.Compare(b.at) })
	return list
}

// reported takes what the fetcher reports.
func (r *readerRun) reported(report fetch.Report) {
	if r.gate.Cause() != nil {
		return // Run ends, and has broken the connections itself
	}
	switch is := report.(type) {
	case fetch.Trouble:
		if errors.Is(is.Err, fetch.ErrMissing) {
			r.topics.lookup.rotate() // the broker that it asks may not know yet
			r.topics.hurry()
		}
		if errors.Is(is.Err, fetch.ErrNoRecords) {
			return // it is the end of a range, or passes
		}
		if errors.Is(is.Err, fetch.ErrUnauthorized) { // which a member waits for, as it has other topics
			if p := r.part(is.Partition); p != nil {
				p.fail(&RangeError{Topic: p.at.Topic, Partition: p.at.Partition, Err: ErrTopicUnauthorized})
			}
		}
	case fetch.OutOfRangeReport:
		if p := r.part(is.Partition); p != nil && is.Wanted > is.End {
			p.cutOff(is.Wanted, is.End, fmt.Errorf(
				"%w: the log was cut off before the end of the range, and is now from %d to %d",
				fetch.ErrOutOfRange, is.Start, is.End))
		}
		r.topics.hurry() // perhaps the topic is another one, which is told rather than that
	case fetch.Truncated:
		if p := r.part(is.Partition); p != nil {
			p.cutOff(is.Wanted, is.Diverged, fmt.Errorf("%w to offset %d, before the end of the range", ErrLogTruncated,
				is.Diverged))
		}
		r.topics.hurry()
	}
	switch e, logged := readEvent(report); {
	case e == nil:
	case logged:
		r.tell(e)
	default:
		r.observe(e)
	}
}

// observe tells the log and the observer. It may be called from any goroutine and does not block.
func (r *readerRun) observe(e Event) {
	write(r.log, e)
	r.tell(e)
}

func (r *readerRun) tell(e Event) {
	if o := r.base.Observer; o != nil {
		r.events.offer(func() { o.Observe(e) })
	}
}

// fail ends Run with an error. It may be called from any goroutine, for each of many partitions.
func (r *readerRun) fail(err error) {
	r.mu.Lock()
	first := r.failure == nil && r.reading.Err() == nil
	if first {
		r.failure = err
		r.log.Error("the reader ends", "error", err)
	} else if r.failure != nil && errors.Is(err, ErrNoPartition) {
		r.failure = errors.Join(r.failure, err) // all that is wrong with what was asked for
	}
	r.mu.Unlock()
	if first {
		r.halt()
	}
}

// halt lets the records in work be the last ones.
func (r *readerRun) halt() {
	r.stop()
	for _, p := range r.list() {
		p.stopping.Store(true)
	}
}

// awaitHandlers waits for the record in work of each partition, until a deadline; and not much longer.
func (r *readerRun) awaitHandlers(deadline time.Time) error {
	done := make(chan struct{})
	go func() {
		r.working.Wait()
		close(done)
	}()
	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	select {
	case <-done:
		return nil
	case <-r.handlers.Done():
	case <-timer.C:
		r.cancel(errCloseTime)
	}
	select {
	case <-done:
		return nil
	case <-time.After(graceful):
		return errors.Join(ErrUnclean, errors.New("consumer: a handler does not return though its context has ended"))
	}
}

// finishEvents lets the observer have what it was not told yet, within bounds.
func (r *readerRun) finishEvents() {
	quit := make(chan struct{})
	timer := time.AfterFunc(graceful, func() { close(quit) })
	defer timer.Stop()
	if n := r.events.close(quit); n > 0 {
		r.log.Warn("the observer was too slow", "events dropped", n)
	}
}

// result is what Run returns.
func (r *readerRun) result(ctx context.Context, connecting error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.failure != nil:
		return r.failure
	case connecting != nil && r.reading.Err() == nil:
		return connecting
	}
	bounded := r.whole > 0 && slices.ContainsFunc(r.cfg.Ranges, func(a Range) bool { return a.Partitions == nil && a.To.To != ToNever })
	for _, p := range r.parts {
		bounded = bounded || p.to.To != ToNever && !p.done.Load()
	}
	if !bounded {
		return nil
	}
	if cause := context.Cause(ctx); cause != nil {
		return fmt.Errorf("%w: %w", ErrIncomplete, cause)
	}
	return ErrIncomplete
}
