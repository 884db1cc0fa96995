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

// A fakeProducer is a producer that only sends single messages.
type fakeProducer struct {
	sarama.SyncProducer
	send func(*sarama.ProducerMessage) error
}

func (p fakeProducer) SendMessage(m *sarama.ProducerMessage) (int32, int64, error) {
	return 0, 0, p.send(m)
}

// sendDeadLetter calls DeadLetterTo for the topic "dead", with a long error.
func sendDeadLetter(ctx context.Context, m *sarama.ConsumerMessage, send func(*sarama.ProducerMessage) error) error {
	cause := errors.New("bad " + strings.Repeat("é", 1000))
	return consumer.DeadLetterTo(fakeProducer{send: send}, "dead")(ctx, consumer.MessageOf(m), cause)
}

func TestDeadLetterKeepsTheRecord(t *testing.T) {
	// The error is cut to 1,024 bytes.
	wantHeaders := "[{trace 1} {assignkit.topic orders} {assignkit.partition 2} {assignkit.offset 17} " +
		"{assignkit.timestamp 1234} {assignkit.error bad " + strings.Repeat("é", 510) + "}]"

	for name, data := range map[string][]byte{"nil": nil, "empty": {}, "one byte": []byte("x")} {
		t.Run(name, func(t *testing.T) {
			m := &sarama.ConsumerMessage{
				Topic: "orders", Partition: 2, Offset: 17, Key: data, Value: data, Timestamp: time.UnixMilli(1234),
				Headers: []*sarama.RecordHeader{{Key: []byte("trace"), Value: []byte("1")}},
			}

			var sent *sarama.ProducerMessage
			err := sendDeadLetter(t.Context(), m, func(m *sarama.ProducerMessage) error {
				sent = m
				return nil
			})

			if err != nil || sent == nil {
				t.Fatalf("DeadLetterTo() = %v and sent %v, want nil and a message", err, sent)
			}
			if sent.Topic != "dead" {
				t.Errorf("topic = %q, want %q", sent.Topic, "dead")
			}
			for field, got := range map[string]sarama.Encoder{"key": sent.Key, "value": sent.Value} {
				if (got == nil) != (data == nil) || got != nil && got.Length() != len(data) {
					t.Errorf("%s = %#v, want %#v", field, got, data)
				}
			}
			if got := fmt.Sprintf("%s", sent.Headers); got != wantHeaders {
				t.Errorf("headers = %s, want %s", got, wantHeaders)
			}
		})
	}
}

func TestDeadLetterRetriesOnlyTransientErrors(t *testing.T) {
	const succeedingCall = 5
	tests := map[string]struct {
		err           error
		wantCalls     int
		misconfigured bool
	}{
		"no brokers":          {err: sarama.ErrOutOfBrokers, wantCalls: succeedingCall},
		"too few replicas":    {err: sarama.ErrNotEnoughReplicas, wantCalls: succeedingCall},
		"unknown topic":       {err: sarama.ErrUnknownTopicOrPartition, wantCalls: succeedingCall},
		"SASL authentication": {err: sarama.ErrSASLAuthenticationFailed, wantCalls: succeedingCall},
		"policy violation":    {err: sarama.ErrPolicyViolation, wantCalls: succeedingCall},

		// A broker rejects a whole batch, so the record is sent once more,
		// alone.
		"too large": {err: sarama.ErrMessageSizeTooLarge, wantCalls: 2},

		"invalid topic":      {err: sarama.ErrInvalidTopic, wantCalls: 1, misconfigured: true},
		"old message format": {err: sarama.ErrUnsupportedForMessageFormat, wantCalls: 1, misconfigured: true},
		"closed client":      {err: sarama.ErrClosedClient, wantCalls: 1, misconfigured: true},
		"no ACL":             {err: sarama.ErrTopicAuthorizationFailed, wantCalls: 1, misconfigured: true},
		"producer configuration": {
			err:       sarama.ConfigurationError("Producing headers requires Kafka at least v0.11"),
			wantCalls: 1, misconfigured: true,
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				calls := 0

				err := sendDeadLetter(t.Context(), &sarama.ConsumerMessage{}, func(*sarama.ProducerMessage) error {
					calls++
					if calls == succeedingCall {
						return nil
					}
					return test.err
				})

				if calls != test.wantCalls {
					t.Errorf("SendMessage was called %d times, want %d", calls, test.wantCalls)
				}
				if got, want := errors.Is(err, test.err), test.wantCalls < succeedingCall; got != want {
					t.Errorf("errors.Is(%v, %v) = %t, want %t", err, test.err, got, want)
				}
				if got := errors.Is(err, callbacks.ErrMisconfigured); got != test.misconfigured {
					t.Errorf("errors.Is(%v, ErrMisconfigured) = %t, want %t", err, got, test.misconfigured)
				}
			})
		})
	}
}

