package table_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/table"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

func TestMain(m *testing.M) {
	embeddedtest.Main(m)
}

// A shop is a test cluster with the topic "prices".
type shop struct {
	t       *testing.T
	cluster *embedded.Cluster
	admin   sarama.ClusterAdmin
}

// open starts a cluster with the topic "prices".
func open(t *testing.T, partitions int32) *shop {
	t.Helper()
	c := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "prices", Partitions: partitions})
	return &shop{t: t, cluster: c, admin: embeddedtest.Admin(t, c)}
}

// write produces one record for each argument. "apple=3" sets a key, and
// "apple" deletes it.
func (s *shop) write(texts ...string) {
	s.t.Helper()
	var messages []*sarama.ProducerMessage
	for _, text := range texts {
		key, value, ok := strings.Cut(text, "=")
		m := &sarama.ProducerMessage{Topic: "prices", Key: sarama.StringEncoder(key)}
		if ok {
			m.Value = sarama.StringEncoder(value)
		}
		messages = append(messages, m)
	}
	s.send(messages...)
}

func (s *shop) send(messages ...*sarama.ProducerMessage) {
	s.t.Helper()
	if err := s.cluster.Send(s.cluster.Config("shop"), messages); err != nil {
		s.t.Fatal(err)
	}
}

type prices = table.Table[string, int]

func (s *shop) config() table.Config[string, int] {
	return table.Config[string, int]{
		Brokers: s.cluster.Addrs(), Topic: "prices", Key: table.String, Value: func(b []byte) (int, error) { return strconv.Atoi(string(b)) },
		Sarama:        embeddedtest.ConfigFor(s.cluster.Addrs()),
		TopicInterval: 50 * time.Millisecond, Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
	}
}

// run runs a table until the test ends.
func run[K comparable, V any](t testing.TB, cfg table.Config[K, V]) (*table.Table[K, V], <-chan error) {
	t.Helper()
	prices, err := table.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- prices.Run(context.WithoutCancel(t.Context())) }()
	t.Cleanup(func() { _ = prices.Close() })
	return prices, ended
}

func wait[K comparable, V any](t testing.TB, prices *table.Table[K, V]) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), embeddedtest.Patience)
	defer cancel()
	if err := prices.Wait(ctx); err != nil {
		t.Fatal(err)
	}
	if err := prices.Ready(); err != nil {
		t.Error(err)
	}
}

func wants(t *testing.T, prices *prices, want map[string]int) {
	t.Helper()
	if got := prices.Snapshot().Values; !maps.Equal(got, want) {
		t.Errorf("the table has %v, wanted %v", got, want)
	}
}

func TestTable(t *testing.T) { embeddedtest.Virtual(t, testTable) }

func testTable(t *testing.T) {
	s := open(t, 3)
	s.write("apple=1", "pear=2", "apple=3", "plum=4", "pear", "fig", "plum=5")
	prices, ended := run(t, s.config())
	wait(t, prices)
	wants(t, prices, map[string]int{"apple": 3, "plum": 5})
	if v, ok := prices.Get("apple"); v != 3 || !ok || prices.Len() != 2 {
		t.Errorf("apple is %d, %v, of %d", v, ok, prices.Len())
	}
	if v, ok := prices.Get("pear"); v != 0 || ok {
		t.Errorf("pear is %d, %v", v, ok)
	}
	records := int64(0)
	for _, next := range prices.Snapshot().Next {
		records += next
	}
	if records != 7 {
		t.Errorf("%d records are in it", records)
	}
	s.write("pear=6", "apple")
	embeddedtest.Eventually(t, "it follows", func() bool { return maps.Equal(prices.Snapshot().Values, map[string]int{"pear": 6, "plum": 5}) })
	if err := prices.Close(); err != nil {
		t.Error(err)
	}
	if err := <-ended; err != nil {
		t.Error(err)
	}
	wants(t, prices, map[string]int{"pear": 6, "plum": 5})
	if err := prices.Run(t.Context()); !errors.Is(err, consumer.ErrRan) {
		t.Errorf("it runs again: %v", err)
	}
}

// Changes are reported in offset order, after they are applied.
func TestChanges(t *testing.T) { embeddedtest.Virtual(t, testChanges) }

