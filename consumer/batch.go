package consumer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/partition"
)

// BatchLimits controls when RunBatches delivers a partition's batch. A batch is
// delivered when it has MaxRecords records, or when its first record has waited
// for MaxWait. With the zero value, a batch has up to 400 records of one fetch
// response. Run and Poll fail unless BatchLimits is zero.
//
// A batch is delivered early if it fills PartitionBuffer or if Buffer is full.
// It is also delivered before the consumer handles a log truncation. Records
// that wait in an incomplete batch do not count as processed. If their
// partition is revoked, the partition's next owner gets them.
//
// Such waiting records count as lag, but are not in flight: Pause holds them
// back, and Seek drops them. Prefetching continues beside a batch, so
// compressed records can take twice PartitionBuffer.
type BatchLimits struct {
	// MaxRecords is the maximum number of records in a batch. The handler
	// should finish a batch within RevokeTimeout, and also within a sixth of
	// CloseTimeout. If the handler is cancelled, the whole batch is delivered
	// again. The default is 400.
	MaxRecords int
	// MaxWait is how long a batch waits for more records after its first
	// record. The wait begins when the handler is free. If MaxWait is 0, only
	// prefetched records are added.
	MaxWait time.Duration
}

func (l *BatchLimits) check() error {
	if l.MaxRecords < 0 || l.MaxWait < 0 {
		return fmt.Errorf("consumer: invalid Batch.MaxRecords %d or Batch.MaxWait %v; neither may be negative",
			l.MaxRecords, l.MaxWait)
	}
	return nil
}

// checkDelivery returns an error if batch limits are set, but the application
// does not use RunBatches.
func (l *BatchLimits) checkDelivery(d delivery) error {
	if l.set() && !d.properties().batches {
		return fmt.Errorf("consumer: Batch is %+v, but applies only to RunBatches; call that, or leave Batch unset", *l)
	}
	return nil
}

func (l *BatchLimits) set() bool { return *l != BatchLimits{} }

func (l *BatchLimits) records() int { return cmp.Or(l.MaxRecords, chunk) }

// A RecordError is returned by a [BatchHandler] to name the record that made the
// batch fail. The batch's other records still count as not processed.
//
// Without it, the search for one bad record in 400 costs up to 18 extra calls,
// plus its retries.
type RecordError struct {
	Offset int64
	Err    error
}

func (e *RecordError) Error() string { return fmt.Sprintf("record at offset %d: %v", e.Offset, e.Err) }

// Unwrap returns the cause.
func (e *RecordError) Unwrap() error { return e.Err }

// failedIndex returns the index of the message that an error is about, or -1 if
// that is not known.
func failedIndex(err error, messages []Message) int {
	if len(messages) == 1 {
		return 0
	}
	if named, ok := errors.AsType[*RecordError](err); ok {
		return slices.IndexFunc(messages, func(m Message) bool { return m.Offset == named.Offset })
	}
	return -1
}

// A batchDispatcher calls a [BatchHandler].
type batchDispatcher struct {
	*sink
	handle BatchHandler
	fill   func(b *fetch.Batch, records int, maxWait time.Duration)
}

// batchDelivery is the [delivery] for Consumer.RunBatches. Reader.RunBatches
// uses only the embedded handlerDelivery.
type batchDelivery struct {
	handlerDelivery
	handle BatchHandler
}

func batchesTo(h BatchHandler) batchDelivery {
	newDispatcher := func(s *sink) partition.Dispatcher { return batchDispatcher{s, h, s.Fill} }
	return batchDelivery{handlerDelivery{newDispatcher: newDispatcher, batches: true}, h}
}

func (d batchDelivery) dispatcher(s *sink, w *partition.Worker) partition.Dispatcher {
	return batchDispatcher{s, d.handle, w.Fill}
}

func (d batchDispatcher) Dispatch(fetched *fetch.Batch) bool {
	defer d.Progress.Idle()

	limits := &d.cfg.Batch
	if limits.set() {
		d.fill(fetched, limits.records(), limits.MaxWait)
		// Filling can take MaxWait, during which the partition may be stopped
		// or repositioned.
		if !d.reading() || d.Repositioned() {
			return d.reading()
		}
	}

	messages := d.read(fetched, min(limits.records(), fetched.Len()))
	memory := d.newOverwriter(messages)
	if len(messages) == 0 {
		return true
	}
	if !d.intercept(messages) {
		return d.reading()
	}
	begun := d.begin(messages)
	if !begun {
		return d.reading()
	}

	defer d.watch.Stop(len(messages))
	processed := d.process(messages, fetched, memory)
	if !processed || d.Stopped() {
		return false
	}

	// Yield only now, so that waiting partitions hold no copy of a batch.
	d.turn.YieldIfOver(len(messages))
	return !d.Stopped()
}

