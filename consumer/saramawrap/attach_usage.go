package saramawrap

import (
	"context"
	"time"
)

// usage says how far the library has used an attachment. Sarama tells nobody
// about strategies that it does not offer, so only time shows their absence.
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

// reportUnused logs an error if the assignors or the callbacks stay unused.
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

	// A first join may take as long as any rebalance.
	if a.misses(u.wrapped, settings.Session.Timeout, u.joined) ||
		a.misses(u.setUp, settings.Session.Timeout+settings.Rebalance.Timeout, u.setUp) {
		a.log.Error("the callbacks have reached no handler", "fix",
			"have the library use the result of Attachment.Wrap, or remove Callbacks")
	}
}

// misses reports whether a milestone is not reached within the limit, or by the
// time that a later one is.
func (a *Attachment) misses(m milestone, limit time.Duration, later milestone) bool {
	select {
	case <-m.Done():
	case <-later.Done():
	case <-time.After(limit):
	case <-a.open.Done():
		return later.isReached() && !m.isReached()
	}
	return !m.isReached()
}
