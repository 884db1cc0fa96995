package consumer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/pool"
	"github.com/assignkit/assignkit/strategy"
)

// Parallel configures how [Config.Workers] share records. By default, records
// with the same partition and key are handled one at a time, in offset order.
// Records with a nil key have no order. See
// docs/consume/process-in-parallel.md.
//
// Up to a quarter of the workers are reserved for partitions with no running
// call, so that hanging handlers cannot take all workers. With 64 workers, one
// busy partition beside many idle ones uses 48. With fewer than 8, the reserve
// can be a larger share. A record that waits for its key, a retry or an
// acknowledgement occupies no worker.
//
// In an outage, calling the handler for every pending record would only add to
// the load. So after 16 records in a row have failed their first call, the
// member holds back the failing partitions. It then probes with four calls at a
// time, up to a second apart. The first success restores full speed, and a few
// bad keys never slow the others. A record that uses up its retries also ends
// the probing, so that bad records still reach DeadLetter.
type Parallel struct {
	// Key returns the ordering key of a record, or nil if the record needs no
	// ordering. Key runs on the partition's goroutine, and must return the same
	// key on every member. A panic counts as a [Permanent] error of the record,
	// whose handler is not called. The default is the record's key.
	Key func(m *Message) []byte
	// Unordered turns off ordering, so that even records with the same key may
	// be handled concurrently.
	Unordered bool
	// MaxPending limits the number of unfinished records in each partition. A
	// record is unfinished while it is queued, in a handler, or deferred with
	// [Message.Defer]. [Config.PartitionBuffer] bounds their bytes. If
	// MaxPending exceeds 1,000, the list of finished offsets may not fit in a
	// commit's metadata. The partition's next owner may then repeat records.
	// The default is 1,000, or Workers if that is more.
	MaxPending int
}

// defaultMaxPending is the default of [Parallel.MaxPending]. A commit's metadata
// has room to describe about this many unfinished records.
const defaultMaxPending = 1000

var (
	errWorkersNeedRun    = errors.New("consumer: Config.Workers works only with Run, not with batches or Poll")
	errCommitWithWorkers = misconfigured("Message.Commit does not work with Config.Workers, " +
		"as earlier records may be unfinished; use Defer to say when a record is finished")
	errDeferWithoutWorkers = misconfigured("Message.Defer works only in a handler of Run with Config.Workers")
	errDeferTooLate        = errors.New("consumer: Message.Defer was called after the handler had returned")
)

func misconfigured(cause string) error {
	return fmt.Errorf("consumer: %w: %s", callbacks.ErrMisconfigured, cause)
}

// An offsetStore is a Config.Callbacks that stores one offset for each
// partition. Package sqlstate implements it.
type offsetStore interface {
	Rewind(ctx context.Context, p strategy.TopicPartition, next int64) error
}

// checkWorkers sets the defaults of Parallel, and reports every invalid
// setting.
func (c *Config) checkWorkers() error {
	var errs []error
	refuse := func(wrong bool, format string, args ...any) {
		if wrong {
			errs = append(errs, fmt.Errorf("consumer: "+format, args...))
		}
	}

	parallel := &c.Parallel
	refuse(c.Workers < 0, "Workers is %d; it must not be negative", c.Workers)
	refuse(parallel.MaxPending < 0, "Parallel.MaxPending is %d; it must not be negative", parallel.MaxPending)
	refuse(parallel.Key != nil && parallel.Unordered, "Parallel has both Key and Unordered; set only one")
	if c.Workers <= 0 {
		refuse(parallel.Key != nil || parallel.Unordered || parallel.MaxPending > 0,
			"Parallel has no effect without Workers")
		return errors.Join(errs...)
	}

	_, stores := c.Callbacks.(offsetStore)
	refuse(c.ReuseMessages, "Workers does not work with ReuseMessages, as records wait for a worker; set only one")
	refuse(stores, "Workers does not work with sqlstate, which needs records in offset order")
	refuse(c.Batch.set(), "Workers does not work with Batch, which is for RunBatches; set only one")
	refuse(c.Commits == CommitManual,
		"Workers does not work with CommitManual; use Message.Defer to say when a record is finished")

	parallel.MaxPending = cmp.Or(parallel.MaxPending, max(defaultMaxPending, c.Workers))
	return errors.Join(errs...)
}

