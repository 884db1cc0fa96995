//go:build unix

package main

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/internal/testkit/poll"
)

const (
	patience = 3 * time.Minute // for an experiment, without its idle time
	tick     = 20 * time.Millisecond
)

// A result holds the figures of one experiment. The idle ones are for 10 s.
type result struct {
	bytes, lookups float64
	first          time.Duration
	idleBytes      float64 // of one member
	idleCPU        time.Duration
}

// An experiment runs one client's group once.
type experiment struct {
	shape
	brokers []string
	group   string
	settle  time.Duration // the group has settled after this time without a change
	idle    time.Duration // 0 skips that part
	traffic traffic
	fail    context.CancelCauseFunc
	running sync.WaitGroup // the members

	began   time.Time
	first   atomic.Int64 // the time from began to the first record
	checked atomic.Int64 // the records that prove that every partition is read

	mu      sync.Mutex
	owned   []int // by member
	changed time.Time
}

func (t *experiment) run(ctx context.Context, start starter) (result, error) {
	producer, err := newProducer(t.brokers)
	if err != nil {
		return result{}, err
	}
	defer producer.Close()
	ctx, cancel := context.WithTimeout(ctx, patience+t.idle)
	defer cancel()
	ctx, t.fail = context.WithCancelCause(ctx)
	defer t.running.Wait()
	defer t.fail(nil)
	runtime.GC() // of the experiment before
	t.owned = make([]int, t.members)
	t.began = time.Now()
	for member := range t.members {
		err := start(ctx, t, func(n int) { t.change(member, n) })
		if err != nil {
			return result{}, err
		}
	}
	return t.measure(ctx, producer)
}

func (t *experiment) measure(ctx context.Context, producer *kgo.Client) (r result, err error) {
	for t.first.Load() == 0 && err == nil {
		producer.Produce(ctx, &kgo.Record{Topic: topicName(0)}, nil)
		err = poll.Sleep(ctx, tick)
	}
	if err == nil {
		err = poll.Until(ctx, tick, "the group has settled", t.hasSettled)
	}
	if err != nil {
		return r, err
	}
	r.first = time.Duration(t.first.Load())
	r.bytes = float64(t.traffic.all.Load())
	r.lookups = float64(t.traffic.lookups.Load())
	err = writeToAll(ctx, producer, t.topics, []byte(t.group))
	if err == nil {
		err = poll.Until(ctx, tick, "every partition is read", func() bool {
			return t.checked.Load() >= int64(t.topics*topicPartitions)
		})
	}
	if err == nil && t.idle > 0 {
		err = t.measureIdle(ctx, &r)
	}
	return r, err
}

func (t *experiment) measureIdle(ctx context.Context, r *result) error {
	err := poll.Sleep(ctx, t.settle) // both clients commit in this time
	if err != nil {
		return err
	}
	bytes, cpu := t.traffic.all.Load(), cpuTime()
	err = poll.Sleep(ctx, t.idle)
	periods := t.idle.Seconds() / 10
	r.idleBytes = float64(t.traffic.all.Load()-bytes) / periods / float64(t.members)
	r.idleCPU = time.Duration(float64(cpuTime()-cpu) / periods)
	return err
}

func (t *experiment) received(key []byte) {
	t.first.CompareAndSwap(0, int64(time.Since(t.began)))
	if string(key) == t.group {
		t.checked.Add(1)
	}
}

func (t *experiment) change(member, partitions int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.owned[member] += partitions
	t.changed = time.Now()
}

func (t *experiment) hasSettled() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	total := 0
	for _, n := range t.owned {
		total += n
	}
	return total == t.topics*topicPartitions && !slices.Contains(t.owned, 0) && time.Since(t.changed) > t.settle
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
