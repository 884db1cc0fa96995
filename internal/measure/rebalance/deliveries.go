package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The deliveries workloads read a backlog of keyed records with transact,
// Workers and Poll, each beside franz-go doing the same work.
const (
	deliveriesName = "deliveries"
	backlogKeys    = 50_000
	pollSize       = 500
	// transactionTime is the default Interval of transact.
	transactionTime = 100 * time.Millisecond

	pollReader           = "assignkit poll"
	franzPlainPoolReader = "franz-go plain pool"
	franzPollReader      = "franz-go poll"
	franzTransactReader  = "franz-go transact"
)

// deliveryReaders lists the readers that no other workload has.
var deliveryReaders = []reader{
	{pollReader, readAssignkitPolls}, {franzPollReader, readFranzPolls}, {franzTransactReader, readFranzTransact},
	{franzPlainPoolReader, readFranzPlainPool},
}

// deliveryColumns lists the readers of the deliveries workloads, with their
// peers.
var deliveryColumns = []costColumn{
	{"CPU: transact ÷ franz-go", transactReader, franzTransactReader, ofCPU},
	{"Workers ÷ franz-go pool", workersReader, franzPlainPoolReader, ofCPU},
	{"Poll ÷ franz-go", pollReader, franzPollReader, ofCPU},
}

func deliveriesShape(partitions int32) shape {
	return shape{
		name: fmt.Sprint(deliveriesName, "-", partitions), title: fmt.Sprintf("200 B, %d partitions", partitions),
		keyed: true, partitions: partitions, size: 190, share: 0.4, run: 250, round: 25 * time.Second,
	}
}

// A keyOrder numbers the records of each key, and checks that they arrive once
// and in that order. A value begins with its key's number and its own.
type keyOrder struct {
	next    [backlogKeys]uint32
	wrong   atomic.Bool
	records int64 // in the backlog
	arrived atomic.Int64
	done    chan struct{}  // closed at the last record
	commits sync.WaitGroup // counts a reader that has yet to commit its last transaction
}

func newKeyOrder(l load) *keyOrder {
	return &keyOrder{records: l.Each * int64(l.Partitions), done: make(chan struct{})}
}

// number gives a record one of its partition's keys, and a numbered copy of its
// value.
func (o *keyOrder) number(r *kgo.Record, partitions int32, random *rand.Rand) {
	key := r.Partition + partitions*random.Int32N(backlogKeys/partitions)
	value := binary.BigEndian.AppendUint32(make([]byte, 0, len(r.Value)), uint32(key))
	value = binary.BigEndian.AppendUint32(value, o.next[key])
	o.next[key]++
	r.Key = strconv.AppendInt(nil, 1e9+int64(key), 10)
	r.Value = append(value, r.Value[len(value):]...)
}

// add checks a record. Calls for different keys may be concurrent.
func (o *keyOrder) add(value []byte) {
	key, number := binary.BigEndian.Uint32(value), binary.BigEndian.Uint32(value[4:])
	if o.next[key] != number {
		o.wrong.Store(true)
	}
	o.next[key]++
	if o.arrived.Add(1) == o.records {
		close(o.done)
	}
}

func (o *keyOrder) isDone() bool { return o.arrived.Load() >= o.records }

// measure waits for the last record, and the last transaction.
func (o *keyOrder) measure(started time.Time) (usage, error) {
	<-o.done
	o.commits.Wait()
	if o.wrong.Load() {
		return usage{}, errors.New("a record was lost, repeated or out of its key's order")
	}
	return usage{Took: time.Since(started), Records: o.records}, nil
}

