package consumer

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/membership"
	"github.com/assignkit/assignkit/internal/membership/wire"
	"github.com/assignkit/assignkit/strategy"
)

// Commit commits offsets, each that of the next record to process, and waits until the coordinator has answered or ctx ends. An error is a
// [*callbacks.CommitError] with an error for each partition that failed, such as [ErrNotOwned]; those of the others are committed. Or it
// is ctx's: then the offsets may have been committed or not.
//
// A commit that meets a rebalance or a coordinator that is away waits for its end. An offset that is not higher than one committed since
// the member has the partition is answered with success and changes nothing, unless it is the first since a [Consumer.Seek]. One that was asked for
// before a seek, and has not been sent by then, is refused with [ErrSought]. A
// reset to a lower offset counts as a seek. An offset below the committed one at
// which the member resumed is left over from an earlier ownership, and is refused
// with [ErrNotOwned].
//
// An offset is moved past any offsets without records that follow it, such as a
// transaction's marker, so that the group's lag reaches 0.
//
// It returns at once if there is nothing to commit. In a callback it commits as in a handler; OnRevoke has a Commit of its own.
func (c *Consumer) Commit(ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset) error {
	d, err := c.running()
	if err != nil {
		return err
	}
	return d.commitNow(ctx, offsets)
}

// CommitAsync commits offsets as [Consumer.Commit] does and returns at once. done, which may be nil, is called once with the result, on a
// goroutine of the consumer's, for one commit after another in the order of their answers; it must not block. If the consumer ends before there is
// an answer, the error is [ErrNotRunning]; so it is if the consumer does not run, and then done is called before CommitAsync returns.
func (c *Consumer) CommitAsync(offsets map[strategy.TopicPartition]callbacks.Offset, done func(error)) {
	if done == nil {
		done = func(error) {}
	}
	d, err := c.running()
	if err != nil {
		done(err)
		return
	}
	returned := timeCommit(context.Background(), offsets, d.observe)
	d.askCommit(offsets, d.host.erasOf(offsets), func(err error) {
		returned(err)
		if !d.events.add(func() { done(err) }) { // it has just ended
			done(err)
		}
	})
}

func (d *driver) commitNow(ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset) error {
	return d.commitAsOf(ctx, offsets, d.host.erasOf(offsets))
}

// commitAsOf commits offsets of partitions that were not sought elsewhere since the eras that are given.
func (d *driver) commitAsOf(ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset, eras map[strategy.TopicPartition]uint64) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	result := make(chan error, 1)
	returned := timeCommit(ctx, offsets, d.observe)
	d.askCommit(offsets, eras, func(err error) {
		returned(err)
		result <- err
	})
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// askCommit checks offsets and hands them to the member. answer is called once, on the driver's goroutine or this one, with
// [ErrNotRunning] if the loop ends before. What was sought elsewhere since
// the eras that are given is refused when its turn comes: behind the commit of the new place it would undo that.
func (d *driver) askCommit(offsets map[strategy.TopicPartition]callbacks.Offset, eras map[strategy.TopicPartition]uint64, answer func(error)) {
	if len(offsets) == 0 {
		answer(nil)
		return
	}
	offsets = maps.Clone(offsets) // the caller may reuse its map
	answer = d.owed.owe(answer)
	d.post(func() {
		failed := map[strategy.TopicPartition]error{}
		var list []wire.Offset
		for p, o := range offsets {
			if next, err := d.admit(p, o); err != nil {
				failed[p] = err
			} else {
				list = append(list, next)
			}
		}
		slices.SortFunc(list, func(a, b wire.Offset) int { return a.Compare(b.TopicPartition) })
		d.host.mu.Lock()
		list = slices.DeleteFunc(list, func(o wire.Offset) bool {
			past := d.host.eras[o.TopicPartition] != eras[o.TopicPartition]
			if past {
				failed[o.TopicPartition] = ErrSought
			}
			return past
		})
		back := d.host.takeTurns(list)
		d.host.mu.Unlock()
		if len(list) == 0 {
			answer(commitFailure(failed))
			return
		}
		d.commit(list, back, func(codes []wire.Code) {
			for i, code := range codes {
				if err := commitError(code); err != nil {
					failed[list[i].TopicPartition] = err
				}
			}
			answer(commitFailure(failed))
		})
	})
}

// resumeAt refuses commits below the offset at which a partition resumes. A
// Sarama session has no stale marks, and its ResetOffset may go back.
func (d *driver) resumeAt(p strategy.TopicPartition, offset int64) {
	if _, marks := d.work.(saramaWork); !marks {
		d.positions.setFloor(p, offset)
	}
}

// admit checks an offset that the application commits, and returns the one to send.
func (d *driver) admit(p strategy.TopicPartition, o callbacks.Offset) (wire.Offset, error) {
	if d.host.gaveUp(p) {
		return wire.Offset{}, ErrNotOwned
	}
	return d.positions.admit(p, o)
}

func commitFailure(failed map[strategy.TopicPartition]error) error {
	if len(failed) == 0 {
		return nil
	}
	return &callbacks.CommitError{Failed: failed}
}

