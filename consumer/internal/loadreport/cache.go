package loadreport

import (
	"time"

	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

// A cache holds the reports that a store has read, and knows which of them need
// not be read again. It is not safe for concurrent use.
type cache struct {
	seen      map[strategy.TopicPartition]*seenReport
	index     *index                   // nil if it must be rebuilt
	confirmed map[workload.Writer]bool // the writers whose stored sums match the index
	readAllAt time.Time
}

// A seenReport is a report with the time at which it was first read.
type seenReport struct {
	workload.Report
	since time.Time
}

func (r *seenReport) hasExpired(now time.Time) bool { return now.Sub(r.since) > workload.MaxAge }

// toRead returns the partitions whose reports may have changed, including those
// of the topics that have none. It returns nil if all are to be read.
func (c *cache) toRead(topics []strategy.Topic) (list []strategy.TopicPartition) {
	// Idle reports are renewed too, and would otherwise seem to expire.
	if topics == nil || len(c.confirmed) == 0 || time.Since(c.readAllAt) >= workload.Refresh {
		return nil
	}

	list = append(c.index.unreported(topics), c.index.busy...)
	for w, idle := range c.index.idle {
		if !c.confirmed[w] {
			list = append(list, idle.partitions...)
		}
	}

	if len(list) > len(c.seen)/2 {
		return nil
	}
	return list
}

// add notes the reports that were just read, which may be all that are stored.
// It reports whether idle reports that were skipped may have changed.
func (c *cache) add(reports workload.Reports, all bool) (missed bool) {
	now := time.Now()
	for p, r := range reports {
		seen := c.seen[p]
		if seen == nil || seen.Report != r {
			c.seen[p] = &seenReport{Report: r, since: now}
			c.index = nil
		}
	}

	if c.index == nil || now.Sub(c.index.oldest) > workload.MaxAge {
		c.index = newIndex(c.seen, now)
	}

	before := c.confirmed
	c.confirm(reports)

	if all {
		c.readAllAt = now
		c.dropDeleted(reports)
		return false
	}

	for w := range before {
		missed = missed || !c.confirmed[w]
	}
	return missed
}

// confirm compares the cached idle reports with the sums that were just read.
// A partition that has moved still has its old owner's sum for a while, so all
// of a writer's sums must agree.
func (c *cache) confirm(reports workload.Reports) {
	c.confirmed = map[workload.Writer]bool{}
	var differing []workload.Writer
	for p, r := range reports {
		switch {
		case r.IdleSum == 0 || c.seen[p].hasExpired(time.Now()):
		case r.IdleSum == c.index.idle[r.Writer].sum:
			c.confirmed[r.Writer] = true
		default:
			differing = append(differing, r.Writer)
		}
	}

	for _, w := range differing {
		delete(c.confirmed, w)
	}
}

// dropDeleted forgets the expired reports that are no longer stored. The others
// must stay, or they would count as new when they are read again.
func (c *cache) dropDeleted(stored workload.Reports) {
	now := time.Now()
	for p, seen := range c.seen {
		if !seen.hasExpired(now) {
			continue
		}
		_, ok := stored[p]
		if !ok {
			delete(c.seen, p)
		}
	}
}
