package consumer

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/strategy"
)

// refusals asks again and again for committed offsets that the coordinator refuses to tell, as those of a topic that the user may not see any more.
// Their partitions wait meanwhile, and are told of; everything else goes on.
type refusals struct {
	driver *driver

	mu      sync.Mutex
	workers []*worker // that wait
	asking  bool
}

// add has a worker's place to begin asked for, which it gets by its reveals.
func (r *refusals) add(w *worker) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.workers = append(r.workers, w)
	if !r.asking {
		r.asking = true
		r.driver.working.Go(r.ask)
	}
}

// ask asks until nobody waits any more.
func (r *refusals) ask() {
	for pause(r.driver.handlers, r.driver.cfg.TopicInterval) {
		list := r.waiting()
		if len(list) == 0 {
			return
		}
		if err := r.round(list); err != nil {
			r.driver.fail(fmt.Errorf("consumer: asking for committed offsets: %w", err))
			return
		}
	}
}

// waiting lists the workers that wait, without those that have ended or were sought elsewhere.
func (r *refusals) waiting() []*worker {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.workers = slices.DeleteFunc(r.workers, func(w *worker) bool { return w.withheld.Load() == nil || w.stopping.Load() })
	r.asking = len(r.workers) > 0
	return slices.Clone(r.workers)
}

// round asks once, and tells workers what has become known. An error is one of the whole group.
func (r *refusals) round(list []*worker) error {
	ctx, h := r.driver.handlers, r.driver.host
	var parts []strategy.TopicPartition
	for _, w := range list {
		parts = append(parts, w.at)
	}
	stored, err := r.driver.lanes.Committed(ctx, parts)
	refused, err := refusedOf(err)
	if err == nil && len(stored)+len(refused) < len(parts) {
		err = r.driver.topics.findAdded(ctx, parts)
	}
	if err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, w := range list {
		if refused[w.at] != nil {
			continue
		}
		r.workers = slices.DeleteFunc(r.workers, func(x *worker) bool { return x == w })
		at, ok := stored[w.at]
		w.reveals <- revealed{begin: h.beginning(w.at, callbacks.Start{}, at.Offset, ok), Offset: at}
	}
	return nil
}

// refusedOf takes an error apart that may be about some partitions alone: those that are to wait, with what observers are told, and what is left.
func refusedOf(err error) (map[strategy.TopicPartition]error, error) {
	r, ok := errors.AsType[*groupclient.Refusal](err)
	if !ok {
		return nil, err
	}
	list := make(map[strategy.TopicPartition]error, len(r.Partitions))
	for p, why := range r.Partitions {
		if errors.Is(why, sarama.ErrTopicAuthorizationFailed) {
			why = ErrTopicUnauthorized
		}
		list[p] = fmt.Errorf("the committed offset of group %s: %w", r.Group, why)
	}
	return list, nil
}

// revealed is where a partition begins whose committed offset was refused before.
type revealed struct {
	begin
	groupclient.Offset
}

// awaitStart waits until it is known where to begin, if the coordinator has refused to tell. It returns false if the worker is to end. Where the
// partition is sought elsewhere meanwhile, that is where it begins.
func (w *worker) awaitStart() bool {
	if w.withheld.Load() == nil {
		return true
	}
	w.driver.observe(ReadTrouble{Partition: w.at, Err: *w.withheld.Load()})
	w.driver.refusals.add(w)
	for !w.sought() {
		select {
		case r := <-w.reveals:
			w.begun(r)
			return true
		case <-w.nudge:
		case <-w.reading.Done():
			return false
		}
	}
	w.free()
	return true
}

// begun takes over where to begin.
func (w *worker) begun(r revealed) {
	w.turning.Lock()
	w.start, w.resumed = r.Start, r.resumed
	w.turning.Unlock()
	if r.resumed {
		w.stored.Store(r.Start.Offset)
		w.driver.positions.begin(w.at, r.Offset.Offset, r.LeaderEpoch)
		w.driver.resumeAt(w.at, r.Offset.Offset)
	}
	w.free()
}

// free notes that the committed offset is not waited for any more.
func (w *worker) free() {
	w.withheld.Store(nil)
	w.driver.observe(ReadTrouble{Partition: w.at})
}

// refusal is why the committed offset is waited for, nil if it is not.
func (w *worker) refusal() error {
	if why := w.withheld.Load(); why != nil {
		return *why
	}
	return nil
}
