package main

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"sync"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// A stock tracks the quantity of each article. A record's key is the article,
// and its value is the change in quantity. All records of an article are in one
// partition.
type stock struct {
	store  *store
	levels *callbacks.PartitionState[*levels]
}

// levels is a partition's state. It includes the offset, so that no record is
// counted twice.
type levels struct {
	next int64 // offset of the next record to process
	of   map[string]int
}

func newStock(s *store) *stock {
	k := &stock{store: s}
	k.levels = &callbacks.PartitionState[*levels]{Load: k.load, Save: k.save}
	return k
}

func (k *stock) config() consumer.Config {
	return consumer.Config{Group: "stock", Topics: []string{"movements"}, Callbacks: k.levels}
}

// handle applies one record to the stock levels.
func (k *stock) handle(_ context.Context, m *consumer.Message) error {
	l, ok := k.levels.Get(m.At())
	if !ok {
		return fmt.Errorf("no stock levels for %s-%d", m.Topic, m.Partition)
	}
	n, err := strconv.Atoi(string(m.Value))
	if err != nil {
		return fmt.Errorf("parsing the stock movement for %s: %w", m.Key, err)
	}
	l.of[string(m.Key)] += n
	l.next = m.Offset + 1
	return nil
}

func (k *stock) load(_ context.Context, a *callbacks.Assignment, p strategy.TopicPartition) (*levels, error) {
	l := k.store.load(p)
	return l, a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: l.next})
}

func (k *stock) save(_ context.Context, _ *callbacks.Revocation, p strategy.TopicPartition, l *levels) error {
	k.store.save(p, l)
	return nil
}

// A store stands in for a database. It keeps a partition's stock levels when
// the partition changes owner.
type store struct {
	mu    sync.Mutex
	saved map[strategy.TopicPartition]levels
}

func newStore() *store { return &store{saved: map[strategy.TopicPartition]levels{}} }

func (s *store) load(p strategy.TopicPartition) *levels {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := levels{next: s.saved[p].next, of: map[string]int{}}
	maps.Copy(l.of, s.saved[p].of)
	return &l
}

func (s *store) save(p strategy.TopicPartition, l *levels) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.saved[p] = *l
}

// level returns the saved quantity of an article.
func (s *store) level(article string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := 0
	for _, l := range s.saved {
		n += l.of[article]
	}
	return n
}
