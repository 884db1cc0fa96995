package callbacks

import (
	"context"
	"errors"

	"github.com/assignkit/assignkit/strategy"
)

// OnPrepare lets a partition's next owner warm up, for example by loading
// state, while the old owner keeps processing. The interface is optional:
// implement it in addition to [Callbacks], or set [Funcs.OnPrepare]. Package
// saramawrap never calls it.
//
// Each call of either method concerns one partition. The methods run
// concurrently with handlers, and with callbacks for other partitions. Each
// call of Preparing is followed by either Assigned or Discarded for its
// partition, never both.
//
// If the context of Preparing ends before its timeout, the cause is
// [ErrAssigned] if the partition has come early, or [ErrCalledOff] if it will
// not come.
//
// Traces and the leader's RebalanceEnded event show the assignor's result, in
// which a partition whose move waits for Preparing has no owner.
type OnPrepare interface {
	// Preparing is called when a partition is about to move from another member
	// to this member. The partition moves when Preparing returns, fails, or
	// reaches the consumer's time limit. A returned error is reported and has
	// no other effect.
	//
	// The member does not own the partition yet, so Preparing must not write
	// any of the partition's data. Data that Preparing reads may be outdated by
	// the time Assigned is called. Preparing is called only if the partition
	// has another owner, so Assigned must not rely on it.
	//
	// The context ends at the time limit. It is cancelled earlier with the
	// cause [ErrCalledOff] if the move is abandoned, or with [ErrAssigned] if
	// the partition is assigned early. Return promptly once the context ends,
	// because Assigned waits at most a second for Preparing.
	Preparing(ctx context.Context, p *Preparation) error
	// Discarded reports that the partition will not move to this member after
	// all. It is called after Preparing has returned, even if Preparing failed,
	// and gets the same argument. An error is reported and has no other effect.
	Discarded(ctx context.Context, p *Preparation) error
}

// A Preparation is the argument of [OnPrepare]. Its Event describes the member
// when the preparation began, so Current does not include the partition.
type Preparation struct {
	Event
	Partition strategy.TopicPartition
}

// Causes for which the context of [OnPrepare.Preparing] is cancelled.
var (
	ErrCalledOff = errors.New("the partition's move was called off")
	ErrAssigned  = errors.New("the partition was assigned before it was prepared")
)

// PreparerOf returns the [OnPrepare] of cb, or nil if it has none. It also
// looks inside [Funcs], [Chain], [Timeout], [Log] and [PartitionState].
//
// Your own wrapper should implement OnPrepare only if PreparerOf returns
// non-nil for the wrapped callbacks. A partition move that uses OnPrepare costs
// the group one more rebalance.
func PreparerOf(cb Callbacks) OnPrepare {
	switch cb := cb.(type) {
	case OnPrepare:
		return cb
	case interface{ preparer() OnPrepare }:
		// This package's wrappers have an OnPrepare only if their contents do,
		// which a method set cannot express.
		return cb.preparer()
	}
	return nil
}

type prepareFunc = func(context.Context, *Preparation) error

// prepareFuncs adapts functions to [OnPrepare]. Only discard may be nil.
type prepareFuncs struct{ prepare, discard prepareFunc }

func (f prepareFuncs) Preparing(ctx context.Context, p *Preparation) error { return f.prepare(ctx, p) }

func (f prepareFuncs) Discarded(ctx context.Context, p *Preparation) error {
	if f.discard == nil {
		return nil
	}
	return f.discard(ctx, p)
}
