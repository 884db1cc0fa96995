package main

import (
	"context"
	"errors"
	"time"

	"github.com/assignkit/assignkit/consumer"
)

func franzAfter(ctx context.Context, brokers []string, process func([]byte) error) (err error) {
	c, err := consumer.New(consumer.Config{
		Brokers: brokers, Group: "billing", Topics: []string{"orders"},
		HeartbeatInterval: 500 * time.Millisecond,
	})
	if err != nil {
		return err
	}
	defer func() {
		c.GiveBack() // after an error, the last poll must not be committed
		err = errors.Join(err, c.Close())
	}()
	polling := c.CloseOn(ctx, nil) // the loop goes on until the partitions are handed over
	for {
		batches, err := c.Poll(polling, 500) // marks the previous poll as processed
		if errors.Is(err, consumer.ErrNotRunning) && ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		for _, b := range batches {
			for _, m := range b.Messages {
				if err := process(m.Value); err != nil {
					return err
				}
			}
		}
	}
}
