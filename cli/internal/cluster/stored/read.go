package stored

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

// ErrSilent means that reading timed out because no records arrived.
var ErrSilent = errors.New("timed out waiting for records")

// An Entry is one record as it was read.
type Entry struct {
	Offset int64
	Time   time.Time // the record's timestamp, set by the broker
	Record grouplog.Record
	Err    error // a decoding error; Record is then incomplete
}

// A Log describes the range of a partition that was read.
type Log struct {
	Partition  int32
	Start, End int64 // End is exclusive
	Records    int   // the number of records read, without compacted records and transaction markers
}

// ReadACL is the ACL that reading requires.
var ReadACL = connect.Access{Operation: "Read", Resource: connect.Topic, Name: grouplog.Topic}

// Read reads one partition of [grouplog.Topic] up to its last stable offset. It
// passes every record to the callback, sequentially and in order. The entry is
// valid only during the call, but its Record may be kept.
//
// The client's timeout bounds each request. After three timeouts without
// progress, Read returns [ErrSilent]. If ctx ends, it returns ctx.Err(). A
// missing ACL is a [*connect.Error]; other errors come from
// [consumer.Reader.Run].
func Read(ctx context.Context, client *connect.Client, partition int32, each func(*Entry)) (Log, error) {
	whole := consumer.Range{Partitions: []int32{partition}, From: callbacks.Start{From: callbacks.FromEarliest}}
	return read(ctx, client, whole, sarama.ReadCommitted, each)
}

// read reads partitions up to their current end offsets. The returned Log is
// meaningful only for a single partition.
func read(
	ctx context.Context, client *connect.Client, from consumer.Range, level sarama.IsolationLevel, each func(*Entry),
) (Log, error) {
	// The isolation level is set on a copy, because the client still uses its
	// configuration.
	conf := *client.Config()
	conf.Consumer.IsolationLevel = level
	from.Topic = grouplog.Topic
	from.To = consumer.End{To: consumer.ToNow}
	if level == sarama.ReadCommitted {
		from.To.To = consumer.ToLastStable // a hanging transaction must not block the command that shows it
	}
	partition := from.Partitions[0]
	watchdog := &reading{ended: make(chan struct{})}
	reader, err := consumer.NewReader(consumer.ReaderConfig{
		Brokers: client.Addrs(),
		Ranges:  []consumer.Range{from}, ReadUncommitted: level == sarama.ReadUncommitted,
		OutOfRange: consumer.OutOfRangeEarliest,
		Observer:   consumer.ObserverFunc(watchdog.observe), Logger: slog.New(slog.DiscardHandler), Sarama: &conf,
	})
	if err != nil {
		return Log{}, err
	}

	idleTimeout := 3 * conf.Net.ReadTimeout
	go watchdog.watch(reader, idleTimeout)

	var mu sync.Mutex // each partition has its own goroutine
	var entry Entry
	log := Log{Partition: partition}
	err = reader.Run(ctx, func(_ context.Context, m *consumer.Message) error {
		mu.Lock()
		defer mu.Unlock()
		log.Records++
		entry = Entry{Offset: m.Offset, Time: m.Timestamp()}
		entry.Record, entry.Err = grouplog.Decode(m.Key, m.Value)
		each(&entry)
		return nil
	})
	close(watchdog.ended)

	for _, p := range reader.Progress() {
		log.Start, log.End = p.First, p.Last
	}

	// A cancellation or a missing ACL explains a failure better than the
	// timeout does, so they come first.
	switch {
	case err == nil:
		return log, nil
	case ctx.Err() != nil:
		return log, ctx.Err()
	case errors.Is(err, consumer.ErrTopicUnauthorized):
		return log, client.Explain(sarama.ErrTopicAuthorizationFailed, ReadACL)
	case watchdog.gaveUp.Load():
		return log, watchdog.silent(partition, idleTimeout)
	}
	return log, err
}

// reading holds the state of one call of read.
type reading struct {
	ended   chan struct{}
	gaveUp  atomic.Bool
	trouble atomic.Pointer[error] // the latest transient error
}

// observe records transient errors, to explain a later timeout.
func (r *reading) observe(e consumer.Event) {
	var err error
	switch e := e.(type) {
	case consumer.ReadTrouble:
		err = e.Err
	case consumer.BrokerTrouble:
		err = e.Err
	}
	if err != nil {
		r.trouble.Store(&err)
	}
}

// watch stops a reader that makes no progress, because the reader itself
// retries forever.
func (r *reading) watch(reader *consumer.Reader, patience time.Duration) {
	tick := time.NewTicker(max(patience/20, time.Millisecond))
	defer tick.Stop()
	last, since := int64(-1), time.Now()
	for {
		select {
		case <-r.ended:
			return
		case <-tick.C:
		}
		sum := int64(0)
		for _, p := range reader.Progress() {
			sum += p.Position
		}
		if sum != last {
			last, since = sum, time.Now()
		}
		if time.Since(since) > patience {
			r.gaveUp.Store(true)
			reader.Stop()
			return
		}
	}
}

func (r *reading) silent(partition int32, patience time.Duration) error {
	err := fmt.Errorf("%w: %s-%d, for %v (--timeout)", ErrSilent, grouplog.Topic, partition, patience)
	if cause := r.trouble.Load(); cause != nil {
		err = fmt.Errorf("%w: %w", err, *cause)
	}
	return err
}

// State returns the latest record of a classic group, or nil if there is none.
// A partition may hold many commits, so State reads the recent records first.
// It fails in the same ways as [Read].
func State(ctx context.Context, client *connect.Client, group string) (*grouplog.GroupValue, error) {
	all, err := client.Partitions(grouplog.Topic)
	if err != nil {
		return nil, client.Explain(err, ReadACL)
	}
	var state *grouplog.GroupValue
	keep := func(e *Entry) {
		if e.Err == nil && e.Record.Group == group && e.Record.Kind == grouplog.Group {
			state = e.Record.State
		}
	}
	for _, from := range []callbacks.Start{
		{From: callbacks.FromTimestamp, Time: time.Now().Add(-10 * time.Minute)},
		{From: callbacks.FromEarliest},
	} {
		records := consumer.Range{Partitions: []int32{grouplog.Partition(group, int32(len(all)))}, From: from}
		// With read_committed, an open transaction would hide all later records.
		_, err = read(ctx, client, records, sarama.ReadUncommitted, keep)
		if err != nil {
			return nil, err
		}
		if state != nil {
			break
		}
	}
	return state, nil
}
