package consumertest_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/consumertest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestConsumerProtocol(t *testing.T) {
	t.Parallel()
	embeddedtest.Rerun(t, TestJoinAndLeave, TestJoinFirst, TestProduce, TestExpire, TestKillCoordinator, TestSlow,
		TestGrow, TestSettleWaitsForPrepare, TestCallbackThatHangs, TestRebalanceMovesNothing, TestWithoutPrepare,
		TestSlowLeave)
}

func TestRebalanceMovesNothing(t *testing.T) { embeddedtest.Virtual(t, testRebalanceMovesNothing) }

func testRebalanceMovesNothing(t *testing.T) {
	c := cluster(t, 1)
	cfg := billing(t)
	if cfg.GroupProtocol != "" {
		cfg.ServerAssignor = "range"
	}
	app := run(t, c.Prepare(cfg))
	c.Settle(t, 1)
	c.Join(t)
	calls, generation := len(app.noted(0)), app.Stats().Generation
	c.Rebalance(t)
	if now := app.Stats().Generation; now <= generation || len(app.noted(calls)) > 0 {
		t.Errorf("generation %d became %d, with callbacks %q", generation, now, app.noted(calls))
	}
}

func TestWithoutPrepare(t *testing.T) {
	t.Parallel()
	// Applications reach the cluster over real sockets, so this test does too.
	c := consumertest.NewCluster(t, consumertest.Config{
		Topics: map[string]int32{"orders": 4}, Group: "billing", Patience: embeddedtest.Patience,
	})
	cfg := billing(t)
	cfg.Brokers = c.Addrs()
	cfg.HeartbeatInterval = 50 * time.Millisecond
	cfg.Logger = slog.New(slog.DiscardHandler)
	cfg.HandOver.Off = true
	run(t, cfg)
	c.Settle(t, 1)
	if m := c.Join(t); count(m.Owned()) != 2 {
		t.Errorf("the added member has %v", m.Owned())
	}
}

// TestSlowLeave delays only the request that leaves the group.
func TestSlowLeave(t *testing.T) { embeddedtest.Virtual(t, testSlowLeave) }

func testSlowLeave(t *testing.T) {
	c := cluster(t, 1)
	end := c.Slow(t, time.Hour, consumertest.LeaveGroup)
	cfg := billing(t)
	cfg.HandOver.Off = true // a hand-over would start a rebalance
	app := run(t, c.Prepare(cfg))
	c.Settle(t, 1)
	app.Stop()
	c.Wait(t, "the partitions are revoked", func() bool { return len(app.noted(0)) == 2 })
	c.Produce(t, consumertest.Record{Topic: "orders"}) // An undelayed request to leave would finish during this call.
	c.Settle(t, 1)
	end()
	c.Settle(t, 0)
}

func TestWhatTheConsumerProtocolCannotDo(t *testing.T) {
	embeddedtest.Virtual(t, testWhatTheConsumerProtocolCannotDo)
}

func testWhatTheConsumerProtocolCannotDo(t *testing.T) {
	c, cfg := cluster(t, 1), billing(t)
	cfg.GroupProtocol = consumer.GroupProtocolConsumer
	c.Prepare(cfg)
	got := failing(t, func(t testing.TB) { c.Slow(t, time.Second, consumertest.SyncGroup) })
	if !strings.Contains(got, "has no SyncGroup") {
		t.Errorf("Slow says %q", got)
	}
	c.Prepare(billing(t))
	if got := failing(t, func(t testing.TB) { c.Settle(t, 2) }); !strings.Contains(got, "cannot convert a group") {
		t.Errorf("with both protocols, Settle says %q", got)
	}
}
