package protosim

import (
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A worker processes partitions for a member.
type worker struct {
	clock  *clock
	ledger *ledger
	member string
	leaves bool // of itself, so that what it stops does not disturb it

	work    map[strategy.TopicPartition]int // what it processes or is about to: a number, negative until it does
	numbers int
	begins  int // partitions that are about to be processed
}

func newWorker(c *clock, l *ledger, member string) worker {
	return worker{clock: c, ledger: l, member: member, work: map[strategy.TopicPartition]int{}}
}

// start begins to process a partition when its first records are there.
func (w *worker) start(tp strategy.TopicPartition, takes time.Duration) {
	w.numbers++
	number := w.numbers
	w.work[tp] = -number
	w.begins++
	w.clock.after(takes, func() {
		if w.work[tp] == -number {
			w.begins--
			w.work[tp] = number
			w.ledger.start(tp, w.clock.now)
		}
	})
}

// stop no longer processes a partition.
func (w *worker) stop(tp strategy.TopicPartition) {
	switch n := w.work[tp]; {
	case n > 0:
		w.ledger.stop(tp, w.member, w.leaves, w.clock.now)
	case n < 0:
		w.begins--
	}
	delete(w.work, tp)
}

// end stops all, as the process is gone.
func (w *worker) end() {
	w.leaves = true
	for tp := range w.work {
		w.stop(tp)
	}
}
