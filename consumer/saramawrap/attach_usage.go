package saramawrap

import (
	"context"
	"time"
)

// usage says how far the library has used an attachment. A library may replace
// the strategies, or ignore the wrapped handler. Nothing reports that, so it
// shows only as a step that does not come in time.
type usage struct {
	joined  milestone // a member has offered the assignors
	wrapped milestone // Wrap was called
	setUp   milestone // a session has reached a wrapped handler
}

func newUsage() usage {
	return usage{joined: newMilestone(), wrapped: newMilestone(), setUp: newMilestone()}
}

// A milestone is an event that has happened once its context has ended.
type milestone struct {
	context.Context
	reach context.CancelFunc
}

func newMilestone() (m milestone) {
	m.Context, m.reach = context.WithCancel(context.Background())
	return m
}

func (m milestone) isReached() bool { return m.Err() != nil }

// reportUnused logs an error if the assignors or the callbacks stay unused. It
// runs on its own goroutine, and returns once it knows, or at Close.
func (a *Attachment) reportUnused() {
	settings := &a.brokers.client.Config().Consumer.Group
	u := &a.usage

	if len(a.options.Assignors) > 0 && a.misses(u.joined, settings.Session.Timeout, u.setUp) {
		a.log.Error("no member has offered the assignors", "fix", "give the library the attached config, "+
			"and keep it from setting Consumer.Group.Rebalance.Strategy or GroupStrategies after Attach")
	}
	if a.options.Callbacks == nil {
		return
	}

	// Wrap is due by the first join. Setup is due once that join has ended,
	// which may take as long as any rebalance.
	if a.misses(u.wrapped, settings.Session.Timeout, u.joined) ||
		a.misses(u.setUp, settings.Session.Timeout+settings.Rebalance.Timeout, u.setUp) {
		a.log.Error("the callbacks have reached no handler", "fix",
			"have the library use the result of Attachment.Wrap, or remove Callbacks")
	}
}

// misses waits for a milestone, and reports whether it is not reached within
// the limit, or by the time that a later one is.
func (a *Attachment) misses(m milestone, limit time.Duration, later milestone) bool {
	select {
	case <-m.Done():
	case <-later.Done():
	case <-time.After(limit):
	case <-a.open.Done():
		// An early Close is no fault, unless the step was skipped before it.
		return later.isReached() && !m.isReached()
	}
	return !m.isReached()
}
