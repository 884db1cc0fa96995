package saramagroup

import (
	"errors"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/dropin"
)

var errNeedsBridge = errors.New("saramagroup: the group still uses another strategy; deploy with Options.Bridge first")

// An errorChannel holds the channel that a group's Errors method returns.
type errorChannel struct {
	c chan error

	mu      sync.Mutex
	wanted  bool // the value of Sarama's Consumer.Return.Errors setting
	closing bool
}

func (e *errorChannel) want(wanted bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.wanted = wanted
}

// send puts err on the channel without blocking, as Sarama does. It reports
// whether the error was sent.
func (e *errorChannel) send(err error) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.wanted || e.closing {
		return false
	}
	select {
	case e.c <- err:
		return true
	default:
		return false
	}
}

// refuse makes send fail from now on. Sarama drops the errors that Close causes.
func (e *errorChannel) refuse() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.closing = true
}

// close empties the channel, and returns the last error in it. Call refuse
// first.
func (e *errorChannel) close() (last error) {
	close(e.c)
	for last = range e.c {
	}
	return last
}

// observe sends an error for each failure to read that Sarama would report. The
// consumer has already logged these events. For a failure that Sarama retries
// silently, observe calls routine.
func (e *errorChannel) observe(event consumer.Event, routine func()) {
	switch event := event.(type) {
	case consumer.ReadTrouble:
		if errors.Is(event.Err, consumer.ErrOpenTransaction) {
			return // Sarama waits without an error
		}
		if dropin.IsRoutine(event.Err) {
			routine()
			return
		}
		// A claim reports an offset that is out of range, unless Setup has
		// chosen another. Consume returns a refused offset fetch.
		outOfRange := errors.Is(event.Err, fetch.ErrOutOfRange)
		if event.Err != nil && !outOfRange && !errors.Is(event.Err, sarama.ErrGroupAuthorizationFailed) {
			p := event.Partition
			e.send(&sarama.ConsumerError{Topic: p.Topic, Partition: p.Partition, Err: dropin.ReadError(event.Err)})
		}
	case consumer.BrokerTrouble:
		if event.Err != nil { // Sarama reports a broker failure as a partition error
			e.send(&sarama.ConsumerError{Partition: -1, Err: saramaError(event.Err)})
		}
	}
}

// saramaError returns the Kafka error code that err wraps, or err if there is
// no code. Programs compare such codes with ==, and the consumer has already
// logged the full error.
func saramaError(err error) error {
	if code, ok := errors.AsType[sarama.KError](err); ok && !errors.Is(err, errNeedsBridge) {
		return code
	}
	return err
}
