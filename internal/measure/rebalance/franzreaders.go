package main

import (
	"context"
	"errors"
	"hash/crc32"
	"hash/maphash"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func newFranzReader(l load, opts ...kgo.Opt) (*kgo.Client, error) {
	opts = append(opts, kgo.SeedBrokers(l.Brokers...), kgo.ConsumerGroup(l.Group), kgo.ConsumeTopics(l.Topic))
	start := kgo.NewOffset().AtStart()
	if l.Rate > 0 {
		start = kgo.NewOffset().AtEnd()
	}
	return kgo.NewClient(append(opts, kgo.ConsumeResetOffset(start))...)
}

func readFranz(ctx context.Context, l load, t *tally) error {
	c, err := newFranzReader(l)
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
	c, err := newFranzReader(l, kgo.AutoCommitMarks())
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

func readFranzPolls(ctx context.Context, l load, t *tally) error {
	c, err := newFranzReader(l)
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

// transactionTime is the default Interval of transact.
const transactionTime = 100 * time.Millisecond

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

// readFranzPool is the peer of Workers in CPU measurements. Like Workers, it
// keeps each key's order, and commits only up to the first unfinished record.
//
// A key's hash picks its goroutine, so a slow key holds up others.
// [franzMember.dispatch] avoids that, but does more work for each record.
func readFranzPool(ctx context.Context, l load, t *tally) error {
	client, err := newFranzReader(l, kgo.AutoCommitMarks())
	if err != nil {
		return err
	}
	defer client.Close()

	windows := make([]commitWindow, l.Partitions)
	queues := make([]chan *poolTask, readerWorkers)
	for i := range queues {
		queues[i] = make(chan *poolTask, franzPending)
		defer close(queues[i])
		go func() {
			for task := range queues[i] {
				partition := task.record.Partition
				t.add(partition, task.record.Value)
				if last := windows[partition].finish(task); last != nil {
					client.MarkCommitRecords(last)
				}
			}
		}()
	}

	return pollFranz(ctx, client, func(p kgo.FetchTopicPartition) {
		for _, record := range p.Records {
			worker := crc32.ChecksumIEEE(record.Key) % readerWorkers
			queues[worker] <- windows[p.Partition].add(record)
		}
	})
}

type poolTask struct {
	record   *kgo.Record
	finished bool // guarded by its window's lock
}

// A commitWindow holds a partition's records from the first unfinished one on.
type commitWindow struct {
	mu    sync.Mutex
	tasks []*poolTask
}

func (w *commitWindow) add(record *kgo.Record) *poolTask {
	w.mu.Lock()
	defer w.mu.Unlock()

	task := &poolTask{record: record}
	w.tasks = append(w.tasks, task)
	return task
}

// finish marks a task as finished. It returns the last record that can now be
// committed, or nil if an earlier one is unfinished.
func (w *commitWindow) finish(task *poolTask) (last *kgo.Record) {
	w.mu.Lock()
	defer w.mu.Unlock()

	task.finished = true
	for len(w.tasks) > 0 && w.tasks[0].finished {
		last = w.tasks[0].record
		w.tasks = w.tasks[1:]
	}
	return last
}

// readFranzPlainPool is the cheapest pool that keeps each key's order, and
// commits only finished records. Unlike [readFranzPool], it takes no lock, and
// marks a partition only when it polls more of it. That suits only a backlog.
func readFranzPlainPool(ctx context.Context, l load, t *tally) error {
	client, err := newFranzReader(l, kgo.AutoCommitMarks())
	if err != nil {
		return err
	}

	type task struct {
		*kgo.Record
		finished atomic.Bool
	}
	var queues [readerWorkers]chan *task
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
			queues[maphash.Bytes(seed, record.Key)%readerWorkers] <- &tasks[i]
		}
		unmarked[p.Partition] = window
	})
}

// readFranzPools uses all the pools that franz-go offers, and recycles each record.
func readFranzPools(ctx context.Context, l load, t *tally) error {
	c, err := newFranzReader(l, kgo.WithPools(new(franzPools)))
	if err != nil {
		return err
	}
	defer c.Close()

	return pollFranz(ctx, c, func(p kgo.FetchTopicPartition) {
		for _, r := range p.Records {
			t.add(p.Partition, r.Value)
			r.Recycle()
		}
	})
}

// franzPools keeps slices by size, because franz-go clears a slice's whole capacity
// when it returns it.
type franzPools struct {
	records slicePool[kgo.Record]
	bytes   slicePool[byte]
}

var (
	_ kgo.PoolRecords         = (*franzPools)(nil)
	_ kgo.PoolDecompressBytes = (*franzPools)(nil)
)

// zstdRatio is a little more than the workload's values shrink by.
const zstdRatio = 6

func (p *franzPools) GetRecords(n int) []kgo.Record   { return p.records.get(n) }
func (p *franzPools) PutRecords(records []kgo.Record) { p.records.put(records) }
func (p *franzPools) PutDecompressBytes(b []byte)     { p.bytes.put(b) }

func (p *franzPools) GetDecompressBytes(compressed []byte, _ kgo.CompressionCodecType) []byte {
	return p.bytes.get(zstdRatio * len(compressed))
}

// A slicePool has a pool for each power of two of a slice's capacity.
type slicePool[T any] [bits.UintSize]sync.Pool

// get returns an empty slice with a capacity of at least n. One that is too small
// is dropped, so the slices of a pool grow to the size that is needed.
func (p *slicePool[T]) get(n int) []T {
	pooled, ok := p[bits.Len(uint(n))].Get().(*[]T)
	if ok && cap(*pooled) >= n {
		return (*pooled)[:0]
	}
	return make([]T, 0, n)
}

func (p *slicePool[T]) put(s []T) { p[bits.Len(uint(cap(s)))].Put(&s) }
