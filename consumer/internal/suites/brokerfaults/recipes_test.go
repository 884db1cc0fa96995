package brokerfaults_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

// withDeliveries tests a usage pattern from the documentation with each API and
// group protocol. The start function runs a member whose handler is slow at
// even offsets.
func withDeliveries(t *testing.T, recipe func(w *world, s setup, start func(setup, func(*consumer.Message)) *app)) {
	for name, s := range map[string]setup{
		"Run": {}, "RunBatches": {api: viaBatch}, "Poll": {api: viaPoll},
		"Workers": {config: keyed(4, 2)}, "Defer": {config: keyed(4, 2)},
	} {
		for _, s.config.GroupProtocol = range []consumer.GroupProtocol{"classic", "consumer"} {
			t.Run(name+"/"+string(s.config.GroupProtocol), func(t *testing.T) {
				withOrders(t, 2, 200, func(w *world) {
					recipe(w, s, func(s setup, handle func(*consumer.Message)) *app {
						s.handle = func(m *consumer.Message) {
							time.Sleep(time.Duration(1-m.Offset%2) * 200 * time.Millisecond)
							handle(m)
						}
						if name == "Defer" {
							s.handler = func(_ context.Context, m *consumer.Message) error {
								ack := m.Defer()
								go func() { s.handle(m); w.handled.add(sim.ID(m.Value)); ack(nil) }()
								return nil
							}
						}
						return w.start(s)
					})
				})
			})
		}
	}
}

// A counter holds a partition's record count and the offset at which to resume.
type counter struct {
	mu          sync.Mutex
	count, next int64
}

func TestRecipeOfStateWithItsOffset(t *testing.T) {
	withDeliveries(t, func(w *world, s setup, start func(setup, func(*consumer.Message)) *app) {
		var saved [2]counter
		member := func() *app {
			state := &callbacks.PartitionState[*counter]{
				Load: func(_ context.Context, a *callbacks.Assignment, p strategy.TopicPartition) (*counter, error) {
					c := &saved[p.Partition]
					c.mu.Lock()
					defer c.mu.Unlock()
					return &counter{count: c.count, next: c.next}, a.SetStart(p, offset(c.next))
				},
				Save: func(_ context.Context, _ *callbacks.Revocation, p strategy.TopicPartition, own *counter) error {
					c := &saved[p.Partition]
					c.mu.Lock()
					defer c.mu.Unlock()
					c.count, c.next = own.count, own.next
					return nil
				},
			}
			s.config.Callbacks = state
			return start(s, func(m *consumer.Message) {
				c, _ := state.Get(m.At())
				c.mu.Lock()
				defer c.mu.Unlock()
				c.count, c.next = c.count+1, max(c.next, m.Offset+1)
			})
		}
		first := member()
		time.Sleep(8 * time.Second)
		second := member()
		time.Sleep(8 * time.Second)
		first.stop()
		time.Sleep(time.Minute)
		second.stop()
		for p := range saved {
			if saved[p].count != 200 {
				w.t.Errorf("the state of partition %d has %d of 200 records", p, saved[p].count)
			}
		}
	})
}

func TestRecipeOfOnReset(t *testing.T) {
	withDeliveries(t, func(w *world, s setup, start func(setup, func(*consumer.Message)) *app) {
		var next atomic.Int64
		s.config.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			return a.OnReset(func(_ context.Context, r callbacks.Reset) error { next.Store(r.Next); return nil })
		}}
		start(s, func(*consumer.Message) {})
		w.expectHandled(2*time.Minute, w.Log(at(0)).Records)
		w.expectHandled(time.Minute, w.ElectUnclean(at(0), 0, 100, 10))
		if next.Load() != 100 {
			w.t.Errorf("OnReset got offset %d, want 100", next.Load())
		}
	})
}

func TestRecipeOfStartingPaused(t *testing.T) {
	withDeliveries(t, func(w *world, s setup, start func(setup, func(*consumer.Message)) *app) {
		var client atomic.Pointer[consumer.Consumer]
		s.built = client.Store
		s.config.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
			return client.Load().Pause(at(0))
		}}
		start(s, func(*consumer.Message) {})
		w.expectHandled(time.Minute, w.Log(at(1)).Records)
		if n := len(w.handled.missing(w.Log(at(0)).Records)); n != 200 {
			w.t.Errorf("%d records of the paused partition were handled", 200-n)
		}
		w.must(client.Load().Resume(at(0)))
		w.expectHandled(time.Minute, w.Log(at(0)).Records)
		w.expectNoRepeats()
	})
}
