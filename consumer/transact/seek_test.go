package transact_test

import (
	"context"
	"testing"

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
