package main

import (
	"context"
	"errors"
	"log"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
)

const (
	ordersTopic = "orders"
	retryTopic  = "orders-retry"
	deadTopic   = "orders-dead"
)

// A service bills orders, and moves failed orders to the retry or dead-letter
// topic.
type service struct {
	delay time.Duration // how long an order waits in the retry topic
	out   *log.Logger
}

func (s *service) handle(_ context.Context, m *consumer.Message) error {
	if due := m.Timestamp().Add(s.delay); m.Topic == retryTopic && time.Now().Before(due) {
		return consumer.NotBefore(due) // sleeping would hold up a revocation
	}
	if len(m.Value) == 0 {
		return consumer.Permanent(errors.New("the order is empty"))
	}
	return s.bill(m)
}

// bill is a placeholder for your own processing. A "flaky" order succeeds when
// it is read from the retry topic. A "broken" order always fails.
func (s *service) bill(m *consumer.Message) error {
	if order := string(m.Value); order == "broken" || order == "flaky" && m.Topic == ordersTopic {
		return errors.New("payment declined")
	}
	s.out.Printf("billed %s from %s", m.Value, m.Topic)
	return nil
}

// forward copies a failed record to the retry or dead-letter topic.
func (s *service) forward(ctx context.Context, m *consumer.Message, cause error) error {
	topic := retryTopic
	if _, permanent := errors.AsType[*consumer.PermanentError](cause); permanent || m.Topic == retryTopic {
		topic = deadTopic
	}
	if err := consumer.DeadLetterTo(topic)(ctx, m, cause); err != nil {
		return err
	}
	s.out.Printf("moved %q to %s", m.Value, topic)
	return nil
}

// readAllRetries starts the retry topic at its earliest record, whatever
// Config.Start says.
func readAllRetries(_ context.Context, a *callbacks.Assignment) (err error) {
	for p := range callbacks.Each(a.Added) {
		_, committed := a.Committed[p]
		if p.Topic == retryTopic && !committed && a.Refused[p] == nil {
			err = errors.Join(err, a.SetStart(p, callbacks.Start{From: callbacks.FromEarliest}))
		}
	}
	return err
}
