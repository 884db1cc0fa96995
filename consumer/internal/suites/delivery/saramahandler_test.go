package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// saramaHandlerStart returns the offset at which the group's next member starts
// a partition.
func saramaHandlerStart(t *testing.T, cluster *embedded.Cluster, p int32) int64 {
	t.Helper()
	offset := make(chan int64, 1)
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Commits = consumer.CommitManual
	cfg.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
		if o, ok := a.Committed[strategy.TopicPartition{Topic: "orders", Partition: p}]; ok {
			offset <- o.Offset
		} else {
			offset <- -1
		}
		return nil
	}}
	m := start(t, "next", cfg, nil)
	at := <-offset
	m.Closes()
	return at
}

func TestSaramaHandlerConsumesAll(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{1000, 500, 0}})
		a := apitest.NewSarama(t, "a", config(cluster.Addrs(), "g", "orders"))
		var highest atomic.Int64
		a.Accept = func(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim, r *sarama.ConsumerMessage) error {
			if c.Partition() == 0 {
				highest.Store(c.HighWaterMarkOffset())
			}
			if want := fmt.Sprintf("orders-%d-%d", r.Partition, r.Offset); string(r.Key) != want || s.MemberID() == "" || s.GenerationID() < 1 {
				t.Errorf("record %q in generation %d of %q; want %q", r.Key, s.GenerationID(), s.MemberID(), want)
			}
			s.MarkMessage(r, "")
			return nil
		}
		a.StartSarama()
		a.WaitRecords(1500)
		apitest.InOrder(t, a.Handled())
		a.Wait("a claim without records", func() bool { return slices.Contains(a.Log, "claim orders-2 from -2") })
		if got := highest.Load(); got != 1000 {
			t.Errorf("the high watermark is %d", got)
		}
		a.Closes()
		log := a.Noted()
		slices.Sort(log[2:5])
		if want := []string{
			"assign orders-0 orders-1 orders-2", "setup 3", "claim orders-0 from -2", "claim orders-1 from -2", "claim orders-2 from -2",
			"revoke orders-0 orders-1 orders-2", "cleanup 3",
		}; len(log) != 7 || !slices.Equal(log[:5], want[:5]) || !slices.Contains(log, "cleanup 3") {
			t.Errorf("it went %q, want %q", log, want)
		}
		if log[5] != "cleanup 3" {
			t.Errorf("Cleanup came after the other callbacks: %q", log)
		}
		if got := saramaHandlerStart(t, cluster, 0); got != 1000 {
			t.Errorf("committed was %d", got)
		}
	})
}

// Partitions move between two members of a cooperative group. The claims of
// partitions that do not move keep running, in the same session.
func TestSaramaHandlerRebalances(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{50}})
		a := apitest.NewSarama(t, "a", config(cluster.Addrs(), "g", "orders"))
		a.StartSarama()
		a.WaitRecords(200)
		b := apitest.NewSarama(t, "b", config(cluster.Addrs(), "g", "orders"))
		b.StartSarama()
		b.WaitOwned(2)
		b.Wait("claims", func() bool { return b.Claims.Load() == 2 })
		a.Wait("claims", func() bool { return a.Claims.Load() == 2 })
		for p := range int32(4) {
			embeddedtest.Produce(t, cluster, "orders", p, 50)
		}
		b.WaitRecords(100) // no repeats and no gaps
		a.WaitRecords(300)
		b.Closes()
		a.WaitOwned(4)
		for p := range int32(4) {
			embeddedtest.Produce(t, cluster, "orders", p, 1)
		}
		a.WaitRecords(304)
		a.Closes()
		if all := append(a.Handled(), b.Handled()...); len(all) != 404 {
			t.Errorf("%d records were handled; want 404", len(all))
		}
		count := func(log []string, what string) (n int) {
			for _, line := range log {
				if strings.HasPrefix(line, what) {
					n++
				}
			}
			return n
		}
		if log := a.Noted(); count(log, "setup") != 1 || count(log, "cleanup") != 1 || count(log, "claim ") != 6 {
			t.Errorf("a: %q", log)
		}
		if log := b.Noted(); count(log, "setup") != 1 || count(log, "cleanup") != 1 || count(log, "claim ") != 2 {
			t.Errorf("b: %q", log)
		}
	})
}

