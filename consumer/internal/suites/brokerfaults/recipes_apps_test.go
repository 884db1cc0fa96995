package brokerfaults_test

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/suites/recipes"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// This file builds an application around each recipe of package recipes.

const (
	loadTime   = 2 * time.Second       // for a partition's state
	recordTime = 10 * time.Millisecond // for handling a record
)

// A stateStore holds the state of two partitions.
type stateStore struct {
	mu      sync.Mutex
	buffers [2]recipes.Buffer
}

func (s *stateStore) get(p strategy.TopicPartition) recipes.Buffer {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.buffers[p.Partition]
}

func (s *stateStore) put(p strategy.TopicPartition, b recipes.Buffer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.buffers[p.Partition] = b
}

func (s *stateStore) add(m *consumer.Message) {
	s.put(m.At(), recipes.Buffer{Count: s.get(m.At()).Count + 1, Next: m.Offset + 1})
}

// A recipeGroup is a group whose members follow one recipe.
type recipeGroup struct {
	*world
	base     setup
	recipe   func(*recipeGroup, *setup)
	saved    stateStore // outlives the members
	snapshot recipes.Buffer
}

func (g *recipeGroup) join() *app {
	s := g.base
	if s.api == viaTransact {
		s.config.Batch.MaxRecords = 100
	}
	s.handle = func(*consumer.Message) {}
	g.recipe(g, &s)
	handle := s.handle
	s.handle = func(m *consumer.Message) {
		time.Sleep(recordTime)
		handle(m)
	}
	return g.start(s)
}

func stateRecipe(g *recipeGroup, s *setup) {
	read := func(p strategy.TopicPartition) (*recipes.Buffer, error) {
		time.Sleep(loadTime)
		b := g.saved.get(p)
		return &b, nil
	}
	write := func(p strategy.TopicPartition, b *recipes.Buffer) error {
		g.saved.put(p, *b)
		return nil
	}
	state := recipes.KeepState(&s.config, read, write)
	s.config.Callbacks = state // without the log
	s.handle = func(m *consumer.Message) {
		if b, ok := state.Get(m.At()); ok {
			b.Count++
			b.Next = m.Offset + 1
		}
	}
}

// A stateCache is a member's copy of the saved state.
type stateCache struct {
	stateStore
	saved *stateStore
}

func (c *stateCache) Load(ctx context.Context, p strategy.TopicPartition) error {
	c.put(p, c.saved.get(p))
	wait.Sleep(ctx, loadTime)
	return ctx.Err()
}

func (c *stateCache) Drop(p strategy.TopicPartition) error {
	c.put(p, recipes.Buffer{})
	return nil
}

func (c *stateCache) CatchUp(_ context.Context, a *callbacks.Assignment) error {
	for p := range callbacks.Each(a.Added) {
		c.put(p, c.saved.get(p))
		if err := a.SetStart(p, offset(c.get(p).Next)); err != nil {
			return err
		}
	}
	return nil
}

func (c *stateCache) save(_ context.Context, r *callbacks.Revocation) error {
	for p := range callbacks.Each(r.Removed) {
		c.saved.put(p, c.get(p))
	}
	return nil
}

func warmUpRecipe(g *recipeGroup, s *setup) {
	cache := &stateCache{saved: &g.saved}
	recipes.WarmUp(&s.config, cache)
	s.config.Callbacks = callbacks.Chain(s.config.Callbacks, callbacks.Funcs{OnRevoke: cache.save})
	s.handle = cache.add
}

func skipOldRecipe(_ *recipeGroup, s *setup) {
	s.config.Callbacks = callbacks.Funcs{OnAssign: recipes.SkipOld}
}

// windowRecipe checks the window of every record.
func windowRecipe(g *recipeGroup, s *setup) {
	var report sync.Once
	g.keepWindows(s, func(m *consumer.Message, window *recipes.Window) error {
		time.Sleep(recordTime)
		want := g.Log(m.At()).Records[max(0, m.Offset+1-recipes.WindowSize) : m.Offset+1]
		if len(window.Entries) != len(want) || m.Offset%100 == 0 && !windowHolds(window, want) {
			report.Do(func() {
				g.t.Errorf("the window at %s@%d has %d records from offset %d, want the log's last %d",
					name(m.At()), m.Offset, len(window.Entries), window.Entries[0].Offset, len(want))
			})
		}
		g.handled.add(sim.ID(m.Value))
		return nil
	})
}

// keepWindows sets up the window recipe, and returns its readers' slow network.
func (w *world) keepWindows(s *setup, process func(*consumer.Message, *recipes.Window) error) *sim.Client {
	network := w.NewClient("window")
	network.Delay(kmsg.Fetch, loadTime)
	s.config.Brokers = []string{sim.Bootstrap}
	s.config.Sarama = saramaConfig(network)
	s.config.Logger = slog.New(slog.DiscardHandler)
	s.handler = recipes.KeepWindows(&s.config, process)
	return network
}

func windowHolds(window *recipes.Window, ids []sim.RecordID) bool {
	return slices.EqualFunc(window.Entries, ids, func(e recipes.Entry, id sim.RecordID) bool {
		return sim.ID([]byte(e.Value)) == id
	})
}

func (g *recipeGroup) SavedOffset(p strategy.TopicPartition) int64 { return g.saved.get(p).Next }

func (g *recipeGroup) RestoreSnapshot(_ context.Context, p strategy.TopicPartition) (int64, error) {
	g.saved.put(p, g.snapshot)
	return g.snapshot.Next, nil
}

func resumeRecipe(g *recipeGroup, s *setup) {
	s.config.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
		return recipes.Resume(ctx, a, g)
	}}
	s.handle = g.saved.add
}

func backgroundRecipe(g *recipeGroup, s *setup) {
	load := func(ctx context.Context, p strategy.TopicPartition) (int64, error) {
		wait.Sleep(ctx, loadTime)
		return g.SavedOffset(p), ctx.Err()
	}
	fail := func(err error) { g.t.Errorf("loading failed: %v; want no error", err) }
	s.built = recipes.LoadInBackground(&s.config, load, fail)
	s.handle = g.saved.add
}

// resetRecipe deduplicates by offset.
func resetRecipe(g *recipeGroup, s *setup) {
	recipes.FollowTruncation(&s.config, func(_ context.Context, p strategy.TopicPartition, next int64) error {
		g.saved.put(p, recipes.Buffer{Count: g.saved.get(p).Count, Next: next})
		return nil
	})
	s.handle = func(m *consumer.Message) {
		if m.Offset >= g.SavedOffset(m.At()) {
			g.saved.add(m)
		}
	}
}
