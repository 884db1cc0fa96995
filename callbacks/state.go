package callbacks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/internal/offsetstore"
	"github.com/assignkit/assignkit/internal/owner"
	"github.com/assignkit/assignkit/strategy"
)

const defaultConcurrency = 8

// A PartitionState keeps one value, usually a pointer, for each partition that
// the member owns. It loads the value on assignment, saves it on revocation and
// drops it on loss. Use the PartitionState as the consumer's callbacks, alone
// or in a [Chain]. Handlers read values with [PartitionState.Get]. Set the
// fields before first use and do not change them afterwards. A PartitionState
// must not be copied.
//
// Every value that Load or Prepare returns without an error is passed to
// exactly one of Save and Drop, unless CatchUp replaces it. If the call for one
// partition fails, panics or calls runtime.Goexit, the other partitions are
// still loaded or saved. The returned error joins one [*PartitionError] per
// failed partition, in partition order.
//
// Once the context is done, the remaining partitions fail with its cause. On
// assignment, their values are not loaded. On revocation, their values are
// dropped instead of saved.
//
// # Saved state needs its offset
//
// Automatic commits happen regularly, but Save runs only at a revocation, and a
// crash or a loss saves nothing. If the next owner began at the committed
// offset, its state would lack the records since the last Save. So store the
// next record's offset in the value, and pass that offset to
// [Assignment.SetStart] in Load and CatchUp.
//
// A PartitionState with Save checks this under automatic commits, which include
// Sarama's AutoCommit, and under package transact. OnAssign then fails with
// [ErrMisconfigured] if it ends without a start offset for a partition. Any
// callback of a [Chain] may set the start offset. Where the consumer can seek,
// which package saramawrap cannot, you may instead seek the partition, or pause
// it in order to seek later. If the value does not depend on the records, set
// the zero [Start].
//
// # Several consumers
//
// Consumers in one process can share a PartitionState if they never own the
// same partition, as is normally true of the members of one group. Otherwise
// the later consumer's OnAssign fails with [ErrHeld]. That happens to two
// groups on one topic, and to a member that gets a partition before the former
// owner's OnLost. A consumer saves or drops only the values that it has loaded,
// except that OnAssign drops the values of a consumer that has ended.
// Concurrency limits the calls of Prepare of all consumers together.
//
// # Concurrent warm-ups
//
// [PartitionState.Concurrency] limits how many calls of Prepare run at once.
// Time spent in the queue counts neither against PrepareTimeout nor against a
// [Timeout], so each call has its full time. If your own wrapper sets a context
// deadline, that deadline is not extended.
//
// If every Prepare call returns when its context ends, each batch of
// Concurrency partitions takes at most PrepareTimeout. Once all running calls
// are a second past their deadline, the timeout of the queued calls starts too.
// So if all calls hang, the last partition moves after about twice
// PrepareTimeout.
type PartitionState[S any] struct {
	// Load creates or reads the value of a partition, and sets the partition's
	// start offset to the offset that Save has stored with it. Calls for
	// different partitions run concurrently. If Load is nil, the value is the
	// zero S.
	Load func(ctx context.Context, a *Assignment, p strategy.TopicPartition) (S, error)
	// Prepare reads a partition's value before the partition moves to this
	// member; see [OnPrepare]. To keep a partly read value when the context
	// ends, return the value without an error. If Prepare fails, Load runs as
	// usual. Prepare may be nil. Package saramawrap never calls Prepare or
	// CatchUp.
	Prepare func(ctx context.Context, p *Preparation) (S, error)
	// CatchUp runs instead of Load if there is a prepared value. It applies the
	// changes that the old owner made after Prepare, and sets the start offset
	// as Load does. If it fails, the prepared value is dropped. CatchUp is
	// required if Prepare is set.
	CatchUp func(ctx context.Context, a *Assignment, p strategy.TopicPartition, prepared S) (S, error)
	// Save stores the value of a revoked partition, and may commit offsets. The
	// partition's handler has returned, and Get no longer finds the value.
	// Calls for different partitions run concurrently. If Save is nil, values
	// are dropped.
	Save func(ctx context.Context, r *Revocation, p strategy.TopicPartition, s S) error
	// Drop releases a value that is not saved. It must not store the value,
	// because another member may have resumed from the last saved one. Calls
	// for different partitions may run concurrently. With [LossUndrained], the
	// partition's handler may still be running. Drop may be nil.
	Drop func(p strategy.TopicPartition, s S)
	// Concurrency limits how many calls run at once. The default is 8. If it is
	// 1, calls run one after another in partition order. Calls of Prepare are
	// counted separately, and run in any order. The time that a Prepare call
	// waits for its turn normally counts against neither the consumer's
	// PrepareTimeout nor a [Timeout]. Waiting time counts only if none of the
	// running calls returns within a second after its context ends.
	Concurrency int

	mu   sync.RWMutex
	held map[strategy.TopicPartition]heldValue[S]

	prepared map[strategy.TopicPartition][]*preparedValue[S] // at most one for each consumer
	slots    *slots                                          // limits concurrent calls of Prepare
}

