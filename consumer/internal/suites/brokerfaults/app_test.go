package brokerfaults_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/consumer/transact"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/strategy"
)

// An api is a way in which an application receives records.
type api string

const (
	viaRun      api = "Run"
	viaBatch    api = "RunBatches"
	viaPoll     api = "Poll"
	viaSarama   api = "saramagroup"
	viaTransact api = "transact"
	viaReader   api = "Reader"
)

var latest = callbacks.Start{From: callbacks.FromLatest}

// A setup describes an application. The zero value is a member that reads
// orders through Run, with default settings.
type setup struct {
	api     api
	config  consumer.Config // a Reader uses the fields that ReaderConfig also has
	maxWait time.Duration   // fetch.max.wait.ms
	handle  func(*consumer.Message)
	handler consumer.Handler                  // used instead of the handle field; must count records itself
	claims  sarama.ConsumerGroupHandler       // replaces the app as the handler of saramagroup
	serve   func(context.Context, *app) error // runs the consumer, in place of the handlers above
	wired   func(*sim.Client)                 // called before the first request
	adjust  func(*sarama.Config)              // may replace the dialer
	built   func(*consumer.Consumer)          // called before the consumer runs
	context context.Context                   // Run's context; the default is cancelled by app.crash

	to          consumer.End // the end of a Reader's ranges
	waitMissing bool         // sets ReaderConfig.WaitMissing
	noCommits   bool         // with CommitManual, the handler leaves all commits to the test

	// If outside is set, the Reader runs without a group and counts its records
	// here.
	outside *tally
}

// An app is a running application. With CommitManual it commits each record.
type app struct {
	setup
	*membertest.Member
	world    *world
	network  *sim.Client
	consumer *consumer.Consumer // nil for a Reader and for saramagroup
	session  *transact.Session  // nil for other APIs
	close    func() error
	ready    func() error
	polled   atomic.Bool // the last Poll has returned

	mu     sync.Mutex
	losses []callbacks.LossReason
}

// forEach runs a subtest for each API.
func forEach(t *testing.T, apis []api, test func(t *testing.T, via api)) {
	for _, via := range apis {
		t.Run(string(via), func(t *testing.T) { test(t, via) })
	}
}

// start runs an application, and returns when it has connected.
func (w *world) start(s setup) *app {
	w.t.Helper()
	a := &app{setup: s, world: w, Member: membertest.New(w.t, fmt.Sprintf("app%d", len(w.apps)))}
	if s.outside != nil {
		a.Name = "reader"
	}
	a.network = w.NewClient(a.Name)
	if s.wired != nil {
		s.wired(a.network)
	}
	run, err := a.build()
	if err != nil {
		w.t.Fatal(err)
	}
	w.apps = append(w.apps, a)
	w.note("%s starts", a.Name)
	a.Go(func(ctx context.Context) error {
		err := run(cmp.Or(s.context, ctx))
		w.note("%s has ended: %v", a.Name, err)
		return err
	})
	synctest.Wait()
	return a
}