// In an eager group, each generation has its own session.
func TestSaramaHandlerEager(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors = []strategy.Assignor{roundrobin.Assignor{}}
		a := apitest.NewSarama(t, "a", cfg)
		a.StartSarama()
		a.WaitRecords(20)
		b := apitest.NewSarama(t, "b", cfg)
		b.StartSarama()
		b.WaitOwned(2)
		a.WaitOwned(2)
		a.Wait("a second session", func() bool {
			return slices.Contains(a.Log, "cleanup 4") && slices.Contains(a.Log, "setup 2")
		})
		if got := len(b.Handled()); got != 0 {
			t.Errorf("%d records were handled again", got)
		}
	})
}

func TestSaramaHandlerMarks(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		marks := func(f func(s sarama.ConsumerGroupSession, offset int64)) *apitest.SaramaApp {
			a := apitest.NewSarama(t, "a", config(cluster.Addrs(), "g", "orders"))
			a.Accept = func(s sarama.ConsumerGroupSession, _ sarama.ConsumerGroupClaim, r *sarama.ConsumerMessage) error {
				f(s, r.Offset)
				return nil
			}
			return a
		}
		a := marks(func(s sarama.ConsumerGroupSession, offset int64) {
			switch offset {
			case 3:
				s.MarkOffset("orders", 0, 4, "")
			case 5:
				s.MarkOffset("orders", 0, 2, "lower") // a lower offset is ignored
				s.MarkOffset("orders", 7, 2, "not claimed")
				s.MarkOffset("other", 0, 2, "")
			}
		})
		a.StartSarama()
		a.WaitRecords(10)
		a.Closes()
		if got := saramaHandlerStart(t, cluster, 0); got != 4 {
			t.Errorf("of ten records the fourth was marked, and %d committed", got)
		}

		// ResetOffset can lower the marked offset, even below the committed offset.
		slow := config(cluster.Addrs(), "g", "orders")
		slow.CommitInterval = time.Hour
		b := apitest.NewSarama(t, "b", slow)
		b.Accept = func(s sarama.ConsumerGroupSession, _ sarama.ConsumerGroupClaim, r *sarama.ConsumerMessage) error {
			switch r.Offset {
			case 5:
				s.MarkOffset("orders", 0, 6, "")
				s.ResetOffset("orders", 0, 2, "again")
			case 7:
				s.Commit()
			case 8:
				s.ResetOffset("orders", 0, 1, "")
				s.Commit()
			}
			return nil
		}
		b.StartSarama()
		b.WaitRecords(6)
		b.Closes()
		if got := saramaHandlerStart(t, cluster, 0); got != 1 {
			t.Errorf("committed was %d after resetting to 1", got)
		}
	})
}

// With Sarama's AutoCommit turned off, only the session's Commit method commits
// offsets.
func TestSaramaHandlerCommitsByItself(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Sarama = embeddedtest.NewConfig()
		cfg.Sarama.Consumer.Offsets.AutoCommit.Enable = false
		a := apitest.NewSarama(t, "a", cfg)
		a.Accept = func(s sarama.ConsumerGroupSession, _ sarama.ConsumerGroupClaim, r *sarama.ConsumerMessage) error {
			s.MarkMessage(r, "")
			if r.Offset == 6 {
				s.Commit()
			}
			return nil
		}
		a.StartSarama()
		a.WaitRecords(10)
		a.Closes()
		if got := saramaHandlerStart(t, cluster, 0); got != 7 {
			t.Errorf("committed was %d", got)
		}
	})
}

