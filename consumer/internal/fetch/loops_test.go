package fetch_test

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
)

// A newly opened partition must not wait for the long poll of idle partitions.
func TestOpenedMeanwhile(t *testing.T) { embeddedtest.Virtual(t, testOpenedMeanwhile) }

func testOpenedMeanwhile(t *testing.T) {
	const partitions = 12
	c := cluster(t, 1, embedded.Topic{Name: "idle", Partitions: partitions}, embedded.Topic{Name: "orders", Partitions: partitions, Records: []int{3}})
	s := embeddedFetcher(t, c, fetch.Config{MaxWait: time.Hour})
	for i := range int32(partitions) {
		quiet := s.open("idle", i, earliest)
		embeddedtest.Eventually(t, "the broker waits for records of it", func() bool { return quiet.State().Next == 0 })
		wantOffsets(t, offsets(t, s.open("orders", i, earliest), 3), 0, 3)
	}
}

// TestIdlePartitionsShareASession opens partitions one after another. Soon they
// must all share one incremental fetch session, whose requests list no
// partitions.
func TestIdlePartitionsShareASession(t *testing.T) {
	embeddedtest.Virtual(t, testIdlePartitionsShareASession)
}

func testIdlePartitionsShareASession(t *testing.T) {
	const partitions = 5
	c := cluster(t, 1, embedded.Topic{Name: "orders", Partitions: partitions, Records: []int{1}})
	var empty atomic.Int32 // counts consecutive fetch requests that list no partitions
	c.Fake().ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		if request := r.(*kmsg.FetchRequest); request.SessionEpoch > 0 && len(request.Topics) == 0 {
			empty.Add(1)
		} else {
			empty.Store(0)
		}
		return nil, nil, false
	})
	s := embeddedFetcher(t, c, fetch.Config{MaxWait: 100 * time.Millisecond})
	var all []*fetch.Partition
	for i := range int32(partitions) {
		all = append(all, s.open("orders", i, earliest))
		wantOffsets(t, offsets(t, all[i], 1), 0, 1)
	}
	embeddedtest.Eventually(t, "requests are empty", func() bool { return empty.Load() >= 4 })
	for i, p := range all {
		embeddedtest.Produce(t, c, "orders", int32(i), 1)
		wantOffsets(t, offsets(t, p, 1), 1, 2)
	}
}

// A partition that is never read must not block others or exceed the configured
// buffer.
func TestUnreadPartition(t *testing.T) {
	for _, test := range []struct {
		name string
		cfg  fetch.Config
	}{
		{"its own buffer", fetch.Config{PartitionBuffer: 40_000, PartitionBytes: 10_000}},
		{"all buffers", fetch.Config{Buffer: 40_000, PartitionBytes: 10_000}},
	} {
		embeddedtest.RunVirtual(t, test.name, func(t *testing.T) {
			c := cluster(t, 1, embedded.Topic{Name: "orders", Partitions: 3})
			for range 50 {
				for p := range int32(3) {
					embeddedtest.Produce(t, c, "orders", p, 100)
				}
			}
			s := embeddedFetcher(t, c, test.cfg)
			unread := s.open("orders", 0, earliest)
			embeddedtest.Eventually(t, "it is full", func() bool { return unread.State().Full })
			for p := int32(1); p < 3; p++ {
				wantOffsets(t, offsets(t, s.open("orders", p, earliest), 5000), 0, 5000)
			}
			// A buffer may be exceeded by one record batch, so the limit has
			// slack.
			if state := unread.State(); !state.Full || state.Bytes > 100_000 {
				t.Errorf("its state is %+v", state)
			}
			wantOffsets(t, offsets(t, unread, 5000), 0, 5000)
		})
	}
}

// Reading continues when all partitions compete for a full buffer.
func TestStarvedGoOn(t *testing.T) { embeddedtest.Virtual(t, testStarvedGoOn) }

func testStarvedGoOn(t *testing.T) {
	const partitions = 20
	c := cluster(t, 1, embedded.Topic{Name: "orders", Partitions: partitions, Records: []int{2000}})
	s := embeddedFetcher(t, c, fetch.Config{Buffer: 1, PartitionBytes: 1})
	var readers sync.WaitGroup
	for i := range int32(partitions) {
		p := s.open("orders", i, earliest)
		readers.Go(func() { wantOffsets(t, offsets(t, p, 2000), 0, 2000) })
	}
	readers.Wait()
}