func (a *app) build() (run func(context.Context) error, err error) {
	cfg := a.Watch(a.config)
	cfg.Group, cfg.Sarama = group, saramaConfig(a.network)
	if a.adjust != nil {
		a.adjust(cfg.Sarama)
	}
	if cfg.Brokers == nil {
		cfg.Brokers = []string{sim.Bootstrap}
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	if a.world.verbose {
		cfg.Logger = slog.New(slog.NewTextHandler(a.world.t.Output(), nil)).With("app", a.Name)
	}
	if a.config.Sarama != nil {
		cfg.Sarama.Consumer.Interceptors = a.config.Sarama.Consumer.Interceptors
	}
	if a.maxWait > 0 {
		cfg.Sarama.Consumer.MaxWaitTime = a.maxWait
	}
	if cfg.Topics == nil {
		cfg.Topics = []string{orders}
	}
	if a.api == viaBatch && cfg.Batch == (consumer.BatchLimits{}) {
		cfg.Batch = consumer.BatchLimits{MaxRecords: 64, MaxWait: 200 * time.Millisecond}
	}
	if a.api == viaReader {
		return a.buildReader(&cfg)
	}
	cfg.Callbacks = callbacks.Chain(callbacks.Funcs{OnLost: a.lost}, cfg.Callbacks)
	if a.api == viaSarama {
		return a.buildSaramaGroup(cfg)
	}
	if err := a.newConsumer(cfg); err != nil {
		return nil, err
	}
	a.close = a.consumer.Close
	a.ready = a.consumer.Ready
	if a.built != nil {
		a.built(a.consumer)
	}
	if a.serve != nil {
		return func(ctx context.Context) error { return a.serve(ctx, a) }, nil
	}
	switch a.api {
	case viaBatch:
		return func(ctx context.Context) error { return a.consumer.RunBatches(ctx, a.processBatch) }, nil
	case viaTransact:
		return func(ctx context.Context) error { return a.transact(ctx, a.processBatch) }, nil
	case viaPoll:
		a.close = func() error { a.consumer.Stop(); return nil }
		return a.poll, nil
	}
	return func(ctx context.Context) error { return a.consumer.Run(ctx, a.process) }, nil
}

func (a *app) newConsumer(cfg consumer.Config) (err error) {
	if a.api != viaTransact {
		a.consumer, err = consumer.New(cfg)
		return err
	}
	a.noCommits = true
	a.session, err = transact.New(transact.Config{Consumer: cfg, Prefix: group})
	if err == nil {
		a.consumer = a.session.Consumer()
	}
	return err
}

func (a *app) transact(ctx context.Context, h consumer.BatchHandler) error {
	return a.session.Run(ctx, func(ctx context.Context, b *consumer.Batch, _ *transact.Output) error {
		return h(ctx, b)
	})
}

func (a *app) buildSaramaGroup(cfg consumer.Config) (run func(context.Context) error, err error) {
	g, err := apitest.NewSaramaGroup(cfg)
	if err != nil {
		return nil, err
	}
	a.close = g.Close
	a.ready = g.Ready
	if a.claims == nil {
		a.claims = a
	}
	return func(ctx context.Context) error { return apitest.Consume(ctx, g, cfg.Topics, a.claims) }, nil
}

func (a *app) buildReader(cfg *consumer.Config) (run func(context.Context) error, err error) {
	cfg.Sarama.RackID = cfg.Rack
	own := consumer.ReaderConfig{
		Brokers: cfg.Brokers, Group: group, Commits: cfg.Commits, OutOfRange: cfg.OutOfRange,
		WaitMissing:  a.outside != nil || a.waitMissing,
		StalledAfter: cfg.StalledAfter, TopicInterval: cfg.TopicInterval,
		Failure: cfg.Failure, Observer: cfg.Observer, Logger: cfg.Logger, Sarama: cfg.Sarama,
		OnDeleted: func(p strategy.TopicPartition) {
			removed := strategy.ByTopic([]strategy.TopicPartition{p})
			a.lost(context.Background(), &callbacks.Loss{Removed: removed, Reason: callbacks.LossDeleted})
		},
	}
	if a.outside != nil {
		own.Group = ""
	}
	for _, topic := range cfg.Topics {
		own.Ranges = append(own.Ranges, consumer.Range{Topic: topic, From: cfg.Start, To: a.to})
	}
	reader, err := consumer.NewReader(own)
	if err != nil {
		return nil, err
	}
	a.close = reader.Close
	return func(ctx context.Context) error { return reader.Run(ctx, a.process) }, nil
}

func (a *app) count(m *consumer.Message) {
	if a.handle != nil {
		a.handle(m)
	}
	cmp.Or(a.outside, &a.world.handled).add(sim.ID(m.Value))
}

func (a *app) process(ctx context.Context, m *consumer.Message) error {
	if a.handler != nil {
		return a.handler(ctx, m)
	}
	a.count(m)
	if a.config.Commits == consumer.CommitManual && !a.noCommits {
		m.Commit(ctx) // if this commit fails, a later record's commit covers it
	}
	return nil
}

func (a *app) processBatch(ctx context.Context, b *consumer.Batch) error {
	for i := range b.Messages {
		if err := a.process(ctx, &b.Messages[i]); err != nil {
			return err
		}
	}
	return nil
}

func (a *app) poll(ctx context.Context) error {
	defer a.consumer.Close()
	defer a.polled.Store(true)
	for ctx.Err() == nil { // check ctx here, because Poll returns buffered records even after cancellation
		batches, err := a.consumer.Poll(ctx, 100)
		if err != nil {
			return err
		}
		for _, b := range batches {
			for i := range b.Messages {
				a.process(ctx, &b.Messages[i])
			}
		}
	}
	return ctx.Err()
}

func (a *app) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (a *app) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (a *app) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		a.count(consumer.MessageOf(m))
		session.MarkMessage(m, "")
		if a.config.Commits == consumer.CommitManual && !a.noCommits {
			session.Commit()
		}
	}
	return nil
}

func (a *app) lost(_ context.Context, l *callbacks.Loss) error {
	a.world.note("%s loses %v: %s", a.Name, l.Removed, l.Reason)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.losses = append(a.losses, l.Reason)
	return nil
}

// eventsOf returns the events of one type that an application has observed.
func eventsOf[E consumer.Event](a *app) []E { return membertest.EventsOf[E](a.Member) }

func (a *app) expectNoLoss() {
	a.world.t.Helper()
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.losses) > 0 {
		a.world.t.Errorf("%s lost partitions: %v", a.Name, a.losses)
	}
}

func (a *app) owns(p strategy.TopicPartition) bool {
	return slices.ContainsFunc(a.consumer.Owned(), func(t strategy.TopicPartitions) bool {
		return t.Topic == p.Topic && slices.Contains(t.Partitions, p.Partition)
	})
}

// stop shuts the application down gracefully and waits until it has ended.
func (a *app) stop() {
	a.world.t.Helper()
	if err := a.close(); err != nil {
		a.world.t.Errorf("closing %s: %v", a.Name, err)
	}
	<-a.Done
}

// crash ends the application without a last commit or a LeaveGroup request.
func (a *app) crash() {
	a.network.Cut()
	a.Cancel()
}

// A reference is a franz-go client that reads topics from their beginning.
type reference struct {
	network *sim.Client
	read    tally
	stop    func()
}

func (w *world) startReference(topics []string, opts ...kgo.Opt) *reference {
	w.t.Helper()
	r := &reference{network: w.NewClient("franz-go")}
	r.network.Exempt = true
	client, err := kgo.NewClient(append(opts,
		kgo.SeedBrokers(sim.Bootstrap), kgo.Dialer(r.network.DialContext), kgo.ConsumeTopics(topics...))...)
	if err != nil {
		w.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var polling sync.WaitGroup
	polling.Go(func() {
		for ctx.Err() == nil {
			client.PollFetches(ctx).EachRecord(func(record *kgo.Record) { r.read.add(sim.ID(record.Value)) })
		}
	})
	r.stop = sync.OnceFunc(func() {
		cancel()
		polling.Wait()
		r.network.Cut()
		client.Close()
	})
	w.t.Cleanup(r.stop)
	return r
}
