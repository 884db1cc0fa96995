package transact_test

import (
	"context"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/transact"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// TestPrepare stops a session during the application's OnPrepare.
func TestPrepare(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, 2, 0)
		a := start(t, config(c, "a"), copying)
		embeddedtest.Eventually(t, "a has the partitions", func() bool { return len(a.noted()) > 0 })

		var b *transact.Session
		discarded := 0
		cfg := config(c, "b")
		cfg.Consumer.Callbacks = callbacks.Funcs{
			OnPrepare: func(ctx context.Context, _ *callbacks.Preparation) error {
				b.Stop()
				<-ctx.Done()
				return nil
			},
			OnDiscard: func(context.Context, *callbacks.Preparation) error { discarded++; return nil },
		}
		b, err := transact.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), embeddedtest.Patience)
		defer cancel()
		if err := b.Run(ctx, copying); err != nil || discarded != 1 {
			t.Errorf("Run returned %v after %d calls of OnDiscard", err, discarded)
		}
	})
}
