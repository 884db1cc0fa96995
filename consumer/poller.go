package consumer

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
)

// A poller is between workers, each of which offers what it has read and waits until all of that is processed, and Poll, which takes from these. So
// to drain, seek or give a partition up is for its worker, as with handlers.
type poller struct {
	consumer *Consumer
	wake     chan struct{} // has room for one: something may be there now
	over     chan struct{} // closed when nothing that is in hand is waited for any more

	mu     sync.Mutex
	polls  uint64    // begun and returned: odd while one is under way
	since  time.Time // when the last one returned
	turn   []*share  // of which something can be taken, in the order in which that is done
	hand   []*share  // of which something is in hand
	moving int       // shares whose workers are about to offer more, or to find that there is none
}

// A share is one worker's. All of it is guarded by the poller's mutex.
type share struct {
	worker *worker
	again  []Message    // that were given back
	batch  *fetch.Batch // to be taken after these; nil without an offer
	held   []Message    // in hand
	wanted bool         // the worker wants it back
	moving bool         // it counts as such
	listed bool         // it is in turn
	done   chan struct{}
}

func newPoller(c *Consumer) *poller {
	return &poller{consumer: c, wake: make(chan struct{}, 1), over: make(chan struct{})}
}

// poll is Poll.
func (p *poller) poll(ctx context.Context, limit int) ([]*Batch, error) {
	p.mu.Lock()
	if p.polls%2 == 1 {
		p.mu.Unlock()
		return nil, ErrPolling
	}
	p.polls++
	p.giveBack(true)
	p.mu.Unlock()
	batches, err := p.wait(ctx, limit)
	p.mu.Lock()
	p.polls++
	p.since = time.Now()
	p.mu.Unlock()
	return batches, err
}

// wait takes what is there, when there is something. Workers that are about to know more are waited for in any case: they wait for nobody, and
// what has been read would seem not to be there.
func (p *poller) wait(ctx context.Context, limit int) ([]*Batch, error) {
	for {
		p.mu.Lock()
		batches, fresh := p.take(limit)
		moving := p.moving > 0
		p.mu.Unlock()
		for _, s := range fresh { // without p.mu, as it may be the application's code that is called
			s.worker.show(s.held)
		}
		if len(batches) > 0 {
			return batches, nil
		}
		done := ctx.Done()
		if moving {
			done = nil
		} else if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		select {
		case <-p.wake:
		case <-done:
		case <-p.consumer.ended:
			return nil, p.consumer.endedBy()
		}
	}
}

// take takes records into the application's hand; fresh are the shares of which they were not taken before. It is called with p.mu held, as all below.
func (p *poller) take(limit int) (batches []*Batch, fresh []*share) {
	from := p.pick(limit)
	counts := shared(limit, from)
	for i, s := range from {
		w := s.worker
		if s.held = s.again; len(s.again) > 0 {
			s.held = s.again[:counts[i]:counts[i]]
			s.again = s.again[counts[i]:]
		} else {
			s.held = w.read(s.batch, counts[i])
			fresh = append(fresh, s)
		}
		w.progress.BeginBatch(s.held[0].Offset, s.held[len(s.held)-1].Offset)
		batches = append(batches, &Batch{Topic: w.at.Topic, Partition: w.at.Partition, Messages: s.held})
		p.hand = append(p.hand, s)
		p.list(s)
	}
	return batches, fresh
}

// pick takes out of turn whom to take records from.
func (p *poller) pick(limit int) (from []*share) {
	for len(p.turn) > 0 && len(from) < limit {
		s := p.turn[0]
		p.turn[0] = nil
		p.turn = p.turn[1:]
		s.listed = false
		if !s.worker.stopping.Load() { // it is about to take its records back
			from = append(from, s)
		}
	}
	return from
}

// left is how many records can be taken at once.
func (s *share) left() int {
	switch {
	case len(s.again) > 0:
		return len(s.again)
	case s.batch == nil:
		return 0
	}
	return s.batch.Len()
}

// shared says how many records to take of each share, evenly as far as they have that many. There are not more shares than records.
func shared(limit int, from []*share) []int {
	counts := make([]int, len(from))
	for open := len(from); open > 0 && limit > 0; {
		each := max(1, limit/open)
		open = 0
		for i, s := range from {
			n := min(each, limit, s.left()-counts[i])
			counts[i] += n
			if limit -= n; counts[i] < s.left() {
				open++
			}
		}
	}
	return counts
}