// commit hands offsets to the member, those that may go back apart from the others; done is called with the codes of all, on the driver's goroutine.
func (d *driver) commit(list []wire.Offset, back []bool, done func([]wire.Code)) {
	if !slices.Contains(back, true) {
		d.commitAs(list, false, done)
		return
	}
	codes, waiting := make([]wire.Code, len(list)), 0
	var parts [2]struct {
		offsets []wire.Offset
		at      []int
	}
	for i, o := range list {
		part := &parts[0]
		if back[i] {
			part = &parts[1]
		}
		part.offsets, part.at = append(part.offsets, o), append(part.at, i)
	}
	for _, p := range parts {
		waiting += min(1, len(p.at))
	}
	for i, p := range parts {
		if len(p.at) == 0 {
			continue
		}
		d.commitAs(p.offsets, i == 1, func(answer []wire.Code) {
			for j, at := range p.at {
				codes[at] = answer[j]
			}
			if waiting--; waiting == 0 {
				done(codes)
			}
		})
	}
}

func (d *driver) commitAs(list []wire.Offset, rewind bool, done func([]wire.Code)) {
	d.commitID++
	answered := d.obstacles.commitPending(d.cfg.StalledAfter)
	d.commits[d.commitID] = func(codes []wire.Code) {
		answered()
		d.stored(list, codes, rewind)
		done(codes)
	}
	d.step(membership.Commit{ID: d.commitID, Offsets: list, Rewind: rewind})
}

// stored notes what is committed, for those who ask how the member is doing. What was to go back and could not may do so the next time.
func (d *driver) stored(list []wire.Offset, codes []wire.Code, rewind bool) {
	d.host.mu.Lock()
	defer d.host.mu.Unlock()
	for i, code := range codes {
		if p := list[i].TopicPartition; d.host.announced[p] { // else no later commit would clear it
			d.obstacles.committed(p, code, commitError(code))
		}
		if rewind && code != wire.None {
			d.host.turned[list[i].TopicPartition] = true
		}
		if w := d.host.workers[list[i].TopicPartition]; w != nil && code == wire.None &&
			(rewind || list[i].Offset >= w.stored.Load()) {
			w.stored.Store(list[i].Offset)
			d.positions.store(list[i])
		}
	}
}

func (d *driver) answered(a membership.Answer) {
	if done := d.commits[a.ID]; done != nil {
		delete(d.commits, a.ID)
		done(a.Codes)
	}
}

// commitProcessed commits what workers have processed. done, if not nil, is called when all of that was answered, also what was asked for
// before.
func (d *driver) commitProcessed(workers []*worker, done func()) {
	var list []wire.Offset
	var from []*worker
	d.host.mu.Lock() // so that what is due and whether that may go back are of the same seek
	for _, w := range workers {
		if o, ok := w.due(); ok && (o.Offset != w.asked || done != nil || d.host.turned[w.at]) {
			w.asked = o.Offset
			list = append(list, o)
			from = append(from, w)
		}
	}
	back := d.host.takeTurns(list)
	d.host.mu.Unlock()
	if len(list) == 0 {
		if done != nil {
			done()
		}
		return
	}
	returned := timeAutoCommit(list, d.observe)
	d.commit(list, back, func(codes []wire.Code) {
		failed := map[strategy.TopicPartition]error{}
		for i, code := range codes {
			err := commitError(code)
			if err == nil {
				continue
			}
			if from[i].asked == list[i].Offset {
				from[i].asked = none
			}
			failed[list[i].TopicPartition] = err
			if done != nil && back != nil && back[i] {
				d.seekLost(list[i].TopicPartition, err)
			}
		}
		returned(commitFailure(failed))
		d.commitFailed(failed)
		if done != nil {
			done()
		}
	})
}

// timeCommit starts the clock for a commit of the application's, and returns the function that reports its result.
func timeCommit(ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset, observe func(Event)) func(error) {
	return CommitReturned{Context: ctx, Offsets: maps.Clone(offsets)}.timed(observe) // the caller may reuse its map
}

// timeAutoCommit is timeCommit for an automatic commit.
func timeAutoCommit(list []wire.Offset, observe func(Event)) func(error) {
	offsets := make(map[strategy.TopicPartition]callbacks.Offset, len(list))
	for _, o := range list {
		offsets[o.TopicPartition] = callbacks.Offset{Offset: o.Offset}
	}
	return CommitReturned{Context: context.Background(), Offsets: offsets, Automatic: true}.timed(observe)
}

func (e CommitReturned) timed(observe func(Event)) func(error) {
	e.Began = time.Now()
	return func(err error) {
		if len(e.Offsets) > 0 {
			e.Took, e.Err = time.Since(e.Began), err
			observe(e)
		}
	}
}

// commitFailed reports an automatic commit, but for partitions that are lost, as that is told by OnLost.
func (d *driver) commitFailed(failed map[strategy.TopicPartition]error) {
	told := map[strategy.TopicPartition]error{}
	for p, err := range failed {
		if err != ErrNotOwned { //nolint:errorlint // commitError made it
			told[p] = err
		}
	}
	if len(told) > 0 {
		d.observe(CommitFailed{Err: &callbacks.CommitError{Failed: told}})
	}
}
