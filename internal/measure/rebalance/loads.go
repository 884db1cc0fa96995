package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
)

// A load describes the records that a child process reads in a CPU measurement.
type load struct {
	Reader     string   `json:"reader"`
	Brokers    []string `json:"brokers"`
	Topic      string   `json:"topic"`
	Group      string   `json:"group"`
	Partitions int32    `json:"partitions"`
	Each       int64    `json:"each"` // records per partition
	Size       int      `json:"size"` // bytes per value
	Zstd       bool     `json:"zstd"`
	Run        int64    `json:"run"` // records that are produced to one partition in a row

	LiveHeap  int    `json:"live_heap"`  // bytes that the process keeps alive beside the client
	FromFirst bool   `json:"from_first"` // throughput is timed from the first record, not from the start
	Profile   string `json:"profile"`    // file for a CPU profile, if any

	// If Rate is set, there is no backlog, and the reader starts at the end of
	// the log. Measuring starts WarmUp after the first record and lasts for
	// Window.
	Rate   int           `json:"rate"` // records a second
	WarmUp time.Duration `json:"warm_up"`
	Window time.Duration `json:"window"`
	// Stamped records have a key and a [stamp], so that latency and loss can be
	// measured. It needs a Rate.
	Stamped bool `json:"stamped"`
	// Memory selects a [slowHandler] and a memory limit.
	Memory bool `json:"memory"`
	// Keyed records of a backlog have a key, and numbers for a [keyOrder].
	Keyed bool `json:"keyed"`
}

// copies describes the topic to which a transactional reader writes.
func (l *load) copies() load {
	if l.Keyed {
		return load{Brokers: l.Brokers, Topic: l.Topic + "-copies", Partitions: l.Partitions}
	}
	return load{Brokers: l.Brokers, Topic: "copies", Partitions: loadPartitions}
}

const (
	loadPartitions = 8
	loadSize       = 100 // bytes of a value; records have no key
	loadPatience   = 2 * time.Minute
)

// A reader reads all partitions of a topic until ctx or the process ends. It
// calls tally.add for each record, in a backlog never concurrently for one
// partition, unless the load is keyed.
type reader struct {
	name string
	read func(ctx context.Context, l load, t *tally) error
}

// readers lists all readers, baselines first.
var readers = []reader{
	{franzReader, readFranz},
	{franzValueReader, readFranz},
	{"sarama ConsumerGroup", readSaramaGroup},
	{"sarama Consumer", readSaramaPlain},
	{"sarama Broker.Fetch", readBroker},
	{batchReader, readAssignkitBatches},
	{recordReader, readAssignkitRecords},
	{loadReader, readAssignkitRecords},
	{valueReader, readAssignkitRecords},
	{franzPoolsReader, readFranzPools},
	{reuseReader, readAssignkitRecords},
	{reuseBatchReader, readAssignkitBatches},
}

// A tally counts records by partition. Each partition's counter has its own
// cache line, so counting is equally cheap for all readers.
type tally struct {
	partitions []count
	each       int64
	readValues bool                      // add reads every byte of each value
	complete   sync.WaitGroup            // counts the partitions that are not fully read
	first      atomic.Pointer[time.Time] // when the first record arrived
	slow       *slowHandler              // nil unless memory is measured
	keys       *keyOrder                 // nil unless the load is keyed

	// If the load has a Rate, only these fields are used. They can be
	// sampled while the reader runs.
	dialer   *countingDialer // counts the bytes sent; nil when reading a backlog
	arrived  atomic.Int64
	arrivals *arrivals // nil unless records are stamped
}

type count struct {
	records, bytes int64
	checksum       uint32 // of all values, if they are read
	_              [108]byte
}

