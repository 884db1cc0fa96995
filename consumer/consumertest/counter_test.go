package consumertest_test

import (
	"context"
	"strconv"
	"sync"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/consumertest"
	"github.com/assignkit/assignkit/strategy"
)

type (
	partition       = strategy.TopicPartition
	topicPartitions = strategy.TopicPartitions
)

// A tally is one partition's state: the number of records counted, and the next
// offset.
type tally struct {
	n    int
	next int64
}

// A counter is a correct application that counts the records of each partition.
// It saves the offset together with the count, and resumes at the saved offset.
type counter struct {
	mu    sync.Mutex
	kept  map[partition]tally
	table map[partition]tally // the saved state
	cache map[partition]tally // used only by faulty variants
	host  *consumertest.Host
}

func newCounter(h *consumertest.Host) *counter {
	return &counter{kept: map[partition]tally{}, table: map[partition]tally{}, cache: map[partition]tally{}, host: h}
}

// locked calls f with c.mu held.
func (c *counter) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *counter) load(_ context.Context, a *callbacks.Assignment) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for p := range callbacks.Each(a.Added) {
		c.kept[p] = c.table[p]
		if err := a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: c.table[p].next}); err != nil {
			return err
		}
	}
	return nil
}

func (c *counter) save(_ context.Context, r *callbacks.Revocation) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for p := range callbacks.Each(r.Removed) {
		c.table[p] = c.kept[p]
		delete(c.kept, p)
	}
	return nil
}

func (c *counter) drop(_ context.Context, l *callbacks.Loss) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for p := range callbacks.Each(l.Removed) {
		delete(c.kept, p)
	}
	return nil
}

func (c *counter) handle(p partition, offset int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.kept[p] = tally{n: c.kept[p].n + 1, next: offset + 1}
	return nil
}

func (c *counter) state(p partition) (string, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t, ok := c.kept[p]
	return strconv.Itoa(t.n), ok
}

// spoiled returns a counter with a deliberate bug.
func spoiled(spoil func(c *counter, f *callbacks.Funcs, s *consumertest.Subject)) func(*consumertest.Host) consumertest.Subject {
	return func(h *consumertest.Host) consumertest.Subject {
		c := newCounter(h)
		f := callbacks.Funcs{OnAssign: c.load, OnRevoke: c.save, OnLost: c.drop}
		s := consumertest.Subject{State: c.state, Handle: c.handle}
		spoil(c, &f, &s)
		s.Callbacks = f
		return s
	}
}

// offset returns the map that Commit takes, for one partition.
func offset(p partition, at int64) map[partition]callbacks.Offset {
	return map[partition]callbacks.Offset{p: {Offset: at}}
}
