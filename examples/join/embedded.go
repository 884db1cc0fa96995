package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/showcase"
)

const partitions = 4

// show runs the stream join on an in-process cluster, while members start and
// stop.
func show(ctx context.Context, out io.Writer) error {
	dir, err := os.MkdirTemp("", "join")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	cluster, err := showcase.Cluster(ctx,
		embedded.Topic{Name: orders, Partitions: partitions}, embedded.Topic{Name: payments, Partitions: partitions})
	if err != nil {
		return err
	}
	defer cluster.Close()
	s := &stage{dir: dir, cluster: cluster, orders: map[string]string{}, payments: map[string]string{}}
	if err := s.play(ctx); err != nil {
		return err
	}
	return s.compare(out)
}

// A stage holds the demo's cluster and state.
type stage struct {
	dir              string
	cluster          *embedded.Cluster
	taken, moved     atomic.Int64
	orders, payments map[string]string // all produced records, by key
	late             []string          // keys of orders whose payments the next s.act call produces
}

// play runs the demo with two rebalances: a second member joins, and then the
// first leaves.
func (s *stage) play(ctx context.Context) error {
	a, endA, err := s.join(ctx)
	if err != nil {
		return err
	}
	if err := s.act(ctx, 0); err != nil {
		return errors.Join(err, endA())
	}
	b, endB, err := s.join(ctx)
	if err != nil {
		return errors.Join(err, endA())
	}
	err = errors.Join(embedded.Wait(ctx, func() bool { return a.held.Load() == 2 && b.held.Load() == 2 }), s.act(ctx, 1), endA())
	return errors.Join(err, s.act(ctx, 2), endB())
}

func (s *stage) join(ctx context.Context) (j *joiner, end func() error, err error) {
	j = &joiner{dir: s.dir, taken: &s.taken, moved: &s.moved, shares: map[int32]*share{}}
	cfg, err := j.config(s.cluster.Addrs())
	if err != nil {
		return nil, nil, err
	}
	_, end, err = showcase.Start(cfg, func(c *consumer.Consumer) error { return j.run(ctx, c) })
	return j, end, err
}

// act produces orders and payments, and waits until they are consumed. A
// payment may be produced before its order, after it, in the next call, or
// never.
func (s *stage) act(ctx context.Context, batch int) error {
	// The payments go between the orders in first and those in last. They
	// include the payments that the previous call put off.
	var first, last []*sarama.ProducerMessage
	paid := s.late
	s.late = nil

	for i := range 40 {
		key := fmt.Sprintf("order-%03d", batch*40+i)
		s.orders[key] = fmt.Sprintf("%d %s", i%3+1, []string{"apples", "pears", "plums", "figs"}[i%4])
		order := showcase.Message(orders, key, s.orders[key])
		switch i % 5 {
		case 0: // the order is never paid
			first = append(first, order)
		case 1: // the payment comes in the next call
			first = append(first, order)
			s.late = append(s.late, key)
		case 2: // the payment comes before the order
			last = append(last, order)
			paid = append(paid, key)
		default: // the payment comes after the order
			first = append(first, order)
			paid = append(paid, key)
		}
	}

	for i, key := range paid {
		s.payments[key] = []string{"card", "cash"}[i%2]
		first = append(first, showcase.Message(payments, key, s.payments[key]))
	}

	all := slices.Concat(first, last)
	if err := showcase.Produce(s.cluster, len(all), func(i int) *sarama.ProducerMessage { return all[i] }); err != nil {
		return err
	}
	return embedded.Wait(ctx, func() bool { return s.taken.Load() == int64(len(s.orders)+len(s.payments)) })
}

// compare prints the joined records, and fails if a batch join gives another
// result.
func (s *stage) compare(out io.Writer) error {
	var want, got []string
	for key, order := range s.orders {
		if payment, ok := s.payments[key]; ok {
			want = append(want, line(key, order, payment))
		}
	}

	// The members have saved their results, in one file per partition number.
	unpaid := 0
	for number := range partitions {
		data, err := os.ReadFile(filepath.Join(s.dir, fmt.Sprintf("%d.json", number)))
		if err != nil {
			return err
		}
		var saved share
		if err := json.Unmarshal(data, &saved); err != nil {
			return err
		}
		got = append(got, saved.Joined...)
		unpaid += len(saved.Orders)
	}

	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		return fmt.Errorf("joined %d orders, want %d:\n%q\n%q", len(got), len(want), got, want)
	}

	for _, joined := range got[:5] {
		fmt.Fprintln(out, joined)
	}
	fmt.Fprintf(out, "...\n%d orders, %d payments, %d joined, %d unpaid: matches a batch join\n", len(s.orders),
		len(s.payments), len(got), unpaid)
	fmt.Fprintf(out, "%d partition pairs moved in two rebalances, with their unmatched records\n", s.moved.Load())
	return nil
}
