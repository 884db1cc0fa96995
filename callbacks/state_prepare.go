package callbacks

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/owner"
	"github.com/assignkit/assignkit/strategy"
)

// A preparedValue is the result of one call of [PartitionState.Prepare].
type preparedValue[S any] struct {
	value  S
	ready  bool
	loader owner.ID
}

func (s *PartitionState[S]) preparer() OnPrepare {
	if s.Prepare == nil {
		return nil
	}
	return prepareFuncs{s.prepare, s.discard}
}

// prepare calls Prepare once a slot is free, and keeps the value until the
// partition is assigned or discarded.
func (s *PartitionState[S]) prepare(ctx context.Context, preparation *Preparation) error {
	if s.CatchUp == nil {
		return errors.New("PartitionState has Prepare but no CatchUp, so a prepared value would stay outdated")
	}

	// Register the result before Prepare runs. Assigned and discard remove it,
	// which tells this call that its value is no longer wanted.
	partition := preparation.Partition
	result := &preparedValue[S]{loader: owner.Of(ctx, preparation.Group)}
	s.mu.Lock()
	if ctx.Err() != nil { // the partition may be assigned or discarded already
		s.mu.Unlock()
		return wrapPartitionError("prepare", partition, context.Cause(ctx))
	}
	if s.prepared == nil {
		s.prepared = map[strategy.TopicPartition][]*preparedValue[S]{}
		s.slots = &slots{taken: make(chan struct{}, s.concurrency()), stalled: make(chan struct{})}
	}
	s.removePrepared(partition, result.loader)
	s.prepared[partition] = append(s.prepared[partition], result)
	s.mu.Unlock()

	release, err := s.slots.take(ctx)
	if err != nil {
		return wrapPartitionError("prepare", partition, err)
	}
	defer release()

	err = protect(func() error {
		value, err := s.Prepare(ctx, preparation)
		if err != nil {
			return err
		}

		s.mu.Lock()
		result.value = value
		result.ready = true
		late := !slices.Contains(s.prepared[partition], result)
		s.mu.Unlock()

		// Nobody can take a value that is no longer registered.
		if late {
			s.drop(partition, value)
		}
		return nil
	})
	return wrapPartitionError("prepare", partition, err)
}

// slots limit the concurrent calls of Prepare.
type slots struct {
	taken chan struct{}

	mu      sync.Mutex
	overdue int           // the number of calls still running after their contexts ended
	stalled chan struct{} // closed while overdue calls hold all slots
}

// take waits for a free slot. The waiting time does not count against ctx's
// time limits, unless all slots are held by calls that ignore their cancelled
// contexts. That exception keeps the wait from lasting forever.
func (s *slots) take(ctx context.Context) (release func(), err error) {
	resume := guard.Pause(ctx)
	defer resume()

	s.mu.Lock()
	stalled := s.stalled
	s.mu.Unlock()

	for {
		select {
		case s.taken <- struct{}{}:
			// Watch for a call that keeps its slot after ctx has ended.
			returned := make(chan struct{})
			stop := context.AfterFunc(ctx, func() { s.watch(returned) })
			return func() {
				stop()
				close(returned)
				<-s.taken
			}, nil
		case <-stalled:
			// Keep waiting, but with the time limits running. A nil channel
			// disables this case.
			resume()
			stalled = nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// watch counts a cancelled call of Prepare in s.overdue, unless the call
// returns within prepareGrace.
func (s *slots) watch(returned <-chan struct{}) {
	select {
	case <-returned:
		return
	case <-time.After(prepareGrace):
	}

	// Once overdue calls hold all slots, the waiting calls must be able to time
	// out.
	s.mu.Lock()
	s.overdue++
	if s.overdue == cap(s.taken) {
		close(s.stalled)
	}
	s.mu.Unlock()

	// The call's return ends a stall, so later calls need an open channel.
	<-returned
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.overdue == cap(s.taken) {
		s.stalled = make(chan struct{})
	}
	s.overdue--
}

func (s *PartitionState[S]) discard(ctx context.Context, p *Preparation) error { //nolint:unparam // a callback
	s.dropPrepared(p.Partition, owner.Of(ctx, p.Group))
	return nil
}

// dropPrepared ends a consumer's preparation of a partition, and drops its value.
func (s *PartitionState[S]) dropPrepared(p strategy.TopicPartition, caller owner.ID) {
	if value, ok := s.takePrepared(p, caller); ok {
		s.drop(p, value)
	}
}

// takePrepared ends a consumer's preparation of a partition, and returns the
// prepared value if Prepare has already succeeded.
func (s *PartitionState[S]) takePrepared(p strategy.TopicPartition, caller owner.ID) (value S, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if result := s.removePrepared(p, caller); result != nil {
		return result.value, result.ready
	}
	return value, false
}

// removePrepared removes and returns a consumer's preparation of a partition, or
// nil. The caller must hold s.mu.
func (s *PartitionState[S]) removePrepared(p strategy.TopicPartition, caller owner.ID) *preparedValue[S] {
	list := s.prepared[p]
	i := slices.IndexFunc(list, func(v *preparedValue[S]) bool { return !v.loader.Differs(caller) })
	if i < 0 {
		return nil
	}

	result := list[i]
	s.prepared[p] = slices.Delete(list, i, i+1)
	if len(list) == 1 {
		delete(s.prepared, p)
	}
	return result
}

// catchUp updates a prepared value, and drops it if that fails or panics.
func (s *PartitionState[S]) catchUp(
	ctx context.Context, a *Assignment, p strategy.TopicPartition, prepared S,
) (S, error) {
	updated := prepared
	err := context.Cause(ctx)
	if err == nil {
		err = protect(func() (err error) {
			updated, err = s.CatchUp(ctx, a, p, prepared)
			return err
		})
	}

	if err != nil {
		s.drop(p, prepared)
	}
	return updated, err
}
