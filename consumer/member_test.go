package consumer_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
)

// startCluster starts an embedded cluster with topics.
func startCluster(t *testing.T, topics ...embedded.Topic) *embedded.Cluster {
	t.Helper()
	return embeddedtest.Start(t, embedded.Options{}, topics...)
}

// A member is a consumer under test. It keeps a list of its callbacks, handled
// records and events.
type member struct {
	*consumer.Consumer
	*membertest.Member
}

var config, text = membertest.Config, membertest.Names

// newMember makes a member that records each callback and also runs
// cfg.Callbacks.
func newMember(t *testing.T, name string, cfg consumer.Config) *member {
	t.Helper()
	if brokerAssigns(t) {
		if cfg.Assignors != nil {
			t.Fatal("a test of a client-side assignor cannot run under the consumer protocol")
		}
		cfg.GroupProtocol = consumer.GroupProtocolConsumer
	}
	m := membertest.New(t, name)
	return &member{m.NewConsumer(cfg), m}
}

// start runs a member until the test ends, and records the messages that h
// accepts. A nil handler accepts all.
func start(t *testing.T, name string, cfg consumer.Config, h consumer.Handler) *member {
	t.Helper()
	m := newMember(t, name, cfg)
	m.run(h)
	return m
}

func (m *member) run(h consumer.Handler) {
	m.Start(func(ctx context.Context) error { return m.Run(ctx, m.Recording(h)) })
}

// polls checks condition repeatedly until it is true. Use it for changes that
// cause no event.
func (m *member) polls(what string, condition func() bool) {
	m.T.Helper()
	for deadline := time.Now().Add(embeddedtest.Patience); !condition(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			m.T.Fatalf("%s: waiting for %s in vain; callbacks %q, ready: %v", m.Name, what, m.Noted(), m.Ready())
		}
	}
}

// close closes the member and returns what Run returned.
func (m *member) close() error {
	m.T.Helper()
	closed := m.Close()
	err := m.Result()
	if fmt.Sprint(closed) != fmt.Sprint(err) {
		m.T.Errorf("%s: Close returned %v and Run %v", m.Name, closed, err)
	}
	return err
}

// closes closes the member, and fails the test on an error.
func (m *member) closes() {
	m.T.Helper()
	if err := m.close(); err != nil {
		m.T.Errorf("%s: Run returned %v", m.Name, err)
	}
}

// onceEach waits until the members have handled n records in total, and checks
// that none was repeated.
func onceEach(t *testing.T, n int, members ...*member) {
	t.Helper()
	var all []string
	embeddedtest.Eventually(t, fmt.Sprintf("%d records", n), func() bool {
		all = nil
		for _, m := range members {
			all = append(all, m.Handled()...)
		}
		return len(all) >= n
	})
	slices.Sort(all)
	if unique := slices.Compact(slices.Clone(all)); len(all) != n || len(unique) != n {
		t.Errorf("%d records were handled, %d of them different; want %d", len(all), len(unique), n)
	}
}