func testChanges(t *testing.T) {
	s := open(t, 1)
	cfg := s.config()
	var mu sync.Mutex
	var got []string
	var prices *prices
	made := make(chan struct{})
	cfg.OnChange = func(c table.Change[string, int]) {
		<-made
		if v, has := prices.Get(c.Key); has != c.Has && c.Offset == 6 || has && v < c.New {
			t.Errorf("%+v is told, and the table has %d, %v", c, v, has)
		}
		mu.Lock()
		defer mu.Unlock()
		got = append(got, fmt.Sprintf("%s: %d %v -> %d %v, at %d", c.Key, c.Old, c.Had, c.New, c.Has, c.Offset))
	}
	s.write("apple=1", "apple=2", "pear", "pear=3", "apple", "apple=4")
	prices, _ = run(t, cfg)
	close(made)
	wait(t, prices)
	s.write("pear")
	want := []string{
		"apple: 0 false -> 1 true, at 0", "apple: 1 true -> 2 true, at 1", "pear: 0 false -> 3 true, at 3", "apple: 2 true -> 0 false, at 4",
		"apple: 0 false -> 4 true, at 5", "pear: 3 true -> 0 false, at 6",
	}
	embeddedtest.Eventually(t, "all is told", func() bool { mu.Lock(); defer mu.Unlock(); return len(got) == len(want) })
	if !slices.Equal(got, want) {
		t.Errorf("it is told %q", got)
	}
}

// An undecodable record stops Run or is skipped, as configured.
func TestDecodeErrors(t *testing.T) { embeddedtest.Virtual(t, testDecodeErrors) }

func testDecodeErrors(t *testing.T) {
	s := open(t, 1)
	s.write("apple=1", "apple=much", "pear=2")
	s.send(&sarama.ProducerMessage{Topic: "prices", Value: sarama.StringEncoder("1")})
	prices, ended := run(t, s.config())
	err := <-ended
	failed, ok := errors.AsType[*table.DecodeError](err)
	if !ok || failed.Offset != 1 || failed.Part != "value" || !errors.Is(err, strconv.ErrSyntax) {
		t.Errorf("it ends with %v", err)
	}
	if err := prices.Wait(t.Context()); !errors.Is(err, consumer.ErrNotRunning) || !errors.Is(err, strconv.ErrSyntax) {
		t.Errorf("who waits is told %v", err)
	}
	cfg := s.config()
	var told []string
	cfg.OnDecodeError = func(e *table.DecodeError) error {
		told = append(told, fmt.Sprintf("%s at %d, %v", e.Part, e.Offset, errors.Is(e, table.ErrNoKey)))
		return nil
	}
	prices, _ = run(t, cfg)
	wait(t, prices)
	wants(t, prices, map[string]int{"apple": 1, "pear": 2})
	if want := []string{"value at 1, false", "key at 3, true"}; !slices.Equal(told, want) {
		t.Errorf("told: %q", told)
	}
	cfg.OnDecodeError = nil
	cfg.Value = func([]byte) (int, error) { panic("no") }
	_, ended = run(t, cfg)
	if _, ok := errors.AsType[*strategy.PanicError](<-ended); !ok {
		t.Errorf("a panic is no error")
	}
}

// TestBounds covers the ways to limit a table's size.
func TestBounds(t *testing.T) { embeddedtest.Virtual(t, testBounds) }

func testBounds(t *testing.T) {
	s := open(t, 1)
	s.write("apple=1", "pear=2", "apple=3", "pear", "plum=4", "fig=5")
	cfg := s.config()
	cfg.MaxKeys = 2
	prices, ended := run(t, cfg)
	if err := <-ended; !errors.Is(err, table.ErrFull) {
		t.Errorf("it ends with %v", err)
	}
	wants(t, prices, map[string]int{"apple": 3, "plum": 4})
	cfg.Key = func(b []byte) (string, error) {
		if string(b) == "plum" {
			return "", table.ErrSkip
		}
		return string(b), nil
	}
	cfg.Value = func(b []byte) (int, error) {
		if string(b) == "3" {
			return 0, table.ErrSkip
		}
		return strconv.Atoi(string(b))
	}
	prices, _ = run(t, cfg)
	wait(t, prices)
	wants(t, prices, map[string]int{"fig": 5})
}