// keyOf returns the ordering key of m. p.Key may keep or modify m, but not
// the caller's copy. keyOf clones the result of p.Key, because that function
// may share a buffer between partitions.
func (p *Parallel) keyOf(s *sink, m Message) (key []byte, err error) {
	switch {
	case p.Unordered:
		return nil, nil
	case p.Key == nil:
		return m.Key, nil
	}

	err = enterInline(s, m.offset, func() error {
		key = bytes.Clone(p.Key(new(m)))
		return nil
	})
	return key, err
}

// Defer keeps the record unfinished after the handler returns nil, and frees
// its worker. Call ack once, from any goroutine: with nil when the record is
// processed, or with an error for the [FailurePolicy]. ack does not block.
// Later records with the same key wait for ack. A Seek or a revocation also
// waits for ack, for at most RevokeTimeout.
//
// ack has no effect if the handler returns an error, or if the handler's context
// has ended and the consumer has given up on the record. The record then counts
// as failed or as not processed. A second call of ack is logged and ignored.
//
// Call Defer before the handler returns, and set [Config.Workers]. Otherwise
// Defer panics. If that panic occurs in a handler, it ends Run regardless of
// the FailurePolicy. For a message from [MessageOf], ack does nothing.
func (m *Message) Defer() (ack func(error)) {
	if !m.leased() {
		return func(error) {}
	}

	source := m.lease.sink
	call := m.lease.call
	offset := m.offset
	if call == nil {
		panic(errDeferWithoutWorkers)
	}
	if !call.Defer() {
		panic(errDeferTooLate)
	}

	return func(err error) {
		if !call.Acknowledge(checkNil(err)) {
			source.logRepeated(slog.LevelWarn, "a record was acknowledged twice; ignoring the second result",
				"partition", name(source.At), "offset", offset, "error", err)
		}
	}
}

// hasWorkers reports whether the message's partition is handled out of order.
func (m *Message) hasWorkers() bool {
	return m.leased() && m.lease.sink.cfg.Workers > 0
}

// A blockage is a period during which a partition cannot pass records to the
// worker pool, because one of the limits in limitNames is reached. Only the
// goroutine that calls [workerDispatcher.Check] accesses a blockage.
type blockage struct {
	limit    pool.Limit
	progress uint64
	since    time.Time
	reported bool
}

var limitNames = map[pool.Limit]string{
	pool.Records: "MaxPending", pool.QueueBytes: "PartitionBuffer", pool.PoolBytes: "Buffer", pool.Workers: "Workers",
}

// Check reports a partition that stays blocked because all workers are busy, or
// because too many records or bytes are pending. It marks the member as not
// ready only if records keep failing or handler calls are stuck.
func (d *workerDispatcher) Check() {
	// Another limit, or any progress under the same one, begins a new period.
	blocked := &d.blockage
	if limit, progress := d.queue.Blocked(); limit != blocked.limit || progress != blocked.progress {
		*blocked = blockage{limit: limit, progress: progress, since: time.Now()}
		d.problems.Clear(blocked)
	}

	lasted := time.Since(blocked.since)
	if blocked.limit == pool.NoLimit || lasted < min(d.cfg.StuckAfter, failingTime) {
		return
	}

	event := PartitionBlocked{
		Partition: d.At, Limit: limitNames[blocked.limit],
		Offset: d.Progress.Committable(), Pending: d.ledger.Pending(),
	}
	if !blocked.reported {
		blocked.reported = true
		d.observeRepeated("blocked", event)
	}

	d.mu.Lock()
	defer d.mu.Unlock()

	// Reaching a limit is normal under load, so that alone leaves the member
	// ready.
	stuck := lasted >= d.cfg.StuckAfter && (blocked.limit == pool.Workers || d.Progress.InFlight() != none)
	retries := slices.Contains(slices.Collect(maps.Values(d.failing)), true)
	if (stuck || retries) && d.reading() {
		d.problems.Set(blocked, 0, fmt.Errorf(
			"consumer: %s has stopped at the limit %s, with %d unfinished records from offset %d",
			name(d.At), event.Limit, event.Pending, event.Offset))
	} else {
		d.problems.Clear(blocked)
	}
}
