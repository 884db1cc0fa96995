//go:build kafka

package realbrokers_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
	"github.com/assignkit/assignkit/strategy"
)

var (
	soakTime = flag.Duration("soak", 20*time.Second, "how long members and brokers come and go in TestKafkaBrokers/soak and /rolling")
	soakSeed = flag.Uint64("soak-seed", 0, "what they do; 0 for something new")
)

// A soak tests a group on three brokers. Members join, leave and lose their
// network, while brokers are killed one at a time.
type soak struct {
	t     *testing.T
	c     *realCluster
	rand  *rand.Rand
	dead  int // the id of the killed broker, or -1
	alive []*soaked
	all   []*soaked

	lastKill time.Time

	mu    sync.Mutex
	spans []*span
}

// A span is the range of generations in which a member owned a partition.
type span struct {
	member      string
	partition   strategy.TopicPartition
	first, last int32
	open        bool
}

// soaked is a member whose network connections the test can cut.
type soaked struct {
	*member
	line *line
}

const soakTopic, soakPartitions = "soak", 6

// soakSession is short, so that the group soon removes a member that is cut
// off. A coordinator's failover can take longer.
const soakSession = 6 * time.Second

func kafkaSoak(t *testing.T, c *realCluster) {
	seed := *soakSeed
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("-soak %v -soak-seed %d", *soakTime, seed)
	s := &soak{t: t, c: c, rand: rand.New(rand.NewPCG(seed, 0)), dead: -1}
	s.c.Create(t, soakTopic, soakPartitions)
	w := s.c.write(t, soakTopic, soakPartitions, 20*time.Millisecond)
	s.start()
	s.start()
	for end := time.Now().Add(*soakTime); time.Now().Before(end); {
		s.act()
		time.Sleep(time.Duration(200+s.rand.IntN(1300)) * time.Millisecond)
	}
	if s.dead >= 0 {
		s.c.Restart(s.dead)
	}
	w.stop()
	s.c.waitCommitted(t, soakTopic, soakTopic, soakPartitions)
	for _, m := range s.alive {
		s.leave(m)
	}
	s.check()
	s.checkCommits()
}

// act performs one random action.
func (s *soak) act() {
	switch n := s.rand.IntN(10); {
	case n < 3 && len(s.alive) < 4 || len(s.alive) == 0:
		s.start()
	case n < 5 && len(s.alive) > 1:
		s.leave(s.take())
	case n < 6 && len(s.alive) > 1:
		m := s.take()
		s.t.Logf("%s is cut off", m.Name)
		m.line.cut()
	case n < 8 && s.dead < 0:
		s.dead = s.rand.IntN(3)
		s.t.Logf("broker %d is killed", s.dead)
		s.lastKill = time.Now()
		s.c.Kill(s.dead)
	case n >= 8 && s.dead >= 0:
		s.t.Logf("broker %d is restarted", s.dead)
		s.c.Restart(s.dead)
		s.dead = -1
	}
}

// leave closes a member. If a failover outlasts its session meanwhile, Close
// rightly reports that the last commit is missing. Any other error fails.
func (s *soak) leave(m *soaked) {
	s.t.Logf("%s leaves", m.Name)
	began := time.Now()
	err := m.CloseResult()

	// The session runs from the last heartbeat, shortly before the kill.
	expiry := s.lastKill.Add(soakSession)
	outlasted := began.Before(expiry) && time.Until(expiry) < time.Second
	if outlasted && errors.Is(err, callbacks.ErrNotOwned) {
		s.t.Logf("%s's session expired in the failover: %v", m.Name, err)
	} else if err != nil {
		s.t.Errorf("closing %s: %v, want no error", m.Name, err)
	}
}

// take removes a random member from s.alive and returns it.
func (s *soak) take() *soaked {
	i := s.rand.IntN(len(s.alive))
	m := s.alive[i]
	s.alive = slices.Delete(s.alive, i, i+1)
	return m
}

func (s *soak) start() {
	m := &soaked{line: &line{conns: map[net.Conn]bool{}}}
	name := fmt.Sprint("m", len(s.all))
	cfg := named(s.c, name, soakTopic, soakTopic)
	cfg.SessionTimeout = soakSession
	cfg.RebalanceTimeout = 10 * time.Second
	cfg.HeartbeatInterval = 200 * time.Millisecond
	cfg.CloseTimeout = 20 * time.Second
	cfg.Sarama.Net.Proxy.Enable, cfg.Sarama.Net.Proxy.Dialer = true, m.line
	cfg.Callbacks = callbacks.Funcs{
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error { s.begin(name, a); return nil },
		OnRevoke: func(_ context.Context, r *callbacks.Revocation) error { s.end(name, r.Event, r.Removed); return nil },
		OnLost:   func(_ context.Context, l *callbacks.Loss) error { s.end(name, l.Event, l.Removed); return nil },
	}
	s.t.Logf("%s joins", name)
	m.member = start(s.t, name, cfg, nil)
	s.alive, s.all = append(s.alive, m), append(s.all, m)
}

