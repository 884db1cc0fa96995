package loadreport

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/meter"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

// write stores the reports that have changed, or are about to expire.
func (r *Reporter) write(ctx context.Context, results []meter.Result) error {
	id := r.opts.MemberID()
	if id == "" {
		return nil
	}

	due := r.due(workload.WriterOf(id, r.opts.InstanceID), results)
	if len(due) == 0 {
		return nil
	}

	err := r.opts.Store.Write(ctx, due)
	if err != nil {
		return err
	}
	r.noteStored(due)
	return nil
}

func (r *Reporter) noteStored(due map[strategy.TopicPartition]Entry) {
	for _, h := range r.owned {
		entry, ok := due[h.at]
		if ok {
			h.stored = entry.Report
			r.newest = entry.Report
		}
	}
}

// due returns the reports to store, given a result for each of r.owned.
//
// The member's first report is never idle, so readers always read it. It has
// the sum of the idle reports, and any change of the member's own figures.
func (r *Reporter) due(writer workload.Writer, results []meter.Result) map[strategy.TopicPartition]Entry {
	now := time.Now()
	due := map[strategy.TopicPartition]Entry{}
	var first *history
	var firstReport workload.Report
	var idleSum uint64
	for i, part := range r.owned {
		if !results[i].Known || part.end < 0 {
			continue
		}

		report := results[i].Report
		report.Writer = writer
		report.At = now
		if part.worker == r.census.first {
			report.Gauge = r.census.gauge.GaugeState
		}

		// The first report is decided last, as it needs the sum of the others.
		if first == nil {
			first, firstReport = part, report
			continue
		}

		// A stored IdleSum shows that this partition used to be the first, so
		// its report must be replaced.
		idle := part.stored.Idle
		if partitionDiffers(&report, &part.stored, len(r.owned)) || part.stored.IdleSum != 0 {
			idle = isIdle(&report, len(r.owned))
			report.Idle = idle
			due[part.at] = Entry{Report: report, End: part.end}
		}
		if idle {
			idleSum += part.checksum
		}
	}

	if first == nil {
		return nil
	}
	firstReport.IdleSum = idleSum

	// Readers may skip the member's newest report if it is idle.
	hidden := r.newest.Idle && memberDiffers(&firstReport, &first.stored)
	if partitionDiffers(&firstReport, &first.stored, len(r.owned)) || memberDiffers(&firstReport, &r.newest) ||
		hidden || first.stored.Idle || idleSum != first.stored.IdleSum {
		due[first.at] = Entry{Report: firstReport, End: first.end}
	}
	return due
}

// tolerance is the relative change above which a report is stored again before
// it has aged.
const tolerance = 0.15

// far reports whether two values differ by more than the tolerance. Values
// below least are compared as if they were that large.
func far(a, b, least float64) bool { return math.Abs(a-b) > tolerance*max(a, b, least) }

// twice reports whether one value is more than twice the other.
func twice(a, b float64) bool { return max(a, b) > 2*min(a, b) }

// partitionDiffers reports whether a report has aged, or whether what it says
// about its partition has changed. The member owns the given number of them.
func partitionDiffers(now, stored *workload.Report, partitions int) bool {
	return now.Writer != stored.Writer ||
		now.At.Sub(stored.At) >= workload.Refresh ||
		loadDiffers(now, stored, partitions)
}

// loadDiffers is like partitionDiffers, but ignores the writer and the time.
func loadDiffers(now, stored *workload.Report, partitions int) bool {
	share := now.Member().Speed / float64(partitions) // an average partition's work on a fully loaded member
	return far(now.Work(), stored.Work(), share) ||
		far(now.Backlog(), stored.Backlog(), 4*share) ||
		now.Unmeasured != stored.Unmeasured ||
		far(now.Gauge.Needed, stored.Gauge.Needed, 0) ||
		now.Gauge.Members != stored.Gauge.Members
}

// memberDiffers reports whether what a report says about its member has
// changed. Readers take that from the member's newest report.
func memberDiffers(now, newest *workload.Report) bool {
	return far(now.Member().Speed, newest.Member().Speed, 0) ||
		twice(now.Delay, newest.Delay) ||
		twice(now.Burst, newest.Burst) ||
		now.Failing != newest.Failing
}

const (
	// turnInterval is how often a member checks that another one counts.
	turnInterval = 10 * time.Second
	// silence is the age of a report at which its writer counts as gone.
	silence = workload.Refresh + turnInterval
)

// A turn tracks which member counts: the owner of the first partition that is
// being reported. Two members may count for a while, which does no harm.
type turn struct {
	checkedAt time.Time
	ahead     strategy.TopicPartition // a reported partition before this member's; zero if none is known
	mine      bool
}

// firstOf returns the member's first worker if it is the member's turn, or nil.
func (r *Reporter) firstOf(ctx context.Context, workers []*partition.Worker) *partition.Worker {
	topics := r.opts.Topics.Subscribed()
	i := slices.IndexFunc(topics, func(name string) bool {
		return r.opts.Topics.Exists(strategy.TopicPartition{Topic: name})
	})
	if i < 0 || len(workers) == 0 {
		r.turn = turn{}
		return nil
	}

	first := strategy.TopicPartition{Topic: topics[i]}
	switch {
	case workers[0].At == first:
		r.turn = turn{}
		return workers[0]
	case r.turn.checkedAt.IsZero(): // the first partition's owner needs time to report
		r.turn = turn{checkedAt: time.Now(), ahead: first}
	case time.Since(r.turn.checkedAt) >= turnInterval:
		r.checkTurn(ctx, workers[0].At)
	}

	if r.turn.mine {
		return workers[0]
	}
	return nil
}

// checkTurn usually reads one report. If reading fails, the turn stays as it
// is, and the member's next write reports the cause.
func (r *Reporter) checkTurn(ctx context.Context, own strategy.TopicPartition) {
	t := &r.turn
	t.checkedAt = time.Now()
	isAhead := func(p strategy.TopicPartition, report workload.Report) bool {
		return p.Compare(own) < 0 && time.Since(report.At) < silence
	}

	if !t.mine {
		reports, _ := r.opts.Store.Read(ctx, []strategy.TopicPartition{t.ahead})
		if reports == nil || isAhead(t.ahead, reports[t.ahead]) {
			return
		}
	}

	reports, _ := r.opts.Store.Read(ctx, nil)
	if reports == nil {
		return
	}
	t.mine = true
	for p, report := range reports {
		if isAhead(p, report) && (t.mine || p.Compare(t.ahead) < 0) {
			t.mine, t.ahead = false, p
		}
	}
}
