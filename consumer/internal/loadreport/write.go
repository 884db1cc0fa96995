package loadreport

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/meter"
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
