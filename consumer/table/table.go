package table

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A Table holds the latest value for each key of a topic. Create one with
// [New]. It can run only once. Its methods are safe for concurrent use.
type Table[K comparable, V any] struct {
	cfg    Config[K, V]
	reader *consumer.Reader
	ran    atomic.Bool
	ended  chan struct{} // closed when Run has returned
	endErr error         // Run's result, valid once ended is closed

	mu     sync.RWMutex
	values map[K]entry[V]
	next   map[int32]int64
	isDone bool          // the initial load is complete
	done   chan struct{} // closed when isDone is set

	// These order the records of a key that is in several partitions.
	tombstones   tombstones[K]
	ties         map[K][]tie[K, V]
	failure      error         // a tie that has outlasted the initial load
	incarnation  int           // counts the deletions of the topic
	incarnations map[int32]int // the incarnation that each partition reads
}

// An entry is a value and its source.
type entry[V any] struct {
	value V
	source
}

func newTable[K comparable, V any](cfg Config[K, V]) *Table[K, V] {
	return &Table[K, V]{
		cfg: cfg, ended: make(chan struct{}), done: make(chan struct{}),
		values: map[K]entry[V]{}, next: map[int32]int64{}, ties: map[K][]tie[K, V]{}, incarnations: map[int32]int{},
	}
}

// New validates cfg and returns a table. It reports all configuration errors
// together and does not connect to the brokers.
func New[K comparable, V any](cfg Config[K, V]) (*Table[K, V], error) {
	t := newTable(cfg)
	err := t.cfg.validate()
	reader, wrong := consumer.NewReader(t.cfg.reader(t))
	err = errors.Join(err, wrong)
	if err != nil {
		return nil, err
	}
	t.reader = reader
	return t, nil
}

// Run reads the topic and keeps the table up to date. It returns nil when ctx
// is done or [Table.Close] is called. Otherwise it returns a fatal error, such
// as a [*DecodeError] or [ErrAmbiguous]. After Run returns, the table remains
// readable but stops changing.
func (t *Table[K, V]) Run(ctx context.Context) error {
	if t.ran.Swap(true) {
		return consumer.ErrRan
	}

	var expiring sync.WaitGroup
	defer expiring.Wait()
	expiring.Go(t.expireTombstones)

	err := t.reader.RunBatches(ctx, t.handle)
	t.endErr = t.withFailure(err)
	close(t.ended)
	return t.endErr
}

// withFailure returns the reader's result, or else why the table has stopped
// the reader.
func (t *Table[K, V]) withFailure(err error) error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return cmp.Or(err, t.failure)
}

// Close stops Run, waits for it and returns its error. Inside a handler or
// callback of any consumer, reader or table, it returns nil without waiting.
func (t *Table[K, V]) Close() error { return t.withFailure(t.reader.Close()) }

// Shutdown is like [Table.Close], but waits wherever it is called. If ctx ends
// first, it returns ctx's error, and the shutdown goes on. The table's own
// callbacks must call Stop, or they wait for themselves.
func (t *Table[K, V]) Shutdown(ctx context.Context) error {
	return t.withFailure(t.reader.Shutdown(ctx))
}

// Stop stops Run, and does not wait for it.
func (t *Table[K, V]) Stop() { t.reader.Stop() }

// Wait blocks until the table has read up to the end offsets that it saw at
// startup. It then has every value that was committed before, so it waits for
// the transactions that were open.
//
// If Run returns first, Wait returns [consumer.ErrNotRunning] joined with Run's
// error. If ctx is done first, Wait returns an error that wraps the context's
// cause and the error from [Table.Ready].
func (t *Table[K, V]) Wait(ctx context.Context) error {
	t.mu.RLock()
	done := t.done
	t.mu.RUnlock()
	if wait.Closed(done) {
		return nil
	}
	select {
	case <-done:
		return nil
	case <-t.ended:
		return errors.Join(consumer.ErrNotRunning, t.endErr)
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", context.Cause(ctx), t.Ready())
	}
}

