package consumer

import (
	"errors"
	"fmt"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
)

// Ready returns nil if the reader is running and can make progress on all of its
// ranges, and otherwise all that keeps it from that. It is for readiness probes,
// and answers at once. Outside Run it is [ErrNotRunning], with what ended Run.
func (r *Reader) Ready() error {
	r.mu.Lock()
	run, running, ended := r.run, r.running, r.endErr
	r.mu.Unlock()
	if !running {
		return errors.Join(ErrNotRunning, ended)
	}
	run.mu.Lock()
	begun, failure := run.begun, run.failure
	run.mu.Unlock()
	switch {
	case run.reading.Err() != nil:
		return errors.Join(errors.New("consumer: the reader is shutting down"), failure)
	case !begun:
		return errors.New("consumer: the reader has not reached a broker yet")
	}
	errs := append(run.topics.check(), run.obstacles.check()...)
	for _, p := range run.list() {
		// A log whose end was compacted away has nothing left to read.
		if is := p.snapshot(); is.Err != nil && !is.Done && !errors.Is(is.Err, fetch.ErrNoRecords) {
			errs = append(errs, fmt.Errorf("consumer: %s cannot be read: %w", name(p.at), is.Err))
		}
	}
	return errors.Join(errs...)
}

// check returns an error for each of the reader's topics that it has not found.
func (t *readerTopics) check() (errs []error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range t.names {
		switch _, known := t.known[name]; {
		case known:
		case t.odd[name] != nil:
			errs = append(errs, fmt.Errorf("consumer: topic %s cannot be read: %w", name, t.odd[name]))
		default:
			errs = append(errs, missingTopic(name))
		}
	}
	return errs
}