// Only marked offsets are committed. If a handler blocks after one record, the
// rest stay undelivered.
func TestSaramaHandlerDoesNotRunAhead(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{100}})
		a := apitest.NewSarama(t, "a", config(cluster.Addrs(), "g", "orders"))
		buffered := make(chan int, 1)
		a.Accept = func(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim, r *sarama.ConsumerMessage) error {
			s.MarkMessage(r, "")
			if r.Offset == 3 {
				buffered <- cap(c.Messages())
				<-s.Context().Done()
				if _, ok := <-c.Messages(); ok {
					t.Error("a record came after the end")
				}
			}
			return nil
		}
		a.StartSarama()
		if got := <-buffered; got != 0 {
			t.Errorf("%d records fit into the channel", got)
		}
		a.Closes()
		if got := saramaHandlerStart(t, cluster, 0); got != 4 {
			t.Errorf("committed was %d", got)
		}
	})
}

func TestSaramaHandlerFails(t *testing.T) {
	broken := errors.New("broken")
	for _, test := range []struct {
		name string
		fail func() error
		want error
	}{
		{"error", func() error { return broken }, broken},
		{"panic", func() error { panic(broken) }, broken},
		{"early return", nil, sarama.ErrSessionConsumeClaimExited},
	} {
		embeddedtest.RunVirtual(t, test.name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
			m := apitest.NewSarama(t, "a", config(cluster.Addrs(), "g", "orders"))
			result := make(chan error, 1)
			go func() {
				result <- consumer.SaramaHandler(saramaHandlerEarly{m, test.fail}).Run(context.WithoutCancel(t.Context()), m.Consumer)
			}()
			err := <-result
			h, ok := errors.AsType[*consumer.HandlerError](err)
			if !ok || h.Partition.Topic != "orders" || h.Offset != 2 || !errors.Is(err, test.want) {
				t.Errorf("Run returned %v", err)
			}
			if got := saramaHandlerStart(t, cluster, 0); got != 2 {
				t.Errorf("committed was %d", got)
			}
		})
	}
}

// saramaHandlerEarly fails at offset 2.
type saramaHandlerEarly struct {
	*apitest.SaramaApp
	fail func() error
}

func (h saramaHandlerEarly) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	for r := range c.Messages() {
		if r.Offset == 2 {
			if h.fail == nil {
				return nil
			}
			return h.fail()
		}
		s.MarkMessage(r, "")
	}
	return nil
}

// A failed ConsumeClaim restarts at its marked offset, even if it failed on the
// log's last record.
func TestSaramaHandlerRetries(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{6}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Failure = consumer.FailurePolicy{Retries: 2, Backoff: time.Millisecond}
		a := apitest.NewSarama(t, "a", cfg)
		var mu sync.Mutex
		tries := map[int64]int{}
		a.Accept = func(s sarama.ConsumerGroupSession, _ sarama.ConsumerGroupClaim, r *sarama.ConsumerMessage) error {
			mu.Lock()
			defer mu.Unlock()
			if r.Partition == 0 {
				// Offset 3 is handled, but not marked, when 4 fails for the first time.
				tries[r.Offset]++
				if tries[r.Offset] <= 2 && (r.Offset == 0 || r.Offset == 4 || r.Offset == 5) {
					return errors.New("not yet")
				}
				if r.Offset == 3 {
					return nil
				}
			}
			s.MarkMessage(r, "")
			return nil
		}
		a.StartSarama()
		a.WaitRecords(6 + 6 + 2)
		a.Closes()
		mu.Lock()
		if got, want := fmt.Sprint(tries), "map[0:3 1:1 2:1 3:3 4:3 5:3]"; got != want {
			t.Errorf("records were given out %s times, want %s", got, want)
		}
		mu.Unlock()
		if log := a.Noted(); !slices.Contains(log, "claim orders-0 from 3") ||
			!slices.Contains(log, "claim orders-0 from 5") {
			t.Errorf("claims began %q", log)
		}
		if got := saramaHandlerStart(t, cluster, 0); got != 6 {
			t.Errorf("committed was %d", got)
		}
	})
}

