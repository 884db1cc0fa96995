// Package deadletter writes failed records through the application's producer,
// and retries the errors that can pass.
package deadletter

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/IBM/sarama"
	"github.com/eapache/go-resiliency/breaker"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

const (
	leastWait, mostWait = 100 * time.Millisecond, 10 * time.Second
	// missingTime is how long brokers may deny that the topic exists. One that
	// has just started knows no topics.
	missingTime = 20 * time.Second
	// slowTime is when a pending write is reported. Sarama may retry for
	// minutes before it returns an error.
	slowTime = 10 * time.Second
)

// A Sender writes to one topic. It is safe for concurrent use.
type Sender struct {
	producer sarama.SyncProducer
	to       destination
	enter    func(func() error) error
}

// NewSender returns a sender that calls producer through enter, which must turn
// a panic into a [*strategy.PanicError].
func NewSender(producer sarama.SyncProducer, topic string, enter func(func() error) error) *Sender {
	s := &Sender{producer: producer, to: destination{producer, topic}, enter: enter}
	if producer != nil && !reflect.ValueOf(producer).Comparable() {
		s.to.producer = s
	}
	return s
}

// A Letter is one record to write.
type Letter struct {
	Build    func() *sarama.ProducerMessage // called for each attempt, as Sarama changes messages
	Retrying func(error)                    // receives each failure that will be retried, and a slow write
	Obsolete func() error                   // an error ends the retries
}

// Send writes a letter, and retries until ctx ends. An error that would hit
// every record wraps [callbacks.ErrMisconfigured], so that no record is skipped
// for it.
func (s *Sender) Send(ctx context.Context, letter Letter) error {
	var failure error
	var missingSince time.Time
	for attempt := 1; ; attempt++ {
		err := s.try(ctx, letter)
		if err == nil {
			return nil
		}
		if failure != nil && errors.Is(err, ctx.Err()) {
			return interrupted(failure, err)
		}

		// Here failure is still that of the previous attempt, so missingSince
		// stays at the first of consecutive reports that the topic is missing.
		if transport.KindOf(failure) != transport.Missing {
			missingSince = time.Now()
		}

		// After three failures, Sarama asks no broker for 10 s. The last real
		// cause stands meanwhile.
		if failure == nil || !errors.Is(err, breaker.ErrBreakerOpen) {
			failure = fmt.Errorf("producing a dead letter to %s: %w", s.to.topic, err)
		}

		kind := transport.KindOf(err)
		staysMissing := kind == transport.Missing && time.Since(missingSince) >= missingTime
		switch {
		case kind == transport.Rejected, errors.Is(err, ctx.Err()):
			return failure
		case transport.Lasts(err), kind == transport.Unusable, staysMissing:
			return misconfigured(failure)
		}

		letter.Retrying(failure)
		if err := backOff(ctx, letter, attempt); err != nil {
			return interrupted(failure, err)
		}
	}
}

func misconfigured(err error) error { return fmt.Errorf("%w: %w", callbacks.ErrMisconfigured, err) }

// interrupted joins the last failure with the reason why its retries ended. A
// short deadline must not hide a misspelt topic.
func interrupted(failure, reason error) error {
	if transport.KindOf(failure) == transport.Missing && errors.Is(reason, context.DeadlineExceeded) {
		failure = misconfigured(failure)
	}
	return errors.Join(failure, reason)
}

// backOff waits before the next attempt. It returns an error if there is none.
func backOff(ctx context.Context, l Letter, attempt int) (err error) {
	delay, cancel := context.WithTimeout(ctx, wait.Backoff(leastWait, mostWait, attempt))
	defer cancel()

	wait.Until(delay, func() bool {
		err = l.Obsolete()
		return err != nil
	})
	if err != nil {
		return err
	}
	return ctx.Err()
}

// try makes one attempt. One bad record makes the broker reject its whole
// batch, so a rejected record is resent in a batch of its own.
func (s *Sender) try(ctx context.Context, l Letter) error {
	err := s.produce(ctx, l, shared)
	if transport.KindOf(err) == transport.Rejected {
		return s.produce(ctx, l, alone)
	}
	return err
}

// produce is like SendMessage, but returns as soon as ctx ends.
func (s *Sender) produce(ctx context.Context, l Letter, weight int64) error {
	m := l.Build()
	result := make(chan error, 1)

	go func() { result <- s.sendInTurn(ctx, m, weight) }()
	slow := time.After(slowTime)
	for {
		select {
		case err := <-result:
			return err
		case <-ctx.Done():
			return ctx.Err()
		case <-slow:
			l.Retrying(fmt.Errorf("producing a dead letter to %s: not acknowledged within %v", s.to.topic, slowTime))
		}
	}
}

// sendInTurn calls the producer. ctx ends only the wait for its turn.
func (s *Sender) sendInTurn(ctx context.Context, m *sarama.ProducerMessage, weight int64) error {
	release, err := turns.acquire(ctx, s.to, weight)
	if err != nil {
		return err
	}
	defer release()

	err = s.enter(func() error {
		_, _, err := s.producer.SendMessage(m)
		return err
	})

	if _, panicked := errors.AsType[*strategy.PanicError](err); panicked { // a closed producer panics
		return fmt.Errorf("%w (%w)", sarama.ErrShuttingDown, err)
	}
	return err
}
