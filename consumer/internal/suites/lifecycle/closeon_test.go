package lifecycle

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// runPolling is a [runFunc] that polls for one record at a time.
func runPolling(ctx context.Context, c *consumer.Consumer, f apitest.ClaimFunc) error {
	for {
		_, err := c.Poll(ctx, 1)
		if err == nil {
			err = f(ctx)
		}

		if errors.Is(err, consumer.ErrNotRunning) {
			return c.Close()
		}
		if err != nil {
			return err
		}
	}
}

func TestCloseOnLetsHandlersFinish(t *testing.T) {
	type key struct{}
	apis := map[string]runFunc{"Run": runRecords, "RunBatches": runBatches, "Poll": runPolling}

	for name, run := range apis {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, oneRecord)
			m := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
			ctx, interrupt := context.WithCancel(context.WithValue(t.Context(), key{}, name))
			defer interrupt()

			// The interrupt arrives while a record is in flight.
			closing := make(chan struct{})
			handle := func(ctx context.Context) error {
				interrupt()
				<-closing
				time.Sleep(time.Second)
				if err := ctx.Err(); err != nil {
					t.Errorf("Err of the handler's context = %v, want nil", err)
				}
				if got := ctx.Value(key{}); got != name {
					t.Errorf("Value of the handler's context = %v, want %s", got, name)
				}
				return nil
			}

			ctx = m.CloseOn(ctx, func() { close(closing) })
			if err := run(ctx, m.Consumer, handle); err != nil {
				t.Fatalf("%s = %v, want nil", name, err)
			}

			embeddedtest.Produce(t, cluster, "orders", 0, 1)
			apitest.ExpectResumption(t, cluster, 1, "orders-0@1")
		})
	}
}

func TestCloseOnEndedContextDoesNotConnect(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		m := newMember(t, "a", config([]string{embeddedtest.Silent(t)}, "g", "orders"))

		began := time.Now()
		err := m.Run(m.CloseOn(apitest.Cancelled(), nil), acceptRecord)

		if took := time.Since(began); err != nil || took > 0 {
			t.Errorf("Run = %v after %v, want nil at once", err, took)
		}
	})
}

// CloseOn must call stop when Run fails. If it did not, the process would
// ignore its next signal.
func TestCloseOnCallsStopAfterAFailure(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		m := newMember(t, "a", config([]string{embeddedtest.Nobody(t)}, "g", "orders"))
		ctx, stop := context.WithCancel(t.Context())

		err := m.Run(m.CloseOn(ctx, stop), acceptRecord)

		if err == nil {
			t.Error("Run without a broker = nil, want an error")
		}
		embeddedtest.Eventually(t, "the call of stop", func() bool { return ctx.Err() != nil })
	})
}
