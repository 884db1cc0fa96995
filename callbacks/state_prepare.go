package callbacks

import (
	"context"
	"errors"

	"github.com/assignkit/assignkit/strategy"
)

// A preparedValue is the result of one call of [PartitionState.Prepare].
type preparedValue[S any] struct {
	value S
	ready bool
}

func (s *PartitionState[S]) preparer() OnPrepare {
	if s.Prepare == nil {
		return nil
	}
	return prepareFuncs{s.prepare, s.discard}
}

func (s *PartitionState[S]) prepare(ctx context.Context, p *Preparation) error {
	if s.CatchUp == nil {
		return errors.New("PartitionState has Prepare but no CatchUp, so a prepared value would stay outdated")
	}
	result := &preparedValue[S]{}
	s.mu.Lock()
	if ctx.Err() != nil { // the partition may be assigned or discarded already
		s.mu.Unlock()
		return about("prepare", p.Partition, context.Cause(ctx))
	}
	if s.prepared == nil {
		s.prepared = map[strategy.TopicPartition]*preparedValue[S]{}
		s.prepareSlots = make(chan struct{}, s.concurrency())
	}
	s.prepared[p.Partition] = result
	s.mu.Unlock()

	select {
	case s.prepareSlots <- struct{}{}:
		defer func() { <-s.prepareSlots }()
	case <-ctx.Done():
		return about("prepare", p.Partition, context.Cause(ctx))
	}
	return about("prepare", p.Partition, protect(func() error {
		value, err := s.Prepare(ctx, p)
		if err != nil {
			return err
		}
		s.mu.Lock()
		result.value, result.ready = value, true
		late := s.prepared[p.Partition] != result
		s.mu.Unlock()
		if late {
			s.drop(p.Partition, value)
		}
		return nil
	}))
}

func (s *PartitionState[S]) discard(_ context.Context, p *Preparation) error {
	if value, ok := s.takePrepared(p.Partition); ok {
		s.drop(p.Partition, value)
	}
	return nil
}

// takePrepared ends a partition's preparation, and returns its value if it has
// one by now.
func (s *PartitionState[S]) takePrepared(p strategy.TopicPartition) (value S, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if result := s.prepared[p]; result != nil {
		delete(s.prepared, p)
		return result.value, result.ready
	}
	return value, false
}

// catchUp updates a prepared value, and drops it if that fails or panics.
func (s *PartitionState[S]) catchUp(ctx context.Context, a *Assignment, p strategy.TopicPartition, value S) (S, error) {
	updated, err := value, context.Cause(ctx)
	if err == nil {
		err = protect(func() (err error) {
			updated, err = s.CatchUp(ctx, a, p, value)
			return err
		})
	}
	if err != nil {
		s.drop(p, value)
	}
	return updated, err
}
