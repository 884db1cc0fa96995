package host

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/signals"
	"github.com/assignkit/assignkit/strategy"
)

// A customSignal is a signal that the application measures.
type customSignal struct {
	strategy.Signal
	// running is a lock that the call of the signal's function holds, so that
	// calls never overlap. It is a channel, so that a wait for it can time out.
	running chan struct{}
	overdue atomic.Bool // the latest call has timed out

	// These are numbers of measurements, which the collector's lock guards.
	measured int // the latest in which the function has returned values
	awaited  int // that for which an assignment has waited in vain, or 0
}

var errStillRunning = errors.New("the signal's function has not returned from its previous call")

// measureCustom calls the application's function for the measurement with the
// given number, and stores its values.
func (c *Collector) measureCustom(
	ctx context.Context, signal *customSignal, scope *signals.Scope, number int,
) (err error) {
	// A call that has ignored its timeout may never return. Waiting for it
	// would make every measurement take the whole timeout.
	if signal.overdue.Load() && len(signal.running) > 0 {
		return errStillRunning
	}
	select {
	case signal.running <- struct{}{}: // blocks until any earlier, cancelled call has returned
		signal.overdue.Store(false)
	case <-ctx.Done():
		return signal.giveUp(ctx)
	}

	// The function runs on its own goroutine, as it may ignore ctx;
	// [Collector.Wait] waits for that. It gets a copy of the scope, and its
	// results are read only after it has returned.
	var (
		group       = (&strategy.Group{Topics: scope.Topics, Members: scope.Members}).Clone()
		byPartition map[string][]float64
		byMember    map[string]float64
		done        = make(chan error, 1)
	)
	c.working.Go(func() {
		done <- c.opts.Call(func() (err error) {
			if signal.Members != nil {
				byMember, err = signal.Members(ctx, group.Members)
			} else {
				byPartition, err = signal.Partitions(ctx, group.Topics)
			}
			return err
		})
		<-signal.running
	})

	select {
	case err = <-done:
	case <-ctx.Done():
		err = signal.giveUp(ctx)
	}
	if err != nil {
		return err
	}

	c.update(func() {
		signal.measured = number
		if signal.awaited > 0 && number >= signal.awaited {
			signal.awaited = 0
			c.arrived = true
		}

		if signal.Members != nil {
			err = c.store.PutMembers(c.now(), signal.Name, byMember)
		} else {
			err = c.store.PutTopics(c.now(), signal.Name, byPartition)
		}
	})
	if errors.Is(err, signals.ErrLeftOut) && !c.lacks(ctx, signal.Name) {
		return nil
	}
	return err
}

// lacks reports whether the assignor has no default for a value that the
// signal's source has left out. A source may do that on purpose.
func (c *Collector) lacks(ctx context.Context, signal string) bool {
	c.mu.Lock()
	assignor := c.assignor
	group := (&strategy.Group{Name: assignor.group, Topics: c.scope.Topics, Members: c.scope.Members}).Clone()
	c.store.Apply(c.now(), group)
	c.mu.Unlock()

	lacks := true
	h := assignor.host
	h.Contain("listing an assignor's inputs", func() {
		traits := describe.Trait(h.Chain, func(t call.Traits) bool { return t.LacksSignal != nil })
		if traits.LacksSignal != nil {
			lacks = traits.LacksSignal(ctx, group, signal)
		} else {
			lacks = !slices.Contains(strategy.InputsOf(h.Chain), strategy.InputOptional+"signal "+signal)
		}
	})
	return lacks
}

// giveUp abandons the running call of the signal's function, and returns the
// reason as an error. Only a timeout marks the call as overdue. A cancelled one
// has not had its time, so the next measurement waits for it.
func (s *customSignal) giveUp(ctx context.Context) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) && len(s.running) > 0 {
		s.overdue.Store(true)
	}
	return context.Cause(ctx)
}
