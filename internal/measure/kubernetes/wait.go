package main

import (
	"context"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/journal"
	"github.com/assignkit/assignkit/internal/testkit/poll"
)

const (
	// patience limits each wait for the workload.
	patience = 8 * time.Minute
	// lossPatience is how long a record may remain unhandled after the experiment.
	lossPatience = 2 * time.Minute
)

// await reads the workload and the journal each second, until done holds.
func (t *experiment) await(ctx context.Context, what string, done func() bool) error {
	deadline := time.Now().Add(patience)
	for time.Now().Before(deadline) {
		err := t.readWorkload(ctx)
		if err != nil {
			return err
		}
		t.events, err = t.journal.All()
		if err != nil {
			return err
		}
		if done() {
			return nil
		}
		err = poll.Sleep(ctx, time.Second)
		if err != nil {
			return err
		}
	}
	return fmt.Errorf("waited %v in vain for %s", patience, what)
}

// awaitStable waits until partitions have stopped moving and have caught up.
func (t *experiment) awaitStable(ctx context.Context) error {
	return t.await(ctx, "a stable group without a backlog", func() bool {
		members := t.workload.Spec.Replicas
		if t.autoscaled {
			members = 1 // the load assignor may leave a spare member idle
		}
		return journal.IsStable(t.events, time.Now(), t.partitions, members)
	})
}

// awaitRecords waits until all stored records are handled, or count as lost.
func (t *experiment) awaitRecords(ctx context.Context, stored []int64) error {
	deadline := time.Now().Add(lossPatience)
	return t.await(ctx, "the last records", func() bool {
		return journal.Measure(t.events, t.trigger, stored).Lost == 0 || time.Now().After(deadline)
	})
}
