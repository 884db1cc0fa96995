package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// SetCapacity changes the member's capacity relative to other members, and
// triggers a rebalance. Capacity 0 drains the member like [Consumer.Drain], but
// without waiting. Any other value cancels a drain. Changes made within 100 ms
// of each other share one rebalance, including changes made by
// [Consumer.Subscribe].
//
// SetCapacity returns before the group has rebalanced, and has no effect during
// shutdown. It fails if n is negative or above [strategy.MaxCapacity]. It fails
// with [ErrSticky] if an assignor's wire format cannot carry capacities. With
// [GroupProtocolConsumer], n must be 0 or 1; see [ErrBrokerAssigns].
func (c *Consumer) SetCapacity(n int32) error {
	if err := checkDescription(nil, n); err != nil {
		return err
	}

	return c.change(
		func(m *member) error { return c.cfg.explain(m.loop.SetCapacity(n)) },
		func(to *changes) { to.capacity = &n })
}

// SetLabels replaces all of the member's labels with a copy of labels. It
// triggers a rebalance. For its errors, see [Consumer.SetCapacity].
func (c *Consumer) SetLabels(labels map[string]string) error {
	if err := checkDescription(labels, 0); err != nil {
		return err
	}

	labels = maps.Clone(labels)
	return c.change(
		func(m *member) error { return c.cfg.explain(m.loop.SetLabels(labels)) },
		func(to *changes) { to.labels = &labels })
}

// checkDescription rejects invalid labels and capacities.
func checkDescription(labels map[string]string, capacity int32) error {
	if capacity < 0 || capacity > strategy.MaxCapacity {
		return fmt.Errorf("consumer: Capacity is %d; it must be from 1 to %d", capacity, strategy.MaxCapacity)
	}

	// The encoder knows the limits on labels, so a trial encoding checks them.
	u := protocol.UserData{Labels: labels}
	if _, err := u.AppendBinary(nil); err != nil {
		return fmt.Errorf("consumer: Labels: %w", errors.Unwrap(err))
	}
	return nil
}

// Drain moves all of the member's partitions to other members. It waits until
// the member owns no partitions or ctx ends. The member stays in the group;
// call Close next. Only assignkit's assignors support draining, so Drain may
// wait forever if another client leads the group. With [GroupProtocolConsumer]
// the member drains by subscribing to nothing, which works with any assignor.
//
// Drain fails with [ErrSticky] if an assignor's wire format cannot say that a
// member is draining. It fails with [ErrUndrained] if [Consumer.SetCapacity]
// cancels the drain. In a handler or callback, Drain would deadlock, so it
// fails at once. Use SetCapacity(0) there.
func (c *Consumer) Drain(ctx context.Context) error {
	if calledBack() {
		return errDrainInside
	}

	// The member goes on draining after ctx ends. Hide that error from change,
	// so that it still records the capacity for later members.
	var interrupted error
	drain := func(m *member) error {
		err := m.loop.Drain(ctx)
		if errors.Is(err, context.Cause(ctx)) {
			interrupted = err
			return nil
		}
		return c.cfg.explain(err)
	}

	err := c.change(drain, func(to *changes) { to.capacity = new(int32(0)) })
	return cmp.Or(err, interrupted)
}

var errDrainInside = errors.New("consumer: Drain cannot be called in a handler or callback, " +
	"as it waits for them; SetCapacity(0) drains without waiting")
