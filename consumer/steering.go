package consumer

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// steering is a partition's pause and seek state. To deliver a record, call
// Progress.Begin first and then check told.
type steering struct {
	told  atomic.Bool   // there is something of it
	nudge chan struct{} // has room for one: it has changed

	turning sync.Mutex
	paused  bool
	target  *callbacks.Start // to go on from, until the partition's goroutine has gone there
	era     uint64           // how often it was sought, since the consumer has begun
}

// change changes it.
func (s *steering) change(how func()) {
	s.turning.Lock()
	how()
	s.told.Store(s.paused || s.target != nil)
	s.turning.Unlock()
	s.poke()
}

// divert has the partition go on elsewhere. end ends the reading of what is not wanted any more, when it is told why: whoever reads would take it for
// a fault otherwise.
func (s *steering) divert(to callbacks.Start, era uint64, end func()) {
	s.turning.Lock()
	s.target, s.era = &to, era
	s.told.Store(true)
	end()
	s.turning.Unlock()
	s.poke()
}

// poke has whoever waits look at what has changed.
func (s *steering) poke() {
	select {
	case s.nudge <- struct{}{}:
	default:
	}
}

// isPaused says so.
func (s *steering) isPaused() bool {
	if !s.told.Load() {
		return false
	}
	s.turning.Lock()
	defer s.turning.Unlock()
	return s.paused
}

// sought says that what was read is not to be delivered any more, as the partition is to go on elsewhere.
func (s *steering) sought() bool {
	if !s.told.Load() {
		return false
	}
	s.turning.Lock()
	defer s.turning.Unlock()
	return s.target != nil
}

// goOn waits while the partition is paused, and says whether the record at an offset may be delivered then: not if it was sought elsewhere, or ctx
// has ended. Nothing is in work while it waits.
func (w *handling) goOn(ctx context.Context, offset int64) bool {
	for {
		w.progress.Begin(offset)
		switch {
		case !w.told.Load():
			return true
		case w.sought() || ctx.Err() != nil:
			w.progress.Idle()
			return false
		}
		w.progress.Idle()
		w.obstacles.clear(w) // a paused record is not retried
		w.rest(ctx)
	}
}

// rest waits for what is wanted to change, or for the end.
func (w *handling) rest(ctx context.Context) {
	select {
	case <-w.nudge:
	case <-ctx.Done():
	}
}

// An era is what a worker does between two seeks. It is the owner of the messages that were made then.
type era struct {
	*worker
	number uint64
}

// begins begins an era.
func (w *worker) begins(number uint64) {
	w.era = number
	w.place = &Place{Topic: w.at.Topic, Partition: w.at.Partition, owner: era{w, number}}
}

func (e era) commit(ctx context.Context, offsets map[strategy.TopicPartition]callbacks.Offset) error {
	if e.isLost() || e.released.Load() {
		return &callbacks.CommitError{Failed: map[strategy.TopicPartition]error{e.at: ErrNotOwned}}
	}
	d, err := e.consumer.running()
	if err != nil {
		return err
	}
	return d.commitAsOf(ctx, offsets, map[strategy.TopicPartition]uint64{e.at: e.number})
}

// seek has the worker go on elsewhere. What was read is not delivered any more.
func (w *worker) seek(to callbacks.Start, era uint64) {
	w.divert(to, era, func() {
		if r := w.reader.Load(); r != nil {
			r.Close() // so that nobody waits for what comes there
		}
	})
	if p := w.driver.poll; p != nil {
		p.forgo(w)
	}
}

// pause has the worker deliver nothing, or go on.
func (w *worker) pause(paused bool) {
	w.change(func() { w.paused = paused })
	if p := w.driver.poll; p != nil {
		p.steered(w)
	}
}

// steer does what is wanted before anything more is read. It returns false if the worker is to end. It is for the worker's goroutine.
func (w *worker) steer() bool {
	for w.told.Load() && w.reading.Err() == nil {
		switch {
		case w.sought():
			if err := w.turn(); err != nil {
				w.unreadable(err)
				return false
			}
		case w.driver.poll != nil:
			return true // Poll passes over what is paused
		default:
			w.rest(w.reading)
		}
	}
	return w.reading.Err() == nil
}

// turn goes to where the application has sought.
func (w *worker) turn() error {
	if r := w.reader.Load(); r != nil {
		r.Close()
	}
	w.turning.Lock()
	defer w.turning.Unlock()
	to := *w.target
	w.target = nil
	w.told.Store(w.paused)
	w.start, w.resumed = to, false
	w.position, w.skip = none, 0
	w.progress.Reset(none)
	if to.From == callbacks.FromOffset {
		w.progress.Advance(to.Offset)
	}
	w.begins(w.era)
	w.driver.positions.begin(w.at, none, none)
	return w.open(to)
}

// processed returns the offset behind what counts as processed, none if there is none: after a seek, where that goes. It is called with
// w.turning held.
func (w *worker) processed() int64 {
	switch {
	case w.target == nil:
		return w.progress.Committable()
	case w.target.From == callbacks.FromOffset:
		return w.target.Offset
	}
	return none
}

// nextToProcess is processed for who does not hold w.turning.
func (w *worker) nextToProcess() int64 {
	w.turning.Lock()
	defer w.turning.Unlock()
	return w.processed()
}

// nextToDeliver returns the offset of the next record to be delivered, none while it is not known.
func (w *worker) nextToDeliver() int64 {
	if next := w.progress.Delivered(); next != none && !w.sought() {
		return next
	}
	return w.stats().Position
}