// A partition waits for buffer space that another partition holds.
func TestRoomOfOthers(t *testing.T) { embeddedtest.Virtual(t, testRoomOfOthers) }

func testRoomOfOthers(t *testing.T) {
	c := cluster(t, 1, embedded.Topic{Name: "orders", Partitions: 2})
	for range 20 {
		for p := range int32(2) {
			embeddedtest.Produce(t, c, "orders", p, 100)
		}
	}
	s := embeddedFetcher(t, c, fetch.Config{Buffer: 60_000, PartitionBytes: 10_000})
	unread := s.open("orders", 0, earliest)
	embeddedtest.Eventually(t, "all room is taken", func() bool { return unread.State().Full })
	p := s.open("orders", 1, earliest)
	held := next(t, p)
	embeddedtest.Eventually(t, "there is room only for what it has", func() bool { return p.State().Full && p.State().Bytes == held.Bytes })
	unread.Close()
	embeddedtest.Eventually(t, "it is read ahead", func() bool { return p.State().Bytes > held.Bytes })
}

// A record that exceeds the fetch size is delivered while other partitions are
// busy.
func TestLargeRecord(t *testing.T) { embeddedtest.Virtual(t, testLargeRecord) }

func testLargeRecord(t *testing.T) {
	c := cluster(t, 1, embedded.Topic{Name: "orders", Partitions: 4})
	for range 30 {
		for p := range int32(3) {
			embeddedtest.Produce(t, c, "orders", p, 50)
		}
	}
	embeddedtest.Produce(t, c, "orders", 3, 3000)
	s := embeddedFetcher(t, c, fetch.Config{PartitionBytes: 100, MaxBytes: 1000})
	var readers sync.WaitGroup
	for i, n := range []int{1500, 1500, 1500, 3000} {
		p := s.open("orders", int32(i), earliest)
		readers.Go(func() { wantOffsets(t, offsets(t, p, n), 0, int64(n)) })
	}
	readers.Wait()
}

// TestCloseHung closes partitions and the fetcher while a broker does not answer.
func TestCloseHung(t *testing.T) { embeddedtest.Virtual(t, testCloseHung) }

func testCloseHung(t *testing.T) {
	c := cluster(t, 1, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{1}})
	conf := c.Config("test")
	d := faultnet.Through(conf)
	s := fetcher(t, conf, c.Addrs(), fetch.Config{})
	p := s.open("orders", 0, earliest)
	wantOffsets(t, offsets(t, p, 1), 0, 1)
	d.Freeze(c.Addrs()[0])
	hung, finding := s.open("orders", 1, from(0)), s.open("nosuch", 2, earliest)
	closed := make(chan error)
	go func() {
		_, err := hung.Next(t.Context())
		closed <- err
	}()
	time.Sleep(5 * time.Millisecond) // let the requests start; the test also passes if they have not
	hung.Close()
	if err := <-closed; !errors.Is(err, fetch.ErrClosed) {
		t.Errorf("Next ends with %v", err)
	}
	finding.Close()
	s.Close()
	if _, err := p.Next(t.Context()); !errors.Is(err, fetch.ErrClosed) {
		t.Errorf("Next ends with %v", err)
	}
}

// A broker stops responding, and another broker becomes the leader.
func TestSilentBroker(t *testing.T) { embeddedtest.Virtual(t, testSilentBroker) }

func testSilentBroker(t *testing.T) {
	c := twoLeaders(t)
	conf := c.Config("test")
	d := faultnet.Through(conf)
	s := fetcher(t, conf, c.Addrs(), fetch.Config{MaxWait: 50 * time.Millisecond})
	lost, other := s.open("orders", 0, earliest), s.open("orders", 1, earliest)
	wantOffsets(t, offsets(t, lost, 5), 0, 5)
	wantOffsets(t, offsets(t, other, 5), 0, 5)
	d.Freeze(c.Addrs()[0])
	embeddedtest.Move(t, c, "orders", 0, 1)
	produce(t, c, "orders", 0, 5)
	produce(t, c, "orders", 1, 5)
	wantOffsets(t, offsets(t, other, 5), 5, 10)
	wantOffsets(t, offsets(t, lost, 5), 5, 10)
	reported(s, func(r fetch.LeaderMoved) bool { return r.Partition == at("orders", 0) && r.From == 0 && r.To == 1 })
}

