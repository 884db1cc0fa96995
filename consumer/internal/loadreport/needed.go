package loadreport

import (
	"context"
	"slices"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

// A census computes how many members the group needs. Only the owner of the
// group's first partition has one, because it reads all load reports.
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
	first := r.firstOf(workers)
	if first == nil {
		r.census = census{}
		return nil
	}
	c := &r.census
	if c.first != first {
		*c = census{first: first, gauge: workload.ResumeGauge(r.owned[first].inherited)}
	}
	if time.Since(c.at) < workload.GaugeInterval {
		return c.err
	}
	c.at = time.Now()
	c.known = false
	var need *workload.Need
	need, c.err = r.need(ctx)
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

// firstOf returns the worker of the group's first partition, or nil.
func (r *Reporter) firstOf(workers []*partition.Worker) *partition.Worker {
	for _, topic := range r.opts.Topics.Subscribed() {
		first := strategy.TopicPartition{Topic: topic}
		if !r.opts.Topics.Exists(first) {
			continue
		}
		i := slices.IndexFunc(workers, func(w *partition.Worker) bool { return w.At == first })
		if i >= 0 {
			return workers[i]
		}
		break
	}
	return nil
}

// need returns nil if nothing is known. It may return both a need and an error
// about unreadable reports.
func (r *Reporter) need(ctx context.Context) (*workload.Need, error) {
	reports, unreadable := r.opts.Store.ReadAll(ctx)
	if len(reports) == 0 {
		return nil, unreadable
	}
	members, err := r.opts.Members(ctx)
	if len(members) == 0 {
		return nil, err
	}
	var partitions []strategy.TopicPartition
	for _, topic := range r.opts.Topics.Subscribed() {
		for p := (strategy.TopicPartition{Topic: topic}); r.opts.Topics.Exists(p); p.Partition++ {
			partitions = append(partitions, p)
		}
	}
	need := workload.NewSurvey(reports, members, time.Now()).Need(members, partitions)
	return &need, unreadable
}