func newTally(l load) *tally {
	t := &tally{partitions: make([]count, l.Partitions), each: l.Each}
	t.readValues = readsValues(l.Reader)
	t.complete.Add(int(l.Partitions))
	if l.Rate > 0 {
		t.dialer = &countingDialer{}
	}
	if l.Stamped {
		t.arrivals = newArrivals(l)
	}
	if l.Keyed {
		t.keys = newKeyOrder(l)
	}
	if l.Memory {
		t.slow = newSlowHandler(l)
	}
	return t
}

func (t *tally) add(partition int32, value []byte) {
	if t.keys != nil {
		t.keys.add(value)
		return
	}
	if t.slow != nil {
		t.slow.handle(value)
		return
	}
	if t.arrivals != nil {
		t.arrivals.add(partition, value)
	}
	if t.dialer != nil {
		t.arrived.Add(1)
		return
	}
	c := &t.partitions[partition]
	c.records++
	c.bytes += int64(len(value))
	if t.readValues {
		c.checksum = crc32.Update(c.checksum, crc32.IEEETable, value)
	}
	if c.records == 1 {
		t.first.CompareAndSwap(nil, new(time.Now()))
	}
	if c.records == t.each {
		t.complete.Done()
	}
}

func readAssignkitRecords(ctx context.Context, l load, t *tally) error {
	c, err := newAssignkitReader(l, t)
	if err != nil {
		return err
	}
	return c.Run(ctx, func(_ context.Context, m *consumer.Message) error {
		t.add(m.Partition, m.Value)
		return nil
	})
}

func readAssignkitBatches(ctx context.Context, l load, t *tally) error {
	c, err := newAssignkitReader(l, t)
	if err != nil {
		return err
	}
	return c.RunBatches(ctx, func(_ context.Context, b *consumer.Batch) error {
		for i := range b.Messages {
			t.add(b.Partition, b.Messages[i].Value)
		}
		return nil
	})
}

func newAssignkitReader(l load, t *tally) (*consumer.Consumer, error) {
	conf := consumer.Config{
		Brokers: l.Brokers, Group: l.Group, Topics: []string{l.Topic}, Logger: slog.New(slog.DiscardHandler),
		MeasureLoad: l.Reader == loadReader, ReuseMessages: reusesMessages(l.Reader),
	}
	if l.Rate > 0 {
		conf.Start.From = callbacks.FromLatest
		conf.Sarama = sarama.NewConfig()
		conf.Sarama.ClientID = ours
		t.dialer.install(conf.Sarama)
	}
	switch l.Reader {
	case workersReader:
		conf.Workers = logEndWorkers
	case fetchMinReader:
		conf.Sarama.Consumer.Fetch.Min = largeFetchMin
	}
	return consumer.New(conf)
}

func newFranzReader(l load, t *tally, opts ...kgo.Opt) (*kgo.Client, error) {
	opts = append(opts, kgo.SeedBrokers(l.Brokers...), kgo.ConsumerGroup(l.Group), kgo.ConsumeTopics(l.Topic))
	start := kgo.NewOffset().AtStart()
	if l.Rate > 0 {
		start, opts = kgo.NewOffset().AtEnd(), append(opts, kgo.Dialer(t.dialer.DialContext))
	}
	return kgo.NewClient(append(opts, kgo.ConsumeResetOffset(start))...)
}

func readFranz(ctx context.Context, l load, t *tally) error {
	c, err := newFranzReader(l, t)
	if err != nil {
		return err
	}
	defer c.Close()
	return pollFranz(ctx, c, func(p kgo.FetchTopicPartition) {
		for _, r := range p.Records {
			t.add(p.Partition, r.Value)
		}
	})
}

// readFranzPartitions handles each partition on its own goroutine, and commits
// only handled records, as Run does.
func readFranzPartitions(ctx context.Context, l load, t *tally) error {
	c, err := newFranzReader(l, t, kgo.AutoCommitMarks())
	if err != nil {
		return err
	}
	defer c.Close()
	queues := make([]chan []*kgo.Record, l.Partitions)
	for p := range l.Partitions {
		queues[p] = make(chan []*kgo.Record, franzPrefetch)
		defer close(queues[p])
		go func() {
			for records := range queues[p] {
				for _, r := range records {
					t.add(p, r.Value)
				}
				c.MarkCommitRecords(records[len(records)-1])
			}
		}()
	}
	return pollFranz(ctx, c, func(p kgo.FetchTopicPartition) {
		if len(p.Records) > 0 {
			queues[p.Partition] <- p.Records
		}
	})
}

