package brokerfaults_test

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/consumer/transact"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/reusetest"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// sweepResults is the topic to which transactions write.
const sweepResults = "results"

// restartDelay is how long a supervisor takes to replace a process.
const restartDelay = 2 * time.Second

// A sweepApp describes an application. All start at the latest record.
type sweepApp struct {
	topics  []string // the default is orders
	pattern string   // takes the place of topics
	static  bool
	eager   bool
	warmUp  time.Duration // how long OnPrepare takes
	work    time.Duration // how long a call of the handler takes
	rules   string        // the path of a rules file
	echoTo  string        // a topic of two or more partitions, to which the handler writes

	seeks          bool          // a transactional handler seeks by time to a batch's later records
	beforeSeek     time.Duration // how long it takes until then
	pausesAndLists bool          // the process pauses until OnAssign has listed the log's ends
	revision       string
	fails          bool // the handler fails, and is retried for ever
}

// A sweepProcess is one process of an application.
type sweepProcess struct {
	sweepApp
	run        *sweepRun
	role, name string
	network    *sim.Client
	cancel     context.CancelFunc
	stopping   chan struct{} // closed to shut the process down gracefully
	done       chan struct{}
	consumer   *consumer.Consumer // nil for the drop-in

	// Guarded by the run's mutex.
	owned  map[strategy.TopicPartition]*sweepOwnership
	ready  func() error
	began  time.Time
	ended  time.Time
	killed bool
	dead   bool      // nothing that the process does counts any more
	warned time.Time // when it last logged one of waitWarnings
	busy   int       // the records that are in its handlers

	failedLastCommit, warnedOfLateStart, warnedOfGuess bool
	// Sarama's client holds a mutex while it waits for a response. Closing it
	// before lockedUntil would stop virtual time.
	lockedUntil time.Time
}

// start starts an application, which a supervisor keeps running until stop. The
// pause keeps the timers of two members, and the story's steps, from
// coinciding.
func (r *sweepRun) start(role string, a sweepApp) {
	r.launch(role, a, nil)
	time.Sleep(137 * time.Millisecond)
}

// launch starts a process, unless the role's process is no longer former.
func (r *sweepRun) launch(role string, a sweepApp, former *sweepProcess) {
	ctx, cancel := context.WithCancel(context.Background())
	p := &sweepProcess{
		sweepApp: a, run: r, role: role, cancel: cancel, began: time.Now(),
		stopping: make(chan struct{}), done: make(chan struct{}),
		owned: map[strategy.TopicPartition]*sweepOwnership{},
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.roles[role] != former {
		return
	}
	p.name = r.processName(role)
	p.network = r.NewClient(p.name) // takes no mutex
	r.processes[p.name] = p
	r.roles[role] = p
	r.note("%s starts", p.name)
	r.background.Go(func() {
		err := p.serve(ctx)
		r.note("%s has ended: %v", p.name, err)
		died := r.processEnded(p, err)
		close(p.done)
		if !died {
			p.replace()
		}
	})
}

// stop shuts an application down gracefully, and waits until it has ended or
// died.
func (r *sweepRun) stop(role string) {
	r.mu.Lock()
	lockedUntil := r.roles[role].lockedUntil
	r.mu.Unlock()
	time.Sleep(time.Until(lockedUntil))
	r.mu.Lock()
	p := r.roles[role]
	delete(r.roles, role)
	r.noteClosing(p)
	r.mu.Unlock()
	r.note("%s stops", p.name)
	close(p.stopping)
	select {
	case <-p.done:
	case <-time.After(5 * time.Minute):
		r.t.Fatalf("%s is still running 5 min after Close, want it to have ended", p.name)
	}
}

// kill ends the process without another request.
func (p *sweepProcess) kill() {
	p.run.processDied(p)
	p.network.Cut()
	p.cancel()
	p.run.background.Go(p.replace)
}

func (p *sweepProcess) replace() {
	if p.run.sleep(cmp.Or(p.run.story.restart, restartDelay)) {
		p.run.launch(p.role, p.sweepApp, p)
	}
}

// serve runs the application. After a graceful stop it returns Close's result.
func (p *sweepProcess) serve(ctx context.Context) error {
	cfg, err := p.config()
	if err != nil {
		return err
	}
	switch p.run.mode {
	case modeTransact:
		return p.serveTransact(ctx, cfg)
	case modeDropIn:
		return p.serveDropIn(ctx, &cfg)
	case modeManual:
		cfg.Commits = consumer.CommitManual
	case modeWorkers:
		cfg.Workers = 4
		cfg.Parallel.Key = func(m *consumer.Message) []byte { return []byte{p.run.keyOf(m.Offset)} }
	case modeReuse:
		cfg.ReuseMessages = true
	case modeReuseBatches:
		cfg.ReuseMessages = true
		cfg.Batch = consumer.BatchLimits{MaxRecords: 2, MaxWait: 10 * time.Millisecond}
	case modeAuto:
	}
	c, err := consumer.New(cfg)
	if err != nil {
		return err
	}
	p.use(c)
	run := func() error { return c.Run(ctx, p.handle) }
	if p.run.mode == modeReuseBatches {
		run = func() error { return c.RunBatches(ctx, reusetest.Handler(p.handleBatch).Batch) }
	}
	return p.untilStopped(ctx, run, c.Close)
}

// untilStopped calls run, and calls shutDown if the process is stopped
// meanwhile.
func (p *sweepProcess) untilStopped(ctx context.Context, run, shutDown func() error) error {
	result := make(chan error, 1)
	p.run.background.Go(func() { result <- run() })
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-p.stopping:
		return shutDown()
	}
}

