package consumertest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/consumertest"
	"github.com/assignkit/assignkit/strategy"
)

// These callbacks open a resource for each partition, but do not close it when
// the partition is lost. In a test, call TestCallbacks instead, which runs one
// subtest per rule.
func ExampleCheckCallbacks() {
	err := consumertest.CheckCallbacks(func(*consumertest.Host) consumertest.Subject {
		open := map[strategy.TopicPartition]bool{}
		return consumertest.Subject{
			Callbacks: callbacks.Funcs{
				OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
					for p := range callbacks.Each(a.Added) {
						open[p] = true
					}
					return nil
				},
				OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
					for p := range callbacks.Each(r.Removed) {
						delete(open, p)
					}
					return nil
				},
				OnLost: func(context.Context, *callbacks.Loss) error { return nil },
			},
			State: func(p strategy.TopicPartition) (string, bool) { return "", open[p] },
		}
	})
	if fault, ok := errors.AsType[*consumertest.Fault](err); ok { // finds the first fault
		fmt.Println(fault)
	}
	// Output:
	// gone: after OnLost, state remains for orders-0
	// 	in the sequence
	// 		OnAssign orders-0
	// 		OnLost orders-0 (expired)
}

// This is a typical application test. See examples/tested for a complete one.
func ExampleCluster() {
	_ = func(t *testing.T) {
		c := consumertest.NewCluster(t, consumertest.Config{Topics: map[string]int32{"orders": 4}})
		app, err := consumer.New(c.Prepare(consumer.Config{Group: "billing", Topics: []string{"orders"}}))
		if err != nil {
			t.Fatal(err)
		}
		go func() { _ = app.Run(t.Context(), func(context.Context, *consumer.Message) error { return nil }) }()
		c.Settle(t, 1)

		other := c.Join(t) // half of the partitions are revoked
		c.Produce(t, consumertest.Record{Topic: "orders", Partition: 3, Key: "alice", Value: "12.50"})
		c.KillCoordinator(t) // no partition is lost
		other.Leave(t)       // the application gets the partitions back
		c.Expire(t)          // the application loses all partitions, and gets them back

		at := partition{Topic: "orders", Partition: 3}
		c.Wait(t, "the order is committed", func() bool { return c.Committed(t, "billing")[at].Offset == 1 })
		if err := app.Close(); err != nil {
			t.Error(err)
		}
	}
}
