package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/showcase"
)

// show runs two counting members on an in-process cluster. Your own program
// does not need this file.
func show(ctx context.Context, out io.Writer) error {
	dir, err := os.MkdirTemp("", "stateful")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	cluster, err := showcase.Cluster(ctx, embedded.Topic{Name: "orders", Partitions: 4})
	if err != nil {
		return err
	}
	defer cluster.Close()
	s := &stage{out: out, dir: dir, cluster: cluster}
	return errors.Join(s.play(ctx), s.total())
}

// A stage holds the demo's cluster and output.
type stage struct {
	out     io.Writer
	dir     string
	cluster *embedded.Cluster
	mu      sync.Mutex // guards out
}

func (s *stage) play(ctx context.Context) error {
	a, endA, err := s.join(ctx, "a")
	if err != nil {
		return err
	}
	if err := errors.Join(s.produce(60), embedded.Wait(ctx, func() bool { return a.counted.Load() == 60 })); err != nil {
		return errors.Join(err, endA())
	}
	b, endB, err := s.join(ctx, "b")
	if err != nil {
		return errors.Join(err, endA())
	}
	half := func() bool { return a.held.Load() == 2 && b.held.Load() == 2 }
	err = errors.Join(embedded.Wait(ctx, half), s.produce(60), embedded.Wait(ctx, func() bool { return a.counted.Load()+b.counted.Load() == 120 }))
	return errors.Join(err, endA(), endB())
}

func (s *stage) join(ctx context.Context, name string) (c *counter, end func() error, err error) {
	c = newCounter(s.dir, func(format string, args ...any) {
		s.mu.Lock()
		defer s.mu.Unlock()
		fmt.Fprintf(s.out, name+": "+format+"\n", args...)
	})
	c.tallies.Concurrency = 1 // keeps the output in partition order
	cfg := c.config(s.cluster.Addrs(), "orders")
	_, end, err = showcase.Start(cfg, func(member *consumer.Consumer) error { return member.Run(ctx, c.handle) })
	return c, end, err
}

// produce writes n orders from four customers.
func (s *stage) produce(n int) error {
	return showcase.Produce(s.cluster, n, func(i int) *sarama.ProducerMessage {
		customer := []string{"alice", "bob", "carol"}[i%3]
		if i%5 == 0 {
			customer = "dave"
		}
		return showcase.Message("orders", customer, "")
	})
}

// total prints the sum of all saved tallies.
func (s *stage) total() error {
	names, err := filepath.Glob(filepath.Join(s.dir, "*.json"))
	if err != nil {
		return err
	}
	sum := map[string]int{}
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		var t tally
		if err := json.Unmarshal(data, &t); err != nil {
			return err
		}
		for key, n := range t.Counts {
			sum[key] += n
		}
	}
	for _, key := range slices.Sorted(maps.Keys(sum)) {
		fmt.Fprintf(s.out, "%s: %d\n", key, sum[key])
	}
	return nil
}
