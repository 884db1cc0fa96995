package delivery

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/IBM/sarama"
	"github.com/eapache/go-resiliency/breaker"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// A sendFunc is a producer that only sends single messages.
type sendFunc struct {
	sarama.SyncProducer
	send func(*sarama.ProducerMessage) error
}

func (f sendFunc) SendMessage(m *sarama.ProducerMessage) (int32, int64, error) {
	return 0, 0, f.send(m)
}

func deadLetter(ctx context.Context, m *sarama.ConsumerMessage, send func(*sarama.ProducerMessage) error) error {
	cause := errors.New("bad " + strings.Repeat("é", 1000))
	return consumer.DeadLetterTo(sendFunc{send: send}, "dead")(ctx, consumer.MessageOf(m), cause)
}

func TestDeadLetterKeepsTheRecord(t *testing.T) {
	for _, data := range [][]byte{nil, {}, []byte("x")} {
		m := &sarama.ConsumerMessage{
			Topic: "orders", Partition: 2, Offset: 17, Key: data, Value: data, Timestamp: time.UnixMilli(1234),
			Headers: []*sarama.RecordHeader{{Key: []byte("trace"), Value: []byte("1")}},
		}
		err := deadLetter(t.Context(), m, func(out *sarama.ProducerMessage) error {
			for _, part := range []sarama.Encoder{out.Key, out.Value} {
				if (part == nil) != (data == nil) || part != nil && part.Length() != len(data) {
					t.Errorf("%#v became %#v", data, part)
				}
			}
			want := "dead [{trace 1} {assignkit.topic orders} {assignkit.partition 2} {assignkit.offset 17} " +
				"{assignkit.timestamp 1234} {assignkit.error bad " + strings.Repeat("é", 510) + "}]"
			if got := fmt.Sprintf("%s %s", out.Topic, out.Headers); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
}

func TestDeadLetterTellsRefusalsApart(t *testing.T) {
	for _, test := range []struct {
		refusal       error
		calls         int
		misconfigured bool
	}{
		{sarama.ErrOutOfBrokers, 5, false},
		{sarama.ErrNotEnoughReplicas, 5, false},
		{sarama.ErrMessageSizeTooLarge, 2, false},
		{sarama.ErrUnknownTopicOrPartition, 5, false},
		{sarama.ErrSASLAuthenticationFailed, 5, false},
		{sarama.ErrPolicyViolation, 5, false},
		{sarama.ErrInvalidTopic, 1, true},
		{sarama.ErrUnsupportedForMessageFormat, 1, true},
		{sarama.ErrClosedClient, 1, true},
		{sarama.ErrTopicAuthorizationFailed, 1, true},
		{sarama.ConfigurationError("Producing headers requires Kafka at least v0.11"), 1, true},
	} {
		tune.Bubble(t, func(t *testing.T) {
			calls := 0
			err := deadLetter(t.Context(), &sarama.ConsumerMessage{}, func(*sarama.ProducerMessage) error {
				calls++
				if calls == 5 {
					return nil
				}
				return test.refusal
			})
			if calls != test.calls || errors.Is(err, test.refusal) != (calls < 5) ||
				errors.Is(err, callbacks.ErrMisconfigured) != test.misconfigured {
				t.Errorf("%v: got %v after %d calls", test.refusal, err, calls)
			}
		})
	}
}

func TestDeadLetterEndsWithItsContext(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		err := deadLetter(ctx, &sarama.ConsumerMessage{}, func(*sarama.ProducerMessage) error {
			<-t.Context().Done()
			return nil
		})
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
	})
}

func TestDeadLetterRefusesItsOwnTopic(t *testing.T) {
	err := deadLetter(t.Context(), &sarama.ConsumerMessage{Topic: "dead"}, nil)
	if !errors.Is(err, callbacks.ErrMisconfigured) {
		t.Errorf("got %v", err)
	}
}

func TestDeadLetterToAMissingTopic(t *testing.T) {
	for _, test := range []struct {
		missing, timeout time.Duration
		want             error
	}{
		{3 * time.Second, time.Hour, nil},
		{time.Minute, time.Hour, callbacks.ErrMisconfigured},
		{time.Minute, time.Second, callbacks.ErrMisconfigured},
	} {
		tune.Bubble(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), test.timeout)
			defer cancel()
			began := time.Now()
			circuit := breaker.New(3, 1, 10*time.Second) // as in Sarama's producer
			defer time.Sleep(10 * time.Second)           // lets its timer end
			err := deadLetter(ctx, &sarama.ConsumerMessage{}, func(*sarama.ProducerMessage) error {
				return circuit.Run(func() error {
					if time.Since(began) < test.missing {
						return sarama.ErrUnknownTopicOrPartition
					}
					return nil
				})
			})
			if !errors.Is(err, test.want) {
				t.Errorf("%v: got %v", test, err)
			}
		})
	}
}

func TestResentDeadLetterDelaysOnlyItsProducer(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		send := func(p sarama.SyncProducer, value []byte) time.Duration {
			began := time.Now()
			m := consumer.MessageOf(&sarama.ConsumerMessage{Value: value})
			consumer.DeadLetterTo(p, "dead")(t.Context(), m, nil)
			return time.Since(began)
		}
		producer := sendFunc{send: func(m *sarama.ProducerMessage) error {
			if m.Value == nil {
				return nil
			}
			time.Sleep(time.Minute)
			return sarama.ErrInvalidRecord
		}}
		go send(&producer, []byte("bad"))
		time.Sleep(time.Minute)
		synctest.Wait()
		if took := send(new(producer), nil) + send(producer, nil); took > 0 {
			t.Errorf("other producers waited %v", took)
		}
		if took := send(&producer, nil); took != time.Minute {
			t.Errorf("the same producer waited %v", took)
		}
	})
}
