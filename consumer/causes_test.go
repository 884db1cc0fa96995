package consumer_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

var oneRecord = embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}}

// A handler can tell from its context why it was cancelled.
func TestHandlerContextCauses(t *testing.T) {
	for name, test := range map[string]struct {
		cancel func(*member, *kfake.Cluster)
		want   error
	}{
		"lost": {func(_ *member, c *kfake.Cluster) {
			c.Fault(kfake.Fault{Keys: heartbeats, Err: kerr.UnknownMemberID})
		}, partition.ErrLost},
		"revoked": {func(m *member, _ *kfake.Cluster) { m.Stop() }, partition.ErrUndrained},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, oneRecord)
			entered := make(chan struct{}, 2)
			causes := make(chan error, 2)
			a := start(t, "a", config(cluster.Addrs(), "g", "orders"),
				func(ctx context.Context, _ *consumer.Message) error {
					entered <- struct{}{}
					<-ctx.Done()
					causes <- context.Cause(ctx)
					return ctx.Err()
				})
			<-entered
			test.cancel(a, cluster.Fake())
			if cause := <-causes; !errors.Is(cause, test.want) {
				t.Errorf("the cause is %v", cause)
			}
		})
	}
}

func TestCloseTimeoutCancelsAReadersHandler(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cfg := readerConfig(startCluster(t, oneRecord).Addrs(), consumer.Range{Topic: "orders"})
		cfg.CloseTimeout = time.Second
		r, err := consumer.NewReader(cfg)
		if err != nil {
			t.Fatal(err)
		}
		var cause error
		err = r.Run(t.Context(), func(ctx context.Context, _ *consumer.Message) error {
			r.Stop()
			<-ctx.Done()
			cause = context.Cause(ctx)
			return cause
		})
		if err != nil || !errors.Is(cause, shutdown.ErrTimeout) {
			t.Errorf("Run returned %v, and the cause is %v", err, cause)
		}
	})
}

func TestReadyNamesAPendingCommit(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, oneRecord)
		cluster.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.RequestTimedOut, Count: -1})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.StalledAfter, cfg.CloseTimeout = time.Second, time.Second
		a := start(t, "a", cfg, nil)
		a.polls("a pending commit", func() bool { return errors.Is(a.Ready(), commit.ErrPending) })
	})
}