// use notes the process's consumer, before it runs.
func (p *sweepProcess) use(c *consumer.Consumer) {
	p.consumer = c
	p.setReady(c.Ready)
	if p.pausesAndLists {
		c.PauseAll()
	}
}

func (p *sweepProcess) setReady(ready func() error) {
	p.run.mu.Lock()
	defer p.run.mu.Unlock()
	p.ready = ready
}

func (p *sweepProcess) config() (consumer.Config, error) {
	pace := p.run.pace
	cfg := consumer.Config{
		Brokers: []string{sim.Bootstrap}, Group: group, Topics: p.topics, GroupProtocol: p.run.protocol,
		Start: latest, SessionTimeout: pace.session, HeartbeatInterval: pace.heartbeat, TopicInterval: pace.refresh,
		StalledAfter: max(30*time.Second, 2*pace.fetchWait), Callbacks: p.callbacks(),
		Logger: slog.New(sweepLogHandler{p}), Sarama: saramaConfig(p.network),
	}
	cfg.Sarama.Consumer.MaxWaitTime = pace.fetchWait
	cfg.Sarama.Metadata.RefreshFrequency = 0 // Sarama's refresh would wait for a mutex
	if p.pattern != "" {
		cfg.Pattern.Match = []string{p.pattern}
	} else if p.topics == nil {
		cfg.Topics = []string{orders}
	}
	cfg.Revision = p.revision
	if p.fails {
		cfg.Failure.Retries = -1
	}
	if p.static {
		cfg.InstanceID = p.role
	}
	if p.eager {
		cfg.Assignors = []strategy.Assignor{roundrobin.Assignor{}}
	}
	if p.rules == "" {
		return cfg, nil
	}
	file, err := rules.Open(p.rules, cfg.Logger)
	cfg.Assignors = []strategy.Assignor{strategy.Cooperative(restless{file})}
	cfg.Labels = map[string]string{"role": p.role}
	return cfg, err
}

func (p *sweepProcess) callbacks() callbacks.Funcs {
	funcs := callbacks.Funcs{
		OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
			p.run.assigned(p, a.Added)
			if !p.pausesAndLists {
				return nil
			}
			_, err := a.ListOffsets(ctx, latest)
			time.AfterFunc(time.Second, p.consumer.ResumeAll)
			return err
		},
		OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
			p.run.released(p, r.Removed, "")
			return nil
		},
		OnLost: func(_ context.Context, l *callbacks.Loss) error {
			p.run.released(p, l.Removed, l.Reason)
			return nil
		},
	}
	if p.warmUp > 0 {
		funcs.OnPrepare = func(ctx context.Context, _ *callbacks.Preparation) error {
			select {
			case <-time.After(p.warmUp):
			case <-ctx.Done():
			}
			return ctx.Err()
		}
	}
	return funcs
}

// process is the work that the handlers of all modes do in one call.
func (p *sweepProcess) process(messages ...*consumer.Message) {
	if p.run.mode.reuses() {
		checkAgain := reusetest.Watch(func(err error) { p.run.corrupted(p, err) }, messages...)
		defer checkAgain()
	}

	var deliveries []sweepDelivery
	for _, m := range messages {
		d := p.run.delivered(p, sweepOffset{m.At(), m.Offset})
		deliveries = append(deliveries, d)
	}
	time.Sleep(p.work)
	for _, d := range deliveries {
		echoes := p.run.processed(p, d)
		if !echoes || p.echoTo == "" {
			continue
		}
		// Each of two members gets an echo of the other, whatever the assignor.
		for _, to := range []int32{d.Partition ^ 1, d.Partition ^ 2} {
			p.run.writeTo(strategy.TopicPartition{Topic: p.echoTo, Partition: to}, true)
		}
	}
}

var errBadImage = errors.New("the image is faulty")

func (p *sweepProcess) handle(ctx context.Context, m *consumer.Message) error {
	if p.fails {
		return errBadImage
	}
	p.process(m)
	if p.run.mode != modeManual {
		return nil
	}
	if err := m.Commit(ctx); err != nil {
		p.run.commitFailed(p, sweepOffset{m.At(), m.Offset}, err)
	}
	return nil
}

func (p *sweepProcess) handleBatch(_ context.Context, messages []*consumer.Message) error {
	if p.fails {
		return errBadImage
	}
	p.process(messages...)
	return nil
}

