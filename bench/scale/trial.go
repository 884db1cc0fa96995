//go:build unix

package main

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	patience = 3 * time.Minute // for a trial, without its idle time
	tick     = 20 * time.Millisecond
)

// A result holds the figures of one trial. The idle ones are for 10 s.
type result struct {
	bytes, lookups float64
	first          time.Duration
	idleBytes      float64 // of one member
	idleCPU        time.Duration
}

// A trial runs one client's group once.
type trial struct {
	shape
	brokers []string
	group   string
	settle  time.Duration // the group has settled after this time without a change
	idle    time.Duration // 0 skips that part
	traffic traffic
	fail    context.CancelCauseFunc

	began   time.Time
	first   atomic.Int64 // the time from began to the first record
	checked atomic.Int64 // the records that prove that every partition is read

	mu      sync.Mutex
	owned   []int // by member
	changed time.Time
}

func (t *trial) run(ctx context.Context, start starter) (result, error) {
	producer, err := newProducer(t.brokers)
	if err != nil {
		return result{}, err
	}
	defer producer.Close()
	ctx, cancel := context.WithTimeout(ctx, patience+t.idle)
	defer cancel()
	ctx, t.fail = context.WithCancelCause(ctx)
	var waits []func()
	defer func() {
		t.fail(nil)
		for _, wait := range waits {
			wait()
		}
	}()
	runtime.GC() // of the trial before
	t.owned = make([]int, t.members)
	t.began = time.Now()
	for member := range t.members {
		wait, err := start(ctx, t, func(n int) { t.change(member, n) })
		if err != nil {
			return result{}, err
		}
		waits = append(waits, wait)
	}
	return t.measure(ctx, producer)
}

func (t *trial) measure(ctx context.Context, producer *kgo.Client) (r result, err error) {
	for t.first.Load() == 0 && err == nil {
		producer.Produce(ctx, &kgo.Record{Topic: topicName(0)}, nil)
		err = sleep(ctx, tick)
	}
	if err == nil {
		err = await(ctx, "the group to settle", t.hasSettled)
	}
	if err != nil {
		return r, err
	}
	r.first = time.Duration(t.first.Load())
	r.bytes = float64(t.traffic.all.Load())
	r.lookups = float64(t.traffic.lookups.Load())
	err = writeToAll(ctx, producer, t.topics, []byte(t.group))
	if err == nil {
		err = await(ctx, "a record of each partition", func() bool {
			return t.checked.Load() >= int64(t.topics*topicPartitions)
		})
	}
	if err == nil && t.idle > 0 {
		err = t.measureIdle(ctx, &r)
	}
	return r, err
}

func (t *trial) measureIdle(ctx context.Context, r *result) error {
	err := sleep(ctx, t.settle) // both clients commit in this time
	if err != nil {
		return err
	}
	bytes, cpu := t.traffic.all.Load(), cpuTime()
	err = sleep(ctx, t.idle)
	periods := t.idle.Seconds() / 10
	r.idleBytes = float64(t.traffic.all.Load()-bytes) / periods / float64(t.members)
	r.idleCPU = time.Duration(float64(cpuTime()-cpu) / periods)
	return err
}

func (t *trial) received(key []byte) {
	t.first.CompareAndSwap(0, int64(time.Since(t.began)))
	if string(key) == t.group {
		t.checked.Add(1)
	}
}

func (t *trial) change(member, partitions int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.owned[member] += partitions
	t.changed = time.Now()
}

func (t *trial) hasSettled() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	total := 0
	for _, n := range t.owned {
		total += n
	}
	return total == t.topics*topicPartitions && !slices.Contains(t.owned, 0) && time.Since(t.changed) > t.settle
}

func await(ctx context.Context, what string, isDone func() bool) error {
	for !isDone() {
		err := sleep(ctx, tick)
		if err != nil {
			return fmt.Errorf("waiting for %s: %w", what, err)
		}
	}
	return nil
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
