package leader

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/assignkit/assignkit/consumer/internal/leader/signals"
	"github.com/assignkit/assignkit/strategy"
)

// A Signal is a value that the application measures for assignors. It has the
// same fields as consumer.Signal.
type Signal struct {
	Name       string
	Partitions func(ctx context.Context, topics []strategy.Topic) (map[string][]float64, error)
	Members    func(ctx context.Context, members []strategy.Member) (map[string]float64, error)
}

// A customSignal is a signal that the application measures.
type customSignal struct {
	Signal
	running chan struct{} // a lock, held while the signal's function runs
	overdue atomic.Bool   // the latest call has timed out
}

var errStillRunning = errors.New("consumer: the signal's function has not returned from its previous call")

// measureCustom calls the application's function, and stores its values.
func (c *collector) measureCustom(ctx context.Context, s *customSignal, scope *signals.Scope) (err error) {
	if s.overdue.Load() && len(s.running) > 0 {
		return errStillRunning
	}
	select {
	case s.running <- struct{}{}: // blocks until any earlier, cancelled call has returned
		s.overdue.Store(false)
	case <-ctx.Done():
		return s.giveUp(ctx)
	}
	var (
		g           = (&strategy.Group{Topics: scope.Topics, Members: scope.Members}).Clone()
		byPartition map[string][]float64
		byMember    map[string]float64
		done        = make(chan error, 1)
	)
	c.working.Go(func() {
		done <- c.opts.Call(func() (err error) {
			if s.Members != nil {
				byMember, err = s.Members(ctx, g.Members)
			} else {
				byPartition, err = s.Partitions(ctx, g.Topics)
			}
			return err
		})
		<-s.running
	})
	select {
	case err = <-done:
	case <-ctx.Done():
		err = s.giveUp(ctx)
	}
	if err != nil {
		return err
	}
	c.update(func() {
		if s.Members != nil {
			err = c.store.PutMembers(c.now(), s.Name, byMember)
		} else {
			err = c.store.PutTopics(c.now(), s.Name, byPartition)
		}
	})
	return err
}

// giveUp abandons the running call of the signal's function, and returns the
// reason as an error.
func (s *customSignal) giveUp(ctx context.Context) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) && len(s.running) > 0 {
		s.overdue.Store(true)
	}
	return context.Cause(ctx)
}
