//go:build e2e

package uneven

import (
	"fmt"
	"slices"
)

const (
	needsFrom = 15.0 // seconds until sampling of the required member count begins
	window    = 20.0 // length in seconds of a run's first and last periods
)

// A result is what one run measured. Times are in seconds.
type result struct {
	p99      float64
	p99Late  float64 // p99 latency of the records that were produced after the first 20 s
	p99Last  float64 // p99 latency of the records that were unfinished 20 s before the end
	moves    int
	lastMove float64 // time of the last partition move; 0 if nothing moved

	needs     []float64 // required member count that the group reported each second; 0 if there was no report
	trueNeeds []float64

	commits, reports int64 // partitions written to __consumer_offsets; 0 on a real broker

	memberHours float64
	mostMembers int
	replicas    []int // that the autoscaler asked for, each second

	repeated, lost int
	timeline       string // empty unless scenario.trace is set
}

// sample records how many members the group needs, and adds each member's state
// to the timeline.
func (g *group) sample(t float64) {
	need, values := 0.0, make([]any, len(g.members))
	for i, m := range g.members {
		if m.consumer == nil || m.left {
			continue
		}
		need = max(need, reportedNeed(m.consumer))
		if g.trace {
			values[i] = traceValue(m.consumer)
		}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.result.memberHours += float64(len(g.live())) / 3600
	g.result.mostMembers = max(g.result.mostMembers, len(g.live()))
	if t >= needsFrom {
		g.result.needs = append(g.result.needs, need)
		g.result.trueNeeds = append(g.result.trueNeeds, g.load.membersNeeded(t))
	}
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
	var all, late, last []float64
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
			if r.produced >= window {
				late = append(late, latency)
			}
			if r.finished > end-window {
				last = append(last, latency)
			}
		}
	}
	g.result.p99 = quantile(all, 0.99)
	g.result.p99Late = quantile(late, 0.99)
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
