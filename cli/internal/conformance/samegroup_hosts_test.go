//go:build e2e

package conformance

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/franzbalancer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// A seat has the settings of one member, in terms that every Go host has. No
// member commits, so the lag does not change.
type seat struct {
	*play
	assignor strategy.Assignor
	instance string
	labels   map[string]string
	signals  strategy.Signals
}

// A player is a running member.
type player struct {
	rejoin func(reason string) error
	stop   func()
}

var goHosts = map[string]func(seat) player{
	"consumer": seat.consumer, "saramagroup": seat.saramagroup, "constructor": seat.constructor,
	"Attach": seat.attach, "franzbalancer": seat.franz,
}

var silent = slog.New(slog.DiscardHandler)

// configure turns hand-over off, which adds rounds that no other client has.
func (s seat) configure(cfg *consumer.Config) {
	cfg.Assignors = []strategy.Assignor{s.assignor}
	cfg.InstanceID = s.instance
	cfg.Rack = rack
	cfg.Labels = s.labels
	cfg.Capacity = 2
	cfg.Signals = s.signals
	cfg.HandOver.Off = true
	cfg.Logger = silent
}

func (s seat) consumer() player {
	cfg := consumer.Config{
		Brokers: s.brokers, Group: "g", Topics: []string{"t"}, HeartbeatInterval: heartbeat,
		Commits: consumer.CommitManual,
	}
	s.configure(&cfg)
	c, err := consumer.New(cfg)
	s.must(err)
	return player{rejoin: c.Rejoin, stop: background(context.Background(), func(ctx context.Context) {
		_ = c.Run(ctx, func(context.Context, *consumer.Message) error { return nil })
	})}
}

const configuredData = "configured" // the recorder's own data replaces it

// saramaConfig keeps Sarama's default Version, whose subscriptions have neither a
// generation nor a rack.
func (s seat) saramaConfig() *sarama.Config {
	config := sarama.NewConfig()
	config.RackID = rack
	config.Consumer.Group.Member.UserData = []byte(configuredData)
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.MaxWaitTime = heartbeat
	config.Consumer.Group.InstanceId = s.instance
	config.Consumer.Group.Heartbeat.Interval = heartbeat
	config.Consumer.Group.Rebalance.Retry.Backoff = heartbeat
	if s.cooperative {
		config.Consumer.Group.Rebalance.GroupStrategies[0] = sarama.NewBalanceStrategyCooperativeSticky()
	}
	return config
}

func (s seat) saramagroup() player {
	options := saramagroup.Options{Configure: s.configure}
	group, err := options.NewConsumerGroup(s.brokers, "g", s.saramaConfig())
	s.must(err)
	return player{rejoin: group.(saramagroup.Group).Rejoin, stop: loop(group, idleHandler{setUp: func() {}})}
}

func (s seat) wrapperOptions() saramawrap.Options {
	return saramawrap.Options{
		Assignors: []strategy.Assignor{s.assignor}, Labels: s.labels, Capacity: 2, Signals: s.signals, Logger: silent,
	}
}

func (s seat) constructor() player {
	group, err := s.wrapperOptions().NewConsumerGroup(s.brokers, "g", s.saramaConfig())
	s.must(err)

	// A member without partitions sends heartbeats while it still looks for a
	// second round. It would take the next step's round for that one, and join it
	// without a generation. So the member has started only once Setup has run.
	var started atomic.Bool
	stop := loop(group, idleHandler{setUp: func() { started.Store(true) }})
	s.Cleanup(stop)
	embeddedtest.Eventually(s, "the member's Setup", started.Load)
	return player{rejoin: group.(saramawrap.Group).Rejoin, stop: stop}
}

func (s seat) attach() player {
	config := s.saramaConfig()
	attachment, err := s.wrapperOptions().Attach(s.brokers, "g", config)
	s.must(err)
	group, err := sarama.NewConsumerGroup(s.brokers, "g", config)
	s.must(err)
	handler := attachment.Wrap(idleHandler{setUp: func() {}})
	return player{rejoin: attachment.Rejoin, stop: loop(attachedGroup{group, attachment}, handler)}
}

func (s seat) franz() player {
	b, err := franzbalancer.New(s.assignor,
		franzbalancer.Options{Labels: s.labels, Capacity: 2, Signals: s.signals, Logger: silent})
	s.must(err)
	options := []kgo.Opt{kgo.Balancers(b), kgo.WithHooks(b), kgo.Rack(rack)}
	if s.instance != "" {
		options = append(options, kgo.InstanceID(s.instance))
	}

	client := s.newFranzClient(options...)
	return player{stop: client.Close, rejoin: func(string) error {
		client.ForceRebalance()
		return nil
	}}
}

func (p *play) newFranzClient(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(p.brokers...), kgo.ConsumerGroup("g"),
		kgo.ConsumeTopics("t"), kgo.HeartbeatInterval(heartbeat), kgo.FetchMaxWait(heartbeat),
		kgo.DisableClientMetrics())...)
	p.must(err)
	return client
}

func loop(group sarama.ConsumerGroup, handler sarama.ConsumerGroupHandler) (stop func()) {
	return background(context.Background(), func(ctx context.Context) {
		defer group.Close()
		for ctx.Err() == nil {
			_ = group.Consume(ctx, []string{"t"}, handler) // the test notices a member that does not join
		}
	})
}

func background(ctx context.Context, run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}