// process handles a new batch, and applies the failure policy. If the first call
// succeeds, the stopwatch keeps running. It returns false if the partition's
// goroutine must exit.
func (d batchDispatcher) process(messages []Message, fetched *fetch.Batch, memory *overwriter) bool {
	// The handler may modify the messages, so retries need a copy.
	backup := newCopier(len(messages))
	defer backup.release()
	original := backup.copy(messages)

	// Skipping and dead-lettering apply to single records, so a larger batch is
	// split first.
	giveUp := func(err error, attempts int) bool {
		if len(original) == 1 || !d.cfg.Failure.canSkip() {
			return d.giveUp(err, attempts, original)
		}
		d.failed(d.handlerError(err, original), attempts, "split")
		return d.narrow(original, err)
	}

	err := d.enter(messages)
	if err == nil {
		memory.expire(0, len(messages))
	} else {
		// The error may refer to a message, and outlives it in events.
		fetched.Keep()

		d.watch.Stop(len(messages))
		settled := d.retry(err, original, d.call, d.cfg.Failure.Retries, giveUp)
		if !settled {
			return false
		}
	}

	d.advance(original)
	return true
}

// begin waits while the partition is paused, and then marks the messages as in
// flight. It returns false if the partition was stopped or repositioned.
func (d batchDispatcher) begin(messages []Message) bool {
	d.Progress.Idle() // the previous part of a split batch has ended
	d.Progress.SetBatchEnd(messages[len(messages)-1].offset + 1)
	return !d.Stopped() && d.resume(d.Reading, messages[0].offset)
}

func (d batchDispatcher) advance(messages []Message) {
	d.finish(messages[0].offset, messages[len(messages)-1].offset+1)
}

// call passes failed records to the handler again. Load measurement includes
// the time of this retry, but does not count the records a second time.
func (d batchDispatcher) call(messages []Message) error {
	defer d.watch.Stop(0)
	return d.enter(messages)
}

// enter starts the stopwatch, and gives messages to the handler as one batch.
func (d batchDispatcher) enter(messages []Message) error {
	b := newBatch(messages)
	d.watch.Start()
	d.turn.Resume()
	err := enterInline(d.sink, b.first, func() error { return d.handle(d.Handlers, b) })
	return d.noteResult(err)
}

// narrow isolates the failing records of a failed batch, so that the failure
// policy applies only to them. It splits the batch around the record that the
// error names, or else in halves. This takes fewer than two handler calls per
// record, not counting retries of single records. It returns false if the
// partition's goroutine must exit.
func (d batchDispatcher) narrow(original []Message, err error) bool {
	failing := failedIndex(err, original)
	if failing < 0 {
		half := len(original) / 2
		return d.try(original[:half]) && d.try(original[half:])
	}

	// Keep the offset order: the records before the failing one come first.
	if !d.try(original[:failing]) {
		return false
	}

	// If the error is marked as permanent but its RecordError is not, then
	// the mark may concern another record. A batch of its own shows how the
	// named record fails.
	one := original[failing : failing+1]
	named, ok := errors.AsType[*RecordError](err)
	if ok && len(original) > 1 && isPermanent(err) != isPermanent(named) {
		return d.try(one) && d.try(original[failing+1:])
	}

	begun := d.begin(one)
	if !begun {
		return d.reading()
	}
	settled := d.settle(err, one, d.call)
	if !settled {
		return false
	}
	d.advance(one)

	return d.try(original[failing+1:])
}

// try calls the handler with part of a failed batch. If that part fails too,
// try splits it further.
func (d batchDispatcher) try(original []Message) bool {
	if len(original) == 0 {
		return true
	}

	begun := d.begin(original)
	if !begun {
		return d.reading()
	}

	// The whole batch has had its retries, so a part that fails is split at
	// once.
	d.Progress.Retry()
	messages := d.cloneForRetry(original)
	if err := d.call(messages); err != nil {
		narrow := func(err error, _ int) bool { return d.narrow(original, err) }
		settled := d.retry(err, original, d.call, 0, narrow)
		if !settled {
			return false
		}
	}
	d.advance(original)
	return true
}
