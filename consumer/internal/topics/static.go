package topics

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/wait"
)

// RetryInterval is how long a [Static] watcher waits before it requests a
// missing or incomplete topic again.
const RetryInterval = 500 * time.Millisecond

// A Listener reacts to the topic changes that a [Static] watcher detects. Its
// methods are called one at a time and must not block. All but Refreshed are
// called with the cache's lock held.
type Listener interface {
	// Exists is called for each existing topic in each response. It returns
	// whether the topic has all the partitions that the listener needs.
	Exists(topic string, partitions int32, change Change) (complete bool)
	// Missing is called once for a topic that was deleted or never existed.
	Missing(topic string, deleted bool)
	Denied(topic string)
	Unavailable(topic string, err error)
	// Refreshed is called after each metadata refresh except the first. Its
	// argument is false if any topic is missing, unavailable or lacks needed
	// partitions.
	Refreshed(settled bool)
}

// A Change describes how a topic differs from its cached metadata.
type Change uint8

// Values of [Change]. A topic that only grows is Unchanged.
const (
	Unchanged Change = iota
	Found            // the topic was missing before
	Recreated        // the topic has a new id
)

// A Static watcher follows a fixed list of topics. It is safe for concurrent use.
type Static struct {
	*Cache
	names    []string
	interval time.Duration
	log      *slog.Logger
	listener Listener

	failed map[string]error // errors of the last refresh; guarded by Cache.mu
}

// NewStatic returns a watcher for c. A cache must have only one watcher.
func NewStatic(c *Cache, names []string, interval time.Duration, log *slog.Logger, l Listener) *Static {
	w := &Static{Cache: c, names: sortedSet(names), interval: interval, log: log, listener: l}
	c.client.expected = func() map[string]Topic {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.expectedLocked(w.names)
	}
	return w
}

// Start fetches the first metadata.
func (w *Static) Start(ctx context.Context) error {
	s, err := w.client.fetch(ctx, w.names, nil)
	if err == nil && w.apply(s) {
		w.RefreshSoon()
	}
	return err
}

// Run refreshes the metadata periodically until ctx ends.
func (w *Static) Run(ctx context.Context) {
	for delay, failures := w.interval, 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(delay):
		case <-w.soon:
			if !wait.Sleep(ctx, minInterval) { // wait, so that several requests share one refresh
				return
			}
		}

		delay = min(w.interval, RetryInterval)
		s, err := w.client.fetch(ctx, w.names, nil)
		if err != nil {
			if ctx.Err() == nil {
				w.failures.Warn(w.log, "metadata refresh failed", "error", err)
			}
			failures++
			delay = min(w.interval, wait.Backoff(RetryInterval, RequestTimeout, failures))
			continue
		}

		failures = 0
		settled := !w.apply(s)
		if settled {
			delay = w.interval
		}
		w.listener.Refreshed(settled)
	}
}

// Problems returns an error for each topic that was not found.
func (w *Static) Problems() (errs []error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range w.names {
		switch _, known := w.known[name]; {
		case known:
		case w.failed[name] != nil:
			errs = append(errs, unavailableError(name, w.failed[name]))
		default:
			errs = append(errs, missingError(name))
		}
	}
	return errs
}

// apply updates the cache, and reports whether to refresh again soon.
func (w *Static) apply(s snapshot) (unsure bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes = s.nodes

	for _, name := range w.names {
		topic, found := s.found[name]
		_, known := w.known[name]
		switch {
		case slices.Contains(s.denied, name):
			w.listener.Denied(name)
		case found:
			unsure = !w.applyFound(topic) || unsure
		case s.failed[name] != nil:
			unsure = true
			if !known && w.failed[name] == nil {
				w.listener.Unavailable(name, s.failed[name])
			}
		default:
			unsure = true
			if w.noteAbsentLocked(name, &s, w.interval) && !w.missing[name] {
				delete(w.known, name)
				w.missing[name] = true
				w.listener.Missing(name, known)
			}
		}
	}

	w.failed = s.failed
	return unsure
}

func (w *Static) applyFound(topic Topic) (settled bool) {
	was, change := w.known[topic.Name], Unchanged
	w.keepIDLocked(&topic)
	switch {
	case topic.replaces(&was):
		change = Recreated
	case topic.Partitions < was.Partitions:
		return false // the broker's metadata is stale
	case w.missing[topic.Name]:
		change = Found
	}

	delete(w.missing, topic.Name)
	delete(w.absent, topic.Name)
	w.known[topic.Name] = topic
	return w.listener.Exists(topic.Name, topic.Partitions, change)
}
