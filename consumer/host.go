package consumer

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// graceful is how long a handler has to return when its context was cancelled, before its partition is given up.
const graceful = time.Second

// Causes of a handler's context.
var (
	errLost      = errors.New("the partition is lost")
	errUndrained = errors.New("the partition is revoked, and the handler took too long")
	errCloseTime = errors.New("the consumer ends, and its time for that is over")
)

// A host runs the application's callbacks, one at a time, and the workers of the partitions that these are about. Its methods are called on
// the driver's goroutine and on the one of the running callback.
type host struct {
	driver *driver
	user   callbacks.Callbacks
	ending chan struct{}             // closed when the end begins
	hurry  chan struct{}             // closed when the end has used up half of its time
	late   atomic.Pointer[time.Time] // when committed offsets that are asked for should have come

	mu        sync.Mutex
	announced map[strategy.TopicPartition]bool // OnAssign was called with it
	starts    map[strategy.TopicPartition]begin
	paused    map[strategy.TopicPartition]bool
	sought    map[strategy.TopicPartition]callbacks.Start // before they have started
	turned    map[strategy.TopicPartition]bool            // that were sought, so that the next commit may go back
	eras      map[strategy.TopicPartition]uint64          // how often they were sought
	workers   map[strategy.TopicPartition]*worker         // that may work
	undrained map[strategy.TopicPartition]*worker         // that were given up while their handler was working
	deleted   map[strategy.TopicPartition]topicID         // lost with that topic, since the last assignment
}

func newHost(d *driver) *host {
	return &host{
		driver: d, user: callbacks.Timeout(entering{d.cfg.Callbacks}, 0), ending: make(chan struct{}), hurry: make(chan struct{}),
		announced: map[strategy.TopicPartition]bool{}, starts: map[strategy.TopicPartition]begin{},
		paused: map[strategy.TopicPartition]bool{}, sought: map[strategy.TopicPartition]callbacks.Start{}, turned: map[strategy.TopicPartition]bool{},
		eras:    map[strategy.TopicPartition]uint64{},
		workers: map[strategy.TopicPartition]*worker{}, undrained: map[strategy.TopicPartition]*worker{},
	}
}

// current returns what was announced.
func (h *host) current() []strategy.TopicPartitions {
	h.mu.Lock()
	defer h.mu.Unlock()
	return strategy.ByTopic(slices.SortedFunc(maps.Keys(h.announced), strategy.TopicPartition.Compare))
}

// gaveUp reports that a partition's handler was given up while the member still had the partition, so that its commits are refused.
func (h *host) gaveUp(p strategy.TopicPartition) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	given := h.undrained[p]
	return given != nil && (h.workers[p] == nil || h.workers[p] == given)
}

// givenUp returns the workers whose handlers were given up and have not returned.
func (h *host) givenUp() []*worker {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Collect(maps.Values(h.undrained))
}

// active returns all workers that may work, in the order of partitions.
func (h *host) active() []*worker {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.SortedFunc(maps.Values(h.workers), func(a, b *worker) int { return a.at.Compare(b.at) })
}

// of returns the workers of partitions.
func (h *host) of(parts []strategy.TopicPartition) []*worker {
	h.mu.Lock()
	defer h.mu.Unlock()
	var list []*worker
	for _, p := range parts {
		if w := h.workers[p]; w != nil {
			list = append(list, w)
		}
	}
	return list
}

// start begins to work on partitions.
func (h *host) start(parts []strategy.TopicPartition) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range parts {
		from := h.starts[p]
		delete(h.starts, p)
		if to, ok := h.sought[p]; ok {
			from = begin{Start: to, onReset: from.onReset}
			h.driver.positions.begin(p, none, none)
		}
		delete(h.sought, p)
		w := newWorker(h.driver, p, from.Start, from.resumed)
		w.onReset, w.topicID = from.onReset, h.driver.topics.id(p.Topic)
		if from.withheld != nil {
			w.withheld.Store(&from.withheld)
		}
		w.change(func() { w.paused = h.paused[p] })
		w.begins(h.eras[p])
		h.workers[p] = w
		h.driver.working.Add(1)
		go func(before *worker) {
			defer h.driver.working.Done()
			w.run(before)
		}(h.undrained[p])
	}
}

// call runs a callback of the member's and says how it ended. A loss has no deadline.
func (h *host) call(ctx context.Context, cb *membership.Callback, deadline time.Time) error {
	if cb.Kind == membership.Assign {
		return h.assign(ctx, cb, deadline)
	}
	workers := h.of(cb.Partitions)
	if cb.Kind == membership.Revoke {
		ctx, free := context.WithDeadline(ctx, deadline)
		defer free()
		h.revoke(ctx, cb)
	} else {
		gone, rest := parted(cb.Partitions, cb.Gone)
		h.lost(ctx, cb.Generation, rest, h.driver.lossReason(), nil)
		h.lost(ctx, cb.Generation, gone, callbacks.LossDeleted, nil)
	}
	for _, w := range workers {
		w.released.Store(true)
	}
	return nil
}

// parted sorts partitions by whether they are in a list.
func parted(parts, list []strategy.TopicPartition) (in, out []strategy.TopicPartition) {
	listed := make(map[strategy.TopicPartition]bool, len(list))
	for _, p := range list {
		listed[p] = true
	}
	for _, p := range parts {
		if listed[p] {
			in = append(in, p)
		} else {
			out = append(out, p)
		}
	}
	return in, out
}

// take removes partitions from those that the member has, and returns those of them that the application knows of.
func (h *host) take(parts []strategy.TopicPartition) (known []strategy.TopicPartition) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, p := range parts {
		if h.announced[p] {
			known = append(known, p)
		}
		delete(h.announced, p)
		delete(h.starts, p)
		delete(h.paused, p)
		delete(h.sought, p)
		delete(h.workers, p)
		h.driver.obstacles.clear(commitOf(p))
	}
	h.driver.ahead.drop(parts)
	return known
}

// event is what all callbacks are told, in the generation in which it came to that: by now the member may have another one, or none. What is added
// is announced by that.
func (h *host) event(generation int32, added []strategy.TopicPartition) callbacks.Event {
	h.mu.Lock()
	for _, p := range added {
		h.announced[p] = true
		delete(h.turned, p)
	}
	h.mu.Unlock()
	member, _ := h.driver.identity()
	return callbacks.Event{Group: h.driver.cfg.Group, Member: member, Generation: generation, Current: h.current()}
}

// timed calls a callback, and reports it: while it blocks, and when it has returned.
func (h *host) timed(kind string, parts []strategy.TopicPartitions, f func() error) error {
	began := time.Now()
	done := h.driver.callbackBegan(kind, parts, began)
	what := map[string]string{"assign": "OnAssign", "revoke": "OnRevoke", "lost": "OnLost"}[kind]
	err := h.driver.obstacles.call(what+" of "+somePartitions(parts), h.driver.callbackTime(), f)
	done()
	h.driver.callbackReturned(CallbackReturned{Callback: kind, Partitions: parts, Took: time.Since(began), Err: err})
	return err
}

// callbackTime is how long a callback may take before the member is not ready.
func (d *driver) callbackTime() time.Duration { return min(d.cfg.StuckAfter, d.cfg.RebalanceTimeout) }
