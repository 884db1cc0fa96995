package transact

import (
	"errors"
	"math"
	"syscall"
	"time"
)

// A budget limits the size of transactions so that they end within their
// timeout even if writes are slow, for example under a producer quota.
type budget struct {
	bytes    int64         // size limit of one transaction
	timeout  time.Duration // transaction timeout for the next producer
	previous time.Duration // the timeout before it was last raised
	excused  bool          // a connection has timed out since the last commit
}

func newBudget(timeout time.Duration) budget {
	return budget{bytes: math.MaxInt64, timeout: timeout, previous: timeout}
}

// take returns the longest prefix of parts that fits the transaction size
// limit. It always returns at least one element.
func (b *budget) take(parts []*part) []*part {
	var sum int64
	for i, p := range parts {
		sum += p.bytes
		if sum > b.bytes && i > 0 {
			return parts[:i]
		}
	}
	return parts
}

// committed raises the size limit after a quick transaction. The limit grows
// slowly, because a quota allows short bursts above its rate.
func (b *budget) committed(parts []*part, took time.Duration) {
	b.excused = false
	if size := sizeOf(parts); took < b.timeout/4 && b.bytes/2 < size {
		b.bytes = max(b.bytes, size) / 4 * 5
	}
}

// failed reports whether a failed transaction timed out, and if so lowers the
// size limit. The new limit is the amount that can be written in half the
// timeout at the observed rate. If the transaction held the output of a single
// input batch, it cannot be split, so the timeout is doubled instead.
func (b *budget) failed(parts []*part, written int64, took time.Duration, err error) bool {
	if took < b.timeout || b.excuse(parts, err) {
		return false
	}
	b.bytes = int64(float64(written) * b.timeout.Seconds() / took.Seconds() / 2)
	if len(parts) == 1 && isAny(err, timedOut) {
		b.previous, b.timeout = b.timeout, 2*b.timeout
	}
	return true
}

// smallTransaction is a size that no working connection is too slow for.
const smallTransaction = 64 << 10

// excuse reports whether a failure says nothing about the transaction's size.
// The kernel's timeout is excused only once, as a proxy in front of a slow link
// can cause it too, by not reading.
func (b *budget) excuse(parts []*part, err error) bool {
	if !isAny(err, silent) {
		return false
	}
	if errors.Is(err, errDialTimedOut) || sizeOf(parts) < smallTransaction {
		return true
	}
	first := !b.excused
	b.excused = true
	return first && errors.Is(err, syscall.ETIMEDOUT)
}

// refuseTimeout undoes the last increase of the timeout, after the brokers have
// rejected it. It returns false if there was no increase to undo.
func (b *budget) refuseTimeout() bool {
	raised := b.timeout > b.previous
	b.timeout = b.previous
	return raised
}

func sizeOf(parts []*part) (bytes int64) {
	for _, p := range parts {
		bytes += p.bytes
	}
	return bytes
}
