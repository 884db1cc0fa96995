//go:build kafka && compat

package compat

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/deliveries"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/internal/testkit/poll"
	"github.com/assignkit/assignkit/strategy"
)

var releases = flag.String("releases", "2.4.0,2.5.0,3.9.2,4.4.0", "Kafka releases to fetch with Maven and try, separated by commas")

var checks = []struct {
	name string
	run  func(*probe)
}{
	{"cooperative", cooperative},
	{"stopping", shortSession},
	{"eager", eager},
	{"resume", resume},
	{"static", static},
	{"pattern", pattern},
	{"compression", compression},
	{"reader", reader},
	{"load", measureLoad},
	{"transactions", transactions},
	{"readme", readme},
	{"manual", manualCommits},
	{"unwrapped", unwrapped},
	{"group", groupCommands},
	{"coordinator", coordinatorCommand},
	{"history", historyCommand},
}

func TestCompatibility(t *testing.T) {
	for release := range strings.SplitSeq(*releases, ",") {
		t.Run(release, func(t *testing.T) {
			version, err := sarama.ParseKafkaVersion(release)
			if err != nil {
				t.Fatal(err)
			}
			cluster := kafkatest.Start(t, kafkatest.Config{Release: release, Properties: map[string]string{"broker.session.timeout.ms": "60000"}})
			client := cluster.Client()
			for _, check := range checks {
				t.Run(check.name, func(t *testing.T) {
					client.Create(t, check.name, partitions)
					p := &probe{T: t, name: check.name, version: version, brokers: cluster.Addrs(), client: client}
					t.Cleanup(p.checkOwners) // runs last, when all members have stopped
					check.run(p)
				})
			}
		})
	}
}

const (
	partitions = 4
	patience   = 40 * time.Second // below the session timeout, so an expiry is not mistaken for a clean leave
)

// A probe is one compatibility check against one Kafka release.
type probe struct {
	*testing.T
	name    string // names both the topic and the group
	version sarama.KafkaVersion
	brokers []string
	client  *kafkatest.Client
	written []string
	joined  int // members so far

	mu        sync.Mutex
	handled   deliveries.History // records are named by their values, which outlast a copy to another topic
	callbacks deliveries.History
}

func (t *probe) must(err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (t *probe) equal(what string, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// await polls a condition until it is true. It holds t.mu during each poll.
func (t *probe) await(what string, done func() bool) {
	t.Helper()
	holds := func() bool {
		t.mu.Lock()
		defer t.mu.Unlock()
		return done()
	}
	if !poll.Within(patience, 50*time.Millisecond, holds) {
		t.Fatalf("waited %v for %s", patience, what)
	}
}

// value returns a new record value, which the probe expects to be handled.
func (t *probe) value() string {
	v := fmt.Sprint("record-", len(t.written))
	t.written = append(t.written, v)
	return v
}

// write adds two records to each partition.
func (t *probe) write() {
	for p := range int32(partitions) {
		t.client.Produce(t, t.name, p, t.value(), t.value())
	}
}

func (t *probe) handle(_ context.Context, m *consumer.Message) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.handled.Add(deliveries.Handled, "", string(m.Value))
	return nil
}

// handledOnce waits for all written records, and fails on repeated or
// unexpected ones.
func (t *probe) handledOnce() {
	t.Helper()
	t.await("all records", func() bool { return len(t.handled) >= len(t.written) })

	t.mu.Lock()
	defer t.mu.Unlock()
	history := slices.Clone(t.handled)
	history.Add(deliveries.Produced, "", t.written...)
	if err := errors.Join(history.CheckLosses(), history.CheckRepeats()); err != nil {
		t.Error(err)
	}
	t.equal("records handled", len(t.handled), len(t.written))
}

func (t *probe) checkOwners() {
	if err := t.callbacks.CheckOwners(); err != nil {
		t.Error(err)
	}
}

// config returns the default configuration with a test logger.
func (t *probe) config() consumer.Config {
	logger := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	return consumer.Config{Brokers: t.brokers, Group: t.name, Topics: []string{t.name}, Logger: logger}
}

type member struct {
	*consumer.Consumer
	owned, revoked, generation atomic.Int32
	causes                     sync.Map // the causes of its rebalances
}

// join starts a member. The test fails if the member loses a partition, or is
// assigned a partition that still has an owner.
func (t *probe) join(cfg consumer.Config) *member {
	m := &member{}
	t.joined++
	name := fmt.Sprint("member ", t.joined)
	cfg.Callbacks = callbacks.Funcs{
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			m.owned.Add(t.note(deliveries.Assigned, name, a.Added))
			return nil
		},
		OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
			n := t.note(deliveries.Revoked, name, r.Removed)
			m.revoked.Add(n)
			m.owned.Add(-n)
			return nil
		},
		OnLost: func(_ context.Context, l *callbacks.Loss) error {
			t.Errorf("%v lost: %s, %v", l.Removed, l.Reason, l.Err)
			return nil
		},
	}
	cfg.Observer = consumer.ObserverFunc(func(e consumer.Event) {
		if e, ok := e.(consumer.RebalanceBegan); ok {
			m.causes.Store(e.Cause, true)
		}
		if e, ok := e.(consumer.RebalanceEnded); ok {
			m.generation.Store(e.Generation)
		}
	})
	var err error
	m.Consumer, err = consumer.New(cfg)
	t.must(err)
	var running sync.WaitGroup
	running.Go(func() {
		if err := m.Run(t.Context(), t.handle); err != nil {
			t.Errorf("Run: %v", err)
		}
	})
	t.Cleanup(running.Wait)
	return m
}

// note records a member's callback, and returns the number of its partitions.
func (t *probe) note(kind deliveries.Kind, member string, list []strategy.TopicPartitions) (n int32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for p := range callbacks.Each(list) {
		t.callbacks.Add(kind, member, fmt.Sprint(p))
		n++
	}
	return n
}

// settle waits until the members own equal numbers of partitions in one
// generation. It then produces records and waits until they are handled.
func (t *probe) settle(members ...*member) {
	t.Helper()
	t.await("equal shares", func() bool {
		for _, m := range members {
			if g := m.generation.Load(); int(m.owned.Load()) != partitions/len(members) || g == 0 || g != members[0].generation.Load() {
				return false
			}
		}
		return true
	})
	t.write()
	t.handledOnce()
}

// pair starts two members in turn. The first becomes the group leader.
func (t *probe) pair(first, second consumer.Config) (a, b *member) {
	t.Helper()
	a = t.join(first)
	t.settle(a)
	b = t.join(second)
	t.settle(a, b)
	return a, b
}