// list has a share taken from, if there is something and may be.
func (p *poller) list(s *share) {
	if s.listed || s.wanted || s.left() == 0 || s.worker.isPaused() || s.worker.sought() {
		return
	}
	s.listed = true
	p.turn = append(p.turn, s)
	p.rouse()
}

// unlist has a share not taken from.
func (p *poller) unlist(s *share) {
	if s.listed {
		s.listed = false
		i := slices.Index(p.turn, s)
		p.turn = slices.Delete(p.turn, i, i+1)
	}
}

func (p *poller) rouse() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// settle notes that a share's worker has found out whether there is more.
func (p *poller) settle(s *share) {
	if s.moving {
		s.moving = false
		p.moving--
		p.rouse()
	}
}

// giveBack takes everything out of the application's hand.
func (p *poller) giveBack(processed bool) {
	for i, s := range p.hand {
		p.hand[i] = nil
		w, held := s.worker, s.held
		s.held = nil
		w.progress.Idle()
		switch {
		case processed:
			w.progress.Advance(held[len(held)-1].Offset + 1)
		case !s.wanted && !w.sought():
			s.again = slices.Concat(held, s.again)
			p.list(s)
		}
		if s.wanted || s.left() == 0 {
			s.moving = true
			p.moving++
			s.done <- struct{}{}
		}
	}
	p.hand = p.hand[:0]
}

// returned is Processed and GiveBack. It takes p.mu itself, as all below.
func (p *poller) returned(processed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.polls%2 == 0 {
		p.giveBack(processed)
	}
}

// do offers a worker's records and returns when all of them are processed, or when the worker is stopped or sought elsewhere and nothing of them
// is in hand.
func (p *poller) do(w *worker, b *fetch.Batch) bool {
	s := p.offer(w, b)
	for {
		select {
		case <-s.done:
			return !w.stopping.Load()
		case <-w.nudge:
			if w.sought() {
				p.takeBack(s)
				return !w.stopping.Load()
			}
		case <-w.reading.Done():
			p.takeBack(s)
			return false
		}
	}
}

func (p *poller) offer(w *worker, b *fetch.Batch) *share {
	p.mu.Lock()
	defer p.mu.Unlock()
	if w.share == nil {
		w.share = &share{worker: w, done: make(chan struct{}, 1)}
	}
	s := w.share
	s.batch = b
	p.settle(s)
	p.list(s)
	return s
}

// takeBack ends an offer, and waits for what is in hand of it.
func (p *poller) takeBack(s *share) {
	p.mu.Lock()
	p.drop(s)
	s.wanted = true
	held := len(s.held) > 0
	p.mu.Unlock()
	if held {
		select {
		case <-s.done:
		case <-p.over:
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-s.done: // it was all processed at the same time
	default:
	}
	s.wanted = false
}

// drop has nothing more taken of what was offered.
func (p *poller) drop(s *share) {
	p.unlist(s)
	s.again, s.batch = nil, nil
}

// forgo has nothing more taken of what a worker has offered, as it was sought elsewhere.
func (p *poller) forgo(w *worker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if w.share != nil {
		p.drop(w.share)
	}
}

// steered takes notice of a pause, or its end.
func (p *poller) steered(w *worker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if w.share != nil {
		p.unlist(w.share)
		p.list(w.share)
	}
}

// idle notes that a worker has nothing to offer for now, or ever.
func (p *poller) idle(w *worker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if w.share != nil {
		p.settle(w.share)
	}
}

// waits says whether something of a worker is in hand or waits to be taken, while nobody polls. The number differs from one Poll to the next.
func (p *poller) waits(w *worker) (is bool, poll uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := w.share
	return s != nil && p.polls%2 == 0 && (len(s.held) > 0 || s.listed), p.polls
}

// heldFor says for how long what is in hand has been.
func (p *poller) heldFor() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.since)
}

// end lets workers end whose records are in hand, and returns whether there are any.
func (p *poller) end() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.over)
	if len(p.hand) > 0 {
		return errors.Join(ErrUnclean, errInHand)
	}
	return nil
}
