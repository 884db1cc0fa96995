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
func (a *App) StartHandler(h consumer.Handler) {
	a.Start(func(ctx context.Context) error { return a.Run(ctx, a.Recording(h)) })
}

// Polls checks condition repeatedly until it is true. Use it for changes that
// cause no event.
func (a *App) Polls(what string, condition func() bool) {
	a.T.Helper()
	if !poll.Within(embeddedtest.Patience, 5*time.Millisecond, condition) {
		a.T.Fatalf("%s: timed out, want %s; callbacks %q, ready: %v", a.Name, what, a.Noted(), a.Ready())
	}
}

// CloseResult closes the member and returns what Run returned.
func (a *App) CloseResult() error {
	a.T.Helper()
	closed := a.Close()
	err := a.Result()
	if fmt.Sprint(closed) != fmt.Sprint(err) {
		a.T.Errorf("%s: Close() = %v and Run() = %v, want the same", a.Name, closed, err)
	}
	return err
}

// Closes closes the member, and fails the test on an error.
func (a *App) Closes() {
	a.T.Helper()
	if err := a.CloseResult(); err != nil {
		a.T.Errorf("%s: Run() = %v, want nil", a.Name, err)
	}
}

// PollOnce waits for records, and notes them as handled.
func (a *App) PollOnce(most int) []*consumer.Batch {
	a.T.Helper()
	ctx, cancel := context.WithTimeout(a.T.Context(), embeddedtest.Patience)
	defer cancel()

	batches, err := a.Poll(ctx, most)
	if err != nil {
		a.T.Fatalf("%s: Poll() = %v, want records; callbacks %q", a.Name, err, a.Noted())
	}

	a.NoteBatches(batches)
	return batches
}

// NoteBatches notes the records of batches as handled.
func (a *App) NoteBatches(batches []*consumer.Batch) {
	for _, b := range batches {
		for i := range b.Messages {
			a.NoteRecord(b.Topic, b.Partition, b.Messages[i].Offset)
		}
	}
}

// PollLoop polls in the background until the consumer stops.
func (a *App) PollLoop(most int) {
	a.Go(func(ctx context.Context) error {
		for {
			batches, err := a.Poll(ctx, most)
			if err != nil {
				return err
			}
			a.NoteBatches(batches)
		}
	})
	a.T.Cleanup(func() { _ = a.Close() })
}

// ClosePolled closes a polling member without held records.
func (a *App) ClosePolled() {
	a.T.Helper()
	if err := a.Close(); err != nil {
		a.T.Errorf("%s: Close() = %v, want nil", a.Name, err)
	}
}

// BecomesReady waits until Ready returns nil.
func (a *App) BecomesReady() {
	a.T.Helper()
	a.Polls("to be ready", func() bool { return a.Ready() == nil })
}

// Asked counts the rebalances that the member has triggered because of signals.
func (a *App) Asked() int {
	n := 0
	for _, e := range membertest.EventsOf[consumer.RebalanceBegan](a.Member) {
		if e.Cause == "signals" {
			n++
		}
	}
	return n
}

// RebalancesEnded returns the member's RebalanceEnded events. The caller must
// hold a.Mu.
func (a *App) RebalancesEnded() (list []consumer.RebalanceEnded) {
	for _, e := range a.Events {
		if r, ok := e.(consumer.RebalanceEnded); ok {
			list = append(list, r)
		}
	}
	return list
}
