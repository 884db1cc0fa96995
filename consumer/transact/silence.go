package transact

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/conn"
)

var (
	errDialTimedOut = errors.New("transact: a broker is unreachable")
	errConnTimedOut = errors.New("transact: a broker's connection went silent")

	// silent lists the causes with which a silenceWatch disconnects a producer.
	silent = []error{errDialTimedOut, errConnTimedOut}
)

// A silenceWatch disconnects the whole producer when one of its connections times
// out. Waiting on each of the others in turn would only show that the transaction
// has expired.
type silenceWatch struct {
	gate  *conn.Gate
	limit time.Duration // at least the transaction's timeout
}

// check receives the failure of a dial or a request.
func (w silenceWatch) check(cause error, began time.Time, err error) {
	if errors.Is(err, syscall.ETIMEDOUT) || time.Since(began) >= w.limit {
		w.gate.Shut(fmt.Errorf("%w: %w", cause, err))
	}
}

// explain returns the timeout that has disconnected the producer, or else err.
// The latter would only describe what followed.
func (w silenceWatch) explain(err error) error {
	if cause := w.gate.Cause(); isAny(cause, silent) {
		return cause
	}
	return err
}
