package consumer_test

import (
	"sync/atomic"
	"testing"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// closing is an assignor that closes its consumer in the UserData hook.
type closing struct {
	strategy.Assignor
	consumer *atomic.Pointer[member]
}

func (c closing) Name() string                { return "cooperative-closing" }
func (c closing) Protocol() strategy.Protocol { return strategy.ProtocolCooperative }

func (c closing) UserData([]string) ([]byte, error) {
	if m := c.consumer.Load(); m != nil {
		return nil, m.Close()
	}
	return nil, nil
}

// Calling Close from an assignor's hook must not deadlock.
func TestCloseInAnAssignor(t *testing.T) { embeddedtest.Virtual(t, testCloseInAnAssignor) }

func testCloseInAnAssignor(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
	cfg := config(cluster.Addrs(), "g", "orders")
	var c atomic.Pointer[member]
	cfg.Assignors = []strategy.Assignor{closing{strategy.Cooperative(sticky.Assignor{}), &c}}
	a := start(t, "a", cfg, nil)
	a.WaitOwned(2)
	c.Store(a)
	if err := a.Rejoin("test"); err != nil {
		t.Fatal(err)
	}
	if err := a.Result(); err != nil {
		t.Error(err)
	}
}
