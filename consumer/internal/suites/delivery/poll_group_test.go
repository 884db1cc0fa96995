package delivery

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// A pollGroup has members that call Poll, Pause, Seek and GiveBack at random.
// It checks that each partition continues at the expected offset when its owner
// changes. It also checks that only one member holds a partition's records at a
// time.
type pollGroup struct {
	t       *testing.T
	cluster *embedded.Cluster

	mu        sync.Mutex
	next      map[strategy.TopicPartition]int64  // the offset that must be delivered next
	holder    map[strategy.TopicPartition]string // the member that holds the partition's records
	finishing bool                               // if true, members stop pausing and seeking
	counts    map[string]int                     // how often each action happened
}

const pollGroupPartitions = 6

func newPollGroup(t *testing.T) *pollGroup {
	return &pollGroup{
		t:       t,
		cluster: startCluster(t, embedded.Topic{Name: "orders", Partitions: pollGroupPartitions}),
		next:    map[strategy.TopicPartition]int64{},
		holder:  map[strategy.TopicPartition]string{},
		counts:  map[string]int{},
	}
}

// delivered reports whether each partition has been delivered up to an offset.
func (g *pollGroup) delivered(end int64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for p := range int32(pollGroupPartitions) {
		if g.next[at(p)] < end {
			return false
		}
	}
	return true
}

// A pollMember is a member of a pollGroup. Its methods, except callbacks, run
// on its own goroutine.
type pollMember struct {
	*consumer.Consumer
	group *pollGroup
	name  string
	rng   *rand.Rand
	stop  func()        // makes the member leave
	leave chan struct{} // closed by stop
	left  chan struct{} // closed when the member has left

	held   map[strategy.TopicPartition]int64 // the first offset of the held records
	paused map[strategy.TopicPartition]bool  // guarded by the group's mutex
}

// join starts a member, which runs until it is stopped or the test ends.
func (g *pollGroup) join(name string, seed uint64) *pollMember {
	m := &pollMember{
		group:  g,
		name:   name,
		rng:    rand.New(rand.NewPCG(seed, 1)),
		leave:  make(chan struct{}),
		left:   make(chan struct{}),
		held:   map[strategy.TopicPartition]int64{},
		paused: map[strategy.TopicPartition]bool{},
	}
	m.stop = sync.OnceFunc(func() { close(m.leave) })

	cfg := config(g.cluster.Addrs(), "g", "orders")
	cfg.HandOver.After = 20 * time.Millisecond
	cfg.HandOver.Grace = 10 * time.Millisecond
	cfg.Callbacks = callbacks.Funcs{OnAssign: m.onAssign, OnRevoke: m.onRevoke, OnLost: m.onLost}
	if apitest.BrokerAssigns(g.t) {
		cfg.GroupProtocol = consumer.GroupProtocolConsumer
		cfg.HandOver.Grace = 0
	}
	var err error
	m.Consumer, err = consumer.New(cfg)
	if err != nil {
		g.t.Fatal(err)
	}

	go m.run()
	g.t.Cleanup(func() { // runs even if the test fails early
		m.stop()
		<-m.left
	})
	return m
}

// onAssign notes that a newly assigned partition is not paused.
func (m *pollMember) onAssign(_ context.Context, a *callbacks.Assignment) error {
	m.group.mu.Lock()
	defer m.group.mu.Unlock()
	for p := range callbacks.Each(a.Added) {
		delete(m.paused, p)
	}
	return nil
}

func (m *pollMember) onRevoke(_ context.Context, r *callbacks.Revocation) error {
	g := m.group
	g.mu.Lock()
	defer g.mu.Unlock()

	for p := range callbacks.Each(r.Removed) {
		if g.holder[p] == m.name {
			g.t.Errorf("%s: OnRevoke(%v) ran while records were held, want it after their release", m.name, p)
		}
		if position, ok := r.Positions[p]; ok && position != g.next[p] {
			g.t.Errorf("%s: OnRevoke(%v) got position %d, want %d", m.name, p, position, g.next[p])
		}
	}
	return nil
}

func (m *pollMember) onLost(_ context.Context, l *callbacks.Loss) error {
	m.group.t.Errorf("%s: lost %v (%s), want no loss", m.name, l.Removed, l.Reason)
	return nil
}

func (m *pollMember) run() {
	defer close(m.left)
	for {
		select {
		case <-m.leave:
			m.release(m.rng.IntN(2) == 0)
			if err := m.Close(); err != nil {
				m.group.t.Errorf("%s: Close() = %v, want nil", m.name, err)
			}
			return
		default:
			if !m.poll() {
				return
			}
			m.pauseResumeOrSeek()
		}
	}
}

// poll takes new records, which marks the previous ones as processed. It
// returns false if the member has stopped.
func (m *pollMember) poll() bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(m.rng.IntN(5))*time.Millisecond)
	defer cancel()
	if m.rng.IntN(4) == 0 {
		m.release(m.rng.IntN(2) == 0)
	}
	m.forgetHeld()

	batches, err := m.Poll(ctx, 1+m.rng.IntN(20))
	if err != nil && !errors.Is(err, context.DeadlineExceeded) {
		m.group.t.Errorf("%s: Poll() = %v, want records or context.DeadlineExceeded", m.name, err)
		return !errors.Is(err, consumer.ErrNotRunning)
	}

	m.hold(batches)
	return true
}

// hold checks polled batches, and notes that the member holds their records.
func (m *pollMember) hold(batches []*consumer.Batch) {
	g := m.group
	g.mu.Lock()
	defer g.mu.Unlock()

	for _, b := range batches {
		p := b.At()
		if holder := g.holder[p]; holder != "" {
			g.t.Errorf("%s: Poll() returned records of %v while %s holds some, want none", m.name, p, holder)
		}
		if m.paused[p] {
			g.t.Errorf("%s: Poll() returned records of the paused %v, want none", m.name, p)
		}
		g.holder[p] = m.name
		m.held[p] = b.Messages[0].Offset

		for i := range b.Messages {
			offset := b.Messages[i].Offset
			if offset != g.next[p] {
				g.t.Errorf("%s: Poll() returned offset %d of %v, want %d", m.name, offset, p, g.next[p])
			}
			g.next[p] = offset + 1
			g.counts["records"]++
		}
	}
}

// forgetHeld notes that the member holds no records.
func (m *pollMember) forgetHeld() {
	m.group.mu.Lock()
	defer m.group.mu.Unlock()
	for p := range m.held {
		delete(m.group.holder, p)
	}
	clear(m.held)
}

// release releases the held records, as processed or not.
func (m *pollMember) release(processed bool) {
	g := m.group
	g.mu.Lock()
	if !processed {
		for p, first := range m.held {
			g.next[p] = first
			g.counts["given back"]++
		}
	}
	g.mu.Unlock()
	m.forgetHeld()

	if processed {
		m.Processed()
	} else {
		m.GiveBack()
	}
}

// pauseResumeOrSeek may make one of these calls for a random partition, which
// the member need not own.
func (m *pollMember) pauseResumeOrSeek() {
	g := m.group
	g.mu.Lock()
	defer g.mu.Unlock()

	p := at(int32(m.rng.IntN(pollGroupPartitions)))
	switch n := m.rng.IntN(10); {
	case n == 0 && !g.finishing:
		if m.succeeded("Pause", p, m.Pause(p)) {
			m.paused[p] = true
			g.counts["pauses"]++
		}
	case n < 3 || g.finishing:
		if m.succeeded("Resume", p, m.Resume(p)) {
			delete(m.paused, p)
		}
	case n == 3:
		m.seekBack(p)
	}
}

// seekBack seeks back by up to nine records. The caller must hold the group's
// mutex.
func (m *pollMember) seekBack(p strategy.TopicPartition) {
	g := m.group
	target := max(0, g.next[p]-int64(m.rng.IntN(10)))
	if m.rng.IntN(4) == 0 {
		target = g.next[p]
	}

	if !m.succeeded("Seek", p, m.Seek(p, apitest.FromOffset(target))) {
		return
	}

	g.next[p] = target
	delete(m.held, p) // the seek makes the held records obsolete
	delete(g.holder, p)
	g.counts["seeks"]++
	if position, err := m.Position(p); err == nil && position != target {
		g.t.Errorf("%s: Position(%v) after Seek = %d, want %d", m.name, p, position, target)
	}
}

// succeeded reports whether a call succeeded. It tolerates ErrNotOwned and
// ErrNotRunning.
func (m *pollMember) succeeded(call string, p strategy.TopicPartition, err error) bool {
	if err != nil && !errors.Is(err, consumer.ErrNotOwned) && !errors.Is(err, consumer.ErrNotRunning) {
		m.group.t.Errorf("%s: %s(%v) = %v, want nil, ErrNotOwned or ErrNotRunning", m.name, call, p, err)
	}
	return err == nil
}

// Members join and leave while they call Poll, Pause, Seek and GiveBack.
func TestPollingMembersHandOverAtTheExactOffset(t *testing.T) {
	const rounds, records = 8, 240
	for seed := range uint64(3) {
		embeddedtest.RunVirtual(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			g := newPollGroup(t)
			rng := rand.New(rand.NewPCG(seed, 2))
			members := []*pollMember{g.join("m0", rng.Uint64())}
			leave := func(i int) {
				m := members[i]
				embeddedtest.Eventually(t, "the member is stable", func() bool { return m.Stats().State == "stable" })
				m.stop()
				<-m.left
				members = slices.Delete(members, i, i+1)
			}

			// In each round, records arrive and a member joins or leaves. The
			// group has one to three members.
			for round := range rounds {
				for p := range int32(pollGroupPartitions) {
					embeddedtest.Produce(t, g.cluster, "orders", p, records/rounds)
				}
				if len(members) > 1 && (len(members) == 3 || rng.IntN(2) == 0) {
					leave(rng.IntN(len(members)))
				} else {
					members = append(members, g.join(fmt.Sprintf("m%d", round+1), rng.Uint64()))
				}
				time.Sleep(time.Duration(rng.IntN(100)) * time.Millisecond)
			}

			// Without more pauses and seeks, all records must arrive.
			g.mu.Lock()
			g.finishing = true
			g.mu.Unlock()
			deadline := time.Now().Add(embeddedtest.Patience)
			for !g.delivered(records) && time.Now().Before(deadline) {
				time.Sleep(5 * time.Millisecond)
			}
			if !g.delivered(records) {
				t.Errorf("next offsets = %v, want %d for each partition", g.next, records)
				for _, m := range members {
					t.Logf("%s: %+v", m.name, m.Stats())
				}
			}

			for len(members) > 0 {
				leave(0)
			}
			t.Log(g.counts)
		})
	}
}
