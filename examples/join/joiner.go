package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

const orders, payments = "orders", "payments"

// A share is the join state for one pair of partitions: partition n of orders
// and partition n of payments. It holds the unmatched records, the results, and
// the offsets to resume from.
type share struct {
	Next     map[string]int64  `json:"next"`     // next offset to read, by topic
	Orders   map[string]string `json:"orders"`   // unpaid orders, by key
	Payments map[string]string `json:"payments"` // payments without an order yet, by key
	Joined   []string          `json:"joined"`
}

// A joiner is a member that matches orders with payments.
type joiner struct {
	dir   string
	taken *atomic.Int64 // records consumed by all members
	moved *atomic.Int64 // how often any member has loaded saved state
	held  atomic.Int64  // how many partition pairs this member holds

	mu     sync.Mutex // guards only the map; the poll loop and callbacks never use an entry concurrently
	shares map[int32]*share
}

func (j *joiner) config(brokers []string) (consumer.Config, error) {
	together, err := rules.New(rules.Config{Name: "joined", Together: "partition.number"})
	if err != nil {
		return consumer.Config{}, err
	}
	return consumer.Config{
		Brokers: brokers, Group: "join", Topics: []string{orders, payments}, Assignors: []strategy.Assignor{strategy.Cooperative(together)},
		Callbacks: callbacks.Funcs{OnAssign: j.load, OnRevoke: j.save, OnLost: j.drop},
	}, nil
}

// run matches orders with payments until the consumer stops or ctx ends.
func (j *joiner) run(ctx context.Context, c *consumer.Consumer) error {
	defer func() { _ = c.Close() }()
	defer c.GiveBack() // keeps unprocessed records from being committed after an error
	for {
		batches, err := c.Poll(ctx, 100)
		switch {
		case errors.Is(err, consumer.ErrNotRunning), ctx.Err() != nil:
			return c.Close()
		case err != nil:
			return err
		}
		for _, b := range batches {
			j.join(b)
		}
	}
}

// join matches each record with its counterpart. If the counterpart has not
// arrived yet, it stores the record.
func (j *joiner) join(b *consumer.Batch) {
	j.mu.Lock()
	s := j.shares[b.Partition]
	j.mu.Unlock()
	mine, others := s.Orders, s.Payments
	if b.Topic == payments {
		mine, others = others, mine
	}
	for i := range b.Messages {
		key, value := string(b.Messages[i].Key), string(b.Messages[i].Value)
		other, found := others[key]
		switch {
		case !found:
			mine[key] = value
		case b.Topic == orders:
			s.Joined = append(s.Joined, line(key, value, other))
		default:
			s.Joined = append(s.Joined, line(key, other, value))
		}
		delete(others, key)
	}
	_, s.Next[b.Topic] = b.Offsets()
	j.taken.Add(int64(len(b.Messages)))
}

func line(key, order, payment string) string {
	return fmt.Sprintf("%s: %s, paid by %s", key, order, payment)
}

// load reads the saved join state of the assigned partitions, and starts both
// topics at the saved offsets.
func (j *joiner) load(_ context.Context, a *callbacks.Assignment) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	for p := range callbacks.Each(a.Added) {
		s := j.shares[p.Partition]
		if s == nil {
			s = &share{Next: map[string]int64{}, Orders: map[string]string{}, Payments: map[string]string{}}
			data, err := os.ReadFile(j.file(p.Partition))
			if err == nil {
				err = json.Unmarshal(data, s)
				j.moved.Add(1)
			}
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			j.shares[p.Partition] = s
		}
		if err := a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: s.Next[p.Topic]}); err != nil {
			return err
		}
	}
	j.held.Store(int64(len(j.shares)))
	return nil
}

// save writes the join state of the revoked partitions. Partitions with the
// same number are revoked together, so their state cannot change afterwards.
func (j *joiner) save(_ context.Context, r *callbacks.Revocation) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	for p := range callbacks.Each(r.Removed) {
		s := j.shares[p.Partition]
		if s == nil {
			continue // already saved with the other topic's partition
		}
		data, err := json.Marshal(s)
		if err != nil {
			return err
		}
		half := j.file(p.Partition) + ".new"
		if err := errors.Join(os.WriteFile(half, data, 0o644), os.Rename(half, j.file(p.Partition))); err != nil {
			return err
		}
		delete(j.shares, p.Partition)
	}
	j.held.Store(int64(len(j.shares)))
	return nil
}

// drop discards the join state of lost partitions. Their new owner resumes from
// the last saved state.
func (j *joiner) drop(_ context.Context, l *callbacks.Loss) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	for p := range callbacks.Each(l.Removed) {
		delete(j.shares, p.Partition)
	}
	j.held.Store(int64(len(j.shares)))
	return nil
}

func (j *joiner) file(number int32) string {
	return filepath.Join(j.dir, fmt.Sprintf("%d.json", number))
}
