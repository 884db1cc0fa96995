package consumer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// health watches that the member does its work. It is safe for concurrent use.
type health struct {
	driver *driver

	mu       sync.Mutex
	state    membership.State
	joined   bool // once
	away     bool // the coordinator was lost, and has not responded since
	readings map[*worker]*reading
	calls    map[*worker]*handlerCall
}

func newHealth(d *driver) *health {
	return &health{driver: d, readings: map[*worker]*reading{}, calls: map[*worker]*handlerCall{}}
}

// watch looks at the handlers and at what is read until ctx ends.
func (h *health) watch(ctx context.Context) {
	interval := max(min(h.driver.cfg.StuckAfter/4, h.driver.cfg.StalledAfter/4, time.Second), time.Millisecond)
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	last := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			now := time.Now()
			if pause := now.Sub(last) - 2*interval; pause > 0 {
				h.slept(pause)
			}
			last = now
			workers := h.driver.host.active()
			h.look(now, workers)
			h.lookAtReading(now, workers)
		}
	}
}

// slept takes a time into account in which the whole process did not run, so that nobody could get on.
func (h *health) slept(pause time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range h.calls {
		c.since = c.since.Add(pause)
	}
	for _, r := range h.readings {
		r.since = r.since.Add(pause)
	}
}

// look finds handlers that do not return.
func (h *health) look(now time.Time, workers []*worker) {
	h.mu.Lock()
	defer h.mu.Unlock()
	seen := map[*worker]bool{}
	for _, w := range workers {
		seen[w] = true
		offset, attempts := w.busy()
		if h.calls[w] == nil {
			h.calls[w] = &handlerCall{}
		}
		returned, long := h.calls[w].look(now, offset, attempts, h.driver.cfg.StuckAfter)
		if returned {
			h.driver.observe(HandlerReturned{Partition: w.at})
		}
		if !long {
			continue
		}
		stuck := w.stuck(offset, now.Sub(h.calls[w].since))
		h.driver.observe(HandlerStuck{Err: stuck})
		if h.driver.cfg.LeaveWhenStuck {
			go h.driver.fail(stuck) // which waits for the driver
		}
	}
	maps.DeleteFunc(h.calls, func(w *worker, _ *handlerCall) bool { return !seen[w] })
}

// busy says which offset is in work, none if nothing is, and what differs when that is worked on anew. What waits for a Poll counts as in work.
func (w *worker) busy() (offset int64, attempt uint64) {
	offset, attempt = w.progress.InFlight(), w.progress.Retries()
	p := w.driver.poll
	if p == nil {
		return offset, attempt
	}
	waits, poll := p.waits(w)
	switch {
	case !waits:
		return none, poll
	case offset == none:
		return max(0, w.stats().Position), poll
	}
	return offset, poll
}

// stuck says where a worker is.
func (w *worker) stuck(offset int64, since time.Duration) *StuckError {
	return &StuckError{Partition: w.at, Offset: offset, For: since, polled: w.driver.poll != nil}
}

var errEndlessRebalance = errors.New("consumer: the rebalance has not ended")

// entered notes the member's state.
func (h *health) entered(s membership.State, away bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s == membership.Stable {
		h.driver.obstacles.clear(h)
	} else if h.state == membership.Stable {
		grace := 2 * h.driver.cfg.RebalanceTimeout
		h.driver.obstacles.set(h, grace, fmt.Errorf("%w within %v", errEndlessRebalance, grace))
	}
	h.state, h.away = s, away
	h.joined = h.joined || s == membership.Stable
}

