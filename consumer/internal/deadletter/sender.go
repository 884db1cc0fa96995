// Package deadletter writes failed records to a topic, and retries the errors
// that can pass.
//
// It sends its own Produce requests, always with acks=all. So its connections
// are the consumer's: they stay on one cluster, and close at once when Run ends.
// Sarama's producer can do neither.
package deadletter

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/wait"
)

const (
	leastWait, mostWait = 100 * time.Millisecond, 10 * time.Second
	// mostLeaderWait replaces mostWait while a leader is gone. Kafka elects
	// another after about 10 s, and a full wait could double that.
	mostLeaderWait = 2 * time.Second
	// missingTime is how long brokers may deny that the topic exists. One that
	// has just started knows no topics.
	missingTime = 20 * time.Second
	// slowTime is when a pending write is reported.
	slowTime = 10 * time.Second
)

// A Letter is one record to write.
type Letter struct {
	Topic string
	// Record has the key, value and headers. They must never change, because a
	// request can outlast Send.
	Record kmsg.Record

	Retrying func(error)  // receives each failure that will be retried, and a slow write
	Obsolete func() error // an error ends the retries
}

func (l *Letter) failure(err error) error {
	return fmt.Errorf("producing a dead letter to %s: %w", l.Topic, err)
}

// Send writes a letter, and retries until ctx ends. An error that would hit
// every record wraps [callbacks.ErrMisconfigured], so that no record is skipped
// for it.
func (p *Producer) Send(ctx context.Context, letter Letter) error {
	var failure error
	var failedAt, missingSince time.Time
	for attempt := 1; ; attempt++ {
		err := p.try(ctx, letter, failedAt)
		if err == nil {
			return nil
		}
		if failure != nil && ctx.Err() != nil {
			return interrupted(failure, ctx.Err())
		}

		// Here failure is still that of the previous attempt, so missingSince
		// stays at the first of consecutive reports that the topic is missing.
		failedAt = time.Now()
		if transport.KindOf(failure) != transport.Missing {
			missingSince = failedAt
		}
		failure = letter.failure(err)

		kind := transport.KindOf(err)
		staysMissing := kind == transport.Missing && time.Since(missingSince) >= missingTime
		switch {
		case kind == transport.Rejected, errors.Is(err, ctx.Err()):
			return failure
		case transport.Lasts(err), staysMissing:
			return misconfigured(failure)
		}

		letter.Retrying(failure)
		if err := backOff(ctx, letter, retryDelay(failure, attempt)); err != nil {
			return interrupted(failure, err)
		}
	}
}

func misconfigured(err error) error {
	if errors.Is(err, sarama.ErrUnknownTopicOrPartition) {
		return fmt.Errorf("%w: %w; create the topic", callbacks.ErrMisconfigured, err)
	}
	return fmt.Errorf("%w: %w", callbacks.ErrMisconfigured, err)
}

// interrupted joins the last failure with the reason why its retries ended. A
// short deadline must not hide a misspelt topic.
func interrupted(failure, reason error) error {
	if transport.KindOf(failure) == transport.Missing && errors.Is(reason, context.DeadlineExceeded) {
		failure = misconfigured(failure)
	}
	return errors.Join(failure, reason)
}

// retryDelay returns the wait after a failed attempt.
func retryDelay(failure error, attempt int) time.Duration {
	_, unreachable := errors.AsType[*net.OpError](failure)
	if kind := transport.KindOf(failure); unreachable || kind == transport.Leaderless || kind == transport.Moved {
		return wait.Backoff(leastWait, mostLeaderWait, attempt)
	}
	return wait.Backoff(leastWait, mostWait, attempt)
}

// backOff waits before the next attempt. It returns an error if there is none.
func backOff(ctx context.Context, l Letter, d time.Duration) (err error) {
	delay, cancel := context.WithTimeout(ctx, d)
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

// try makes one attempt, with metadata that is newer than failedAt. It returns
// as soon as ctx ends.
func (p *Producer) try(ctx context.Context, l Letter, failedAt time.Time) error {
	result := make(chan error, 1)
	go func() { result <- p.produce(ctx, l, failedAt) }()

	slow := time.After(slowTime)
	for {
		select {
		case err := <-result:
			return err
		case <-ctx.Done():
			return ctx.Err()
		case <-slow:
			l.Retrying(l.failure(fmt.Errorf("not acknowledged within %v", slowTime)))
		}
	}
}