func pollFranz(ctx context.Context, c *kgo.Client, handle func(kgo.FetchTopicPartition)) error {
	for ctx.Err() == nil {
		fetches := c.PollFetches(ctx)
		if errs := fetches.Errors(); len(errs) > 0 {
			return errs[0].Err
		}
		fetches.EachPartition(handle)
	}
	return ctx.Err()
}

// A tallyHandler counts the records of Sarama's ConsumerGroup.
type tallyHandler struct{ t *tally }

func (tallyHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (tallyHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h tallyHandler) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		h.t.add(m.Partition, m.Value)
		s.MarkMessage(m, "")
	}
	return nil
}

func readSaramaGroup(ctx context.Context, l load, t *tally) error {
	group, err := sarama.NewConsumerGroup(l.Brokers, l.Group, saramaConfig())
	if err != nil {
		return err
	}
	return consumeAll(ctx, group, l, t)
}

func consumeAll(ctx context.Context, group sarama.ConsumerGroup, l load, t *tally) (err error) {
	for ctx.Err() == nil && err == nil {
		err = group.Consume(ctx, []string{l.Topic}, tallyHandler{t})
	}
	return err
}

func readSaramaPlain(ctx context.Context, l load, t *tally) error {
	c, err := sarama.NewConsumer(l.Brokers, saramaConfig())
	if err != nil {
		return err
	}
	var wait sync.WaitGroup
	for p := range l.Partitions {
		claim, err := c.ConsumePartition(l.Topic, p, 0)
		if err != nil {
			return err
		}
		wait.Go(func() {
			for m := range claim.Messages() {
				t.add(p, m.Value)
			}
		})
	}
	wait.Wait()
	return errors.Join(ctx.Err(), errors.New("the channels were closed"))
}

// readBroker sends plain fetch requests. It shows the minimum cost of a client
// built on Sarama's connections.
func readBroker(ctx context.Context, l load, t *tally) error {
	all := make([]int32, l.Partitions)
	for p := range all {
		all[p] = int32(p)
	}
	return readPartitions(ctx, l.Brokers[0], l.Topic, all, func(p int32, r *sarama.Record, _ int64) { t.add(p, r.Value) })
}

// childVariable is the environment variable that passes a [load], as JSON, to a
// child process.
const childVariable = "ASSIGNKIT_REBALANCE_LOAD"

