package protosim

import (
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A worker processes partitions for a member.
type worker struct {
	clock   *clock
	ledger  *ledger
	member  string
	leaving bool // the member is leaving, so it does not count towards Cost.Disturbed

	// work maps each partition to the sequence number of the call that started
	// it. The number is negative until the first records arrive.
	work     map[strategy.TopicPartition]int
	numbers  int
	starting int // partitions waiting for their first records
}

func newWorker(c *clock, l *ledger, member string) worker {
	return worker{clock: c, ledger: l, member: member, work: map[strategy.TopicPartition]int{}}
}

// start begins to process a partition after the given fetch delay.
func (w *worker) start(tp strategy.TopicPartition, takes time.Duration) {
	w.numbers++
	number := w.numbers
	w.work[tp] = -number
	w.starting++
	w.clock.after(takes, func() {
		if w.work[tp] == -number {
			w.starting--
			w.work[tp] = number
			w.ledger.start(tp, w.clock.now)
		}
	})
}

// stop stops a partition, or cancels its pending start.
func (w *worker) stop(tp strategy.TopicPartition) {
	switch n := w.work[tp]; {
	case n > 0:
		w.ledger.stop(tp, w.member, w.leaving, w.clock.now)
	case n < 0:
		w.starting--
	}
	delete(w.work, tp)
}

// end stops all partitions when the process exits.
func (w *worker) end() {
	w.leaving = true
	for tp := range w.work {
		w.stop(tp)
	}
}
