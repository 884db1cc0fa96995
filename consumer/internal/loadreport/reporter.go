package loadreport

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/meter"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// Interval is the time between two measurements.
	Interval       = time.Second
	requestTimeout = 5 * time.Second
	// tolerance is the relative change in load above which a new report is
	// stored.
	tolerance = 0.05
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
	// Trouble is called with an error when reading or writing load reports
	// fails, and with nil after recovery.
	Trouble func(error)
}

// A Status is a member's latest measurement.
type Status struct {
	Partitions    []strategy.TopicPartition // sorted
	Results       []meter.Result            // one result for each of Partitions
	MembersNeeded float64                   // 0 unless this member computes the group's estimate
}

// A Reporter measures a member's partitions at intervals, and stores the reports.
type Reporter struct {
	opts   Options
	status atomic.Pointer[Status]

	// Only Run accesses the remaining fields.
	owned    map[*partition.Worker]*history
	leaders  map[int32]*transport.Asker
	census   census
	failing  bool
	warnings wait.LogLimit
}

// A history holds a partition's last stored report, and whether the partition
// was overloaded.
type history struct {
	stored workload.Report
	tooHot bool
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
		if cancel(); ctx.Err() == nil && r.failing != (err != nil) {
			r.failing = err != nil
			r.opts.Trouble(err)
		}
	}
}

func (r *Reporter) report(ctx context.Context) error {
	workers := r.opts.Table.Workers()
	status, readings := &Status{}, make([]meter.Reading, len(workers))
	for _, w := range workers {
		status.Partitions = append(status.Partitions, w.At)
	}
	inheriting := r.inherit(ctx, workers)
	r.read(ctx, workers, readings)
	status.Results, status.MembersNeeded = r.opts.Meter.Update(readings), r.census.needed
	r.status.Store(status)
	for i, w := range workers {
		r.warnIfHot(w, &status.Results[i])
	}
	return errors.Join(r.write(ctx, workers, status.Results), inheriting, r.survey(ctx, status.Partitions))
}

// inherit initialises newly assigned partitions from their previous owners'
// load reports.
func (r *Reporter) inherit(ctx context.Context, workers []*partition.Worker) error {
	owned := make(map[*partition.Worker]*history, len(workers))
	var parts []strategy.TopicPartition
	for _, w := range workers {
		if owned[w] = r.owned[w]; owned[w] == nil {
			owned[w], parts = &history{}, append(parts, w.At)
		}
	}
	if r.owned = owned; len(parts) == 0 {
		return nil
	}
	reports, err := r.opts.Store.Read(ctx, parts)
	for _, w := range workers {
		if report, ok := reports[w.At]; ok && time.Since(report.At) < workload.MaxAge {
			w.Account.Inherit(report.Arrivals, report.Cost)
		}
	}
	return err
}

// write stores the reports that have changed, or are about to expire.
func (r *Reporter) write(ctx context.Context, workers []*partition.Worker, results []meter.Result) error {
	id, now, due := r.opts.MemberID(), time.Now(), workload.Reports{}
	for i, w := range workers {
		report, stored := results[i].Report, &r.owned[w].stored
		report.Writer, report.At = workload.WriterOf(id, r.opts.InstanceID), now
		if id != "" && results[i].Known && differs(&report, stored, len(workers), len(due) == 0) {
			due[w.At] = report
		}
	}
	if len(due) == 0 {
		return nil
	}
	if err := r.opts.Store.Write(ctx, due); err != nil {
		return err
	}
	for _, w := range workers {
		if report, ok := due[w.At]; ok {
			r.owned[w].stored = report
		}
	}
	return nil
}

// differs reports whether a load report has changed or aged enough to be stored
// again. The parameter named first is true if no other partition's report is
// due yet. A change in the member's speed counts only in that case, because one
// report is enough to publish the speed.
func differs(now, stored *workload.Report, partitions int, first bool) bool {
	far := func(a, b, least float64) bool { return math.Abs(a-b) > tolerance*max(a, b, least) }
	speed := now.Member().Speed
	share := speed / float64(partitions) // an average partition's work on a fully loaded member
	return now.Writer != stored.Writer || now.At.Sub(stored.At) >= workload.Refresh ||
		far(now.Work(), stored.Work(), share) || far(now.Backlog(), stored.Backlog(), 4*share) ||
		(now.Work() == 0) != (stored.Work() == 0) ||
		first && (far(speed, stored.Member().Speed, 0) || far(now.Slowdown, stored.Slowdown, 0))
}

func (r *Reporter) warnIfHot(w *partition.Worker, result *meter.Result) {
	h := r.owned[w]
	if result.TooHot && !h.tooHot {
		r.warnings.Warn(r.opts.Log, "partition has more work than one member can do; "+workload.HotAdvice,
			"partition", partition.Name(w.At), "times", math.Round(result.Work()/result.Member().PartitionSpeed*10)/10)
	}
	h.tooHot = result.TooHot
}
