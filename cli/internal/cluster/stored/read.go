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

// ErrSilent means: nothing of a partition came for so long that reading was given up.
var ErrSilent = errors.New("timed out waiting for records")

// An Entry is one record as it was read.
type Entry struct {
	Offset int64
	Time   time.Time // of the broker that appended it
	Record grouplog.Record
	Err    error // why the record cannot be decoded, as package grouplog says it; Record is then as far as it is known
}

// A Log says what of a partition was read.
type Log struct {
	Partition  int32
	Start, End int64 // from which offset, and before which
	Records    int   // fewer than End-Start where some were compacted away, and for each end of a transaction
}

// ReadACL is what reading takes.
var ReadACL = connect.Access{Operation: "Read", Resource: connect.Topic, Name: grouplog.Topic}

// Read reads one partition of [grouplog.Topic] from its beginning to where it ends now, and calls each for every record, in order, one at a time. The
// entry is each's for the call; its record may be kept. What open transactions have written is not read, nor what is behind it.
//
// Each request is bounded by the client's timeout; where nothing comes for three times that, the error is [ErrSilent]. When ctx ends, so does
// Read, with ctx's error. What the user may not read is a [*connect.Error], other errors are as [consumer.Reader.Run] has them.
func Read(ctx context.Context, client *connect.Client, partition int32, each func(*Entry)) (Log, error) {
	whole := consumer.Range{Partitions: []int32{partition}, From: callbacks.Start{From: callbacks.FromEarliest}}
	return read(ctx, client, whole, sarama.ReadCommitted, each)
}

// read reads a range up to the present ends. The Log is of use for one partition.
func read(
	ctx context.Context, client *connect.Client, from consumer.Range, level sarama.IsolationLevel, each func(*Entry),
) (Log, error) {
	conf := *client.Config()
	conf.Consumer.IsolationLevel = level
	from.Topic, from.To = grouplog.Topic, consumer.End{To: consumer.ToNow}
	partition := from.Partitions[0]
	r := &reading{ended: make(chan struct{})}
	reader, err := consumer.NewReader(consumer.ReaderConfig{
		Brokers:  client.Addrs(),
		Ranges:   []consumer.Range{from},
		Observer: consumer.ObserverFunc(r.observe), Logger: slog.New(slog.DiscardHandler), Sarama: &conf,
	})
	if err != nil {
		return Log{}, err
	}
	go r.watch(reader, 3*conf.Net.ReadTimeout)
	var mu sync.Mutex // each partition has its own goroutine
	var e Entry
	log := Log{Partition: partition}
	err = reader.Run(ctx, func(_ context.Context, m *consumer.Message) error {
		mu.Lock()
		defer mu.Unlock()
		log.Records++
		e = Entry{Offset: m.Offset, Time: m.Timestamp()}
		e.Record, e.Err = grouplog.Decode(m.Key, m.Value)
		each(&e)
		return nil
	})
	close(r.ended)
	for _, p := range reader.Progress() {
		log.Start, log.End = p.First, p.Last
	}
	switch {
	case err == nil:
		return log, nil
	case ctx.Err() != nil:
		return log, ctx.Err()
	case errors.Is(err, consumer.ErrTopicUnauthorized):
		return log, client.Explain(sarama.ErrTopicAuthorizationFailed, ReadACL)
	case r.gaveUp.Load():
		return log, r.silent(partition, 3*conf.Net.ReadTimeout)
	}
	return log, err
}

// reading is one call of Read.
type reading struct {
	ended   chan struct{}
	gaveUp  atomic.Bool
	trouble atomic.Pointer[error] // the last there was
}

// observe keeps what went wrong, in case reading is given up.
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

// watch stops a reader that does not come on: by itself it would wait for brokers for ever.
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
