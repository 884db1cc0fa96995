package saramagroup

import (
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

var errNeedsBridge = errors.New("saramagroup: the group still uses another strategy; deploy with Options.Bridge first")

// An errorChannel holds the channel that a group's Errors method returns.
type errorChannel struct {
	c      chan error
	wanted bool // the value of Sarama's Consumer.Return.Errors setting

	mu     sync.Mutex
	closed bool
}

// send puts err on the channel without blocking, as Sarama does. It reports
// whether the error was sent.
func (e *errorChannel) send(err error) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.wanted || e.closed {
		return false
	}
	select {
	case e.c <- err:
		return true
	default:
		return false
	}
}

// close empties the channel, and returns the last error in it.
func (e *errorChannel) close() (last error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.closed = true
	close(e.c)
	for last = range e.c {
	}
	return last
}

// observe sends an error for each event that Sarama would report as an error.
// The consumer has already logged these events.
func (e *errorChannel) observe(event consumer.Event) {
	partitionFailed := func(p strategy.TopicPartition, err error) {
		e.send(&sarama.ConsumerError{Topic: p.Topic, Partition: p.Partition, Err: saramaError(err)})
	}
	switch event := event.(type) {
	case consumer.CommitFailed:
		for _, p := range slices.SortedFunc(maps.Keys(event.Err.Failed), strategy.TopicPartition.Compare) {
			partitionFailed(p, event.Err.Failed[p])
		}
	case consumer.ReadTrouble:
		if errors.Is(event.Err, consumer.ErrTopicUnauthorized) {
			partitionFailed(event.Partition, sarama.ErrTopicAuthorizationFailed)
		} else if event.Err != nil {
			partitionFailed(event.Partition, event.Err)
		}
	case consumer.BrokerTrouble:
		if event.Err != nil { // Sarama reports a broker failure as a partition error
			partitionFailed(strategy.TopicPartition{Partition: -1}, event.Err)
		}
	case consumer.CoordinatorLost:
		e.send(event.Err)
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
