package transact_test

import (
	"encoding/binary"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// A mishap is what happens to one request. Its connection breaks, unless only
// the leaders move.
type mishap struct {
	name     string
	handled  bool // the broker handles the request first
	moves    bool // leaders and coordinators move
	survives bool // the connection stays open
	lateBy   int  // the request arrives after all, this many requests later
}

func mishaps() []mishap {
	list := []mishap{
		{name: "request-lost"},
		{name: "response-lost", handled: true},
		{name: "leaders-move", moves: true, survives: true},
		{name: "response-lost-and-leaders-move", handled: true, moves: true},
	}
	for n := 2; n <= 16; n += 2 { // that reaches every stage of the next transaction
		list = append(list, mishap{name: fmt.Sprint("late-by-", n), lateBy: n})
	}
	return list
}

var sweptKeys = []kmsg.Key{
	kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.Produce, kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.EndTxn,
}

// TestSweep has each mishap strike each request of several transactions, of which
// one is aborted. They write several batches to partitions on three brokers.
func TestSweep(t *testing.T) {
	var clean *saboteur
	embeddedtest.RunVirtual(t, "clean", func(t *testing.T) { clean = playSweep(t, "", mishap{}) })
	if t.Failed() {
		return
	}
	if n := clean.sent[kmsg.Produce]; n < 20 || clean.sent[kmsg.EndTxn] < 3 {
		t.Fatalf("the requests are %v, want several transactions of several batches", clean.sent)
	}

	runs := 0
	for _, key := range slices.Sorted(maps.Keys(clean.sent)) {
		for n := range clean.sent[key] {
			for _, m := range mishaps() {
				runs++
				if key == kmsg.Produce && !tune.IsLong() && runs%7 != 0 {
					continue
				}
				target := fmt.Sprint(key.Name(), ".", n+1)
				embeddedtest.RunVirtual(t, target+"/"+m.name, func(t *testing.T) {
					if !playSweep(t, target, m).struck {
						t.Errorf("want a request %s", target)
					}
				})
			}
		}
	}
}

func playSweep(t *testing.T, target string, m mishap) *saboteur {
	const records = 60
	c := embeddedtest.Start(t, embedded.Options{Brokers: 3},
		embedded.Topic{Name: in, Partitions: 1, Records: []int{records}}, embedded.Topic{Name: out, Partitions: 4})
	s := &saboteur{t: t, cluster: c, target: target, mishap: m, sent: map[kmsg.Key]int{}}
	s.placeLeaders(0)
	answer(t, c, kmsg.TxnOffsetCommit, 1, offsetCommit(kerr.IllegalGeneration))

	cfg := config(c, "a")
	cfg.Records, cfg.Consumer.Batch.MaxRecords = 20, 20
	cfg.Consumer.Sarama.Net.Proxy.Dialer = s
	settings := &cfg.Consumer.Sarama.Producer
	settings.MaxMessageBytes, settings.Partitioner = 220, sarama.NewManualPartitioner
	a := start(t, cfg, copyingTo(func(offset int64, m *sarama.ProducerMessage) {
		m.Key, m.Partition = nil, int32(offset%4)
	}))
	waitCommitted(t, c, 1, records)
	a.closes()

	var want []string
	for partition := range 4 {
		for offset := partition; offset < records; offset += 4 {
			want = append(want, fmt.Sprintf("%s-0@%d", in, offset))
		}
	}
	var got []string
	for _, m := range readRecords(t, c.Addrs(), c.Config("reader"), sarama.ReadCommitted) {
		got = append(got, string(m.Value))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the output is\n%v, want\n%v", got, want)
	}
	if n := committed(t, c, 1); n != records {
		t.Errorf("the offset is %d in the end, want %d", n, records)
	}
	return s
}

// A saboteur is a dialer that has a mishap strike one request.
type saboteur struct {
	t       *testing.T
	cluster *embedded.Cluster
	target  string // as in "Produce.3"
	mishap  mishap

	mu      sync.Mutex
	sent    map[kmsg.Key]int
	struck  bool
	arrives func() // delivers the late request
}

func (s *saboteur) placeLeaders(shift int32) {
	for partition := range int32(4) {
		if err := s.cluster.Fake().MoveTopicPartition(out, partition, (partition+shift)%3); err != nil {
			s.t.Error(err)
		}
	}
}

func (s *saboteur) Dial(network, addr string) (net.Conn, error) {
	c, err := embeddedtest.Dialer{}.Dial(network, addr)
	if err != nil {
		return nil, err
	}
	return sabotaged{c, s}, nil
}

// count notes a request. It reports whether that is the target, and returns what
// must happen before it.
func (s *saboteur) count(key kmsg.Key, deliver func()) (strikes bool, first func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent[key]++
	if fmt.Sprint(key.Name(), ".", s.sent[key]) == s.target {
		s.struck, s.arrives = true, deliver
		return true, nil
	}
	if s.struck {
		s.mishap.lateBy--
		if s.mishap.lateBy == 0 {
			return false, s.arrives
		}
	}
	return false, nil
}

type sabotaged struct {
	net.Conn
	*saboteur
}

// Write gets one whole request.
func (c sabotaged) Write(request []byte) (int, error) {
	key := kmsg.Key(binary.BigEndian.Uint16(request[4:]))
	if !slices.Contains(sweptKeys, key) {
		return c.Conn.Write(request)
	}

	kept := slices.Clone(request)
	deliver := func() {
		other, err := embeddedtest.Dialer{}.Dial("tcp", c.RemoteAddr().String())
		if err == nil {
			defer other.Close()
			_, err = other.Write(kept)
		}
		if err == nil {
			_, err = other.Read(make([]byte, 1))
		}
		if err != nil {
			c.t.Errorf("delivering a request failed with %v, want a response", err)
		}
	}
	strikes, first := c.count(key, deliver)
	if first != nil {
		first()
	}
	if !strikes {
		return c.Conn.Write(request)
	}

	if c.mishap.handled {
		deliver()
	}
	if c.mishap.moves {
		c.placeLeaders(1)
		c.cluster.Fake().RehashCoordinators()
	}
	if c.mishap.survives {
		return c.Conn.Write(request)
	}
	_ = c.Close()
	return 0, io.ErrClosedPipe
}
