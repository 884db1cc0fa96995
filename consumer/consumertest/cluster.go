package consumertest

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	metadata "github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/strategy"
)

// Config configures a [Cluster]. The zero value starts one broker with no
// topics.
type Config struct {
	Topics map[string]int32 // topics to create, with their partition counts
	// Brokers is the number of brokers. The default is 1. With several brokers,
	// KillCoordinator moves the coordinator to another broker.
	Brokers int

	// Group is the group under test. The default is the group of the first
	// configuration passed to [Cluster.Prepare].
	Group string
	// Assignors is used by members that [Cluster.Join] adds. All members of a
	// group need an assignor in common. The default comes from the first
	// configuration passed to [Cluster.Prepare].
	Assignors []strategy.Assignor
	// GroupProtocol is used by members that [Cluster.Join] adds. The default
	// comes from the first configuration passed to [Cluster.Prepare]. The
	// cluster cannot convert a group, so all members need the same protocol.
	// Set this field if you call Join before Prepare.
	GroupProtocol consumer.GroupProtocol
	// ServerAssignor is the broker-side assignor that members added by
	// [Cluster.Join] request.
	ServerAssignor string

	// Patience is the timeout for each method that waits. The default is 10 s.
	// A wait also ends at the test's deadline.
	Patience time.Duration
}

// A Cluster is an in-process Kafka cluster with one group under test. Create
// one with [NewCluster]. Methods that take a [testing.TB] wait for their effect
// and fail the test on timeout, so call them from the test's goroutine.
//
// Most methods wait until the group is settled. This means that every member
// has its assignment for the latest generation, and every partition has an
// owner or was deliberately left unassigned. If the application uses
// [Cluster.Prepare], the methods also wait for its callbacks to return. They
// then wait for any partition move that OnPrepare postpones. Use Prepare for
// all of the application's members or for none.
//
// All methods work with [consumer.GroupProtocolConsumer] too, where the group's
// epoch takes the place of the generation.
//
// The methods do not wait for OnDiscard. To act while OnPrepare runs, use
// [Cluster.Wait].
type Cluster struct {
	cfg    Config
	inside *embedded.Cluster
	client sarama.Client
	admin  sarama.ClusterAdmin
	over   chan struct{} // closed when the cluster ends
	// dialer is set only by the module's own tests, to run on virtual time.
	dialer interface {
		Dial(network, addr string) (net.Conn, error)
	}

	mu       sync.Mutex
	group    string
	prepared bool // Prepare was called
	mixed    bool // true if members were configured with different group protocols
	traces   *traceLog
	members  []*Member
}

// NewCluster starts a cluster. The cluster stops when the test ends, after any
// cleanup functions that were registered later.
func NewCluster(t testing.TB, cfg Config) *Cluster {
	t.Helper()

	// The module's own tests select an in-memory network through t.
	var options embedded.Options
	if own, ok := t.(interface{ ClusterOptions() embedded.Options }); ok {
		options = own.ClusterOptions()
	}
	options.Brokers = cfg.Brokers
	if cfg.Patience <= 0 {
		cfg.Patience = 10 * time.Second
	}

	inside, err := embedded.Start(context.Background(), options)
	if err != nil {
		t.Fatalf("starting the cluster: %v", err)
	}
	cluster := &Cluster{cfg: cfg, inside: inside, over: make(chan struct{}), group: cfg.Group, traces: &traceLog{}}
	cluster.dialer = options.Dialer
	t.Cleanup(cluster.close)
	inside.Fake().ControlKey(int16(ConsumerGroupHeartbeat), cluster.noteProtocol)

	cluster.client, err = sarama.NewClient(cluster.Addrs(), inside.Config("consumertest"))
	if err != nil {
		t.Fatalf("connecting to the cluster: %v", err)
	}
	cluster.admin, err = sarama.NewClusterAdminFromClient(cluster.client)
	if err != nil {
		t.Fatalf("connecting to the cluster: %v", err)
	}

	var topics []embedded.Topic
	for _, topic := range slices.Sorted(maps.Keys(cfg.Topics)) {
		topics = append(topics, embedded.Topic{Name: topic, Partitions: cfg.Topics[topic]})
	}
	if err := inside.Create(context.Background(), topics...); err != nil {
		t.Fatalf("Config.Topics: %v", err)
	}
	return cluster
}

