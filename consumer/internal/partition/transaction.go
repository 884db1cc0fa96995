package partition

import (
	"errors"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
)

// ErrOpenTransaction is consumer.ErrOpenTransaction.
var ErrOpenTransaction = errors.New("waiting for a producer to commit or abort its transaction")

// A transactionWait is a partition's wait at its last stable offset.
type transactionWait struct {
	offset int64
	since  time.Time // zero if the partition does not wait
}

// OpenTransaction returns an error if an open transaction has held the
// partition up for [Watchdog.StalledAfter], and otherwise nil.
func (p *Partition) OpenTransaction() error {
	if err := p.openTransaction.Load(); err != nil {
		return *err
	}
	return nil
}

// checkTransaction reports a partition that has long waited at the same last
// stable offset, and the end of that wait. Short transactions move that offset.
func (w *Watchdog) checkTransaction(now time.Time, p *Partition, wait *transactionWait, state *fetch.State) {
	// With read_committed, fetching stops at the last stable offset, state.End.
	// The reader waits only once it has also used up its buffer.
	withheld := state.Err == nil && state.End <= state.Next && state.Next < state.HighWatermark
	if !withheld || state.Bytes > 0 || state.End != wait.offset {
		*wait = transactionWait{offset: state.End}
		reported := p.openTransaction.Swap(nil) != nil
		if reported && (state.Err == nil || isClosed(state.Err)) { // a failed fetch reports its own recovery
			w.Trouble(p.At, nil)
		}
		return
	}

	// The wait is timed from the first check that finds it, and reported once.
	if wait.since.IsZero() {
		wait.since = now
	}
	if now.Sub(wait.since) >= w.StalledAfter && p.OpenTransaction() == nil {
		err := fmt.Errorf("%w, which begins at offset %d", ErrOpenTransaction, state.End)
		p.openTransaction.Store(&err)
		w.Trouble(p.At, err)
	}
}
