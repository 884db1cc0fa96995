package consumer

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// SetCapacity changes how much the member can take, relative to others, and asks for a rebalance in which that counts. 0 has it drain, as
// [Consumer.Drain] does, without waiting for that; any other number ends draining. Several changes of this kind within a tenth of a second, and
// those of [Consumer.Subscribe], are one rebalance.
//
// It returns when the member knows, not when the group does. It fails, and changes nothing, with [ErrSticky] if the member offers an assignor that
// cannot be told, and where the number is negative or more than [strategy.MaxCapacity]. While the member ends it has no effect.
func (c *Consumer) SetCapacity(n int32) error {
	if err := checkDescription(nil, n); err != nil {
		return err
	}
	m, err := c.running()
	if err != nil {
		return err
	}
	return explain(m.loop.SetCapacity(n))
}

// SetLabels changes what the member says about itself, as SetCapacity changes its capacity: labels take the place of all that it had. They are
// copied.
func (c *Consumer) SetLabels(labels map[string]string) error {
	if err := checkDescription(labels, 0); err != nil {
		return err
	}
	m, err := c.running()
	if err != nil {
		return err
	}
	return explain(m.loop.SetLabels(maps.Clone(labels)))
}

// checkDescription refuses what members cannot be described by.
func checkDescription(labels map[string]string, capacity int32) error {
	if capacity < 0 || capacity > strategy.MaxCapacity {
		return fmt.Errorf("consumer: Capacity is %d; it is from 1 to %d", capacity, strategy.MaxCapacity)
	}
	u := protocol.UserData{Labels: labels}
	if _, err := u.AppendBinary(nil); err != nil {
		return fmt.Errorf("consumer: Labels: %w", errors.Unwrap(err))
	}
	return nil
}

// Drain asks the group to give the member's partitions to others, who go on with them while this member finishes what it has in work,
// and waits until it has none left or ctx ends. The member stays in the group without partitions; Close it then. Only assignors of this project
// know what draining is: where another program's leads the group, Drain may wait for ever. It fails at once with [ErrSticky] if the
// member offers an assignor that cannot be told, and with [ErrUndrained] when [Consumer.SetCapacity] ends it. In a handler or a callback of this
// consumer, which it would wait for, it fails at once and asks for nothing: SetCapacity(0) does not wait.
func (c *Consumer) Drain(ctx context.Context) error {
	if calledBack() {
		return errDrainInside
	}
	m, err := c.running()
	if err != nil {
		return err
	}
	return explain(m.loop.Drain(ctx))
}

// errDrainInside refuses to wait for who waits.
var errDrainInside = errors.New("consumer: Drain waits for handlers and callbacks to return, so it cannot be called in one; SetCapacity(0) begins to drain without waiting")
