package main

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
)

// A member holds a consumer, which is alone in its group, and the measurements
// taken of it.
type member struct {
	session, heartbeat time.Duration
	consumer           *consumer.Consumer

	mu     sync.Mutex
	joined time.Time         // when the member got its partitions
	reads  map[int32]reading // the read position in each partition
	lost   int               // number of lost partitions
	twice  int               // number of records that were delivered again

	killed        time.Time // when the coordinator was killed
	before, after int32     // the member's generation before and after the failover
	marks         map[int32]int64
	silent        time.Duration // the longest gap between a partition's records since the coordinator was killed
	away          time.Duration // the time until commits succeeded again
}

// A reading is a member's position in a partition, and the time of its last
// record.
type reading struct {
	next int64
	at   time.Time
}

// start runs the member. If the member stops unexpectedly, the experiment
// fails.
func (m *member) start(at cluster, group, topic string, fail context.CancelCauseFunc) (err error) {
	m.reads = map[int32]reading{}
	m.consumer, err = consumer.New(consumer.Config{
		Brokers: at.addrs, Group: group, Topics: []string{topic}, SessionTimeout: m.session, HeartbeatInterval: m.heartbeat,
		Sarama:         at.config,
		CommitInterval: 100 * time.Millisecond, // frequent commits detect the new coordinator quickly
		Callbacks:      callbacks.Funcs{OnLost: m.onLost}, Observer: consumer.ObserverFunc(m.observe), Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	go func() {
		if err := m.consumer.Run(context.Background(), m.handle); err != nil {
			fail(err)
		}
	}()
	return nil
}

func (m *member) handle(_ context.Context, r *consumer.Message) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	before, now := m.reads[r.Partition], time.Now()
	if !m.killed.IsZero() {
		m.silent = max(m.silent, now.Sub(before.at))
	}
	if r.Offset < before.next {
		m.twice++
	}
	m.reads[r.Partition] = reading{max(before.next, r.Offset+1), now}
	return nil
}

func (m *member) onLost(_ context.Context, l *callbacks.Loss) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, t := range l.Removed {
		m.lost += len(t.Partitions)
	}
	return nil
}

func (m *member) observe(e consumer.Event) {
	if _, ok := e.(consumer.RebalanceEnded); ok {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.joined = time.Now()
	}
}

// readsAll reports whether the member has read from every partition.
func (m *member) readsAll() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.reads) == partitions && !m.joined.IsZero()
}

// longSilent returns a time shortly before the member's second heartbeat. The
// first heartbeat is sent 0.5 to 1 heartbeat intervals after the assignment.
func (m *member) longSilent() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.joined.Add(m.heartbeat * 29 / 20)
}

// watch starts the member's measurement.
func (m *member) watch() {
	before := m.consumer.Stats().Generation
	m.mu.Lock()
	defer m.mu.Unlock()
	m.killed, m.before = time.Now(), before
}

// mark records the member's positions after the coordinator was killed. A
// commit of any later offset proves that a new coordinator is working.
func (m *member) mark() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.marks = map[int32]int64{}
	for p, r := range m.reads {
		m.marks[p] = r.next
	}
}

// recovered reports whether the member has committed an offset beyond the
// positions that it had when the coordinator was killed.
func (m *member) recovered() bool {
	stats := m.consumer.Stats()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.away > 0 {
		return true
	}
	for _, p := range stats.Partitions {
		if p.Committed <= m.marks[p.Partition.Partition] {
			return false
		}
	}
	if len(stats.Partitions) < partitions {
		return false
	}
	m.away, m.after = time.Since(m.killed), stats.Generation
	return true
}
