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

// A runFunc runs a consumer, and calls f for each record or batch.
type runFunc func(ctx context.Context, c *consumer.Consumer, f apitest.ClaimFunc) error

func runRecords(ctx context.Context, c *consumer.Consumer, f apitest.ClaimFunc) error {
	return c.Run(ctx, func(ctx context.Context, _ *consumer.Message) error { return f(ctx) })
}

// handlerDeliveries lists the ways to receive records in a handler.
var handlerDeliveries = []struct {
	name    string
	workers int
	run     runFunc
}{
	{"Run", 0, runRecords},
	{"Workers", 2, runRecords},
	{"RunBatches", 0, func(ctx context.Context, c *consumer.Consumer, f apitest.ClaimFunc) error {
		return c.RunBatches(ctx, func(ctx context.Context, _ *consumer.Batch) error { return f(ctx) })
	}},
	{"Sarama", 0, func(ctx context.Context, c *consumer.Consumer, f apitest.ClaimFunc) error {
		return consumer.SaramaHandler(f).Run(ctx, c)
	}},
}

func acceptAll(context.Context) error { return nil }

func TestEagerAssignorIsLoggedOnce(t *testing.T) {
	eager := sticky.Assignor{}
	for name, c := range map[string]struct {
		assignors []strategy.Assignor
		fix       string // "" if nothing is logged
	}{
		"default":     {},
		"cooperative": {assignors: []strategy.Assignor{strategy.Cooperative(eager)}},
		"eager":       {[]strategy.Assignor{eager}, "wrap it in strategy.Cooperative"},
		"migration": {
			[]strategy.Assignor{strategy.Cooperative(eager), eager},
			"remove it from Assignors once all members offer cooperative-sticky",
		},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			addrs := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2}).Addrs()
			cfg := config(addrs, "g", "orders")
			cfg.Assignors = c.assignors
			other := cfg
			log := apitest.LogTo(&cfg)
			a := start(t, "a", cfg, nil)
			a.WaitOwned(2)
			start(t, "b", other, nil).WaitOwned(1)
			a.Closes()
			if c.fix == "" {
				log.HasLines(t, "eager", 0)
				return
			}
			log.HasLines(t, "an eager assignor", 1)
			log.HasInOrder(t, `WARN msg="an eager assignor .* group=g assignor=sticky fix="`+c.fix)
		})
	}
}

const skippedHandOver = "hand-over skipped"

func TestSkippedHandOverIsLogged(t *testing.T) {
	tune.Slow(t)
	for _, d := range handlerDeliveries {
		embeddedtest.RunVirtual(t, d.name, func(t *testing.T) {
			addrs := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3}).Addrs()
			var members []*member
			var logs []*apitest.Log
			for i, owned := range []int{3, 1, 1} {
				cfg := config(addrs, "g", "orders")
				cfg.Workers = d.workers
				cfg.HeartbeatInterval, cfg.TopicInterval = time.Second, time.Minute // minutes pass
				logs = append(logs, apitest.LogTo(&cfg))
				m := newMember(t, "abc"[i:i+1], cfg)
				m.Start(func(ctx context.Context) error { return d.run(ctx, m.Consumer, acceptAll) })
				m.WaitOwned(owned)
				members = append(members, m)
			}
			// A follower stops, then the leader, then a member that is alone.
			for _, step := range []struct{ member, lines int }{{2, 1}, {0, 1}, {1, 0}} {
				time.Sleep(time.Minute)
				m := members[step.member]
				m.Finish(m.Cancel)
				logs[step.member].HasLines(t, skippedHandOver, step.lines)
			}
			logs[0].HasInOrder(t, `WARN msg="`+skippedHandOver+`.* fix=.*Close.*CloseOn`)
		})
	}
}

func TestOnlyAPossibleHandOverIsLoggedAsSkipped(t *testing.T) {
	cancel := func(m *member) { m.Finish(m.Cancel) }
	for name, c := range map[string]struct {
		configure func(*consumer.Config)
		stop      func(*member)
	}{
		"Close":      {func(*consumer.Config) {}, (*member).Closes},
		"off":        {func(c *consumer.Config) { c.HandOver.Off = true }, cancel},
		"static":     {func(c *consumer.Config) { c.InstanceID = "a" }, cancel},
		"LeaveNever": {func(c *consumer.Config) { c.LeaveOnClose = consumer.LeaveNever }, cancel},
		"drained": {func(*consumer.Config) {}, func(m *member) {
			err := m.Drain(m.T.Context())
			if err != nil {
				m.T.Errorf("Drain = %v, want nil", err)
			}
			cancel(m)
		}},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			addrs := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2}).Addrs()
			start(t, "b", config(addrs, "g", "orders"), nil).WaitOwned(2)
			cfg := config(addrs, "g", "orders")
			c.configure(&cfg)
			log := apitest.LogTo(&cfg)
			a := start(t, "a", cfg, nil)
			a.WaitOwned(1)
			c.stop(a)
			log.HasLines(t, skippedHandOver, 0)
		})
	}
}
