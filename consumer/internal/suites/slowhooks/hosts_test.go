package slowhooks

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/franzbalancer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

func TestMain(m *testing.M) {
	tune.Parallel(16)
	embeddedtest.Main(m)
}

const (
	group      = "g"
	topic      = "orders"
	partitions = 6
	heartbeat  = 50 * time.Millisecond
	// speedUp divides the times of a test on real time.
	speedUp = 50
)

var quiet = slog.New(slog.DiscardHandler)

// A pod is what a host needs to start one member.
type pod struct {
	brokers  []string
	name     string
	assignor strategy.Assignor
}

func (p pod) labels() map[string]string { return map[string]string{"pod": p.name} }

// A host is a client that runs an assignor.
type host struct {
	name     string
	start    func(*testing.T, pod) (stop func())
	realTime bool // Sarama's own group cannot run on virtual time
	// fixesJoin is true if the host takes the user data at the instant of the join.
	// The others may wait for a connection in between.
	fixesJoin bool
}

var hosts = []host{
	{name: "Consumer", start: startConsumer, fixesJoin: true},
	{name: "saramagroup", start: startSaramaGroup, fixesJoin: true},
	{name: "franz-go", start: startFranz},
	{name: "attached", start: startAttached, realTime: true},
	{name: "saramawrap", start: startWrapper, realTime: true},
}

func startConsumer(t *testing.T, p pod) func() {
	_, stop := runConsumer(t, p)
	return stop
}

func runConsumer(t *testing.T, p pod) (*consumer.Consumer, func()) {
	cfg := membertest.Config(p.brokers, group, topic)
	cfg.Assignors = []strategy.Assignor{p.assignor}
	cfg.Labels = p.labels()
	cfg.CommitInterval = time.Minute
	cfg.TopicInterval = time.Minute
	member, err := consumer.New(cfg)
	must(t, err)

	return member, background(t, func(ctx context.Context) {
		member.Run(ctx, func(context.Context, *consumer.Message) error { return nil })
	})
}

func startSaramaGroup(t *testing.T, p pod) func() {
	options := saramagroup.Options{
		Assignors: []strategy.Assignor{p.assignor},
		Configure: func(cfg *consumer.Config) {
			cfg.Labels = p.labels()
			cfg.Logger = quiet
		},
	}
	member, err := options.NewConsumerGroup(p.brokers, group, saramaConfig())
	must(t, err)
	return consume(t, member)
}

func startFranz(t *testing.T, p pod) func() {
	balancer, err := franzbalancer.New(p.assignor, franzbalancer.Options{Labels: p.labels(), Logger: quiet})
	must(t, err)
	client, err := kgo.NewClient(kgo.SeedBrokers(p.brokers...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic),
		kgo.Balancers(balancer), kgo.WithHooks(balancer), kgo.Dialer(embeddedtest.Dialer{}.DialContext),
		kgo.HeartbeatInterval(heartbeat), kgo.DisableClientMetrics(),
		kgo.DisableAutoCommit()) // a commit would wait for a mutex, which stops virtual time
	must(t, err)

	return background(t, func(ctx context.Context) {
		<-ctx.Done()
		client.Close()
	})
}

func startAttached(t *testing.T, p pod) func() {
	options := saramawrap.Options{Assignors: []strategy.Assignor{p.assignor}, Labels: p.labels(), Logger: quiet}
	conf := saramaConfig()
	attachment, err := options.Attach(p.brokers, group, conf)
	must(t, err)
	t.Cleanup(func() { attachment.Close() })

	member, err := sarama.NewConsumerGroup(p.brokers, group, conf)
	must(t, err)
	return consume(t, member)
}

func startWrapper(t *testing.T, p pod) func() {
	options := saramawrap.Options{Assignors: []strategy.Assignor{p.assignor}, Labels: p.labels(), Logger: quiet}
	member, err := options.NewConsumerGroup(p.brokers, group, saramaConfig())
	must(t, err)
	return consume(t, member)
}

func saramaConfig() *sarama.Config {
	conf := embeddedtest.NewConfig()
	conf.Version = sarama.V3_2_0_0
	conf.Consumer.Group.Heartbeat.Interval = heartbeat
	conf.Consumer.Group.Session.Timeout = time.Minute
	conf.Consumer.MaxWaitTime = heartbeat
	return conf
}

// consume runs the usual loop around a Sarama group.
func consume(t *testing.T, member sarama.ConsumerGroup) (stop func()) {
	return background(t, func(ctx context.Context) {
		defer member.Close()
		for ctx.Err() == nil {
			member.Consume(ctx, []string{topic}, idleHandler{})
		}
	})
}

type idleHandler struct{}

func (idleHandler) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (idleHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (idleHandler) ConsumeClaim(_ sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for range claim.Messages() {
	}
	return nil
}

// background runs a member until stop is called or the test ends.
func background(t *testing.T, run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })

	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("got %v, want no error", err)
	}
}
