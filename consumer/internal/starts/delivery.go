package starts

import (
	"context"

	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A transaction commits on another connection, so the commit of a start could
// overtake it. A partition's start is therefore never stored while the
// application may hold its records.

// BeginDelivery waits until no commit of the partition's start is in flight,
// and prevents further ones. It returns false if ctx ends first.
func (t *Tracker) BeginDelivery(ctx context.Context, p strategy.TopicPartition) bool {
	if !t.Active() {
		return true
	}
	t.mu.Lock()
	t.delivering[p] = true
	t.mu.Unlock()
	return t.awaitStored(ctx, p)
}

// EndDelivery undoes BeginDelivery, once OnRevoke or OnLost has returned.
func (t *Tracker) EndDelivery(p strategy.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.delivering, p)
}

func (t *Tracker) awaitStored(ctx context.Context, p strategy.TopicPartition) bool {
	return wait.Until(ctx, func() bool {
		t.mu.Lock()
		defer t.mu.Unlock()
		return !t.topicLocked(p.Topic).storing[p.Partition]
	})
}
