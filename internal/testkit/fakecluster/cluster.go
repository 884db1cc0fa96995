package fakecluster

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/strategy"
)

// Options describe a cluster. The zero value is three brokers of the newest
// Kafka version.
type Options struct {
	Brokers int // the default is 3

	// Service makes the brokers imitate another implementation of the protocol.
	Service Service

	// Kafka24 limits request versions to those of Kafka 2.4. There are no topic
	// ids then, and fetch responses have no diverging epoch and no leader hint.
	// A member cannot change its timeouts.
	Kafka24 bool

	// OffsetsByName makes commits identify topics by name, as before Kafka 4.2.
	// A delayed commit for a deleted topic is then stored for a new topic of
	// the same name.
	OffsetsByName bool

	// NoClusterID makes metadata responses omit the cluster id.
	NoClusterID bool

	// RefuseSilent makes a dial fail if the address would never respond.
	RefuseSilent bool

	// RecordBytes is the length of a record's value. The default is 20.
	RecordBytes int

	// MaxMetadata is offset.metadata.max.bytes. The default is 4096.
	MaxMetadata int

	// MaxBatch is message.max.bytes, which limits the total size of a commit.
	// The default is 1048588.
	MaxBatch int

	// MinSession is group.min.session.timeout.ms. The default is 6 s.
	MinSession time.Duration

	// ConsumerSession and ConsumerHeartbeat are the session timeout and the
	// heartbeat interval of the consumer protocol. The defaults are
	// [ConsumerSessionTimeout] and 3 s.
	ConsumerSession, ConsumerHeartbeat time.Duration
	// ConsumerAssignor is the [consumergroup.Config] field Assignor.
	ConsumerAssignor string

	// Record, if set, returns the key, value and headers for a position. [ID]
	// does not work on such a value.
	Record func(at strategy.TopicPartition, offset int64) kmsg.Record
	// Zstd, if set, compresses the batches.
	Zstd *zstd.Encoder

	// OnRequest is called for each request that a broker handles. It must not
	// call the cluster's methods.
	OnRequest func(client string, key kmsg.Key)

	// OnCommit is called for each offset that the coordinator stores. It must
	// not call the cluster's methods.
	OnCommit func(Commit)

	// OnResult is called for each record of a transaction that commits, with the
	// id in its value. It must not call the cluster's methods.
	OnResult func(client string, id RecordID)

	// Intercept is called for each request before a broker handles it, on the
	// connection's goroutine. It may call the cluster's methods.
	Intercept func(Request) Fault
}

// A Reporter receives clients' protocol violations. *testing.T implements it.
type Reporter interface {
	Errorf(format string, args ...any)
}

// A Cluster is a set of simulated brokers, numbered from 0. Create it inside a
// synctest bubble. Its methods are safe for concurrent use. They panic if a
// topic or partition does not exist.
type Cluster struct {
	t       Reporter
	options Options
	servers sync.WaitGroup

	mu    sync.Mutex
	state *state
	// changed is closed and replaced to wake the fetches that are waiting for
	// records.
	changed     chan struct{}
	brokers     []*broker
	groups      groups
	connections map[*connection]bool
	quota       int // bytes per second for each client and broker; 0 is unlimited
	ignored     []kmsg.Key
	commitCode  int16 // if not 0, the error code for all commits
	replicating int   // the commits that wait for commitLatency
	closed      bool

	memberCodes map[strategy.TopicPartition]int16 // the error codes for members' commits

	id        string
	retired   bool
	neighbour *Cluster        // nil unless NewNeighbour was called; its mutex is taken second
	misrouted map[string]bool // addresses that lead to the neighbour

	// These counters generate unique ids and addresses, and rotate the
	// bootstrap broker.
	records, topics, addrs, bootstraps int
}

// A state holds the cluster's metadata and logs at one point in time.
type state struct {
	addrs  []string // broker addresses, indexed by broker id
	topics map[string]*topic
}

type topic struct {
	id         [16]byte
	partitions []*partition
}

// A partition is a log under one leader epoch. An election creates a new
// partition value, so a broker with stale metadata keeps serving the old log.
type partition struct {
	Log
	leader   int32
	replicas []int32
	lagging  map[int32]int64 // log ends of the followers that are out of sync

	start         int64 // the first offset that retention has left
	localStart    int64 // first offset in local storage; earlier offsets are in remote storage
	remoteLatency time.Duration
}

type broker struct {
	cluster     *Cluster
	id          int32
	stale       *state // the broker's outdated view of the cluster; nil if its metadata is current
	silent      bool
	sessions    map[int32]*session
	lastSession int32
	usage       map[*Client][]sample
}

// New starts a cluster without topics. The caller closes it.
func New(t Reporter, o Options) *Cluster {
	o.Brokers = cmp.Or(o.Brokers, 3)
	o.RecordBytes = cmp.Or(o.RecordBytes, 20)
	c := &Cluster{
		t: t, id: "fakecluster", options: o, state: &state{topics: map[string]*topic{}},
		changed: make(chan struct{}), connections: map[*connection]bool{},
		memberCodes: map[strategy.TopicPartition]int16{},
	}
	for id := range int32(o.Brokers) {
		c.brokers = append(c.brokers, &broker{
			cluster: c, id: id, sessions: map[int32]*session{}, usage: map[*Client][]sample{},
		})
		c.state.addrs = append(c.state.addrs, c.newAddr())
	}
	c.startCoordinator()
	return c
}

