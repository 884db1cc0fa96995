// Package membertest runs a member for a test, records what it does, and waits
// for it. It serves any API: a Consumer, a Reader, a transact session or a
// Sarama consumer group.
package membertest

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/wait"
)

// Config returns a silent configuration with short intervals.
func Config(brokers []string, group string, topics ...string) consumer.Config {
	return consumer.Config{
		Brokers: brokers, Group: group, Topics: topics, Sarama: embeddedtest.ConfigFor(brokers),
		HeartbeatInterval: 50 * time.Millisecond, CommitInterval: 50 * time.Millisecond,
		TopicInterval: 100 * time.Millisecond, Logger: slog.New(slog.DiscardHandler),
	}
}

// A Member is one member under test. It is safe for concurrent use, but only
// the test's goroutine may wait.
type Member struct {
	T      *testing.T
	Name   string
	Cancel context.CancelFunc // ends the context of the member's function
	Done   chan struct{}      // closed when that function has returned

	ctx context.Context
	err error

	// Mu guards the fields below. [Member.Wait] holds it for its condition.
	Mu      sync.Mutex
	Records []string       // topic-partition@offset, in the order of handling
	Log     []string       // callbacks and other notes
	Marks   map[string]int // for each entry of Log, the number of records handled before it
	Held    map[string]int // assignments minus revocations and losses, by partition
	Events  []consumer.Event
	changed sync.Cond
}

// New returns a member that does not run yet.
func New(t *testing.T, name string) *Member {
	m := &Member{T: t, Name: name, Done: make(chan struct{}), Marks: map[string]int{}, Held: map[string]int{}}
	m.changed.L = &m.Mu
	m.ctx, m.Cancel = context.WithCancel(context.Background())
	return m
}

// NewConsumer returns a consumer that the member records.
func (m *Member) NewConsumer(cfg consumer.Config) *consumer.Consumer {
	m.T.Helper()
	c, err := consumer.New(m.Watch(cfg))
	if err != nil {
		m.T.Fatal(err)
	}
	return c
}

// Go calls the member's function in the background. The test must end it.
func (m *Member) Go(run func(context.Context) error) {
	go func() {
		defer close(m.Done)
		m.err = run(m.ctx)
	}()
}

// Start is like Go, but cancels the function and waits for it when the test
// ends.
func (m *Member) Start(run func(context.Context) error) {
	m.Go(run)
	m.T.Cleanup(func() {
		m.Cancel()
		<-m.Done
	})
}

// Ended reports whether the member's function has returned.
func (m *Member) Ended() bool { return wait.Closed(m.Done) }

// Result waits for the member's function, and returns its error.
func (m *Member) Result() error {
	m.T.Helper()
	select {
	case <-m.Done:
		return m.err
	case <-time.After(2 * embeddedtest.Patience):
		m.T.Fatalf("%s: Run does not return; callbacks %q", m.Name, m.Noted())
		return nil
	}
}

// Finish calls stop, and fails the test unless the member's function then
// returns nil.
func (m *Member) Finish(stop func()) {
	m.T.Helper()
	stop()
	if err := m.Result(); err != nil {
		m.T.Errorf("%s: Run returned %v", m.Name, err)
	}
}
