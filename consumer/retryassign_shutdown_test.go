package consumer_test

import (
	"context"
	"errors"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Shutdown ends the retries of a failing OnAssign, instead of waiting for
// CloseTimeout.
func TestEndWhileAssignIsRetried(t *testing.T) {
	for _, c := range []struct {
		name string
		end  func(*member)
	}{{"Close", func(*member) {}}, {"context", func(m *member) { m.Cancel() }}} {
		embeddedtest.RunVirtual(t, c.name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.RetryAssign, cfg.CloseTimeout = true, 10*embeddedtest.Patience
			tries := make(chan struct{}, 1000)
			cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
				tries <- struct{}{}
				return errors.New("the store is away")
			}}
			a := start(t, "a", cfg, nil)
			<-tries
			<-tries
			c.end(a)
			a.Stop()
			if err := a.Result(); err != nil {
				t.Error(err)
			}
		})
	}
}
