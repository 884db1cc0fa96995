package loadreport

import (
	"time"

	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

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