// TestOpenAndClose opens partitions at varying offsets and closes them, from
// several goroutines.
func TestOpenAndClose(t *testing.T) { embeddedtest.Virtual(t, testOpenAndClose) }

func testOpenAndClose(t *testing.T) {
	c := cluster(t, 2, embedded.Topic{Name: "orders", Partitions: 6, Records: []int{300}})
	s := embeddedFetcher(t, c, fetch.Config{PartitionBytes: 2000, MaxWait: 20 * time.Millisecond})
	var users sync.WaitGroup
	for i := range int32(6) {
		users.Go(func() {
			for n := range int64(60) {
				start := (n * 37) % 300
				p, err := s.Open(at("orders", i), callbacks.Start{From: callbacks.FromOffset, Offset: start}, -1)
				if err != nil {
					t.Error(err)
					return
				}
				if n%3 > 0 {
					got := offsets(t, p, 1)
					wantOffsets(t, got, start, start+int64(len(got)))
				}
				p.Close()
			}
		})
	}
	users.Wait()
}

// TestClosedWhileAsked closes one of the two partitions of a fetch request that
// is in flight.
func TestClosedWhileAsked(t *testing.T) { embeddedtest.Virtual(t, testClosedWhileAsked) }

func testClosedWhileAsked(t *testing.T) {
	c := cluster(t, 1, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}})
	both, release := make(chan bool, 10), make(chan struct{})
	c.Fake().ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		both <- len(r.(*kmsg.FetchRequest).Topics[0].Partitions) == 2
		c.Fake().SleepControl(func() { <-release })
		return nil, nil, false
	})
	s := embeddedFetcher(t, c, fetch.Config{})
	closed, other := s.open("orders", 0, from(0)), s.open("orders", 1, from(0))
	if !<-both {
		t.Fatal("they are not in one request")
	}
	closed.Close()
	close(release)
	wantOffsets(t, offsets(t, other, 5), 0, 5)
	if n := closed.State().Bytes; n > 0 {
		t.Errorf("the one that was closed keeps %d bytes", n)
	}
	if _, err := closed.Next(t.Context()); !errors.Is(err, fetch.ErrClosed) {
		t.Errorf("the one that was closed ends with %v", err)
	}
}

// Closing a partition that fills the whole buffer frees the space.
func TestClosedGivesRoomBack(t *testing.T) { embeddedtest.Virtual(t, testClosedGivesRoomBack) }

func testClosedGivesRoomBack(t *testing.T) {
	c := cluster(t, 1, embedded.Topic{Name: "orders", Partitions: 2})
	for range 20 {
		for p := range int32(2) {
			if err := c.Produce(t.Context(), "orders", p, 100); err != nil {
				t.Fatal(err)
			}
		}
	}
	const room = 40_000
	s := embeddedFetcher(t, c, fetch.Config{Buffer: room, PartitionBytes: 10_000})
	first := s.open("orders", 0, earliest)
	embeddedtest.Eventually(t, "it is full", func() bool { return first.State().Full })
	first.Close()
	second := s.open("orders", 1, earliest)
	// One partition may prefetch three quarters of Config.Buffer.
	embeddedtest.Eventually(t, "all the room is the other's", func() bool { return second.State().Bytes >= room*3/4 })
}

func TestFaultsPass(t *testing.T) {
	for _, e := range []*kerr.Error{
		kerr.NotLeaderForPartition, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch, kerr.LeaderNotAvailable, kerr.ReplicaNotAvailable,
		kerr.UnknownTopicOrPartition, kerr.OffsetNotAvailable, kerr.KafkaStorageError, kerr.UnknownServerError, kerr.CorruptMessage, kerr.RequestTimedOut,
	} {
		for _, key := range []kmsg.Key{kmsg.Fetch, kmsg.ListOffsets} {
			embeddedtest.RunVirtual(t, e.Message+" to "+key.Name(), func(t *testing.T) {
				c := cluster(t, 2, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{10}})
				embeddedtest.Inject(t, c.Fake(), kfake.Fault{
					Keys: []kmsg.Key{key}, Topic: "orders", Partitions: []int32{0}, Err: e, Count: 3,
				})
				s := embeddedFetcher(t, c, fetch.Config{})
				troubled, other := s.open("orders", 0, earliest), s.open("orders", 1, earliest)
				wantOffsets(t, offsets(t, other, 10), 0, 10)
				wantOffsets(t, offsets(t, troubled, 10), 0, 10)
			})
		}
	}
}
