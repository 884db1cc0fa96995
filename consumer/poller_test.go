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
	o.held = []Message{{Offset: 3}, {Offset: 4}}
	o.givenBack = []Message{{Offset: 5}, {Offset: 6}}
	p.held = append(p.held, o)
	return o
}

// The application calls GiveBack at each stage of a pause, a seek or a stop.
func TestGiveBackDuringChanges(t *testing.T) {
	seek := func(o *offer) { o.Seek(partition.AtOffset(70), 1) }
	tests := map[string]struct {
		change        func(*offer)
		wantAvailable int
		wantListed    bool
		wantPicked    int  // offers that the next Poll takes records from
		wantReleased  bool // the partition's worker stops waiting
	}{
		"no change":    {change: func(*offer) {}, wantAvailable: 4, wantListed: true, wantPicked: 1},
		"paused":       {change: func(o *offer) { o.Pause(true) }, wantAvailable: 4},
		"stopped":      {change: func(o *offer) { o.Stop() }, wantAvailable: 4, wantListed: true},
		"repositioned": {change: seek, wantAvailable: 2},
		"repositioned and notified": {
			change: func(o *offer) {
				seek(o)
				o.Changed()
			},
			wantReleased: true,
		},
		"withdrawn": {
			change: func(o *offer) {
				o.dropLocked()
				o.withdrawn = true
			},
			wantReleased: true,
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			p := newPoller(nil)
			o := newOffer(t, p)
			test.change(o)

			p.release(false)
			if !o.Repositioned() {
				o.Changed() // must have no effect without a seek
			}

			if got := o.available(); got != test.wantAvailable {
				t.Errorf("available() = %d, want %d", got, test.wantAvailable)
			}
			if o.listed != test.wantListed {
				t.Errorf("listed = %t, want %t", o.listed, test.wantListed)
			}
			if released := len(o.done) > 0; released != test.wantReleased || o.refilling != test.wantReleased {
				t.Errorf("released, refilling = %t, %t, want both %t", released, o.refilling, test.wantReleased)
			}

			// Records that were given back come first, and are not processed.
			if o.available() == 4 && o.givenBack[0].Offset != 3 {
				t.Errorf("the next offset is %d, want 3", o.givenBack[0].Offset)
			}
			if got := len(p.pickLocked(10)); got != test.wantPicked {
				t.Errorf("pickLocked(10) = %d offers, want %d", got, test.wantPicked)
			}
			if got := o.Progress.Committable(); got != none {
				t.Errorf("Committable() = %d, want none", got)
			}
		})
	}
}
