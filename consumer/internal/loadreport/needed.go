package loadreport

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

// A census computes how many members the group needs. Only one member has one,
// because it reads all load reports; see [turn].
type census struct {
	first *partition.Worker
	gauge workload.Gauge
	at    time.Time
	err   error // of the latest count
	known bool  // the latest count has succeeded
}

// count updates the number of members needed, if it is this member's turn and
// the number is due.
func (r *Reporter) count(ctx context.Context, workers []*partition.Worker) error {
	first := r.firstOf(ctx, workers)
	if first == nil {
		r.census = census{}
		return nil
	}

	c := &r.census
	if c.first != first {
		*c = census{first: first}
	}
	if time.Since(c.at) < workload.GaugeInterval {
		return c.err
	}

	c.known = false
	var need *workload.Need
	need, c.err = r.need(ctx)
	c.at = time.Now() // a slow count must leave time for the member's own reports
	if need == nil {
		return c.err
	}

	before := c.gauge.Reason
	c.gauge.Update(time.Now(), *need)
	c.known = true
	if c.gauge.Reason == workload.ReasonVain && before != workload.ReasonVain {
		r.opts.Log.Warn("members needed has stopped rising: "+workload.ReasonVain,
			"members", need.Members, "estimate", need.Estimate, "throughput", need.Throughput)
	}
	return c.err
}

// need returns nil if nothing is known. It may return both a need and an error
// about unreadable reports.
func (r *Reporter) need(ctx context.Context) (*workload.Need, error) {
	reports, unreadable := r.opts.Store.ReadAll(ctx, r.opts.Topics.Known(r.opts.Topics.Subscribed()))
	if len(reports) == 0 {
		return nil, unreadable
	}

	if r.census.gauge.Needed == 0 {
		r.census.gauge = workload.ResumeGauge(latestGauge(reports))
	}

	group, err := r.opts.Members(ctx)
	if err != nil || len(group.Members) == 0 {
		return nil, err
	}
	var members []strategy.Member
	for _, m := range group.Members {
		members = append(members, strategy.Member{ID: m.ID, InstanceID: m.InstanceID})
	}

	partitions := r.partitions()
	need := workload.NewSurvey(reports, members, time.Now()).Need(members, partitions)
	need.Required = float64(r.opts.Required(ctx, group))
	return &need, unreadable
}

// gaugeLife is how long another member may resume a stored gauge. It outlasts a
// crashed member's session.
const gaugeLife = 5 * time.Minute

// latestGauge returns the newest gauge in the reports, or the zero value.
func latestGauge(reports workload.Reports) (state workload.GaugeState) {
	since := time.Now().Add(-gaugeLife)
	for _, r := range reports {
		if r.Gauge.Needed > 0 && r.At.After(since) {
			state, since = r.Gauge, r.At
		}
	}
	return state
}

// partitions returns the partitions of the subscribed topics, in order.
func (r *Reporter) partitions() (list []strategy.TopicPartition) {
	for _, topic := range r.opts.Topics.Subscribed() {
		for p := (strategy.TopicPartition{Topic: topic}); r.opts.Topics.Exists(p); p.Partition++ {
			list = append(list, p)
		}
	}
	return list
}