func (s *soak) begin(member string, a *callbacks.Assignment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p := range callbacks.Each(a.Added) {
		s.spans = append(s.spans, &span{member: member, partition: p, first: a.Generation, open: true})
	}
}

func (s *soak) end(member string, e callbacks.Event, removed []strategy.TopicPartitions) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p := range callbacks.Each(removed) {
		for _, x := range s.spans {
			if x.open && x.member == member && x.partition == p {
				x.last, x.open = e.Generation, false
			}
		}
	}
}

// checkCommits reads __consumer_offsets and checks that no offset of the group
// decreases. OffsetFetch would not do, because a new coordinator may briefly
// return older offsets than its predecessor.
func (s *soak) checkCommits() {
	const log = "__consumer_offsets"
	partitions, err := s.c.Partitions(log)
	if err != nil {
		s.t.Fatal(err)
	}
	var hash int32 // Java's string hash, which selects the group's partition
	for _, r := range soakTopic {
		hash = 31*hash + r
	}
	reader, err := sarama.NewConsumer(s.c.Addrs(), kafkatest.ClientConfig())
	if err != nil {
		s.t.Fatal(err)
	}
	defer func() { _ = reader.Close() }()
	at := max(hash, -hash) % int32(len(partitions))
	end, err := s.c.GetOffset(log, at, sarama.OffsetNewest)
	if err != nil {
		s.t.Fatal(err)
	}
	records, err := reader.ConsumePartition(log, at, sarama.OffsetOldest)
	if err != nil {
		s.t.Fatal(err)
	}
	defer func() { _ = records.Close() }()

	last, commits := map[int32]int64{}, 0
	for next := int64(0); next < end; {
		var record *sarama.ConsumerMessage
		select {
		case record = <-records.Messages():
		case <-time.After(embeddedtest.Patience):
		}
		if record == nil {
			s.t.Fatalf("%s is read up to %d of %d", log, next, end)
		}
		next = record.Offset + 1
		var key kmsg.OffsetCommitKey
		// Keys with a version above 1 are not offset commits.
		if key.ReadFrom(record.Key) != nil || key.Version > 1 || key.Group != soakTopic {
			continue
		}
		var value kmsg.OffsetCommitValue
		if err := value.ReadFrom(record.Value); err != nil {
			s.t.Fatalf("%s at %d: %v", log, record.Offset, err)
		}
		if value.Offset < last[key.Partition] {
			s.t.Errorf("partition %d: committed %d after %d", key.Partition, value.Offset, last[key.Partition])
		}
		last[key.Partition] = value.Offset
		commits++
	}
	if ends := s.c.ends(s.t, soakTopic, soakPartitions); !maps.Equal(last, ends) {
		s.t.Errorf("the last commits are %v, of %v", last, ends)
	}
	s.t.Logf("%d commits", commits)
}

// check closes all members and verifies the run.
func (s *soak) check() {
	var closing sync.WaitGroup
	for _, m := range s.all { // members whose network was cut are still running
		closing.Go(func() { _ = m.Close() })
	}
	closing.Wait()
	read := map[string]bool{}
	for _, m := range s.all {
		for _, r := range m.Handled() {
			read[r] = true
		}
		if left := m.has(); len(left) > 0 {
			s.t.Errorf("%s: no end of %q; callbacks %q", m.Name, left, m.Noted())
		}
	}
	missing, total := 0, 0
	for p, end := range s.c.ends(s.t, soakTopic, soakPartitions) {
		for offset := range end {
			total++
			if !read[recordName(soakTopic, p, offset)] {
				missing++
			}
		}
	}
	handled := 0
	for _, m := range s.all {
		handled += len(m.Handled())
	}
	s.t.Logf("%d records, handled %d times by %d members, %d assignments of a partition", total, handled, len(s.all), len(s.spans))
	if missing > 0 {
		s.t.Errorf("%d of %d records were not handled", missing, total)
	}
	for i, a := range s.spans {
		for _, b := range s.spans[:i] {
			if a.partition == b.partition && a.member != b.member && a.first <= b.last && b.first <= a.last {
				s.t.Errorf("two owners of %v: %+v and %+v", a.partition, *a, *b)
			}
		}
	}
}

// A line is one member's network. Sarama uses it as a proxy dialer.
type line struct {
	mu    sync.Mutex
	conns map[net.Conn]bool
	down  bool
}

var errCut = errors.New("the line is cut")

func (l *line) Dial(network, addr string) (net.Conn, error) {
	conn, err := net.DialTimeout(network, addr, 10*time.Second)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.down {
		conn.Close()
		return nil, errCut
	}
	l.conns[conn] = true
	return conn, nil
}

// cut closes all connections, and makes later dials fail.
func (l *line) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = true
	for conn := range l.conns {
		conn.Close()
	}
}