var _ Callbacks = (*PartitionState[int])(nil)

// A heldValue is the value of an owned partition.
type heldValue[S any] struct {
	value  S
	loader owner.ID
}

// Get returns the value of a partition and reports whether there is one. A
// value exists from a successful load until the partition is revoked or lost.
// Get is safe for concurrent use at any time.
func (s *PartitionState[S]) Get(p strategy.TopicPartition) (S, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	held, ok := s.held[p]
	return held.value, ok
}

// Assigned loads the values of the added partitions.
func (s *PartitionState[S]) Assigned(ctx context.Context, a *Assignment) error {
	caller := owner.Of(ctx, a.Group)
	return s.each(a.Added, "load", func(partition strategy.TopicPartition) error {
		s.dropLeftover(partition)

		s.mu.RLock()
		err := s.checkVacant(partition, caller)
		s.mu.RUnlock()
		if err != nil {
			// Discarded never follows Assigned, so release a prepared value
			// here.
			s.dropPrepared(partition, caller)
			return err
		}

		value, err := s.load(ctx, a, partition, caller)
		if err != nil {
			return err
		}
		if s.Save != nil {
			offsetstore.NeedStart(ctx, partition, wrapPartitionError("load", partition, errNoStart))
		}
		return s.keep(partition, value, caller)
	})
}

var errNoStart = fmt.Errorf("%w: the PartitionState has Save but no start offset was set, "+
	"so a crash or a failed Save would leave committed records out of the state; "+
	"save the next offset with the state, and in Load and CatchUp "+
	"call a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: next}); if the state does not depend on "+
	"the records, call a.SetStart(p, callbacks.Start{})", ErrMisconfigured)

// dropLeftover drops the value of a consumer that has ended without removing it,
// as when another callback hung. The value may be outdated, so it is not saved.
func (s *PartitionState[S]) dropLeftover(p strategy.TopicPartition) {
	s.mu.Lock()
	held, ok := s.held[p]
	abandoned := ok && held.loader.HasEnded()
	if abandoned {
		delete(s.held, p)
	}
	s.mu.Unlock()

	// Drop is the application's code, so it runs without the lock.
	if abandoned {
		s.drop(p, held.value)
	}
}

// checkVacant returns [ErrHeld] if p has a value, unless its consumer has ended.
// The caller must hold s.mu.
func (s *PartitionState[S]) checkVacant(p strategy.TopicPartition, caller owner.ID) error {
	held, ok := s.held[p]
	switch {
	case !ok, held.loader.HasEnded():
		return nil
	case held.loader.Differs(caller):
		return fmt.Errorf("%w: another consumer, of group %q, holds it in the same PartitionState; "+
			"give each consumer its own", ErrHeld, held.loader.Group)
	}
	return ErrHeld
}