func (c *Cluster) close() {
	close(c.over)
	if c.client != nil {
		_ = c.client.Close() // no request is pending
	}
	c.inside.Close()
}

// Addrs returns the addresses of the brokers.
func (c *Cluster) Addrs() []string { return c.inside.Addrs() }

// Prepare returns a copy of cfg that connects to the cluster, with TLS and SASL
// disabled. It shortens any intervals that cfg leaves unset, and discards logs
// unless cfg has a logger. It also adds a trace writer, through which the
// cluster learns that callbacks have returned. An existing cfg.Trace still
// receives the trace.
func (c *Cluster) Prepare(cfg consumer.Config) consumer.Config {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.group = cmp.Or(c.group, cfg.Group)
	c.prepared = c.prepared || cfg.Group == c.group
	if c.cfg.Assignors == nil {
		c.cfg.Assignors = cfg.Assignors
	}
	if cfg.Group == c.group {
		protocol := cmp.Or(cfg.GroupProtocol, consumer.GroupProtocolClassic)
		c.cfg.GroupProtocol = cmp.Or(c.cfg.GroupProtocol, protocol)
		c.cfg.ServerAssignor = cmp.Or(c.cfg.ServerAssignor, cfg.ServerAssignor)
		c.mixed = c.mixed || protocol != c.cfg.GroupProtocol
	}
	if cfg.Sarama != nil {
		plain := *cfg.Sarama
		plain.Net.TLS.Enable, plain.Net.SASL.Enable = false, false
		cfg.Sarama = &plain
	}
	return c.tuned(cfg, c.traces)
}