// child runs in a child process. It reads the records that a [load] describes
// and prints the process's resource usage. It exits without closing the client,
// so that shutdown does not count as CPU time.
func child(text string, out, stderr io.Writer) int {
	var workload load
	if err := json.Unmarshal([]byte(text), &workload); err != nil {
		fmt.Fprintln(stderr, "reading the request:", err)
		return exitUsage
	}

	// The live heap stands for a service's other data, which makes garbage
	// collections rarer.
	liveHeap := make([]byte, workload.LiveHeap)
	defer runtime.KeepAlive(liveHeap)
	if workload.Stamped {
		touchHeap(workload.LiveHeap * 3 / 4) // more could start a collection
	}

	if workload.Profile != "" {
		stop, err := startProfile(workload.Profile)
		if err != nil {
			fmt.Fprintln(stderr, "starting the CPU profile:", err)
			return exitFailed
		}
		defer func() { _ = stop() }() // pprof rejects an incomplete file
	}

	started := time.Now()
	counts := newTally(workload)
	failed := make(chan error, 1)
	for _, r := range slices.Concat(readers, dropInReaders, logEndReaders, memoryReaders, deliveryReaders) {
		if r.name == workload.Reader {
			go func() { failed <- r.read(context.Background(), workload, counts) }()
		}
	}

	// The measurement waits for records, so it runs in a goroutine too. A
	// failed reader or the timeout can then end the wait.
	done := make(chan usage, 1)
	go func() {
		wait := func() (usage, error) { return backlog(workload, counts, started) }
		switch {
		case workload.Memory:
			wait = counts.slow.measure
		case workload.Keyed:
			wait = func() (usage, error) { return counts.keys.measure(started) }
		case workload.Stamped:
			wait = func() (usage, error) { return measureLogEnd(workload, counts) }
		case workload.Rate > 0:
			wait = func() (usage, error) { return steadyState(workload, counts) }
		}
		if u, err := wait(); err != nil {
			failed <- err
		} else {
			done <- u
		}
	}()

	var err error
	select {
	case u := <-done:
		err = json.NewEncoder(out).Encode(u)
		if err == nil {
			return exitOK
		}
	case err = <-failed:
	case <-time.After(loadPatience):
		err = fmt.Errorf("not all records have come in %v", loadPatience)
	}
	fmt.Fprintln(stderr, err)
	return exitFailed
}

// backlog waits for all records of a load and checks their number and size.
func backlog(l load, t *tally, started time.Time) (usage, error) {
	t.complete.Wait()
	if l.FromFirst {
		started = *t.first.Load()
	}
	took := time.Since(started)
	for p := range t.partitions {
		if got := &t.partitions[p]; got.records != l.Each || got.bytes != l.Each*int64(l.Size) {
			return usage{}, fmt.Errorf("partition %d: %d records of %d bytes in all, there are %d of %d each",
				p, got.records, got.bytes, l.Each, l.Size)
		}
	}
	return usage{Took: took, Records: l.Each * int64(l.Partitions)}, nil
}

// A cost holds one reader's CPU time and throughput in one benchmark round.
type cost struct {
	cpu  float64 // nanoseconds a record
	rate float64 // records a second
	sent float64 // bytes sent per second; 0 when reading a backlog

	latency latency // zero unless records are stamped
	peak    float64 // resident MiB; 0 unless memory is measured
}

// isolate reads a workload's records in a child process. When reading a
// backlog, it measures the whole process's CPU time, and the throughput up to
// the last record. If the workload has a Rate, isolate produces records while
// the child reads.
func isolate(ctx context.Context, workload load) (_ cost, err error) {
	text, err := json.Marshal(workload)
	if err != nil {
		return cost{}, err
	}
	program, err := os.Executable()
	if err != nil {
		return cost{}, err
	}

	if workload.Rate > 0 {
		var stop func() error
		stop, err = startTrickle(ctx, workload)
		if err != nil {
			return cost{}, err
		}
		defer func() { err = errors.Join(err, stop()) }()
	}

	cmd := exec.CommandContext(ctx, program)
	cmd.Env = append(os.Environ(), childVariable+"="+string(text))
	if workload.Memory && workload.Reader != unlimitedReader {
		cmd.Env = append(cmd.Env, "GOMEMLIMIT="+memoryLimit)
	}
	var out, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &stderr
	if err := cmd.Run(); err != nil {
		return cost{}, errors.Join(ctx.Err(), fmt.Errorf("%w: %s", err, bytes.TrimSpace(stderr.Bytes())))
	}

	var used usage
	if err := json.Unmarshal(out.Bytes(), &used); err != nil {
		return cost{}, fmt.Errorf("the child said %q: %w", &out, err)
	}
	if workload.Rate == 0 {
		used.CPU = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}

	records := float64(used.Records)
	seconds := used.Took.Seconds()
	return cost{
		cpu: float64(used.CPU.Nanoseconds()) / records, rate: records / seconds, sent: float64(used.Sent) / seconds,
		latency: used.Latency, peak: used.Peak,
	}, nil
}
