package consumer

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// watched is what the watch has seen of a partition.
type watched struct {
	reading reading
	call    handlerCall

	unknownSince time.Time // from when its bounds have been unknown
}

// watch looks at what is read and handled from time to time, until ctx ends.
func (r *readerRun) watch(ctx context.Context) {
	interval := max(min(r.base.StuckAfter/4, r.base.StalledAfter/4, time.Second), time.Millisecond)
	seen := map[*readerPart]*watched{}
	last := time.Now()
	for pause(ctx, interval) {
		now := time.Now()
		slept := max(0, now.Sub(last)-2*interval) // the whole process did not run
		last = now
		var errs []error
		for _, p := range r.list() {
			if seen[p] == nil {
				seen[p] = &watched{}
			}
			r.lookAtHandler(p, &seen[p].call, now, slept)
			r.lookAtReading(p, &seen[p].reading, now, slept)
			if p.now().isReady() || seen[p].unknownSince.IsZero() {
				seen[p].unknownSince = now
			} else if now.Sub(seen[p].unknownSince) > r.base.StalledAfter {
				errs = append(errs, fmt.Errorf("consumer: the brokers have not said where the start of %s is",
					name(p.at)))
			}
			if seen[p].call.told {
				errs = append(errs, fmt.Errorf("consumer: the handler of %s does not return", name(p.at)))
			}
			if !seen[p].reading.restarted.IsZero() {
				errs = append(errs, fmt.Errorf("consumer: %s is not read: its broker does not answer", name(p.at)))
			}
		}
		if errs == nil {
			r.obstacles.clear(r)
		} else {
			r.obstacles.set(r, 0, errors.Join(errs...))
		}
	}
}

// lookAtHandler finds a handler that does not return.
func (r *readerRun) lookAtHandler(p *readerPart, c *handlerCall, now time.Time, slept time.Duration) {
	if !c.since.IsZero() {
		c.since = c.since.Add(slept)
	}
	offset := p.progress.InFlight()
	switch returned, stuck := c.look(now, offset, p.progress.Retries(), r.base.StuckAfter); {
	case returned:
		r.observe(HandlerReturned{Partition: p.at})
	case stuck:
		r.observe(HandlerStuck{Err: &StuckError{Partition: p.at, Offset: offset, For: now.Sub(c.since)}})
	}
}

// lookAtReading begins anew what was not read for too long without any error.
func (r *readerRun) lookAtReading(p *readerPart, seen *reading, now time.Time, slept time.Duration) {
	reader := p.reader.Load()
	if reader == nil || p.done.Load() {
		*seen = reading{}
		return
	}
	seen.since = seen.since.Add(slept)
	if silence, stalled := seen.look(now, reader, r.base.StalledAfter); stalled {
		p.restart()
		r.observe(FetchRestarted{Partition: p.at, For: silence, Next: reader.State().Next})
	}
	p.looked()
}
