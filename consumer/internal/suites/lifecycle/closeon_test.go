package lifecycle

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestCloseOnLetsHandlersFinish(t *testing.T) {
	type key struct{}
	for name, run := range map[string]func(context.Context, *consumer.Consumer, apitest.ClaimFunc) error{
		"Run": func(ctx context.Context, c *consumer.Consumer, f apitest.ClaimFunc) error {
			return c.Run(ctx, func(ctx context.Context, _ *consumer.Message) error { return f(ctx) })
		},
		"RunBatches": func(ctx context.Context, c *consumer.Consumer, f apitest.ClaimFunc) error {
			return c.RunBatches(ctx, func(ctx context.Context, _ *consumer.Batch) error { return f(ctx) })
		},
		"Sarama": func(ctx context.Context, c *consumer.Consumer, f apitest.ClaimFunc) error {
			return consumer.SaramaHandler(f).Run(ctx, c)
		},
		"Poll": func(ctx context.Context, c *consumer.Consumer, f apitest.ClaimFunc) (err error) {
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
			apitest.ExpectNextMemberBegins(t, cluster, "orders-0@1")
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
			r := apitest.Read(t, apitest.ReaderConfig([]string{broker(t)}, consumer.Range{Topic: "orders"}), nil)
			time.Sleep(time.Second)
			began := time.Now()
			if err := r.Close(); err != nil || time.Since(began) > 0 {
				t.Errorf("Close returned %v after %v", err, time.Since(began))
			}
		})
	}
}