// A table waits for its topic, reads added partitions, and reloads a recreated
// topic.
func TestTopicComesAndGoes(t *testing.T) { embeddedtest.Virtual(t, testTopicComesAndGoes) }

func testTopicComesAndGoes(t *testing.T) {
	s := open(t, 2)
	if err := s.admin.DeleteTopic("prices"); err != nil {
		t.Fatal(err)
	}
	cfg := s.config()
	var mu sync.Mutex
	gone := map[string]int{}
	cfg.OnChange = func(c table.Change[string, int]) {
		mu.Lock()
		defer mu.Unlock()
		if c.Offset < 0 {
			gone[c.Key] = c.Old
		}
	}
	prices, _ := run(t, cfg)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := prices.Wait(ctx); !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, table.ErrNotReady) {
		t.Errorf("who waits is told %v", err)
	}
	create := func(partitions int32) {
		t.Helper()
		if err := s.cluster.Create(t.Context(), embedded.Topic{Name: "prices", Partitions: partitions}); err != nil {
			t.Fatal(err)
		}
	}
	create(2)
	wait(t, prices)
	s.write("apple=1", "pear=2", "plum=3")
	embeddedtest.Eventually(t, "it is read", func() bool { return prices.Len() == 3 })
	if err := s.admin.CreatePartitions("prices", 4, nil, false); err != nil {
		t.Fatal(err)
	}
	embeddedtest.Eventually(t, "the partitions that came are read", func() bool { return len(prices.Progress()) == 4 })
	if err := prices.Ready(); err != nil {
		t.Errorf("growing makes it %v", err)
	}
	if err := s.admin.DeleteTopic("prices"); err != nil {
		t.Fatal(err)
	}
	embeddedtest.Eventually(t, "it is emptied", func() bool { return prices.Len() == 0 && prices.Ready() != nil })
	create(1)
	s.write("fig=4")
	wait(t, prices)
	embeddedtest.Eventually(t, "it is read anew", func() bool { return maps.Equal(prices.Snapshot().Values, map[string]int{"fig": 4}) })
	mu.Lock()
	defer mu.Unlock()
	if !maps.Equal(gone, map[string]int{"apple": 1, "pear": 2, "plum": 3}) {
		t.Errorf("it was told that these have gone: %v", gone)
	}
}

// A topic is recreated with fewer partitions while OnChange is blocked on a
// partition that disappears. The table must become ready afterwards.
func TestShrinks(t *testing.T) { embeddedtest.Virtual(t, testShrinks) }

func testShrinks(t *testing.T) {
	s := open(t, 2)
	cfg := s.config()
	busy, goesOn := make(chan struct{}), make(chan struct{})
	cfg.OnChange = func(c table.Change[string, int]) {
		if c.Partition == 1 && c.New == 7 {
			close(busy)
			<-goesOn
		}
	}
	prices, _ := run(t, cfg)
	wait(t, prices)
	write := func(partition int32, value sarama.StringEncoder) {
		m := &sarama.ProducerMessage{Topic: "prices", Partition: partition, Key: "fig" + value, Value: value}
		embeddedtest.Send(t, s.cluster.Addrs(), s.cluster.Config("writer"), m)
	}
	write(0, "1")
	write(1, "7")
	<-busy
	embeddedtest.Eventually(t, "the other partition is read", func() bool { _, ok := prices.Get("fig1"); return ok })
	if err := s.admin.DeleteTopic("prices"); err != nil {
		t.Fatal(err)
	}
	if err := s.cluster.Create(t.Context(), embedded.Topic{Name: "prices", Partitions: 1}); err != nil {
		t.Fatal(err)
	}
	write(0, "8")
	embeddedtest.Eventually(t, "the new topic is read", func() bool {
		_, old := prices.Get("fig1")
		_, ok := prices.Get("fig8")
		return !old && ok && prices.Ready() == nil
	})
	close(goesOn)
	embeddedtest.Eventually(t, "what was there before is gone", func() bool { _, ok := prices.Get("fig7"); return !ok })
	embeddedtest.Eventually(t, "it is ready", func() bool { return prices.Ready() == nil })
	wait(t, prices)
}

