package consumer_test

import (
	"context"
	"fmt"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
)

// A partition is paused, as during a downstream outage, and then read again
// from an earlier record.
func ExampleConsumer_Seek() {
	cluster := exampleCluster("apple", "pear", "plum")
	defer cluster.Close()

	c, err := consumer.New(consumer.Config{Brokers: cluster.ListenAddrs(), Group: "billing", Topics: []string{"orders"}})
	if err != nil {
		panic(err)
	}
	defer c.Close()
	next := func() *consumer.Message {
		for {
			batches, err := c.Poll(context.Background(), 1)
			if err != nil {
				panic(err)
			}
			if len(batches) > 0 {
				fmt.Println(string(batches[0].Messages[0].Value))
				return &batches[0].Messages[0]
			}
		}
	}
	partition := next().At()
	next()
	if err := c.Pause(partition); err != nil {
		panic(err)
	}
	fmt.Println(c.Position(partition))
	if err := c.Seek(partition, callbacks.Start{From: callbacks.FromOffset, Offset: 0}); err != nil {
		panic(err)
	}
	if err := c.Resume(partition); err != nil {
		panic(err)
	}
	next()
	c.Processed()
	// Output:
	// apple
	// pear
	// 2 <nil>
	// apple
}

// A static member reads its settings from the environment, raises its capacity
// while it runs, and leaves the group on shutdown.
func ExampleConsumer_SetCapacity() {
	cluster := exampleCluster("apple")
	defer cluster.Close()

	var c *consumer.Consumer
	cfg := consumer.Config{
		Brokers: cluster.ListenAddrs(), Group: "billing", Topics: []string{"orders"},
		InstanceID: "billing-0", LeaveOnClose: consumer.LeaveAlways,
		Observer: consumer.ObserverFunc(func(e consumer.Event) {
			if ended, ok := e.(consumer.RebalanceEnded); ok && ended.Generation == 2 {
				fmt.Println("rebalanced")
				c.Stop()
			}
		}),
	}
	err := consumer.FromEnvironment(&cfg) // ASSIGNKIT_RACK, ASSIGNKIT_LABELS, ASSIGNKIT_CAPACITY, ASSIGNKIT_INSTANCE_ID
	if err != nil {
		panic(err)
	}
	c, err = consumer.New(cfg)
	if err != nil {
		panic(err)
	}
	if err := c.Run(context.Background(), func(context.Context, *consumer.Message) error { return c.SetCapacity(4) }); err != nil {
		panic(err)
	}
	fmt.Println(len(cluster.GroupInfo("billing").Members), "members are left")
	// Output:
	// rebalanced
	// 0 members are left
}
