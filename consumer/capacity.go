package consumer

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/assignkit/assignkit/internal/group/membership"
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
	return c.say(membership.Capacity{To: n})
}

// SetLabels changes what the member says about itself, as SetCapacity changes its capacity: labels take the place of all that it had. They are
// copied.
func (c *Consumer) SetLabels(labels map[string]string) error {
	if err := checkDescription(labels, 0); err != nil {
		return err
	}
	return c.say(membership.Labels{To: maps.Clone(labels)})
}

// say steps the machine with what it may refuse.
func (c *Consumer) say(in membership.Input) error {
	d, err := c.running()
	if err != nil {
		return err
	}
	result := make(chan error, 1)
	d.post(func() {
		d.step(in)
		if n, ok := in.(membership.Capacity); ok && n.To > 0 && d.refused == nil {
			d.undrain(ErrUndrained)
		}
		result <- d.refused
	})
	select {
	case err := <-result:
		return readable(err)
	case <-d.over:
		return ErrNotRunning
	}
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
	d, err := c.running()
	if err != nil {
		return err
	}
	done := make(chan error, 1)
	d.post(func() {
		d.drainers = append(d.drainers, done)
		if d.step(membership.Drain{}); d.refused != nil {
			d.undrain(readable(d.refused))
		}
	})
	select {
	case err := <-done:
		return err
	case <-d.over:
		return ErrNotRunning
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// errDrainInside refuses to wait for who waits.
var errDrainInside = errors.New("consumer: Drain waits for handlers and callbacks to return, so it cannot be called in one; SetCapacity(0) begins to drain without waiting")

// undrain has those who wait until the member has drained wait no longer. It belongs to the loop.
func (d *driver) undrain(why error) {
	for _, done := range d.drainers {
		done <- why
	}
	d.drainers = nil
}
