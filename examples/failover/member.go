package main

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
)

// A member is one of a group of its own, and what it has noticed.
type member struct {
	session, heartbeat time.Duration
	consumer           *consumer.Consumer

	mu     sync.Mutex
	joined time.Time         // when it got its partitions
	reads  map[int32]reading // by partition
	lost   int               // partitions
	twice  int               // records that it was given before

	killed        time.Time // the coordinator
	before, after int32     // the member's generations
	marks         map[int32]int64
	silent        time.Duration // the longest time without a record of a partition since
	away          time.Duration // until commits were answered again
}

// A reading is how far a member has come in a partition.
type reading struct {
	next int64
	at   time.Time
}

// start starts the member. It ends the experiment if it ends by itself.
func (m *member) start(at cluster, group, topic string, fail context.CancelCauseFunc) (err error) {
	m.reads = map[int32]reading{}
	m.consumer, err = consumer.New(consumer.Config{
		Brokers: at.addrs, Group: group, Topics: []string{topic}, SessionTimeout: m.session, HeartbeatInterval: m.heartbeat,
		Sarama:         at.config,
		CommitInterval: 100 * time.Millisecond, // it shows soon when there is somebody who takes commits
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

// readsAll says whether it reads all partitions.
func (m *member) readsAll() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.reads) == partitions && !m.joined.IsZero()
}

// longSilent is when the member has not sent a heartbeat for long: it has sent its first one when between a half and all of the interval was over since it
// has got its partitions, and is about to send the second.
func (m *member) longSilent() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.joined.Add(m.heartbeat * 29 / 20)
}

// watch has what happens to the member count from now on.
func (m *member) watch() {
	before := m.consumer.Stats().Generation
	m.mu.Lock()
	defer m.mu.Unlock()
	m.killed, m.before = time.Now(), before
}

// mark notes how far the member is now that the coordinator is dead: nobody takes commits of more.
func (m *member) mark() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.marks = map[int32]int64{}
	for p, r := range m.reads {
		m.marks[p] = r.next
	}
}

// recovered says whether something that the member has read since then is committed.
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