func TestSaramaHandlerSetup(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		broken := errors.New("broken")
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
		a := apitest.NewSarama(t, "a", config(cluster.Addrs(), "g", "orders"))
		a.OnSetup = func(sarama.ConsumerGroupSession) error { return broken }
		a.StartSarama()
		if err := a.Result(); !errors.Is(err, broken) {
			t.Errorf("Run returned %v", err)
		}
		if log := a.Noted(); !slices.Equal(log, []string{"assign orders-0", "setup 1", "cleanup 1", "revoke orders-0"}) {
			t.Errorf("it went %q", log)
		}
		if got := len(a.Handled()); got != 0 {
			t.Errorf("%d records were handled", got)
		}

		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RetryAssign = true
		b := apitest.NewSarama(t, "b", cfg)
		var tries atomic.Int32
		b.OnSetup = func(sarama.ConsumerGroupSession) error {
			if tries.Add(1) < 3 {
				panic(broken)
			}
			return nil
		}
		b.OnCleanup = func(s sarama.ConsumerGroupSession) error {
			s.MarkOffset("orders", 0, 1, "") // an offset marked in Cleanup is still committed
			return nil
		}
		b.Accept = func(sarama.ConsumerGroupSession, sarama.ConsumerGroupClaim, *sarama.ConsumerMessage) error {
			return nil
		}
		b.StartSarama()
		b.WaitRecords(1)
		b.Closes()
		if got := saramaHandlerStart(t, cluster, 0); got != 1 {
			t.Errorf("committed was %d", got)
		}
	})
}

// ConsumeClaim does not return when its partition is revoked. The test runs
// with and without a record in flight.
func TestSaramaHandlerOutlivesTheDrain(t *testing.T) {
	for _, records := range []int{0, 5} {
		embeddedtest.RunVirtual(t, fmt.Sprintf("%d records", records), func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{records}})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.RevokeTimeout = 50 * time.Millisecond
			m := apitest.NewSarama(t, "a", cfg)
			h := saramaHandlerStuck{m, make(chan struct{}), make(chan struct{}, 1), records > 0}
			result := make(chan error, 1)
			go func() { result <- consumer.SaramaHandler(h).Run(context.WithoutCancel(t.Context()), m.Consumer) }()
			<-h.entered
			manual := config(cluster.Addrs(), "g", "orders")
			manual.Commits = consumer.CommitManual
			b := start(t, "b", manual, nil)
			if err := m.Drain(t.Context()); err != nil {
				t.Fatal(err)
			}
			b.WaitOwned(1)
			b.WaitRecords(records)
			m.Sees("a stuck handler",
				func(e consumer.Event) bool { s, ok := e.(consumer.HandlerStuck); return ok && s.Lost })
			if log := m.Noted(); slices.Contains(log, "lost(undrained) orders-0") != (records > 0) {
				t.Errorf("what works on a record is lost, what does not is revoked: %q", log)
			}
			if log := m.Noted(); slices.Contains(log, "cleanup 1") {
				t.Errorf("Cleanup did not wait: %q", log)
			}
			close(h.release) // the handler's late mark is ignored
			// Losing a partition ends the session, but a cooperative revocation
			// does not.
			m.Wait("Cleanup", func() bool { return slices.Contains(m.Log, "cleanup 1") == (records > 0) })
			m.Sees("its return", func(e consumer.Event) bool { _, ok := e.(consumer.HandlerReturned); return ok })
			if err := errors.Join(b.CloseResult(), m.Close(), <-result); err != nil {
				t.Error(err)
			}
			if got := saramaHandlerStart(t, cluster, 0); got != -1 {
				t.Errorf("committed was %d", got)
			}
		})
	}
}

type saramaHandlerStuck struct {
	*apitest.SaramaApp
	release, entered chan struct{}
	takes            bool
}

func (h saramaHandlerStuck) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	if h.takes {
		<-c.Messages()
	}
	h.entered <- struct{}{}
	<-h.release
	s.MarkOffset("orders", 0, 1, "")
	s.Commit()
	return nil
}