func (p *sweepProcess) serveTransact(ctx context.Context, cfg consumer.Config) error {
	session, err := transact.New(transact.Config{Consumer: cfg, Prefix: group})
	if err != nil {
		return err
	}
	p.use(session.Consumer())
	p.run.background.Go(func() {
		select {
		case <-p.stopping:
			session.Stop()
		case <-ctx.Done():
		}
	})
	return session.Run(ctx, func(ctx context.Context, b *consumer.Batch, out *transact.Output) error {
		if p.fails {
			return errBadImage
		}
		var messages []*consumer.Message
		for i := range b.Messages {
			m := &b.Messages[i]
			if p.seeks && m.Timestamp().After(b.Messages[0].Timestamp()) {
				wait.Sleep(ctx, p.beforeSeek)
				// Even an ignored error must lose no record.
				m.Seek(callbacks.Start{From: callbacks.FromTimestamp, Time: m.Timestamp()})
				break
			}
			messages = append(messages, m)
		}
		p.process(messages...)
		for _, m := range messages {
			value := sarama.ByteEncoder(slices.Clone(m.Value))
			if err := out.Produce(&sarama.ProducerMessage{Topic: sweepResults, Value: value}); err != nil {
				return err
			}
		}
		return nil
	})
}

// serveDropIn runs the usual loop of a Sarama program, with the settings of
// cfg.
func (p *sweepProcess) serveDropIn(ctx context.Context, cfg *consumer.Config) error {
	conf := cfg.Sarama
	conf.Metadata.Full = false
	conf.Consumer.Group.Session.Timeout = cfg.SessionTimeout
	conf.Consumer.Group.Heartbeat.Interval = cfg.HeartbeatInterval
	conf.Consumer.Group.InstanceId = cfg.InstanceID
	options := saramagroup.Options{
		GroupProtocol: cfg.GroupProtocol, Assignors: cfg.Assignors, Callbacks: cfg.Callbacks, Logger: cfg.Logger,
		HandOver: p.run.story.handOver,
		Configure: func(c *consumer.Config) {
			c.Labels = cfg.Labels
			c.TopicInterval = cfg.TopicInterval
			c.StalledAfter = cfg.StalledAfter
		},
	}
	g, err := options.NewConsumerGroup(cfg.Brokers, group, conf)
	if err != nil {
		return err
	}
	p.setReady(g.(saramagroup.Group).Ready)
	loop := func() error {
		for ctx.Err() == nil {
			err := g.Consume(ctx, cfg.Topics, p)
			if errors.Is(err, sarama.ErrClosedConsumerGroup) {
				break
			}
			if err != nil {
				cfg.Logger.Warn("Consume failed", "error", err)
				time.Sleep(time.Second)
			}
		}
		return ctx.Err()
	}
	defer g.Close() // not beside another call, which would wait for a mutex
	return p.untilStopped(ctx, loop, func() error { return errors.Join(g.Close(), p.closeWarning()) })
}

// closeWarning returns an error if the drop-in has logged a failed commit during Close.
// Like Sarama's, its Close returns no errors of commits.
func (p *sweepProcess) closeWarning() error {
	p.run.mu.Lock()
	defer p.run.mu.Unlock()
	if p.failedLastCommit {
		return errors.New("a failed commit was logged")
	}
	return nil
}

func (p *sweepProcess) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (p *sweepProcess) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (p *sweepProcess) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		p.process(consumer.MessageOf(m))
		session.MarkMessage(m, "")
	}
	return nil
}

// A sweepLogHandler puts a process's log into the schedule, and notes warnings.
type sweepLogHandler struct{ *sweepProcess }

func (h sweepLogHandler) WithAttrs([]slog.Attr) slog.Handler { return h }
func (h sweepLogHandler) WithGroup(string) slog.Handler      { return h }

func (h sweepLogHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn || *sweepLog
}

func (h sweepLogHandler) Handle(_ context.Context, record slog.Record) error {
	h.run.mu.Lock()
	defer h.run.mu.Unlock()
	if h.dead {
		return nil
	}
	if record.Level >= slog.LevelWarn && slices.Contains(waitWarnings, record.Message) {
		h.warned = time.Now()
	}
	if wait.Closed(h.stopping) && record.Message == "commit failed" {
		h.failedLastCommit = true
	}
	if strings.HasPrefix(record.Message, "partitions start later") {
		h.warnedOfLateStart = true
	}
	if strings.HasPrefix(record.Message, "partitions have no offset, unlike others") ||
		strings.HasPrefix(record.Message, "partitions seem to be added") {
		h.warnedOfGuess = true
	}
	words := []string{record.Message}
	for a := range record.Attrs {
		words = append(words, a.String())
	}
	h.run.note("%s logs %v: %s", h.name, record.Level, strings.Join(words, " "))
	return nil
}

// A restless assignor has new user data for every join.
type restless struct{ strategy.Assignor }

func (r restless) Unwrap() strategy.Assignor { return r.Assignor }

func (restless) UserData([]string) ([]byte, error) { return time.Now().MarshalBinary() }