// tuned adapts cfg to this cluster, and sends the member's rebalance trace to
// traces.
func (c *Cluster) tuned(cfg consumer.Config, traces *traceLog) consumer.Config {
	cfg.Brokers = c.Addrs()
	if c.dialer != nil {
		cfg.Sarama = cmp.Or(cfg.Sarama, sarama.NewConfig())
		cfg.Sarama.Net.Proxy.Enable, cfg.Sarama.Net.Proxy.Dialer = true, c.dialer
	}
	cfg.HeartbeatInterval = cmp.Or(cfg.HeartbeatInterval, 50*time.Millisecond)
	cfg.CommitInterval = cmp.Or(cfg.CommitInterval, 50*time.Millisecond)
	cfg.TopicInterval = cmp.Or(cfg.TopicInterval, 100*time.Millisecond)
	cfg.HandOver.After = cmp.Or(cfg.HandOver.After, 50*time.Millisecond)
	if cfg.GroupProtocol != consumer.GroupProtocolConsumer {
		cfg.HandOver.Grace = cmp.Or(cfg.HandOver.Grace, 20*time.Millisecond)
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	cfg.Trace = &traceWriter{traces: traces, also: cfg.Trace}
	return cfg
}

// theGroup returns the name of the group that is tested.
func (c *Cluster) theGroup(t testing.TB) string {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.group == "" {
		t.Fatal("no group under test; set Config.Group or pass the application's configuration to Prepare")
	}
	if c.mixed {
		t.Fatalf("the group uses the %s protocol, but Prepare got a configuration with the other one; the cluster "+
			"cannot convert a group, so set Config.GroupProtocol and use it for all members", c.cfg.GroupProtocol)
	}
	return c.group
}

// A Record is the input to [Cluster.Produce]. Only Topic is required.
type Record struct {
	Topic      string
	Partition  int32
	Key, Value string // an empty Key produces a record without a key
	Headers    []sarama.RecordHeader
	Time       time.Time // defaults to the current time
}

// Produce appends records to their partitions, in order.
func (c *Cluster) Produce(t testing.TB, records ...Record) {
	t.Helper()
	conf := c.inside.Config("consumertest")
	conf.Producer.Return.Successes = true
	conf.Producer.RequiredAcks = sarama.WaitForAll
	conf.Producer.Partitioner = sarama.NewManualPartitioner
	conf.Metadata.Retry.Max = 0 // fail immediately for an unknown topic
	messages := make([]*sarama.ProducerMessage, len(records))
	for i, r := range records {
		messages[i] = &sarama.ProducerMessage{Topic: r.Topic, Partition: r.Partition, Value: sarama.StringEncoder(r.Value), Headers: r.Headers, Timestamp: r.Time}
		if r.Key != "" {
			messages[i].Key = sarama.StringEncoder(r.Key)
		}
	}
	if err := c.inside.Send(conf, messages); err != nil {
		if errs, ok := err.(sarama.ProducerErrors); ok && len(errs) > 0 { //nolint:errorlint // Sarama returns it as it is
			t.Fatalf("producing %d of %d records failed; first error, for %s-%d: %v", len(errs), len(records),
				errs[0].Msg.Topic, errs[0].Msg.Partition, errs[0].Err)
		}
		t.Fatalf("producing: %v", err)
	}
}

// Committed returns a group's committed offsets. Each is the offset of the next
// record to read, with the application's own metadata. To wait for a commit,
// use [Cluster.Wait].
func (c *Cluster) Committed(t testing.TB, group string) map[strategy.TopicPartition]callbacks.Offset {
	t.Helper()
	committed := map[strategy.TopicPartition]callbacks.Offset{}
	info := c.inside.Fake().GroupInfo(group)
	if info == nil {
		return committed
	}
	for topic, partitions := range info.Commits {
		for p, commit := range partitions {
			at := strategy.TopicPartition{Topic: topic, Partition: p}
			committed[at] = callbacks.Offset{Offset: commit.Offset, Metadata: metadata.Application(commit.Metadata)}
		}
	}
	return committed
}

// A traceLog collects members' rebalance traces. It is safe for concurrent use.
type traceLog struct {
	mu      sync.Mutex
	entries []*trace.Rebalance
}

// A traceWriter is an io.Writer that adds one member's trace lines to a
// [traceLog].
type traceWriter struct {
	traces *traceLog
	also   io.Writer // the application's trace writer; may be nil
}

// Write parses and stores one trace line.
func (w *traceWriter) Write(line []byte) (n int, err error) {
	n = len(line)
	if w.also != nil { // write to the application's writer first, so that it has the line when Settle returns
		n, err = w.also.Write(line)
	}
	for r, err := range trace.Read("trace", bytes.NewReader(line)) {
		if err != nil {
			return 0, err
		}
		w.traces.mu.Lock()
		w.traces.entries = append(w.traces.entries, r)
		w.traces.mu.Unlock()
	}
	return n, err
}

// of returns the trace entries for one generation of a group, in arrival order.
func (l *traceLog) of(group string, generation int32) []*trace.Rebalance {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.entries), func(r *trace.Rebalance) bool {
		return r.Group != group || r.Generation != generation
	})
}

// last returns the latest trace entry, or nil if there is none.
func (l *traceLog) last() *trace.Rebalance {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.entries) == 0 {
		return nil
	}
	return l.entries[len(l.entries)-1]
}

// lost returns the partitions reported as lost after the first n entries.
func (l *traceLog) lost(group string, n int) map[strategy.TopicPartition]bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	lost := map[strategy.TopicPartition]bool{}
	for _, r := range l.entries[n:] {
		if r.Group != group {
			continue
		}
		for p := range callbacks.Each(r.Lost) {
			lost[p] = true
		}
	}
	return lost
}

func (l *traceLog) len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.entries)
}