// check returns what is wrong.
func (h *health) check() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	var errs []error
	switch _, generation := h.driver.identity(); {
	case h.state == membership.Leaving || h.state == membership.Ended:
		errs = append(errs, errors.New("consumer: is about to end"))
	case !h.joined:
		errs = append(errs, errors.New("consumer: has not joined the group yet"))
	case h.away || h.state == membership.Rediscovering || h.state == membership.Discovering:
		errs = append(errs, errors.New("consumer: the group's coordinator cannot be reached"))
	case generation == strategy.NoGeneration:
		errs = append(errs, errors.New("consumer: has been put out of the group, and has not joined it again yet"))
	}
	if late := h.driver.host.late.Load(); late != nil && time.Now().After(*late) {
		errs = append(errs, errors.New("consumer: the group's committed offsets cannot be had"))
	}
	errs = slices.Concat(errs, h.driver.topics.check(),
		slices.DeleteFunc(h.driver.obstacles.check(), func(err error) bool {
			// Commits wait for a rebalance, and a rebalance for its coordinator.
			return errors.Is(err, errCommitPending) && h.state != membership.Stable ||
				errors.Is(err, errEndlessRebalance) && h.away
		}))
	var stuck []*worker
	for w, c := range h.calls {
		if c.told {
			stuck = append(stuck, w)
		}
	}
	stuck = append(stuck, h.driver.host.givenUp()...)
	for _, w := range slices.Compact(sorted(stuck)) {
		if h.driver.poll != nil {
			errs = append(errs, fmt.Errorf("consumer: records of %s wait for the next Poll", name(w.at)))
			continue
		}
		errs = append(errs, fmt.Errorf("consumer: the handler of %s does not return", name(w.at)))
	}
	for _, w := range sorted(h.unread()) {
		errs = append(errs, fmt.Errorf("consumer: %s is not read: its broker does not answer", name(w.at)))
	}
	for _, w := range h.driver.host.active() {
		if err := w.trouble(); err != nil {
			errs = append(errs, fmt.Errorf("consumer: %s cannot be read: %w", name(w.at), err))
		}
	}
	return errors.Join(errs...)
}

// trouble returns why the worker's partition cannot be read for now, or ever.
func (w *worker) trouble() error {
	r := w.reader.Load()
	if r == nil {
		return w.refusal()
	}
	if err := r.State().Err; !errors.Is(err, fetch.ErrClosed) {
		return err
	}
	return nil
}

// sorted puts workers in the order of their partitions.
func sorted(workers []*worker) []*worker {
	slices.SortFunc(workers, func(a, b *worker) int { return a.at.Compare(b.at) })
	return workers
}

// reading takes what the fetcher reports.
func (d *driver) reading(r fetch.Report) {
	var ended *fetch.PartitionError
	trouble, troubled := r.(fetch.Trouble)
	if final := troubled && errors.As(trouble.Err, &ended); d.gate.Cause() != nil && !final {
		return // Run ends, and has broken the connections itself
	}
	if troubled && errors.Is(trouble.Err, fetch.ErrMissing) {
		d.topics.lookup.rotate() // the broker that it asks may not know yet
		d.topics.hurry()
	}
	switch e, logged := readEvent(r); {
	case e == nil:
	case logged:
		d.observeQuietly(e)
	default:
		d.observe(e)
	}
}

// readEvent is how observers are told what the fetcher reports, and whether that has logged it.
func readEvent(r fetch.Report) (e Event, logged bool) {
	switch r := r.(type) {
	case fetch.OutOfRangeReport:
		return OffsetOutOfRange{Partition: r.Partition, Wanted: r.Wanted, Start: r.Start, End: r.End, Next: r.Next}, false
	case fetch.Truncated:
		return LogTruncated(r), false
	case fetch.Throttled:
		return Throttled(r), false
	case fetch.Trouble:
		if errors.Is(r.Err, fetch.ErrUnauthorized) {
			r.Err = ErrTopicUnauthorized
		}
		return ReadTrouble{Partition: r.Partition, Err: r.Err}, false
	case fetch.LeaderMoved:
		return LeaderMoved{Partition: r.Partition, From: r.From, To: r.To, Epoch: r.Epoch}, false
	case fetch.BrokerTrouble:
		return BrokerTrouble{Broker: r.Broker, Addr: r.Addr, Err: r.Err}, true
	}
	return nil, true
}
