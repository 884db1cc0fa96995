package topics

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/wait"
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

// A Static watcher follows a fixed list of topics. It is safe for concurrent
// use.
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
	s := &Static{Cache: c, names: sortedSet(names), interval: interval, log: log, listener: l}
	c.client.expected = func() map[string]Topic {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.expectedLocked(s.names)
	}
	return s
}

// Start fetches the first metadata.
func (s *Static) Start(ctx context.Context) error {
	latest, err := s.client.fetch(ctx, s.names, nil)
	if err == nil && s.apply(latest) {
		s.RefreshSoon()
	}
	return err
}

// Run refreshes the metadata periodically until ctx ends.
func (s *Static) Run(ctx context.Context) {
	for delay, failures := s.interval, 0; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(delay):
		case <-s.soon:
			if !wait.Sleep(ctx, minInterval) { // wait, so that several requests share one refresh
				return
			}
		}

		delay = min(s.interval, RetryInterval)
		latest, err := s.client.fetch(ctx, s.names, nil)
		if err != nil {
			if ctx.Err() == nil {
				s.failures.Warn(s.log, "metadata refresh failed", "error", err)
			}
			failures++
			delay = min(s.interval, wait.Backoff(RetryInterval, RequestTimeout, failures))
			continue
		}

		failures = 0
		settled := !s.apply(latest)
		if settled {
			delay = s.interval
		}
		s.listener.Refreshed(settled)
	}
}

// Problems returns an error for each topic that was not found.
func (s *Static) Problems() (errs []error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range s.names {
		switch _, known := s.known[name]; {
		case known:
		case s.failed[name] != nil:
			errs = append(errs, unavailableError(name, s.failed[name]))
		default:
			errs = append(errs, missingError(name))
		}
	}
	return errs
}

// apply updates the cache, and reports whether to refresh again soon.
func (s *Static) apply(latest snapshot) (unsure bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes = latest.nodes

	for _, name := range s.names {
		topic, found := latest.found[name]
		_, known := s.known[name]
		switch {
		case slices.Contains(latest.denied, name):
			s.listener.Denied(name)
		case found:
			unsure = !s.applyFound(topic) || unsure
		case latest.failed[name] != nil:
			unsure = true
			if !known && s.failed[name] == nil {
				s.listener.Unavailable(name, latest.failed[name])
			}
		default:
			unsure = true
			if s.noteAbsentLocked(name, &latest, s.interval) && !s.missing[name] {
				delete(s.known, name)
				s.missing[name] = true
				s.listener.Missing(name, known)
			}
		}
	}

	s.failed = latest.failed
	return unsure
}

func (s *Static) applyFound(topic Topic) (settled bool) {
	was, change := s.known[topic.Name], Unchanged
	s.keepIDLocked(&topic)
	switch {
	case topic.replaces(&was):
		change = Recreated
	case topic.Partitions < was.Partitions:
		return false // the broker's metadata is stale
	case s.missing[topic.Name]:
		change = Found
	}

	delete(s.missing, topic.Name)
	delete(s.absent, topic.Name)
	s.known[topic.Name] = topic
	return s.listener.Exists(topic.Name, topic.Partitions, change)
}
