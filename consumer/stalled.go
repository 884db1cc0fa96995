package consumer

import (
	"errors"
	"maps"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
)

// A reading is what the watch has seen of a worker's reader.
type reading struct {
	reader    *fetch.Partition
	since     time.Time // when it was seen to be well last
	restarted time.Time // when it was begun anew for not being well, zero if it is
}

// lookAtReading begins anew what was not read for too long without any error. An answer that brings nothing is enough to be well: where a
// broker has records and does not send them, the fetcher says so itself, and an open transaction looks the same from here.
func (h *health) lookAtReading(now time.Time, workers []*worker) {
	h.mu.Lock()
	defer h.mu.Unlock()
	seen := map[*worker]bool{}
	for _, w := range workers {
		reader := w.reader.Load()
		if reader == nil || w.stopping.Load() {
			continue // it waits for the one before to end, or ends
		}
		seen[w] = true
		r := h.readings[w]
		if r == nil {
			r = &reading{}
			h.readings[w] = r
		}
		if silence, stalled := r.look(now, reader, h.driver.cfg.StalledAfter); stalled {
			w.restart()
			h.driver.observe(FetchRestarted{Partition: w.at, For: silence, Next: reader.State().Next})
		}
	}
	maps.DeleteFunc(h.readings, func(w *worker, _ *reading) bool { return !seen[w] })
}

// look says whether nothing was heard of a partition for too long, and for how long.
func (r *reading) look(now time.Time, reader *fetch.Partition, patience time.Duration) (silence time.Duration, stalled bool) {
	if r.reader != reader {
		r.reader, r.since = reader, now
	}
	s := reader.State()
	switch {
	case errors.Is(s.Err, fetch.ErrClosed): // and will be begun anew when the handler returns
		r.since = now
		return 0, false
	case s.Full, s.Throttled, s.Err != nil: // it waits for the handler, for a quota, or for what is told by ReadTrouble
		r.since, r.restarted = now, time.Time{}
		return 0, false
	case s.Answered.After(r.since):
		r.since, r.restarted = s.Answered, time.Time{}
	}
	if silence = now.Sub(r.since); silence < patience {
		return silence, false
	}
	r.restarted = now
	return silence, true
}

// unread returns the workers whose reading was begun anew and has not come to anything yet.
func (h *health) unread() (list []*worker) {
	for w, r := range h.readings {
		if !r.restarted.IsZero() {
			list = append(list, w)
		}
	}
	return list
}