// Close closes all connections and waits for the brokers' goroutines.
func (c *Cluster) Close() {
	c.mu.Lock()
	c.closed = true
	c.groups.timer.Stop()
	for conn := range c.connections {
		conn.close()
	}
	c.mu.Unlock()
	c.servers.Wait()
	if c.neighbour != nil {
		c.neighbour.Close()
	}
}

// lock takes the mutex and returns the function that releases it.
func (c *Cluster) lock() func() {
	c.mu.Lock()
	return c.mu.Unlock
}

// change takes the mutex. The returned function releases the mutex and wakes
// the fetches that are waiting for records.
func (c *Cluster) change() func() {
	c.mu.Lock()
	return func() {
		close(c.changed)
		c.changed = make(chan struct{})
		c.mu.Unlock()
	}
}

// unlocked releases the mutex while it runs a blocking function.
func (c *Cluster) unlocked(wait func()) {
	c.mu.Unlock()
	defer c.mu.Lock()
	wait()
}

func (c *Cluster) newAddr() string {
	c.addrs++
	return fmt.Sprintf("host-%d.invalid:%d", c.addrs, port)
}

// Rack returns the rack of a broker. Each broker is in a different rack.
func Rack(broker int32) string { return fmt.Sprintf("rack-%d", broker) }

// view returns the broker's copy of the cluster state, which may be stale.
func (b *broker) view() *state { return cmp.Or(b.stale, b.cluster.state) }

// partition looks up a partition by topic name and index. It returns nil if
// there is no such partition.
func (s *state) partition(name string, index int32) *partition {
	t := s.topics[name]
	if t == nil || index < 0 || int(index) >= len(t.partitions) {
		return nil
	}
	return t.partitions[index]
}

// name returns the name of the topic with an id, or "".
func (s *state) name(id [16]byte) string {
	for name, t := range s.topics {
		if t.id == id {
			return name
		}
	}
	return ""
}

func (s *state) clone() *state {
	clone := &state{addrs: slices.Clone(s.addrs), topics: map[string]*topic{}}
	for name, t := range s.topics {
		clone.topics[name] = &topic{id: t.id, partitions: slices.Clone(t.partitions)}
	}
	return clone
}

func (c *Cluster) partition(at strategy.TopicPartition) *partition {
	return c.state.topics[at.Topic].partitions[at.Partition]
}

// replicas returns the ids of a leader and its only follower, which is the
// broker with the next id.
func (c *Cluster) replicas(leader int32) []int32 {
	if !c.options.Service.replicates() {
		return []int32{leader}
	}
	return slices.Compact([]int32{leader, (leader + 1) % int32(len(c.brokers))})
}

// CreateTopic creates a topic with a new id. Partition n is led by broker n,
// modulo the number of brokers, and the next broker is its follower.
func (c *Cluster) CreateTopic(name string, partitions int) {
	defer c.change()()
	c.topics++
	t := &topic{}
	binary.BigEndian.PutUint64(t.id[8:], uint64(c.topics))
	c.state.topics[name] = t
	c.grow(t, partitions)
}

// AddPartitions adds n empty partitions to a topic.
func (c *Cluster) AddPartitions(name string, n int) {
	defer c.change()()
	c.grow(c.state.topics[name], n)
}

func (c *Cluster) grow(t *topic, n int) {
	for range n {
		p := &partition{leader: int32(len(t.partitions) % len(c.brokers))}
		p.replicas = c.replicas(p.leader)
		p.beginEpoch(c.options.Service.firstEpoch())
		t.partitions = append(t.partitions, p)
	}
	c.announceTopics()
}

// DeleteTopic deletes a topic and, as Kafka does, its committed offsets.
func (c *Cluster) DeleteTopic(name string) {
	defer c.change()()
	delete(c.state.topics, name)
	c.announceTopics()
}

// Produce appends n records and returns their ids.
func (c *Cluster) Produce(at strategy.TopicPartition, n int) []RecordID {
	defer c.change()()
	return c.produce(at, n)
}

// DeleteRecords removes the records before an offset, as retention does.
func (c *Cluster) DeleteRecords(at strategy.TopicPartition, before int64) {
	defer c.change()()
	c.partition(at).start = before
}

// ProduceMarker appends a transaction marker, which takes up one offset.
func (c *Cluster) ProduceMarker(at strategy.TopicPartition) {
	defer c.change()()
	c.partition(at).appendMarker()
}

func (c *Cluster) produce(at strategy.TopicPartition, n int) []RecordID {
	p := c.partition(at)
	ids := make([]RecordID, n)
	for i := range ids {
		c.records++
		ids[i] = RecordID(c.records)
	}
	for chunk := range slices.Chunk(ids, BatchRecords) {
		p.appendRecords(at, chunk, c.options)
	}
	return ids
}

// Log returns a snapshot of a partition's log.
func (c *Cluster) Log(at strategy.TopicPartition) Log {
	defer c.lock()()
	return c.partition(at).Log
}

// Logs returns snapshots of all logs.
func (c *Cluster) Logs() map[strategy.TopicPartition]Log {
	defer c.lock()()
	logs := map[strategy.TopicPartition]Log{}
	for name, t := range c.state.topics {
		for i, p := range t.partitions {
			logs[strategy.TopicPartition{Topic: name, Partition: int32(i)}] = p.Log
		}
	}
	return logs
}
