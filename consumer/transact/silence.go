package transact

import (
	"errors"
	"fmt"
	"net"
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
// out. Sarama would wait on each of the others in turn, only to learn that the
// transaction has expired.
type silenceWatch struct {
	gate  *conn.Gate
	limit time.Duration // at least the transaction's timeout
}

// check receives the result of a dial, a read or a write.
func (w silenceWatch) check(cause error, began time.Time, err error) {
	if err == nil {
		return
	}
	if errors.Is(err, syscall.ETIMEDOUT) || time.Since(began) >= w.limit {
		w.gate.Shut(fmt.Errorf("%w: %w", cause, err))
	}
}

// explain returns the timeout that has disconnected the producer, or else err.
// Sarama's error would only describe what followed.
func (w silenceWatch) explain(err error) error {
	if cause := w.gate.Cause(); isAny(cause, silent) {
		return cause
	}
	return err
}

// A watchedConn reports to a silenceWatch. Sarama reads only while it expects a
// response, so an idle connection does not count as silent.
type watchedConn struct {
	net.Conn
	watch silenceWatch
}

func (c watchedConn) Read(b []byte) (int, error) {
	began := time.Now()
	n, err := c.Conn.Read(b)
	c.watch.check(errConnTimedOut, began, err)
	return n, err
}

func (c watchedConn) Write(b []byte) (int, error) {
	began := time.Now()
	n, err := c.Conn.Write(b)
	c.watch.check(errConnTimedOut, began, err)
	return n, err
}
