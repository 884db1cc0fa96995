package loadreport

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/meter"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/loglimit"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// Interval is the time between two measurements.
	Interval = time.Second
	// requestTimeout covers the requests of one measurement. On the leader,
	// they may wait for its own read of the reports.
	requestTimeout = 10 * time.Second
)

// Options configure a [Reporter].
type Options struct {
	Meter      *meter.Meter
	Store      *Store
	Table      *partition.Table
	Topics     *topics.Watcher
	Sarama     *sarama.Config
	Log        *slog.Logger
	MemberID   func() string
	InstanceID string
	// Members describes the group.
	Members func(context.Context) (*groupclient.Description, error)
	// Required returns how many members the assignor's constraints need, or 0.
	Required func(context.Context, *groupclient.Description) int
	// Trouble is called with an error when reading or writing load reports
	// fails, and with nil after recovery.
	Trouble func(error)
}

// A Status is a member's latest measurement.
type Status struct {
	Partitions    []strategy.TopicPartition // sorted
	Results       []meter.Result            // one result for each of Partitions
	MembersNeeded float64                   // 0 unless this member computes the group's estimate
	Reason        string                    // why MembersNeeded is not what the work needs, or ""
}

// A Reporter measures a member's partitions at intervals, and stores the
// reports.
type Reporter struct {
	opts   Options
	status atomic.Pointer[Status]

	// Only Run accesses the remaining fields.
	owned    []*history // in the order of the partitions
	readings []meter.Reading
	leaders  map[int32]*transport.Asker
	census   census
	turn     turn
	newest   workload.Report // the last report that was stored
	failing  bool
	warnings loglimit.Limit
}

// A history is what a reporter knows about an owned partition.
type history struct {
	worker   *partition.Worker
	at       strategy.TopicPartition
	checksum uint64 // see [checksumOf]

	stored workload.Report
	end    int64 // the latest known log end offset; negative if there is none

	tooHot, unmeasured bool
}

// New returns a reporter that is not running yet.
func New(opts Options) *Reporter {
	r := &Reporter{opts: opts, leaders: map[int32]*transport.Asker{}}
	r.status.Store(&Status{})
	return r
}

// Status returns the latest measurement. Any goroutine may call it.
func (r *Reporter) Status() *Status { return r.status.Load() }

// Run measures and reports until ctx ends.
func (r *Reporter) Run(ctx context.Context) {
	defer func() {
		for _, asker := range r.leaders {
			asker.Close()
		}
	}()

	for wait.Sleep(ctx, Interval) {
		requests, cancel := context.WithTimeout(ctx, requestTimeout)
		err := r.report(requests)
		cancel()
		if ctx.Err() == nil && r.failing != (err != nil) {
			r.failing = err != nil
			r.opts.Trouble(err)
		}
	}
}

func (r *Reporter) report(ctx context.Context) error {
	workers := r.opts.Table.Workers()
	inheriting := r.inherit(ctx, workers)
	r.read(ctx, workers, r.readings)

	status := &Status{Results: r.opts.Meter.Update(r.readings)}
	status.Partitions = make([]strategy.TopicPartition, len(workers))
	for i, h := range r.owned {
		status.Partitions[i] = h.at
		if r.readings[i].End >= 0 {
			h.end = r.readings[i].End
		}
		r.warnIfHot(h, &status.Results[i])
		r.warnIfUnmeasured(h, &status.Results[i])
	}
	if r.census.known && slices.Contains(workers, r.census.first) {
		status.MembersNeeded = r.census.gauge.Needed
		status.Reason = r.census.gauge.Reason
	}
	r.status.Store(status)

	writing := r.write(ctx, status.Results)
	counting := r.count(ctx, workers)
	return errors.Join(writing, inheriting, counting)
}

// track makes r.owned match the workers, and returns the new partitions.
func (r *Reporter) track(workers []*partition.Worker) (added []strategy.TopicPartition) {
	if slices.EqualFunc(r.owned, workers, func(h *history, w *partition.Worker) bool { return h.worker == w }) {
		return nil
	}

	before := make(map[*partition.Worker]*history, len(r.owned))
	for _, h := range r.owned {
		before[h.worker] = h
	}

	r.owned = make([]*history, len(workers))
	for i, w := range workers {
		r.owned[i] = before[w]
		if r.owned[i] == nil {
			r.owned[i] = &history{worker: w, at: w.At, checksum: checksumOf(w.At), end: partition.NoOffset}
			added = append(added, w.At)
		}
	}
	r.readings = make([]meter.Reading, len(workers))
	return added
}

// inherit initialises newly assigned partitions from their previous owners'
// load reports.
func (r *Reporter) inherit(ctx context.Context, workers []*partition.Worker) error {
	parts := r.track(workers)
	if len(parts) == 0 {
		return nil
	}

	reports, err := r.opts.Store.Read(ctx, parts)
	for _, w := range workers {
		report, ok := reports[w.At]
		if ok && time.Since(report.At) < workload.MaxAge && !report.Failing { // a hung call's time is no cost
			w.Account.Inherit(report.Cost)
		}
	}
	return err
}

func (r *Reporter) warnIfUnmeasured(h *history, result *meter.Result) {
	if result.Unmeasured && !h.unmeasured {
		r.warnings.Warn(r.opts.Log, workload.UnmeasuredAdvice, "partition", partition.Name(h.at))
	}
	h.unmeasured = result.Unmeasured
}

func (r *Reporter) warnIfHot(h *history, result *meter.Result) {
	if result.TooHot && !h.tooHot {
		r.warnings.Warn(r.opts.Log, "partition has more work than one member can do; "+workload.HotAdvice,
			"partition", partition.Name(h.at), "times", math.Round(result.Work()/result.Member().PartitionSpeed*10)/10)
	}
	h.tooHot = result.TooHot
}

// longestBackoff is how long a refused request is not repeated, at most.
const longestBackoff = time.Minute

// A backoff repeats a refused request less and less often. Each attempt costs
// the brokers new connections. It is safe for concurrent use.
type backoff struct {
	mu       sync.Mutex
	failures int
	until    time.Time
	err      error
}

// do calls request, or returns its last error if that was too recent.
func (b *backoff) do(ctx context.Context, request func() error) error {
	err := b.recent()
	if err != nil {
		return err
	}

	err = request()
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case err == nil:
		b.failures = 0
	case ctx.Err() == nil: // a request that timed out has waited already
		b.failures++
		b.until = time.Now().Add(wait.Backoff(Interval, longestBackoff, b.failures))
		b.err = err
	}
	return err
}

func (b *backoff) recent() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Now().Before(b.until) {
		return b.err
	}
	return nil
}
