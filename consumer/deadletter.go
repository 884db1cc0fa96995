package consumer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"golang.org/x/sync/semaphore"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

// Keys of the headers that [DeadLetterTo] appends. Their values are text. A
// record that fails again keeps its earlier headers. The first header with each
// key then describes the original record, and the last header describes the
// latest failure.
const (
	HeaderTopic     = "assignkit.topic"
	HeaderPartition = "assignkit.partition"
	HeaderOffset    = "assignkit.offset"
	HeaderTimestamp = "assignkit.timestamp" // in milliseconds since 1970
	HeaderError     = "assignkit.error"     // at most 1,024 bytes
)

const maxErrorHeader = 1024

// DeadLetterTo returns a [FailurePolicy.DeadLetter] that produces failed
// records to a topic. The produced record keeps the original key, value and
// headers. It gets further headers such as [HeaderError], and the current time
// as its timestamp. Set the producer's RequiredAcks to WaitForAll, and close
// the producer after Run has returned.
//
// The function retries through a broker outage, until the partition is revoked,
// lost or repositioned. If the broker rejects the record itself, for example as
// too large, [FailurePolicy.Then] applies. Run ends if the topic is missing, if
// access to it is denied, or if the record came from that same topic.
func DeadLetterTo(producer sarama.SyncProducer, topic string) func(context.Context, *Message, error) error {
	return func(ctx context.Context, m *Message, cause error) error {
		if producer == nil || topic == "" || topic == m.Topic {
			return misconfigured(fmt.Sprintf("DeadLetterTo needs a producer, and a topic other than %q", m.Topic))
		}
		waiting, report, obsolete := ctx, func(error) {}, func() bool { return false }
		if m.leased() {
			s := m.lease.sink
			defer s.problems.Clear(m)
			waiting, obsolete, report = s.Reading, s.Repositioned, func(err error) {
				s.problems.Set(m, min(s.cfg.StuckAfter, failingTime), fmt.Errorf("consumer: %w", err))
				s.logRepeated(slog.LevelWarn, "producing a dead letter failed; retrying", "error", err)
			}
		}
		for attempt := 1; ; attempt++ {
			err := send(ctx, producer, deadLetterOf(m, topic, cause), 1)
			// One bad record makes the broker reject the whole batch, so resend
			// this record in its own batch.
			if transport.KindOf(err) == transport.Rejected {
				err = send(ctx, producer, deadLetterOf(m, topic, cause), alone)
			}
			if err == nil {
				return nil
			}
			invalid, unsupported := errors.AsType[sarama.ConfigurationError](err)
			kind := transport.KindOf(err)
			switch err = fmt.Errorf("producing a dead letter to %s: %w", topic, err); {
			case kind == transport.Rejected, strings.Contains(string(invalid), "MaxMessageBytes"):
				return err
			case kind == transport.Missing, kind == transport.Denied, isAny(err, producerRefusals), unsupported:
				return fmt.Errorf("%w: %w", callbacks.ErrMisconfigured, err)
			}
			report(err)
			delay, cancel := context.WithTimeout(waiting, wait.Backoff(100*time.Millisecond, 10*time.Second, attempt))
			sought := wait.Until(delay, obsolete)
			if cancel(); sought {
				return errors.Join(err, callbacks.ErrRepositioned)
			} else if waiting.Err() != nil {
				return errors.Join(err, waiting.Err())
			}
		}
	}
}

// producerRefusals are errors that would fail every record, so they end Run.
var producerRefusals = []error{
	sarama.ErrClusterAuthorizationFailed, sarama.ErrShuttingDown, sarama.ErrClosedClient, sarama.ErrTransactionNotReady,
}

func isAny(err error, targets []error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

// sending maps each dead-letter topic to a semaphore. A send that must not
// share its record batch acquires the semaphore's full weight, which is the
// constant [alone].
var sending sync.Map

const alone = math.MaxInt32

// send produces m. Unlike SendMessage, it returns as soon as ctx ends.
func send(ctx context.Context, producer sarama.SyncProducer, m *sarama.ProducerMessage, weight int64) error {
	stored, _ := sending.LoadOrStore(m.Topic, semaphore.NewWeighted(alone))
	turns := stored.(*semaphore.Weighted)
	if err := turns.Acquire(ctx, weight); err != nil {
		return err
	}
	result := make(chan error, 1)
	go func() {
		defer turns.Release(weight)
		err := enterCode(func() error {
			_, _, err := producer.SendMessage(m)
			return err
		})
		if _, panicked := errors.AsType[*strategy.PanicError](err); panicked { // a closed producer panics
			err = fmt.Errorf("%w (%w)", sarama.ErrShuttingDown, err)
		}
		result <- err
	}()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func deadLetterOf(m *Message, topic string, cause error) *sarama.ProducerMessage {
	out := &sarama.ProducerMessage{Topic: topic}
	if m.Key != nil {
		out.Key = sarama.ByteEncoder(m.Key)
	}
	if m.Value != nil {
		out.Value = sarama.ByteEncoder(m.Value)
	}
	for _, h := range m.Headers() {
		out.Headers = append(out.Headers, *h)
	}
	text := fmt.Sprint(cause)
	for _, h := range [][2]string{
		{HeaderTopic, m.Topic},
		{HeaderPartition, strconv.Itoa(int(m.Partition))},
		{HeaderOffset, strconv.FormatInt(m.Offset, 10)},
		{HeaderTimestamp, strconv.FormatInt(m.timestamp, 10)},
		{HeaderError, strings.ToValidUTF8(text[:min(len(text), maxErrorHeader)], "")},
	} {
		out.Headers = append(out.Headers, sarama.RecordHeader{Key: []byte(h[0]), Value: []byte(h[1])})
	}
	return out
}
