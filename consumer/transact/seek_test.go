package transact_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// A handler finishes 10 of its 100 records, pauses, and seeks to the 11th.
func TestSeekIntoTheBatch(t *testing.T) {
	for name, stops := range map[string]bool{"running": false, "stopping": true} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			c := startCluster(t, 1, 100)
			var s *transact.Session
			partly := func(ctx context.Context, b *consumer.Batch, o *transact.Output) error {
				if stops {
					defer s.Stop()
				}
				if err := s.Consumer().Pause(b.At()); err != nil {
					return err
				}
				if err := b.Messages[10].Seek(callbacks.Start{From: callbacks.FromOffset, Offset: 10}); err != nil {
					return err
				}
				b.Messages = b.Messages[:10]
				return copying(ctx, b, o)
			}
			a := startWith(t, config(c, "a"), partly, func(built *transact.Session) { s = built })
			waitCommitted(t, c, 1, 10)
			a.closes()
			b := start(t, config(c, "b"), copying)
			waitCommitted(t, c, 1, 100)
			b.closes()
			once(t, c.Addrs(), c.Config("reader"), map[int32]int{0: 100})
		})
	}
}

// The handler seeks past 10 records, and then fails, which discards their
// results.
func TestAFailedHandlersSeekSkipsNoResults(t *testing.T) {
	errBroken := errors.New("broken")
	for _, c := range []struct {
		name    string
		retries int
		target  int64
		stops   bool
		direct  bool // the handler calls Consumer.Seek
		err     error
	}{
		{name: "no retries", target: 10, err: errBroken},
		{name: "retries", retries: -1, target: 10, err: errBroken},
		{name: "end of the batch", retries: -1, target: 100, err: errBroken},
		{name: "Consumer.Seek", retries: -1, target: 10, direct: true, err: errBroken},
		{name: "ErrRepositioned", target: 10, err: callbacks.ErrRepositioned},
		{name: "stopping", retries: -1, target: 10, stops: true, err: context.Canceled},
	} {
		embeddedtest.RunVirtual(t, c.name, func(t *testing.T) {
			cluster := startCluster(t, 1, 100)
			cfg := config(cluster, "a")
			cfg.Consumer.Failure.Retries = c.retries
			var s *transact.Session
			failing := func(ctx context.Context, b *consumer.Batch, o *transact.Output) error {
				if b.Messages[0].Offset > 0 {
					defer s.Stop()
					return copying(ctx, b, o)
				}

				b.Messages = b.Messages[:c.target]
				to := callbacks.Start{From: callbacks.FromOffset, Offset: c.target}
				seek := b.Messages[0].Seek
				if c.direct {
					seek = func(to callbacks.Start) error { return s.Consumer().Seek(b.At(), to) }
				}
				if err := errors.Join(copying(ctx, b, o), seek(to)); err != nil {
					t.Errorf("producing and seeking = %v, want nil", err)
				}
				if c.stops {
					s.Stop()
				}
				time.Sleep(time.Second) // time for transactions
				return c.err
			}

			a := startWith(t, cfg, failing, func(built *transact.Session) { s = built })
			err := a.Result()

			if !c.stops && (!errors.Is(err, c.err) || !strings.Contains(err.Error(), "seek")) {
				t.Errorf("Run() = %v, want the handler's error and the seek", err)
			}
			b := start(t, config(cluster, "b"), copying)
			waitCommitted(t, cluster, 1, 100)
			b.closes()
			once(t, cluster.Addrs(), cluster.Config("reader"), map[int32]int{0: 100})
		})
	}
}

func TestAnOperatorsSeekSkipsTheRecordsOfAFailingHandler(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, 1, 100)
		cfg := config(c, "a")
		cfg.Consumer.Failure.Retries = -1
		entered, sought := make(chan struct{}), make(chan struct{})
		poisoned := func(ctx context.Context, b *consumer.Batch, o *transact.Output) error {
			if b.Messages[0].Offset > 0 {
				return copying(ctx, b, o)
			}
			close(entered)
			<-sought
			return errors.New("broken")
		}
		a := start(t, cfg, poisoned)
		<-entered

		at := a.Consumer().Stats().Partitions[0].Partition
		err := a.Consumer().Seek(at, callbacks.Start{From: callbacks.FromOffset, Offset: 10})
		close(sought)

		if err != nil {
			t.Fatalf("Seek() = %v, want nil", err)
		}
		waitCommitted(t, c, 1, 100)
		a.closes()
	})
}
