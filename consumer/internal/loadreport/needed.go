package loadreport

import (
	"context"
	"hash/fnv"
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

// An index arranges the reports that have not expired, so that a store need not
// visit the idle ones each second. It never changes.
type index struct {
	reports workload.Reports
	busy    []strategy.TopicPartition // those whose reports are not idle
	idle    map[workload.Writer]idleSet
	whole   map[string]int32 // for each topic, the first partition without a report
	oldest  time.Time        // no report was first seen before this
}

// An idleSet is the partitions whose idle reports have one writer.
type idleSet struct {
	partitions []strategy.TopicPartition
	sum        uint64
}

func newIndex(seen map[strategy.TopicPartition]*seenReport, now time.Time) *index {
	x := &index{
		reports: make(workload.Reports, len(seen)), idle: map[workload.Writer]idleSet{},
		whole: map[string]int32{}, oldest: now,
	}

	for p, r := range seen {
		if !r.hasExpired(now) {
			x.add(p, r)
		}
	}

	for p := range x.reports {
		if p.Partition != 0 {
			continue
		}
		for x.has(p) {
			p.Partition++
		}
		x.whole[p.Topic] = p.Partition
	}
	return x
}

func (ix *index) add(p strategy.TopicPartition, r *seenReport) {
	ix.reports[p] = r.Report
	if r.since.Before(ix.oldest) {
		ix.oldest = r.since
	}

	if !r.Idle {
		ix.busy = append(ix.busy, p)
		return
	}
	set := ix.idle[r.Writer]
	ix.idle[r.Writer] = idleSet{partitions: append(set.partitions, p), sum: set.sum + checksumOf(p)}
}

func (ix *index) has(p strategy.TopicPartition) bool {
	_, ok := ix.reports[p]
	return ok
}

// unreported returns the topics' partitions that have no report.
func (ix *index) unreported(topics []strategy.Topic) (list []strategy.TopicPartition) {
	for i := range topics {
		t := &topics[i]
		for n := ix.whole[t.Name]; n < t.Partitions; n++ {
			p := strategy.TopicPartition{Topic: t.Name, Partition: n}
			if !ix.has(p) {
				list = append(list, p)
			}
		}
	}
	return list
}

const (
	// manyPartitions is the number of partitions from which a member flags its
	// idle reports. With fewer, readers would save little.
	manyPartitions = 10
	// idleArrivals is the records per second from which a partition is not
	// idle, however cheap they are.
	idleArrivals = 1
)

// isIdle reports whether readers may skip a report of a member that owns the
// given number of partitions. Such a report does not differ from an empty one.
func isIdle(r *workload.Report, partitions int) bool {
	return partitions >= manyPartitions && r.Arrivals < idleArrivals && !loadDiffers(r, &workload.Report{}, partitions)
}

// checksumOf returns a partition's term in a [workload.Report.IdleSum]. All
// releases must compute the same.
func checksumOf(p strategy.TopicPartition) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(p.Topic)) // a hash never fails

	// This is SplitMix64's finaliser. Without it, partitions 1 and 4 would have
	// the same sum as 2 and 3.
	x := h.Sum64() + uint64(p.Partition)
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
