//go:build e2e

package uneven

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/consumer"
)

const window = 20.0 // length in seconds of a run's last period

// A result is what one run measured. Times are in seconds.
type result struct {
	p99     float64
	p99Last float64 // p99 latency of the records that were unfinished 20 s before the end
	moves   int

	commits, reports int64 // partitions written to __consumer_offsets

	memberHours float64
	mostMembers int
	replicas    []int // that the autoscaler asked for, each second

	repeated, lost int
	timeline       string // empty unless scenario.trace is set
}

// sample counts the members, and adds each one's state to the timeline.
func (g *group) sample(t float64) {
	values := make([]any, len(g.members))
	for i, m := range g.members {
		if g.trace && m.consumer != nil && !m.left {
			values[i] = traceValue(m.consumer)
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.result.memberHours += float64(len(g.live())) / 3600
	g.result.mostMembers = max(g.result.mostMembers, len(g.live()))
	for i, m := range g.members {
		if g.trace && !m.left {
			g.traceMember(t, m, values[i])
		}
	}
}

func (g *group) traceMember(t float64, m *member, value any) {
	var (
		work       float64
		lag, owned int
	)
	for _, l := range g.logs {
		if l.owner == m {
			work += g.load.work(t, l.number)
			lag += l.lag
			owned++
		}
	}
	role := "member"
	if m == g.leader {
		role = "leader"
	}
	g.tracef("%s %d load %.2f lag %4d owns %2d %+v",
		role, m.number, work*g.load.slowness(t, m.number), lag, owned, value)
}

// tracef adds a line to the timeline. The caller holds the lock.
func (g *group) tracef(format string, args ...any) {
	if g.trace {
		fmt.Fprintf(&g.timeline, "%6.1f %s\n", g.now(), fmt.Sprintf(format, args...))
	}
}

// finish ends the measurement. An unfinished record's age counts as its
// latency.
func (g *group) finish() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.measuring = false
	end := g.now()
	var all, last []float64
	for _, l := range g.logs {
		for _, r := range l.records {
			if r.produced > end {
				continue
			}
			if !r.handled {
				r.finished = end
			}
			latency := r.finished - r.produced
			all = append(all, latency)
			if r.finished > end-window {
				last = append(last, latency)
			}
		}
	}
	g.result.p99 = quantile(all, 0.99)
	g.result.p99Last = quantile(last, 0.99)
	g.result.timeline = g.timeline.String()
}

// quantile returns 0 for an empty list.
func quantile(list []float64, q float64) float64 {
	if len(list) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(list))[int(q*float64(len(list)-1))]
}

func median(results []result, of func(result) float64) float64 {
	values := make([]float64, len(results))
	for i, r := range results {
		values[i] = of(r)
	}
	return quantile(values, 0.5)
}

// reportedNeed returns c's estimate of how many members the group needs, or 0.
func reportedNeed(c *consumer.Consumer) float64 {
	if load := c.Stats().Load; load != nil {
		return load.MembersNeeded
	}
	return 0
}

// traceValue formats c's load statistics for the timeline. It returns nil if c
// has none.
func traceValue(c *consumer.Consumer) any {
	if l := c.Stats().Load; l != nil {
		return fmt.Sprintf("measured %.2f, slots %d, slowdown %.2f, needed %.1f",
			l.Utilisation, l.Slots, l.Slowdown, l.MembersNeeded)
	}
	return nil
}
