package consumer_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// A claimFunc is a Sarama handler that calls a function for each record.
type claimFunc func(context.Context) error

func (claimFunc) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (claimFunc) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (f claimFunc) ConsumeClaim(s sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		// Ignore the session's cancellation, which every revocation causes.
		if err := f(context.WithoutCancel(s.Context())); err != nil {
			return err
		}
		s.MarkMessage(m, "")
	}
	return nil
}

func TestCloseOnLetsHandlersFinish(t *testing.T) {
	type key struct{}
	for name, run := range map[string]func(context.Context, *consumer.Consumer, claimFunc) error{
		"Run": func(ctx context.Context, c *consumer.Consumer, f claimFunc) error {
			return c.Run(ctx, func(ctx context.Context, _ *consumer.Message) error { return f(ctx) })
		},
		"RunBatches": func(ctx context.Context, c *consumer.Consumer, f claimFunc) error {
			return c.RunBatches(ctx, func(ctx context.Context, _ *consumer.Batch) error { return f(ctx) })
		},
		"Sarama": func(ctx context.Context, c *consumer.Consumer, f claimFunc) error {
			return consumer.SaramaHandler(f).Run(ctx, c)
		},
		"Poll": func(ctx context.Context, c *consumer.Consumer, f claimFunc) (err error) {
			for err == nil {
				_, err = c.Poll(ctx, 1)
				if err == nil {
					err = f(ctx)
				}
			}
			if errors.Is(err, consumer.ErrNotRunning) {
				return c.Close()
			}
			return err
		},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
			m := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
			ctx, interrupt := context.WithCancel(context.WithValue(t.Context(), key{}, name))
			defer interrupt()
			released := make(chan struct{})
			err := run(m.CloseOn(ctx, func() { close(released) }), m.Consumer, func(ctx context.Context) error {
				interrupt()
				<-released
				time.Sleep(time.Second)
				if ctx.Err() != nil || ctx.Value(key{}) != name {
					t.Errorf("the handler's context has error %v and value %v", ctx.Err(), ctx.Value(key{}))
				}
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
			embeddedtest.Produce(t, cluster, "orders", 0, 1)
			nextBegins(t, cluster, "orders-0@1")
		})
	}
}

func TestCloseOnEndedContextDoesNotConnect(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		m := newMember(t, "a", config([]string{embeddedtest.Silent(t)}, "g", "orders"))
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		began := time.Now()
		err := m.Run(m.CloseOn(ctx, nil), func(context.Context, *consumer.Message) error { return nil })
		if err != nil || time.Since(began) > 0 {
			t.Errorf("Run returned %v after %v", err, time.Since(began))
		}
	})
}

// CloseOn must call stop when Run fails. If it did not, the process would
// ignore its next signal.
func TestCloseOnCallsStopAfterAFailure(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		m := newMember(t, "a", config([]string{embeddedtest.Nobody(t)}, "g", "orders"))
		ctx, stop := context.WithCancel(t.Context())
		if m.Run(m.CloseOn(ctx, stop), func(context.Context, *consumer.Message) error { return nil }) == nil {
			t.Error("Run succeeded without a broker")
		}
		embeddedtest.Eventually(t, "the call of stop", func() bool { return ctx.Err() != nil })
	})
}

func TestReaderCloseDuringTheFirstConnection(t *testing.T) {
	for name, broker := range map[string]func(testing.TB) string{
		"refused": embeddedtest.Nobody, "silent": embeddedtest.Silent,
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			r := read(t, readerConfig([]string{broker(t)}, consumer.Range{Topic: "orders"}), nil)
			time.Sleep(time.Second)
			began := time.Now()
			if err := r.Close(); err != nil || time.Since(began) > 0 {
				t.Errorf("Close returned %v after %v", err, time.Since(began))
			}
		})
	}
}