// Ready returns nil if the initial load is complete and the table is following
// the topic. Otherwise it returns an error that wraps [ErrNotReady] and gives
// the remaining offsets or the failure. It does not block, so it suits
// readiness probes.
func (t *Table[K, V]) Ready() error {
	t.mu.RLock()
	done := t.isDone
	t.mu.RUnlock()
	obstacle := errors.Join(t.reader.Ready(), t.withFailure(nil))
	if done && obstacle == nil {
		return nil
	}
	list := t.reader.Progress()
	left, unknown := int64(0), 0
	for i := range list {
		n, known := list[i].Left()
		left += n
		if !known {
			unknown++
		}
		if obstacle == nil && errors.Is(list[i].Err, consumer.ErrOpenTransaction) {
			obstacle = fmt.Errorf("%s-%d: %w", t.cfg.Topic, list[i].Partition.Partition, list[i].Err)
		}
	}
	switch {
	case len(list) == 0 && obstacle != nil:
		return fmt.Errorf("%w: topic %s has not been found yet (%w)", ErrNotReady, t.cfg.Topic, obstacle)
	case obstacle != nil:
		return fmt.Errorf("%w: %w", ErrNotReady, obstacle)
	case unknown > 0:
		return fmt.Errorf("%w: waiting for the end offsets of %d of %d partitions of %s", ErrNotReady, unknown,
			len(list), t.cfg.Topic)
	case left == 0:
		return fmt.Errorf("%w: waiting for the transactions that were open in %s at startup", ErrNotReady, t.cfg.Topic)
	}
	return fmt.Errorf("%w: %d offsets of %s are left to read", ErrNotReady, left, t.cfg.Topic)
}

// Get returns the value for key and reports whether the key exists. Until the
// table is ready, the value may be stale or missing.
func (t *Table[K, V]) Get(key K) (value V, ok bool) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	e, ok := t.values[key]
	return e.value, ok
}

// Len returns the number of keys.
func (t *Table[K, V]) Len() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.values)
}

// A Snapshot is a point-in-time copy of a table. The caller owns its maps.
type Snapshot[K comparable, V any] struct {
	Values map[K]V
	// Next holds each partition's next offset to read. Values reflects exactly
	// the records before these offsets.
	Next map[int32]int64
}

// Snapshot copies the table. Updates wait until the copy is complete. While an
// update is waiting, reads such as Get wait too.
func (t *Table[K, V]) Snapshot() Snapshot[K, V] {
	t.mu.RLock()
	defer t.mu.RUnlock()
	s := Snapshot[K, V]{Values: make(map[K]V, len(t.values)), Next: maps.Clone(t.next)}
	for key, e := range t.values {
		s.Values[key] = e.value
	}
	return s
}

// Progress returns the read progress of each partition.
func (t *Table[K, V]) Progress() []consumer.Progress { return t.reader.Progress() }

// caughtUp is called when a partition finishes its initial load.
func (t *Table[K, V]) caughtUp(at strategy.TopicPartition) {
	t.mu.Lock()
	t.enrol(at.Partition)
	t.mu.Unlock()
	t.finishLoad()
}

// finishLoad makes the table ready if all partitions have caught up. If a key
// is then ambiguous, it ends Run instead.
func (t *Table[K, V]) finishLoad() {
	if !t.reader.CaughtUp() {
		return
	}

	t.mu.Lock()
	if !t.isDone {
		t.failure = cmp.Or(t.failure, t.ambiguity())
	}
	failure := t.failure
	if !t.isDone && failure == nil {
		t.isDone = true
		close(t.done)
	}
	t.mu.Unlock()

	if failure != nil {
		t.reader.Stop()
	}
}

// deleted removes the keys of a deleted partition. It then checks again whether
// the table is fully loaded. The topic may have been recreated with fewer
// partitions, which may all have caught up already.
func (t *Table[K, V]) deleted(at strategy.TopicPartition) {
	var changes []Change[K, V]
	t.mu.Lock()
	for key, e := range t.values {
		if e.partition == at.Partition {
			delete(t.values, key)
			changes = append(changes, Change[K, V]{Key: key, Old: e.value, Had: true, Partition: at.Partition, Offset: -1})
		}
	}
	delete(t.next, at.Partition)
	t.tombstones.removePartition(at.Partition)
	for key := range t.ties {
		t.settle(key, func(tied tie[K, V]) bool { return tied.partition == at.Partition || tied.other == at.Partition })
	}
	if incarnation, ok := t.incarnations[at.Partition]; ok {
		t.incarnation = max(t.incarnation, incarnation+1)
		delete(t.incarnations, at.Partition)
	}
	if t.isDone {
		t.isDone, t.done = false, make(chan struct{})
	}
	t.mu.Unlock()
	t.finishLoad()
	t.tell(changes)
}

func (t *Table[K, V]) tell(changes []Change[K, V]) {
	if t.cfg.OnChange == nil {
		return
	}
	for _, c := range changes {
		t.cfg.OnChange(c)
	}
}
