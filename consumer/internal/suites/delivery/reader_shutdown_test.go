package delivery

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

// A range without an end cannot be incomplete.
func TestReaderStoppedMidRangeReturnsErrIncomplete(t *testing.T) {
	cause := errors.New("no longer needed")
	tests := map[string]struct {
		to     consumer.End
		closes bool // the handler calls Close, instead of cancelling the context
		want   error
	}{
		"cancelled":                 {to: now, want: cause},
		"closed":                    {to: now, closes: true, want: consumer.ErrIncomplete},
		"cancelled, without an end": {},
		"closed, without an end":    {closes: true},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1000}})
			cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders", To: test.to})
			r := apitest.NewReading(t, cfg)
			ctx, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)

			err := r.Run(ctx, func(ctx context.Context, m *consumer.Message) error {
				r.Note(m)
				if m.Offset == 3 && test.closes {
					_ = r.Close()
				} else if m.Offset == 3 {
					cancel(cause)
				}
				return ctx.Err()
			})

			if !errors.Is(err, test.want) {
				t.Errorf("Run() = %v, want %v", err, test.want)
			}
			if test.want != nil && !errors.Is(err, consumer.ErrIncomplete) {
				t.Errorf("Run() = %v, want it to wrap ErrIncomplete", err)
			}
			r.Wants("orders-0", 0, 4)
		})
	}
}

func TestReaderStoppedBeforeRunReturnsErrIncomplete(t *testing.T) {
	tests := map[string]struct {
		read consumer.Range
		want error
	}{
		"a partition": {
			read: consumer.Range{Topic: "orders", Partitions: []int32{0}, To: now},
			want: consumer.ErrIncomplete,
		},
		"a topic": {
			read: consumer.Range{Topic: "orders", To: apitest.ToOffset(3)},
			want: consumer.ErrIncomplete,
		},
		"without an end": {read: consumer.Range{Topic: "orders"}},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{3}})
			forbidden := func(_ context.Context, m *consumer.Message) error {
				t.Errorf("the handler got offset %d, want no call", m.Offset)
				return nil
			}

			cancelled := apitest.NewReading(t, apitest.ReaderConfig(cluster.Addrs(), test.read))
			err := cancelled.Run(apitest.Cancelled(), forbidden)
			if !errors.Is(err, test.want) {
				t.Errorf("Run() with a cancelled context = %v, want %v", err, test.want)
			}
			if test.want != nil && !errors.Is(err, context.Canceled) {
				t.Errorf("Run() with a cancelled context = %v, want it to wrap context.Canceled", err)
			}

			closed := apitest.NewReading(t, apitest.ReaderConfig(cluster.Addrs(), test.read))
			_ = closed.Close()
			if err := closed.Run(t.Context(), forbidden); !errors.Is(err, test.want) {
				t.Errorf("Run() after Close = %v, want %v", err, test.want)
			}
		})
	}
}

func TestReaderCloseAbandonsAStuckHandler(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders"})
		cfg.CloseTimeout = 50 * time.Millisecond
		entered, release := make(chan struct{}), make(chan struct{})
		r := apitest.Read(t, cfg, func(context.Context, *consumer.Message) error {
			close(entered)
			<-release
			return nil
		})
		<-entered

		err := r.Close()

		if !errors.Is(err, consumer.ErrUnclean) {
			t.Errorf("Close() = %v, want ErrUnclean", err)
		}
		close(release)
	})
}
