// Package apitest drives the consumer's public API for tests. It holds what the
// suites share.
package apitest

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/internal/testkit/poll"
)

// An App is a consumer under test. It keeps a list of its callbacks, handled
// records and events.
type App struct {
	*consumer.Consumer
	*membertest.Member
}

// New makes an App that records each callback and also runs cfg.Callbacks.
func New(t *testing.T, name string, cfg consumer.Config) *App {
	t.Helper()
	m := membertest.New(t, name)
	return &App{m.NewConsumer(cfg), m}
}

// StartHandler runs the consumer until the test ends, and records the messages
// that h accepts. A nil handler accepts all.
func (m *App) StartHandler(h consumer.Handler) {
	m.Start(func(ctx context.Context) error { return m.Run(ctx, m.Recording(h)) })
}

// Polls checks condition repeatedly until it is true. Use it for changes that
// cause no event.
func (m *App) Polls(what string, condition func() bool) {
	m.T.Helper()
	if !poll.Within(embeddedtest.Patience, 5*time.Millisecond, condition) {
		m.T.Fatalf("%s: waiting for %s in vain; callbacks %q, ready: %v", m.Name, what, m.Noted(), m.Ready())
	}
}

// CloseResult closes the member and returns what Run returned.
func (m *App) CloseResult() error {
	m.T.Helper()
	closed := m.Close()
	err := m.Result()
	if fmt.Sprint(closed) != fmt.Sprint(err) {
		m.T.Errorf("%s: Close returned %v and Run %v", m.Name, closed, err)
	}
	return err
}

// Closes closes the member, and fails the test on an error.
func (m *App) Closes() {
	m.T.Helper()
	if err := m.CloseResult(); err != nil {
		m.T.Errorf("%s: Run returned %v", m.Name, err)
	}
}

// PollOnce waits for records, and notes them as handled.
func (m *App) PollOnce(most int) []*consumer.Batch {
	m.T.Helper()
	ctx, cancel := context.WithTimeout(m.T.Context(), embeddedtest.Patience)
	defer cancel()

	batches, err := m.Poll(ctx, most)
	if err != nil {
		m.T.Fatalf("%s: polling: %v; callbacks %q", m.Name, err, m.Noted())
	}

	m.NoteBatches(batches)
	return batches
}

// NoteBatches notes the records of batches as handled.
func (m *App) NoteBatches(batches []*consumer.Batch) {
	for _, b := range batches {
		for i := range b.Messages {
			m.NoteRecord(b.Topic, b.Partition, b.Messages[i].Offset)
		}
	}
}

// PollLoop polls in the background until the consumer stops.
func (m *App) PollLoop(most int) {
	m.Go(func(ctx context.Context) error {
		for {
			batches, err := m.Poll(ctx, most)
			if err != nil {
				return err
			}
			m.NoteBatches(batches)
		}
	})
	m.T.Cleanup(func() { _ = m.Close() })
}

// ClosePolled closes a polling member without held records.
func (m *App) ClosePolled() {
	m.T.Helper()
	if err := m.Close(); err != nil {
		m.T.Errorf("%s: Close returned %v", m.Name, err)
	}
}

// BecomesReady waits until Ready returns nil.
func (m *App) BecomesReady() {
	m.T.Helper()
	m.Polls("to be ready", func() bool { return m.Ready() == nil })
}

// Asked counts the rebalances that the member has triggered because of signals.
func (m *App) Asked() int {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	n := 0
	for _, e := range m.Events {
		if b, ok := e.(consumer.RebalanceBegan); ok && b.Cause == "signals" {
			n++
		}
	}
	return n
}

// RebalancesEnded returns the member's RebalanceEnded events. The caller must
// hold m.Mu.
func (m *App) RebalancesEnded() (list []consumer.RebalanceEnded) {
	for _, e := range m.Events {
		if r, ok := e.(consumer.RebalanceEnded); ok {
			list = append(list, r)
		}
	}
	return list
}