// readFranzPlainPool is the cheapest pool that keeps each key's order, and
// commits only finished records. Unlike [readFranzPool], it takes no lock, and
// marks a partition only when it polls more of it. That suits only a backlog.
func readFranzPlainPool(ctx context.Context, l load, t *tally) error {
	client, err := newFranzReader(l, t, kgo.AutoCommitMarks())
	if err != nil {
		return err
	}

	type task struct {
		*kgo.Record
		finished atomic.Bool
	}
	var queues [logEndWorkers]chan *task
	for i := range queues {
		queues[i] = make(chan *task, 256)
		go func() {
			for next := range queues[i] {
				t.add(next.Partition, next.Value)
				next.finished.Store(true)
			}
		}()
	}

	seed, unmarked := maphash.MakeSeed(), make([][]*task, l.Partitions)
	return pollFranz(ctx, client, func(p kgo.FetchTopicPartition) {
		window, finished := unmarked[p.Partition], 0
		for finished < len(window) && window[finished].finished.Load() {
			finished++
		}
		if finished > 0 {
			client.MarkCommitRecords(window[finished-1].Record)
		}
		window = slices.Delete(window, 0, finished)

		tasks := make([]task, len(p.Records))
		for i, record := range p.Records {
			tasks[i].Record = record
			window = append(window, &tasks[i])
			queues[maphash.Bytes(seed, record.Key)%logEndWorkers] <- &tasks[i]
		}
		unmarked[p.Partition] = window
	})
}

// pausePolling makes a poll loop slower than the network without using CPU
// time, as work does in a real backlog. Otherwise a race with the fetches would
// decide how many partitions have records at a poll.
func pausePolling(polls int) {
	if polls%100 == 0 {
		time.Sleep(50 * time.Millisecond)
	}
}

func readAssignkitPolls(ctx context.Context, l load, t *tally) error {
	c, err := newAssignkitReader(l, t)
	if err != nil {
		return err
	}
	for polls := 1; ; polls++ {
		pausePolling(polls)
		batches, err := c.Poll(ctx, pollSize)
		if err != nil {
			return err
		}
		for _, b := range batches {
			for i := range b.Messages {
				t.add(b.Partition, b.Messages[i].Value)
			}
		}
	}
}

func readFranzPolls(ctx context.Context, l load, t *tally) error {
	c, err := newFranzReader(l, t)
	if err != nil {
		return err
	}
	for polls := 1; ; polls++ {
		pausePolling(polls)
		fetches := c.PollRecords(ctx, pollSize)
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachRecord(func(r *kgo.Record) { t.add(r.Partition, r.Value) })
	}
}

// readFranzTransact is the peer of [readTransact]. Both are idempotent, wait
// for all replicas, and do not compress.
func readFranzTransact(ctx context.Context, l load, t *tally) error {
	s, err := kgo.NewGroupTransactSession(
		kgo.SeedBrokers(l.Brokers...), kgo.ConsumerGroup(l.Group), kgo.ConsumeTopics(l.Topic),
		kgo.TransactionalID(l.Group), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(1<<18))
	if err != nil {
		return err
	}

	t.keys.commits.Add(1)
	for !t.keys.isDone() {
		if err := copyInTransaction(ctx, s, l.copies().Topic, t); err != nil {
			return err
		}
	}
	t.keys.commits.Done()
	<-ctx.Done()
	return ctx.Err()
}

func copyInTransaction(ctx context.Context, s *kgo.GroupTransactSession, topic string, t *tally) error {
	if err := s.Begin(); err != nil {
		return err
	}

	var failed atomic.Pointer[error]
	written := func(_ *kgo.Record, err error) {
		if err != nil {
			failed.Store(new(err))
		}
	}
	for began := time.Now(); time.Since(began) < transactionTime && !t.keys.isDone(); {
		fetches := s.PollRecords(ctx, 10*pollSize)
		if err := fetches.Err(); err != nil {
			return err
		}
		fetches.EachRecord(func(r *kgo.Record) {
			t.add(r.Partition, r.Value)
			s.Produce(ctx, &kgo.Record{Topic: topic, Key: r.Key, Value: r.Value}, written)
		})
	}

	committed, err := s.End(ctx, kgo.TryCommit)
	switch {
	case err != nil:
		return err
	case failed.Load() != nil:
		return *failed.Load()
	case !committed:
		return errors.New("a transaction was aborted")
	}
	return nil
}