func TestDeadLetterEndsWithItsContext(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()

		err := sendDeadLetter(ctx, &sarama.ConsumerMessage{}, func(*sarama.ProducerMessage) error {
			<-t.Context().Done()
			return nil
		})

		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("DeadLetterTo() with a blocked producer = %v, want context.DeadlineExceeded", err)
		}
	})
}

func TestDeadLetterRefusesItsOwnTopic(t *testing.T) {
	err := sendDeadLetter(t.Context(), &sarama.ConsumerMessage{Topic: "dead"}, nil)

	if !errors.Is(err, callbacks.ErrMisconfigured) {
		t.Errorf("DeadLetterTo() for a record of its own topic = %v, want ErrMisconfigured", err)
	}
}

func TestDeadLetterWaitsBrieflyForAMissingTopic(t *testing.T) {
	tests := map[string]struct {
		missingFor time.Duration
		timeout    time.Duration
		want       error
	}{
		"created soon":       {missingFor: 3 * time.Second, timeout: time.Hour},
		"created too late":   {missingFor: time.Minute, timeout: time.Hour, want: callbacks.ErrMisconfigured},
		"context ends first": {missingFor: time.Minute, timeout: time.Second, want: callbacks.ErrMisconfigured},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), test.timeout)
				defer cancel()
				began := time.Now()
				circuit := breaker.New(3, 1, 10*time.Second) // as in Sarama's producer
				defer time.Sleep(10 * time.Second)           // lets its timer end

				err := sendDeadLetter(ctx, &sarama.ConsumerMessage{}, func(*sarama.ProducerMessage) error {
					return circuit.Run(func() error {
						if time.Since(began) < test.missingFor {
							return sarama.ErrUnknownTopicOrPartition
						}
						return nil
					})
				})

				if !errors.Is(err, test.want) {
					t.Errorf("DeadLetterTo() = %v, want %v", err, test.want)
				}
			})
		})
	}
}

func TestResentDeadLetterDelaysOnlyItsProducer(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		timeSend := func(p sarama.SyncProducer, value []byte) time.Duration {
			began := time.Now()
			m := consumer.MessageOf(&sarama.ConsumerMessage{Value: value})
			consumer.DeadLetterTo(p, "dead")(t.Context(), m, nil)
			return time.Since(began)
		}
		producer := fakeProducer{send: func(m *sarama.ProducerMessage) error {
			if m.Value == nil {
				return nil
			}
			time.Sleep(time.Minute)
			return sarama.ErrInvalidRecord
		}}

		// The record is rejected after a minute, and its second send takes
		// another.
		go timeSend(&producer, []byte("bad"))
		time.Sleep(time.Minute)
		synctest.Wait()

		// A copy counts as another producer, whether by pointer or by value.
		if took := timeSend(new(producer), nil) + timeSend(producer, nil); took > 0 {
			t.Errorf("other producers waited %v, want no wait", took)
		}
		if took := timeSend(&producer, nil); took != time.Minute {
			t.Errorf("the same producer waited %v, want %v", took, time.Minute)
		}
	})
}
