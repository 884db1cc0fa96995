package consumer

import (
	"testing"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/strategy"
)

// newOffer returns an [offer] with two records that the application holds, and
// two that it has given back. The offer has no goroutine and is not registered
// as the partition's dispatcher, so only the test calls its Changed method.
func newOffer(t *testing.T, p *poller) *offer {
	t.Helper()
	s := &sink{Partition: &partition.Partition{}}
	s.Init(t.Context(), t.Context(), strategy.TopicPartition{Topic: "orders"}, &partition.Positions{})
	s.Dispatcher = recordDispatcher{sink: s}
	o := p.dispatcher(s, nil).(*offer)
	o.held, o.givenBack = []Message{{Offset: 3}, {Offset: 4}}, []Message{{Offset: 5}, {Offset: 6}}
	p.held = append(p.held, o)
	return o
}

// The application calls GiveBack at each stage of a pause, a seek or a stop.
func TestGiveBackDuringChanges(t *testing.T) {
	seek := func(o *offer) { o.Seek(partition.AtOffset(70), 1) }
	for _, test := range []struct {
		name      string
		change    func(*offer)
		available int
		listed    bool
		picked    int
		released  bool // the partition's worker stops waiting
	}{
		{"nothing", func(*offer) {}, 4, true, 1, false},
		{"paused", func(o *offer) { o.Pause(true) }, 4, false, 0, false},
		{"repositioned", seek, 2, false, 0, false},
		{"repositioned and told", func(o *offer) { seek(o); o.Changed() }, 0, false, 0, true},
		{"withdrawn", func(o *offer) { o.dropLocked(); o.withdrawn = true }, 0, false, 0, true},
		{"stopped", func(o *offer) { o.Stop() }, 4, true, 0, false},
	} {
		p := newPoller(nil)
		o := newOffer(t, p)
		test.change(o)
		p.release(false)
		if !o.Repositioned() {
			o.Changed() // must have no effect without a seek
		}
		released := len(o.done) > 0
		if o.available() != test.available || o.listed != test.listed ||
			released != test.released || o.refilling != test.released {
			t.Errorf("%s: %d records available, listed %v, released %v, refilling %v",
				test.name, o.available(), o.listed, released, o.refilling)
		}
		if o.available() == 4 && o.givenBack[0].Offset != 3 {
			t.Errorf("%s: offset %d comes next", test.name, o.givenBack[0].Offset)
		}
		if n := len(p.pickLocked(10)); n != test.picked {
			t.Errorf("%s: taken from %d", test.name, n)
		}
		if at := o.Progress.Committable(); at != none {
			t.Errorf("%s: what was given back counts as processed up to %d", test.name, at)
		}
	}
}
