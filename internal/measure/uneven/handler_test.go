//go:build e2e

package uneven

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/assignkit/assignkit/consumer"
)

// A limit is a first-in, first-out semaphore. It holds the time at which each
// of its slots becomes free.
type limit []float64

// reserve books the next free slot, and returns when the work ends. If the slot
// became free after notBefore, the work starts at that moment.
func (l limit) reserve(notBefore, seconds float64) float64 {
	i := slices.Index(l, slices.Min(l))
	l[i] = max(l[i], notBefore) + seconds
	return l[i]
}

// handler returns m's handler, which sleeps for the records' simulated
// processing time.
func (g *group) handler(m *member) handler {
	return func(ctx context.Context, partition int32, offsets ...int64) error {
		switch m.fault {
		case failsRecords:
			return errors.New("the image cannot decode the record")
		case hangs:
			<-ctx.Done()
			return ctx.Err()
		}
		due := g.dueAt(partition, offsets[len(offsets)-1])
		if time.Until(due) > time.Millisecond {
			return consumer.NotBefore(due)
		}
		timer := time.NewTimer(g.schedule(m, partition, offsets))
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-g.draining:
		case <-ctx.Done():
			return ctx.Err()
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		for _, offset := range offsets {
			if r := &g.logs[partition].records[offset]; r.handled {
				g.result.repeated++
			} else {
				r.handled, r.finished = true, g.now()
				g.logs[partition].lag--
			}
		}
		return nil
	}
}

func (g *group) dueAt(partition int32, offset int64) time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	l := &g.logs[partition]
	if g.load.delay(l.number) == 0 {
		return g.began
	}
	return g.began.Add(duration(l.records[offset].produced))
}

// schedule returns the records' processing time, including any wait imposed by
// the concurrency limit.
func (g *group) schedule(m *member, partition int32, offsets []int64) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.now()
	cost := 0.0
	for _, offset := range offsets {
		cost += g.logs[partition].records[offset].cost
	}
	cost *= g.load.slowness(now, m.number)
	if now < g.logs[partition].warmAt {
		cost *= g.load.cold
	}
	m.cpu += cost
	stall := g.load.stall(now, m.number)
	stretched := cost * float64(g.mode.parallel)
	switch {
	case g.load.downstream != nil:
		return duration(g.downstream.reserve(now+stall, cost*g.load.downstream(now)) - now)
	case g.mode.workers:
		return duration(stall + stretched)
	default:
		return duration(m.limit.reserve(now+stall, stretched) - now)
	}
}

func duration(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }
