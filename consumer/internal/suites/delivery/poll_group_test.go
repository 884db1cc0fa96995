package delivery

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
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

	mu     sync.Mutex
	next   map[strategy.TopicPartition]int64
	hand   map[strategy.TopicPartition]string // the member that holds the partition's records
	calm   bool                               // if true, members stop pausing and seeking
	counts map[string]int                     // how often each action happened
}

// A pollMember is a member of a pollGroup. Its methods, except callbacks, run
// on its own goroutine.
type pollMember struct {
	*consumer.Consumer
	group  *pollGroup
	name   string
	rng    *rand.Rand
	stop   func()        // makes the member leave
	leave  chan struct{} // closed by stop
	left   chan struct{} // closed when the member has left
	hand   map[strategy.TopicPartition]int64
	paused map[strategy.TopicPartition]bool // guarded by the group's mutex
}

func (g *pollGroup) join(name string, seed uint64) *pollMember {
	m := &pollMember{group: g, name: name, rng: rand.New(rand.NewPCG(seed, 1)), leave: make(chan struct{}), left: make(chan struct{}),
		hand: map[strategy.TopicPartition]int64{}, paused: map[strategy.TopicPartition]bool{}}
	m.stop = sync.OnceFunc(func() { close(m.leave) })
	cfg := config(g.cluster.Addrs(), "g", "orders")
	cfg.HandOver.After, cfg.HandOver.Grace = 20*time.Millisecond, 10*time.Millisecond
	cfg.Callbacks = callbacks.Funcs{
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			m.forget(a.Added)
			return nil
		},
		OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
			g.mu.Lock()
			defer g.mu.Unlock()
			for p := range callbacks.Each(r.Removed) {
				if g.hand[p] == name {
					g.t.Errorf("%s: %v is revoked with records in hand", name, p)
				}
				if at, ok := r.Positions[p]; ok && at != g.next[p] {
					g.t.Errorf("%s: %v is revoked at %d, and the next record is %d", name, p, at, g.next[p])
				}
			}
			return nil
		},
		OnLost: func(_ context.Context, l *callbacks.Loss) error {
			g.t.Errorf("%s: lost %v, %s", name, l.Removed, l.Reason)
			return nil
		},
	}
	var err error
	if apitest.BrokerAssigns(g.t) {
		cfg.GroupProtocol, cfg.HandOver.Grace = consumer.GroupProtocolConsumer, 0
	}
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

func (m *pollMember) forget(list []strategy.TopicPartitions) {
	m.group.mu.Lock()
	defer m.group.mu.Unlock()
	for p := range callbacks.Each(list) {
		delete(m.paused, p)
	}
}

func (m *pollMember) run() {
	defer close(m.left)
	for {
		select {
		case <-m.leave:
			m.giveOut(m.rng.IntN(2) == 0)
			if err := m.Close(); err != nil {
				m.group.t.Errorf("%s: Close returned %v", m.name, err)
			}
			return
		default:
			if !m.poll() {
				return
			}
			m.meddle()
		}
	}
}

// poll takes new records, which marks the previous ones as processed. It
// returns false if the member has stopped.
func (m *pollMember) poll() bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(m.rng.IntN(5))*time.Millisecond)
	defer cancel()
	if m.rng.IntN(4) == 0 {
		m.giveOut(m.rng.IntN(2) == 0)
	}
	m.drop()
	batches, err := m.Poll(ctx, 1+m.rng.IntN(20))
	if err != nil && !errors.Is(err, context.DeadlineExceeded) {
		m.group.t.Errorf("%s: polling: %v", m.name, err)
		return !errors.Is(err, consumer.ErrNotRunning)
	}
	g := m.group
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, b := range batches {
		p := b.At()
		if who := g.hand[p]; who != "" {
			g.t.Errorf("%s: records of %v are in the hand of %s", m.name, p, who)
		}
		if m.paused[p] {
			g.t.Errorf("%s: records of %v, which is paused", m.name, p)
		}
		g.hand[p], m.hand[p] = m.name, b.Messages[0].Offset
		for i := range b.Messages {
			if o := b.Messages[i].Offset; o != g.next[p] {
				g.t.Errorf("%s: offset %d of %v, where %d is next", m.name, o, p, g.next[p])
			}
			g.next[p] = b.Messages[i].Offset + 1
			g.counts["records"]++
		}
	}
	return true
}

// drop notes that the member holds no records.
func (m *pollMember) drop() {
	m.group.mu.Lock()
	defer m.group.mu.Unlock()
	for p := range m.hand {
		delete(m.group.hand, p)
	}
	clear(m.hand)
}

// giveOut releases the held records, as processed or not.
func (m *pollMember) giveOut(processed bool) {
	g := m.group
	g.mu.Lock()
	if !processed {
		for p, at := range m.hand {
			g.next[p] = at
			g.counts["given back"]++
		}
	}
	g.mu.Unlock()
	m.drop()
	if processed {
		m.Processed()
	} else {
		m.GiveBack()
	}
}

// meddle randomly pauses, resumes or seeks a partition.
func (m *pollMember) meddle() {
	g := m.group
	g.mu.Lock()
	defer g.mu.Unlock()
	p := strategy.TopicPartition{Topic: "orders", Partition: int32(m.rng.IntN(6))}
	switch n := m.rng.IntN(10); {
	case n == 0 && !g.calm:
		if m.check(p, m.Pause(p)) {
			m.paused[p] = true
			g.counts["pauses"]++
		}
	case n < 3 || g.calm:
		if m.check(p, m.Resume(p)) {
			delete(m.paused, p)
		}
	case n == 3:
		to := g.next[p]
		to = max(0, to-int64(m.rng.IntN(10)))
		if m.rng.IntN(4) == 0 {
			to = g.next[p]
		}
		if m.check(p, m.Seek(p, callbacks.Start{From: callbacks.FromOffset, Offset: to})) {
			g.next[p] = to
			delete(m.hand, p) // the seek makes the held records obsolete
			delete(g.hand, p)
			g.counts["seeks"]++
			if at, err := m.Position(p); err == nil && at != to {
				g.t.Errorf("%s: the position of %v is %d after a seek to %d", m.name, p, at, to)
			}
		}
	}
}

// check reports whether a call succeeded. It tolerates ErrNotOwned and
// ErrNotRunning.
func (m *pollMember) check(p strategy.TopicPartition, err error) bool {
	if err != nil && !errors.Is(err, consumer.ErrNotOwned) && !errors.Is(err, consumer.ErrNotRunning) {
		m.group.t.Errorf("%s: %v: %v", m.name, p, err)
	}
	return err == nil
}

func (g *pollGroup) finished(partitions int32, records int64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for p := range partitions {
		if g.next[strategy.TopicPartition{Topic: "orders", Partition: p}] < records {
			return false
		}
	}
	return true
}

// Members join and leave while they call Poll, Pause, Seek and GiveBack.
func TestPollingMembers(t *testing.T) {
	const partitions, records = 6, 240
	for seed := range uint64(3) {
		embeddedtest.RunVirtual(t, strconv.FormatUint(seed, 10), func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: partitions})
			g := &pollGroup{t: t, cluster: cluster, next: map[strategy.TopicPartition]int64{}, hand: map[strategy.TopicPartition]string{}, counts: map[string]int{}}
			rng := rand.New(rand.NewPCG(seed, 2))
			members := []*pollMember{g.join("m0", rng.Uint64())}
			leave := func(i int) {
				embeddedtest.Eventually(t, "the member is part of the group", func() bool { return members[i].Stats().State == "stable" })
				members[i].stop()
				<-members[i].left
				members = append(members[:i:i], members[i+1:]...)
			}
			for n := range 8 {
				for p := range int32(partitions) {
					embeddedtest.Produce(t, cluster, "orders", p, records/8)
				}
				if len(members) > 1 && (len(members) == 3 || rng.IntN(2) == 0) {
					leave(rng.IntN(len(members)))
				} else {
					members = append(members, g.join(fmt.Sprintf("m%d", n+1), rng.Uint64()))
				}
				time.Sleep(time.Duration(rng.IntN(100)) * time.Millisecond)
			}
			g.mu.Lock()
			g.calm = true
			g.mu.Unlock()
			deadline := time.Now().Add(embeddedtest.Patience)
			for !g.finished(partitions, records) && time.Now().Before(deadline) {
				time.Sleep(5 * time.Millisecond)
			}
			if !g.finished(partitions, records) {
				for _, m := range members {
					t.Errorf("%s: %+v", m.name, m.Stats())
				}
				t.Errorf("not everything is delivered: %v", g.next)
			}
			for len(members) > 0 {
				leave(0)
			}
			t.Log(g.counts)
		})
	}
}

// Concurrent calls of the consumer's methods must not race, hang or leak
// goroutines.
func TestEverythingAtOnce(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{200}})
	for n := range 4 {
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.CloseTimeout = 2 * time.Second
		cfg.StuckAfter = 5 * time.Millisecond
		cfg.RevokeTimeout = 20 * time.Millisecond
		m, err := consumer.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		stop := make(chan struct{})
		var all sync.WaitGroup
		for i := range 6 {
			all.Go(func() {
				rng := rand.New(rand.NewPCG(uint64(n), uint64(i)))
				for {
					select {
					case <-stop:
						return
					default:
						everything(m, rng)
					}
				}
			})
		}
		time.Sleep(200 * time.Millisecond)
		if n%2 == 0 {
			m.Stop()
		}
		_ = m.Close() // records may still be held
		if _, err := m.Poll(t.Context(), 1); !errors.Is(err, consumer.ErrNotRunning) && !errors.Is(err, consumer.ErrPolling) {
			t.Errorf("a poll after Close: %v", err)
		}
		close(stop)
		all.Wait()
	}
}

func everything(m *consumer.Consumer, rng *rand.Rand) {
	p := strategy.TopicPartition{Topic: "orders", Partition: int32(rng.IntN(5))}
	ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond)
	defer cancel()
	switch rng.IntN(10) {
	case 0, 1, 2:
		batches, _ := m.Poll(ctx, 1+rng.IntN(50))
		for _, b := range batches {
			_ = b.Commit(ctx)
		}
	case 3:
		m.Processed()
	case 4:
		m.GiveBack()
	case 5:
		_ = m.Pause(p)
	case 6:
		_ = m.Resume(p)
	case 7:
		_ = m.Seek(p, callbacks.Start{From: callbacks.FromOffset, Offset: int64(rng.IntN(200))})
	case 8:
		_, _ = m.Position(p)
		_, _ = m.Lag(p)
		_, _ = m.Stats(), m.Ready()
	case 9:
		m.CommitAsync(map[strategy.TopicPartition]callbacks.Offset{p: {Offset: int64(rng.IntN(200))}}, nil)
		_ = m.Rejoin("at random")
	}
}