// A partition is assigned again while its old ConsumeClaim call still runs. The
// new call waits for the old call to return. Offsets that the old call marks
// are ignored.
func TestSaramaHandlerComesBack(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RevokeTimeout = 50 * time.Millisecond
		m := apitest.NewSarama(t, "a", cfg)
		h := &saramaHandlerLate{SaramaApp: m, release: make(chan struct{}), begun: map[int32]int{}}
		result := make(chan error, 1)
		go func() { result <- consumer.SaramaHandler(h).Run(context.WithoutCancel(t.Context()), m.Consumer) }()
		m.Wait("both claims", func() bool { return h.begun[0] == 1 && h.begun[1] == 1 })
		manual := config(cluster.Addrs(), "g", "orders")
		manual.Commits = consumer.CommitManual
		b := start(t, "b", manual, nil)
		b.WaitOwned(1)
		moved := b.Noted()[0]
		b.Closes()
		m.WaitOwned(2)
		m.Wait("its assignment", func() bool { return strings.HasSuffix(m.Log[len(m.Log)-1], moved) })
		m.Mu.Lock()
		if h.begun[0]+h.begun[1] != 2 {
			t.Errorf("claims that began: %v", h.begun)
		}
		m.Mu.Unlock()
		close(h.release)
		m.Wait("the third claim", func() bool { return h.begun[0]+h.begun[1] == 3 })
		if err := errors.Join(m.Close(), <-result); err != nil {
			t.Error(err)
		}
		for p := range int32(2) {
			if want, got := map[bool]int64{true: -1, false: 9}[strings.HasSuffix(moved, strconv.Itoa(int(p)))], saramaHandlerStart(t, cluster, p); got != want {
				t.Errorf("of orders-%d %d is committed, want %d (%s has moved)", p, got, want, moved)
			}
		}
	})
}

// saramaHandlerLate blocks in each partition's first ConsumeClaim until the
// release channel is closed. It then marks offset 9.
type saramaHandlerLate struct {
	*apitest.SaramaApp
	release chan struct{}
	begun   map[int32]int // by partition; guarded by mu
}

func (h *saramaHandlerLate) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	var first bool
	h.Update(func() {
		h.begun[c.Partition()]++
		first = h.begun[c.Partition()] == 1
	})
	if first {
		<-h.release
		s.MarkOffset("orders", c.Partition(), 9, "")
	}
	for range c.Messages() { // the topic is empty, so this only waits for the claim to end
	}
	return nil
}

// Cancelling Run's context ends the claims and commits the marked offsets. The
// test also checks that ConsumeClaim can call Close.
func TestSaramaHandlerCancelled(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		a := apitest.NewSarama(t, "a", config(cluster.Addrs(), "g", "orders"))
		a.StartSarama()
		a.WaitRecords(10)
		a.Cancel()
		if err := a.Result(); err != nil {
			t.Error(err)
		}
		if got := saramaHandlerStart(t, cluster, 0); got != 10 {
			t.Errorf("committed was %d", got)
		}
		embeddedtest.Produce(t, cluster, "orders", 0, 1)
		b := apitest.NewSarama(t, "b", config(cluster.Addrs(), "g", "orders"))
		b.Accept = func(sarama.ConsumerGroupSession, sarama.ConsumerGroupClaim, *sarama.ConsumerMessage) error {
			return b.Close()
		}
		b.StartSarama()
		if err := b.Result(); err != nil {
			t.Error(err)
		}
		if got := b.Handled(); !slices.Equal(got, []string{"orders-0@10"}) {
			t.Errorf("handled %q", got)
		}
	})
}

func TestSaramaHandlerRefuses(t *testing.T) {
	cfg := config([]string{"localhost:1"}, "g", "orders")
	cfg.Failure.Then = consumer.ThenSkip
	c, err := consumer.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	if err := consumer.SaramaHandler(&apitest.SaramaApp{}).Run(t.Context(), c); err == nil || !strings.Contains(err.Error(), "Skip") {
		t.Errorf("Skip: %v", err)
	}
	if err := consumer.SaramaHandler(nil).Run(t.Context(), c); err == nil {
		t.Error("no handler is accepted")
	}
	if err := consumer.SaramaHandler(&apitest.SaramaApp{}).Run(t.Context(), nil); err == nil {
		t.Error("no consumer is accepted")
	}
}
