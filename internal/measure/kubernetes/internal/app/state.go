package app

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/journal"
	"github.com/assignkit/assignkit/strategy"
)

// A state stands for what a member keeps in memory for a partition.
type state struct {
	missing time.Duration // the loading that remains
	owned   bool
}

// stateCallbacks loads state as docs/consume/use-consumer-callbacks.md describes.
func (a *app) stateCallbacks() callbacks.Callbacks {
	return &callbacks.PartitionState[state]{
		Prepare: a.prepare, CatchUp: a.catchUp, Load: a.loadCold, Drop: a.drop, Concurrency: concurrentLoads,
	}
}

func (a *app) prepare(ctx context.Context, p *callbacks.Preparation) (state, error) {
	a.note(journal.Load, p.Partition.Partition)
	missing, err := a.load(ctx, loadTime)
	return state{missing: missing}, err
}

func (a *app) loadCold(ctx context.Context, _ *callbacks.Assignment, p strategy.TopicPartition) (state, error) {
	a.note(journal.Load, p.Partition)
	return a.catchUp(ctx, nil, p, state{missing: loadTime})
}

func (a *app) catchUp(ctx context.Context, _ *callbacks.Assignment, p strategy.TopicPartition, s state) (state, error) {
	if s.missing > 0 {
		a.note(journal.Cold, p.Partition)
	}
	missing, err := a.load(ctx, s.missing)
	if err != nil {
		return state{}, err
	}
	a.note(journal.Assign, p.Partition)
	return state{missing: missing, owned: true}, nil
}

func (a *app) drop(p strategy.TopicPartition, s state) {
	if s.owned {
		a.note(journal.Release, p.Partition)
	}
}
