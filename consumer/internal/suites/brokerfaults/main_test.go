package brokerfaults_test

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/metadata"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

var refuseSilent = flag.Bool("refuse-silent", false, "make dials to silent addresses fail")

const (
	group  = "billing"
	orders = "orders"
)

func TestMain(m *testing.M) {
	flag.IntVar(&metadata.Many, "many", metadata.Many, "the partitions above which a group is large; 0 makes all so")
	// The first go-metrics meter starts a goroutine that waits for a real
	// ticker. Inside a synctest bubble, that goroutine would stop virtual time.
	startMeters()
	tune.LessGC()
	m.Run()
}

// startMeters makes Sarama create a meter, without any connection.
func startMeters() {
	cluster := sim.New(nil, sim.Options{})
	defer cluster.Close()
	b := sarama.NewBroker(sim.Bootstrap)
	if err := b.Open(saramaConfig(cluster.NewClient("meters"))); err != nil {
		panic(err)
	}
	b.Close()
}

func saramaConfig(network *sim.Client) *sarama.Config {
	conf := sarama.NewConfig()
	conf.Net.Proxy.Enable, conf.Net.Proxy.Dialer = true, network
	return conf
}

// at returns a partition of the "orders" topic.
func at(partition int) strategy.TopicPartition {
	return strategy.TopicPartition{Topic: orders, Partition: int32(partition)}
}

func name(p strategy.TopicPartition) string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

// A world is a simulated cluster with the applications that read it.
type world struct {
	*sim.Cluster
	t       *testing.T
	began   time.Time
	verbose bool // print the applications' logs
	handled tally
	other   *sim.Cluster // nil until world.neighbour is called
	apps    []*app       // every application that was started, including stopped ones

	mu      sync.Mutex
	journal []string
}

// simulate runs a test on virtual time. If the test fails, simulate prints the
// events that were recorded with [world.note].
func simulate(t *testing.T, o sim.Options, test func(w *world)) {
	t.Helper()
	tune.Bubble(t, func(t *testing.T) {
		o.RefuseSilent = *refuseSilent
		w := &world{Cluster: sim.New(t, o), t: t, began: time.Now()}
		t.Cleanup(w.shutDown)
		test(w)
	})
}

// onBothVersions runs a test on the newest Kafka and on Kafka 2.4.
func onBothVersions(t *testing.T, o sim.Options, test func(w *world)) {
	t.Run("newest", func(t *testing.T) { simulate(t, o, test) })
	old := o
	old.Kafka24 = true
	t.Run("2.4", func(t *testing.T) { simulate(t, old, test) })
}

func forEachProtocol(t *testing.T, test func(*testing.T, consumer.GroupProtocol)) {
	for _, protocol := range []consumer.GroupProtocol{consumer.GroupProtocolClassic, consumer.GroupProtocolConsumer} {
		t.Run(string(protocol), func(t *testing.T) { test(t, protocol) })
	}
}

func (w *world) shutDown() {
	if w.t.Failed() {
		w.mu.Lock()
		w.t.Logf("schedule:\n%s", strings.Join(w.journal, "\n"))
		w.mu.Unlock()
	}
	for _, a := range w.apps {
		a.crash()
	}
	w.Close()
	for _, a := range w.apps {
		<-a.Done
	}
	time.Sleep(5 * time.Minute) // let goroutines finish their backoff and exit
}

// note records an event, which is printed if the test fails.
func (w *world) note(format string, args ...any) {
	line := fmt.Sprintf("%8.3fs ", time.Since(w.began).Seconds()) + fmt.Sprintf(format, args...)
	if w.verbose {
		w.t.Log(line)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.journal = append(w.journal, line)
}

// within waits until a check passes, and returns how long it waited. If the
// time limit expires first, it fails the test with the check's error.
func (w *world) within(limit time.Duration, check func() error) time.Duration {
	w.t.Helper()
	began := time.Now()
	for {
		synctest.Wait()
		err, waited := check(), time.Since(began)
		if err == nil {
			return waited
		}
		if waited >= limit {
			w.t.Fatalf("after %v: %v", limit, err)
		}
		time.Sleep(min(limit/100, 500*time.Millisecond))
	}
}

// expectHandled waits until some application has handled each of the records.
func (w *world) expectHandled(limit time.Duration, ids []sim.RecordID) time.Duration {
	w.t.Helper()
	return w.within(limit, func() error { return w.handled.hasAll(ids) })
}

// expectCommitted waits until the group's committed offset for p equals want.
func (w *world) expectCommitted(p strategy.TopicPartition, want int64) {
	w.t.Helper()
	w.within(10*time.Second, func() error {
		if got := w.Committed(group, p).Offset; got != want {
			return fmt.Errorf("the committed offset of %s is %d, want %d", name(p), got, want)
		}
		return nil
	})
}

// expectNoRepeats fails if any record was handled twice.
func (w *world) expectNoRepeats() {
	w.t.Helper()
	if n := w.handled.repeats(); n > 0 {
		w.t.Errorf("%d records were handled again", n)
	}
}

// produceAll appends n records to each partition of "orders", up to the given
// partition count.
func (w *world) produceAll(partitions, n int) (ids []sim.RecordID) {
	for p := range partitions {
		ids = append(ids, w.Produce(at(p), n)...)
	}
	return ids
}

// A tally counts how often each record was handled. The zero value is empty.
type tally struct {
	mu     sync.Mutex
	counts map[sim.RecordID]int
}

func (t *tally) add(id sim.RecordID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts == nil {
		t.counts = map[sim.RecordID]int{}
	}
	t.counts[id]++
}

// missing returns the records that were never handled.
func (t *tally) missing(ids []sim.RecordID) []sim.RecordID {
	t.mu.Lock()
	defer t.mu.Unlock()
	var missing []sim.RecordID
	for _, id := range ids {
		if t.counts[id] == 0 {
			missing = append(missing, id)
		}
	}
	return missing
}

func (t *tally) hasAll(ids []sim.RecordID) error {
	if missing := t.missing(ids); len(missing) > 0 {
		return fmt.Errorf("%d of %d records are not handled, the first at index %d",
			len(missing), len(ids), slices.Index(ids, missing[0]))
	}
	return nil
}

func (t *tally) repeats() (n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, count := range t.counts {
		n += count - 1
	}
	return n
}
