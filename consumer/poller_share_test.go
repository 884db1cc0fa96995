package consumer

import (
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// newShare is one with records in hand and others that were given back, of a worker that nobody runs.
func newShare(p *poller) *share {
	w := &worker{}
	w.positions = &positions{}
	w.init(strategy.TopicPartition{Topic: "orders"}, nil, nil, nil)
	s := &share{worker: w, held: []Message{{Offset: 3}, {Offset: 4}}, again: []Message{{Offset: 5}, {Offset: 6}}, done: make(chan struct{}, 1)}
	p.hand = append(p.hand, s)
	w.share = s
	return s
}

// TestShares has what is in hand given back at each moment of a worker's that is about to go elsewhere or to end.
func TestShares(t *testing.T) {
	elsewhere := callbacks.Start{From: callbacks.FromOffset, Offset: 70}
	for _, test := range []struct {
		name    string
		about   func(p *poller, s *share)
		left    int  // records that can be taken
		listed  bool // and may be
		picked  int
		settled bool // the worker is told
	}{
		{"nothing", func(*poller, *share) {}, 4, true, 1, false},
		{"paused", func(_ *poller, s *share) { s.worker.change(func() { s.worker.paused = true }) }, 4, false, 0, false},
		{"sought", func(_ *poller, s *share) { s.worker.change(func() { s.worker.target = &elsewhere }) }, 2, false, 0, false},
		{"sought and forgone", func(p *poller, s *share) {
			s.worker.change(func() { s.worker.target = &elsewhere })
			p.forgo(s.worker)
		}, 0, false, 0, true},
		{"taken back", func(p *poller, s *share) {
			p.drop(s)
			s.wanted = true
		}, 0, false, 0, true},
		{"stopped", func(_ *poller, s *share) { s.worker.stopping.Store(true) }, 4, true, 0, false},
	} {
		p := newPoller(nil)
		s := newShare(p)
		test.about(p, s)
		p.giveBack(false)
		p.steered(s.worker) // changes nothing
		if s.left() != test.left || s.listed != test.listed || len(s.done) > 0 != test.settled || s.moving != test.settled {
			t.Errorf("%s: %d records can be taken, listed %v, settled %v, moving %v", test.name, s.left(), s.listed, len(s.done) > 0, s.moving)
		}
		if s.left() == 4 && s.again[0].Offset != 3 {
			t.Errorf("%s: offset %d comes next", test.name, s.again[0].Offset)
		}
		if n := len(p.pick(10)); n != test.picked {
			t.Errorf("%s: taken from %d", test.name, n)
		}
		if at := s.worker.progress.Committable(); at != none {
			t.Errorf("%s: what was given back counts as processed up to %d", test.name, at)
		}
	}
}

// Offering tells external tests of how many partitions the next Poll can take records.
func Offering(c *Consumer) int {
	c.poller.mu.Lock()
	defer c.poller.mu.Unlock()
	return len(c.poller.turn)
}
