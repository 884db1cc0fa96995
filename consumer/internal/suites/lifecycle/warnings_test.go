package lifecycle

import (
	"context"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestEagerAssignorIsLoggedOnce(t *testing.T) {
	eager := sticky.Assignor{}
	tests := map[string]struct {
		assignors []strategy.Assignor
		fix       string // "" if nothing is logged
	}{
		"default":     {},
		"cooperative": {assignors: []strategy.Assignor{strategy.Cooperative(eager)}},
		"eager":       {assignors: []strategy.Assignor{eager}, fix: "wrap it in strategy.Cooperative"},
		"migration": {
			assignors: []strategy.Assignor{strategy.Cooperative(eager), eager},
			fix:       "remove it from Assignors once all members offer cooperative-sticky",
		},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			addrs := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2}).Addrs()
			cfg := config(addrs, "g", "orders")
			cfg.Assignors = test.assignors
			other := cfg
			log := apitest.LogTo(&cfg)

			// Member a takes part in several rebalances.
			a := start(t, "a", cfg, nil)
			a.WaitOwned(2)
			start(t, "b", other, nil).WaitOwned(1)
			a.Closes()

			if test.fix == "" {
				log.HasLines(t, "eager", 0)
				return
			}
			log.HasLines(t, "an eager assignor", 1)
			log.HasInOrder(t, `WARN msg="an eager assignor .* group=g assignor=sticky fix="`+test.fix)
		})
	}
}

const skippedHandOver = "hand-over skipped"

// Cancelling Run's context leaves no time for a hand-over, unlike Close.
func TestSkippedHandOverIsLogged(t *testing.T) {
	tune.Slow(t)
	for _, api := range handlerAPIs {
		embeddedtest.RunVirtual(t, api.name, func(t *testing.T) {
			addrs := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3}).Addrs()
			accept := func(context.Context) error { return nil }
			join := func(name string, owned int) (*member, *apitest.Log) {
				cfg := config(addrs, "g", "orders")
				cfg.Workers = api.workers
				cfg.HeartbeatInterval = time.Second // long intervals, because minutes pass
				cfg.TopicInterval = time.Minute
				log := apitest.LogTo(&cfg)
				m := newMember(t, name, cfg)
				m.Start(func(ctx context.Context) error { return api.run(ctx, m.Consumer, accept) })
				m.WaitOwned(owned)
				return m, log
			}
			cancelLater := func(m *member) {
				time.Sleep(time.Minute)
				m.Finish(m.Cancel)
			}

			leader, leaderLog := join("a", 3)
			last, lastLog := join("b", 1)
			follower, followerLog := join("c", 1)

			cancelLater(follower)
			followerLog.HasLines(t, skippedHandOver, 1)

			cancelLater(leader)
			leaderLog.HasLines(t, skippedHandOver, 1)
			leaderLog.HasInOrder(t, `WARN msg="`+skippedHandOver+`.* fix=.*Close.*CloseOn`)

			// A member that is alone has nobody to hand over to.
			cancelLater(last)
			lastLog.HasLines(t, skippedHandOver, 0)
		})
	}
}

func TestOnlyAPossibleHandOverIsLoggedAsSkipped(t *testing.T) {
	cancel := func(m *member) { m.Finish(m.Cancel) }
	tests := map[string]struct {
		configure func(*consumer.Config)
		stop      func(*member)
	}{
		"Close":      {stop: (*member).Closes},
		"off":        {configure: func(c *consumer.Config) { c.HandOver.Off = true }, stop: cancel},
		"static":     {configure: func(c *consumer.Config) { c.InstanceID = "a" }, stop: cancel},
		"LeaveNever": {configure: func(c *consumer.Config) { c.LeaveOnClose = consumer.LeaveNever }, stop: cancel},
		"drained": {stop: func(m *member) {
			if err := m.Drain(m.T.Context()); err != nil {
				m.T.Errorf("Drain = %v, want nil", err)
			}
			cancel(m)
		}},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			addrs := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2}).Addrs()
			start(t, "b", config(addrs, "g", "orders"), nil).WaitOwned(2)
			cfg := config(addrs, "g", "orders")
			if test.configure != nil {
				test.configure(&cfg)
			}
			log := apitest.LogTo(&cfg)
			a := start(t, "a", cfg, nil)
			a.WaitOwned(1)

			test.stop(a)

			log.HasLines(t, skippedHandOver, 0)
		})
	}
}