// load returns the value for an added partition: the caller's prepared value
// after CatchUp, or else the result of Load.
func (s *PartitionState[S]) load(
	ctx context.Context, a *Assignment, p strategy.TopicPartition, caller owner.ID,
) (S, error) {
	value, prepared := s.takePrepared(p, caller)
	switch {
	case prepared:
		return s.catchUp(ctx, a, p, value)
	case ctx.Err() != nil || s.Load == nil:
		// The value is the zero S, and the cause is nil unless ctx is done.
		return value, context.Cause(ctx)
	}
	return s.Load(ctx, a, p)
}

// keep adds a loaded value, or else drops it. During the load, another consumer
// may have loaded the partition too, and either may have ended.
func (s *PartitionState[S]) keep(p strategy.TopicPartition, value S, caller owner.ID) error {
	s.mu.Lock()
	leftover, replaces := s.held[p]
	err := s.put(p, value, caller)
	s.mu.Unlock()

	switch {
	case err != nil:
		s.drop(p, value)
	case replaces:
		s.drop(p, leftover.value)
	}
	return err
}

// put sets the value of a vacant partition. The caller must hold s.mu.
func (s *PartitionState[S]) put(p strategy.TopicPartition, value S, caller owner.ID) error {
	if caller.HasEnded() { // no callback would release the value
		return ErrEnded
	}
	if err := s.checkVacant(p, caller); err != nil {
		return err
	}

	if s.held == nil {
		s.held = make(map[strategy.TopicPartition]heldValue[S])
	}
	s.held[p] = heldValue[S]{value: value, loader: caller}
	return nil
}

// Revoked saves the values of the revoked partitions.
func (s *PartitionState[S]) Revoked(ctx context.Context, revocation *Revocation) error {
	caller := owner.Of(ctx, revocation.Group)
	return s.each(revocation.Removed, "save", func(partition strategy.TopicPartition) error {
		value, ok := s.take(partition, caller)
		switch {
		case !ok:
			return nil // loading the value had failed
		case s.Save == nil:
			s.drop(partition, value)
			return nil
		case ctx.Err() != nil:
			// Another member may own the partition by now, so saving could
			// overwrite its state.
			s.drop(partition, value)
			return context.Cause(ctx)
		}
		return s.Save(ctx, revocation, partition, value)
	})
}

// Lost drops the values of the lost partitions, even if the context is done.
func (s *PartitionState[S]) Lost(ctx context.Context, l *Loss) error {
	caller := owner.Of(ctx, l.Group)
	return s.each(l.Removed, "drop", func(p strategy.TopicPartition) error {
		if value, ok := s.take(p, caller); ok {
			s.drop(p, value)
		}
		return nil
	})
}

// take removes a value, unless another consumer has loaded it.
func (s *PartitionState[S]) take(p strategy.TopicPartition, caller owner.ID) (value S, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	held, ok := s.held[p]
	if !ok || held.loader.Differs(caller) {
		return value, false
	}

	delete(s.held, p)
	return held.value, true
}

func (s *PartitionState[S]) drop(p strategy.TopicPartition, value S) {
	if s.Drop != nil {
		s.Drop(p, value)
	}
}

// each calls f for each partition, up to Concurrency at a time, and joins the
// errors in partition order. op names the operation in those errors.
func (s *PartitionState[S]) each(
	list []strategy.TopicPartitions, op string, f func(strategy.TopicPartition) error,
) error {
	// Copy the partitions first, because f may change the list.
	partitions := slices.Collect(Each(list))
	errs := make([]error, len(partitions))

	slots := make(chan struct{}, s.concurrency())
	var running sync.WaitGroup
	for i, partition := range partitions {
		// Taking the slot outside the goroutine hands slots out in partition
		// order.
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			err := protect(func() error { return f(partition) })
			errs[i] = wrapPartitionError(op, partition, err)
		})
	}

	running.Wait()
	return errors.Join(errs...)
}

func (s *PartitionState[S]) concurrency() int {
	if s.Concurrency <= 0 {
		return defaultConcurrency
	}
	return s.Concurrency
}

// wrapPartitionError wraps a non-nil err in a [*PartitionError].
func wrapPartitionError(op string, p strategy.TopicPartition, err error) error {
	if err == nil {
		return nil
	}
	return &PartitionError{Op: op, Partition: p, Err: err}
}