// A snapshot holds exactly the records before Next, despite concurrent updates.
// The readers spin, so the test needs real time.
func TestSnapshotsAreConsistent(t *testing.T) {
	t.Parallel()
	const n = 300
	s := open(t, 1)
	prices, _ := run(t, s.config())
	wait(t, prices)
	var messages []*sarama.ProducerMessage
	for i := range n {
		key, value := sarama.StringEncoder(strconv.Itoa(i%7)), sarama.StringEncoder(strconv.Itoa(i))
		messages = append(messages, &sarama.ProducerMessage{Topic: "prices", Key: key, Value: value})
	}
	var users sync.WaitGroup
	users.Go(func() { embeddedtest.Send(t, s.cluster.Addrs(), s.cluster.Config("shop"), messages...) })
	for range 2 {
		users.Go(func() {
			for next := int64(0); next < n; runtime.Gosched() {
				snap := prices.Snapshot()
				next = snap.Next[0]
				for key, v := range snap.Values {
					i, _ := strconv.Atoi(key)
					// Key i was written at every offset that equals i modulo 7.
					// Expect the last such offset in the snapshot.
					if want := int(next) - 1 - (int(next)-1-i)%7; v != want {
						t.Errorf("at %d, %s is %d, wanted %d", next, key, v, want)
						return
					}
				}
			}
		})
	}
	users.Wait()
}

func TestConfig(t *testing.T) {
	_, err := table.New(table.Config[string, int]{Topic: "a b", MaxKeys: -1})
	for _, want := range []string{"Config.Key", "Config.Value", "MaxKeys is -1", "Brokers", `"a b"`} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v does not speak of %s", err, want)
		}
	}
}

func TestJSON(t *testing.T) {
	type price struct{ Amount int }
	if p, err := table.JSON[price]([]byte(`{"amount": 3}`)); p.Amount != 3 || err != nil {
		t.Error(p, err)
	}
	if _, err := table.JSON[price]([]byte(`{`)); err == nil {
		t.Error("half an object is none")
	}
}

// BenchmarkGet measures reads, and the memory overhead per key.
func BenchmarkGet(b *testing.B) {
	for _, keys := range []int{100_000, 1_000_000} {
		c := embeddedtest.Start(b, embedded.Options{}, embedded.Topic{Name: "prices", Partitions: 1, Records: []int{keys}})
		before := heap()
		prices, _ := run(b, table.Config[string, struct{}]{
			Brokers: c.Addrs(), Topic: "prices", Key: table.String, Value: func([]byte) (struct{}, error) { return struct{}{}, nil }, Logger: slog.New(slog.DiscardHandler),
		})
		wait(b, prices)
		used := heap() - before
		names := make([]string, keys)
		for i := range names {
			names[i] = "prices-0-" + strconv.Itoa(i)
			used -= len(names[i])
		}
		if prices.Len() != keys {
			b.Errorf("the table has %d keys", prices.Len())
		}
		b.Run(fmt.Sprint("keys=", keys), func(b *testing.B) {
			var begin atomic.Int64
			b.RunParallel(func(p *testing.PB) {
				for i := begin.Add(7919); p.Next(); i++ {
					if _, ok := prices.Get(names[i%int64(keys)]); !ok {
						b.Error("a key is missing")
						return
					}
				}
			})
			b.ReportMetric(float64(used)/float64(keys), "B/key")
		})
	}
}

// heap returns the heap bytes in use.
func heap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

func TestNotReadyWhenItIsNotKeptUpToDate(t *testing.T) {
	embeddedtest.Virtual(t, testNotReadyWhenItIsNotKeptUpToDate)
}

func testNotReadyWhenItIsNotKeptUpToDate(t *testing.T) {
	s := open(t, 1)
	prices, _ := run(t, s.config())
	wait(t, prices)
	fault := embeddedtest.Inject(t, s.cluster.Fake(), kfake.Fault{
		Keys: []kmsg.Key{kmsg.Fetch}, Err: kerr.LeaderNotAvailable, Count: -1,
	})
	embeddedtest.Eventually(t, "a reason", func() bool {
		return errors.Is(prices.Ready(), table.ErrNotReady) &&
			strings.Contains(prices.Ready().Error(), "cannot be read")
	})
	fault.Remove()
	embeddedtest.Eventually(t, "being ready", func() bool { return prices.Ready() == nil })
	if err := prices.Close(); err != nil || !errors.Is(prices.Ready(), consumer.ErrNotRunning) {
		t.Errorf("after Close: %v, %v", err, prices.Ready())
	}
}
