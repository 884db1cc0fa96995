package deploycheck

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/internal/wait"
	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategy"
)

const topic = "orders"

func TestMain(m *testing.M) {
	// Sarama's first meter starts a real ticker, which would stop virtual time.
	cluster := fakecluster.New(nil, fakecluster.Options{})
	b := sarama.NewBroker(fakecluster.Bootstrap)
	err := b.Open(saramaConfig(&sidecar{network: cluster.NewClient("meters")}))
	if err != nil {
		panic(err)
	}
	b.Close()
	cluster.Close()
	tune.LessGC()
	m.Run()
}

func saramaConfig(network *sidecar) *sarama.Config {
	conf := sarama.NewConfig()
	conf.Version = sarama.MaxVersion
	conf.Net.Proxy.Enable, conf.Net.Proxy.Dialer = true, network
	conf.Consumer.MaxWaitTime = 5 * time.Second
	return conf
}

// A service is the application that a world deploys.
type service struct {
	partitions    int
	warmUp, close time.Duration
	spec          string // "" for sticky
	delivery      string // one of deliveries; "" for Run
	configure     func(*consumer.Config)
	brokers       fakecluster.Options
}

// A tally counts what happened since the last reset.
type tally struct {
	loads, cold, repeats, most int
	requests                   int // other than fetches
	delay                      time.Duration
}

type record struct {
	partition int32
	produced  time.Time
}

// A world has a topic that gets a record for each partition every second.
type world struct {
	service
	t       *testing.T
	cluster *fakecluster.Cluster
	pods    []*pod
	quiet   atomic.Bool // no records are written

	mu sync.Mutex
	tally
	waiting     map[fakecluster.RecordID]record
	work        func(partition int32) time.Duration // how long a record takes; may be nil
	outage      bool                                // the database is down, so handlers and OnAssign fail
	poison      map[fakecluster.RecordID]bool       // the records that fail on every revision
	brokenUntil time.Time
}

func simulate(t *testing.T, s service, test func(*world)) {
	tune.Bubble(t, func(t *testing.T) {
		w := &world{service: s, t: t, waiting: map[fakecluster.RecordID]record{}}
		s.brokers.Brokers = 1
		s.brokers.OnRequest = w.countRequest
		w.cluster = fakecluster.New(t, s.brokers)
		w.cluster.CreateTopic(topic, s.partitions)
		go w.produce()
		t.Cleanup(func() {
			for _, p := range w.pods {
				<-p.ended
			}
			w.cluster.Close()
			time.Sleep(time.Minute) // lets backoffs end
		})
		test(w)
	})
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) countRequest(_ string, key kmsg.Key) {
	if key != kmsg.Fetch {
		w.locked(func() { w.requests++ })
	}
}

func (w *world) produce() {
	for ; w.t.Context().Err() == nil; time.Sleep(time.Second) {
		if w.quiet.Load() {
			continue
		}
		for n := range int32(w.partitions) {
			id := w.cluster.Produce(strategy.TopicPartition{Topic: topic, Partition: n}, 1)[0]
			w.locked(func() { w.waiting[id] = record{n, time.Now()} })
		}
	}
}

// reset returns the tally, in which unhandled records count as delayed.
func (w *world) reset() (t tally) {
	w.locked(func() {
		t, w.tally = w.tally, tally{}
		for _, r := range w.waiting {
			t.delay = max(t.delay, time.Since(r.produced))
		}
	})
	return t
}

// A pod is one process. Its state and log are guarded by the world's lock.
type pod struct {
	image
	w        *world
	network  *fakecluster.Client
	consumer *consumer.Consumer // nil for saramagroup
	sidecar  sidecar
	stop     func()
	ready    func() error
	ended    chan struct{}
	err      error // valid once ended
	cancel   func()
	killed   atomic.Bool
	started  time.Time
	cache    sync.Map

	loaded   map[strategy.TopicPartition]time.Time // when each partition's state is complete
	assigned map[strategy.TopicPartition]bool
	owned    int
	log      strings.Builder
}

func (w *world) start(revision string) *pod { return w.startImage(image{revision: revision}) }

func (w *world) startImage(i image) *pod {
	ctx, cancel := context.WithCancel(w.t.Context())
	p := &pod{
		image: i, cancel: cancel, started: time.Now(),
		w: w, network: w.cluster.NewClient(fmt.Sprint("pod-", len(w.pods))), ended: make(chan struct{}),
		loaded: map[strategy.TopicPartition]time.Time{}, assigned: map[strategy.TopicPartition]bool{},
	}
	p.sidecar.network = p.network
	funcs := callbacks.Funcs{OnAssign: p.assign, OnRevoke: p.revoke, OnLost: p.lose}
	if w.warmUp > 0 {
		funcs.OnPrepare, funcs.OnDiscard = p.prepare, p.discard
	}
	cfg := consumer.Config{
		Brokers: []string{fakecluster.Bootstrap}, Group: "billing", Topics: []string{topic}, Revision: i.revision,
		CloseTimeout: w.close, Callbacks: funcs, Sarama: saramaConfig(&p.sidecar),
		Logger: slog.New(slog.NewTextHandler(p, nil)),
	}
	if w.spec != "" {
		assignor, err := strategy.Parse(w.spec)
		if err != nil {
			w.t.Fatal(err)
		}
		cfg.Assignors = []strategy.Assignor{strategy.Cooperative(assignor)}
	}
	if i.fault == retries || i.fault == retriesLoad {
		retryForEver(&cfg)
	}
	if w.configure != nil {
		w.configure(&cfg)
	}
	run := p.open(cfg)
	w.pods = append(w.pods, p)
	go func() {
		defer close(p.ended)
		p.err = run(ctx)
	}()
	return p
}

func retryForEver(cfg *consumer.Config) {
	cfg.Failure.Retries = -1
	cfg.RetryAssign = true
}

// kill ends the process without a word to the brokers.
func (p *pod) kill() {
	p.killed.Store(true)
	p.network.Cut()
	p.cancel()
}

func (p *pod) Write(b []byte) (int, error) {
	p.w.locked(func() { p.log.Write(b) })
	return len(b), nil
}

func (p *pod) logged(text string) (n int) {
	p.w.locked(func() { n = strings.Count(p.log.String(), text) })
	return n
}

// load begins to load a partition's state if need be, and returns the time left.
func (p *pod) load(at strategy.TopicPartition) (left time.Duration) {
	p.w.locked(func() {
		if p.loaded[at].IsZero() {
			p.loaded[at] = time.Now().Add(p.w.warmUp)
			p.w.loads++
			if p.fault == killedLoading {
				time.AfterFunc(p.w.warmUp/2, p.kill)
			}
		}
		left = time.Until(p.loaded[at])
	})
	return left
}

func (p *pod) canLoad() (can bool) {
	p.w.locked(func() { can = p.fault != cannotLoad && p.fault != retriesLoad && !p.w.outage })
	return can
}

func (p *pod) prepare(ctx context.Context, e *callbacks.Preparation) error {
	if !p.canLoad() {
		return errFault
	}
	wait.Sleep(ctx, p.load(e.Partition)) // the load goes on, and OnAssign waits for it
	return nil
}

func (p *pod) discard(_ context.Context, e *callbacks.Preparation) error {
	p.w.locked(func() { delete(p.loaded, e.Partition) })
	return nil
}

func (p *pod) assign(ctx context.Context, a *callbacks.Assignment) error {
	if !p.canLoad() && len(a.Added) > 0 {
		return errFault
	}
	var longest time.Duration
	for at := range callbacks.Each(a.Added) {
		left := p.load(at)
		longest = max(longest, left)
		p.w.locked(func() {
			p.owned++
			p.assigned[at] = true
			p.w.most = max(p.w.most, p.owned)
			if left > 0 {
				p.w.cold++
			}
		})
	}
	if !wait.Sleep(ctx, longest) {
		return ctx.Err()
	}
	return nil
}

func (p *pod) revoke(_ context.Context, r *callbacks.Revocation) error { return p.release(r.Removed) }
func (p *pod) lose(_ context.Context, l *callbacks.Loss) error         { return p.release(l.Removed) }

func (p *pod) release(removed []strategy.TopicPartitions) error {
	p.w.locked(func() {
		for at := range callbacks.Each(removed) {
			if p.assigned[at] { // a failed OnAssign is followed by OnRevoke too
				p.owned--
			}
			delete(p.loaded, at)
			delete(p.assigned, at)
		}
	})
	return nil
}

// missesCache reports whether this is a pod's first attempt at a record.
func (p *pod) missesCache(id fakecluster.RecordID) bool {
	_, seen := p.cache.LoadOrStore(id, true)
	return !seen
}

func (p *pod) handle(ctx context.Context, value []byte) error {
	if p.fault == failsRecords || p.fault == retries {
		return errFault
	}
	if p.step != nil {
		err := p.step(ctx)
		if err != nil && p.onFailure != nil {
			p.onFailure(p.consumer)
		}
		if err != nil {
			return err
		}
	}
	w := p.w
	time.Sleep(time.Millisecond) // lets the producer note the record first
	var work time.Duration
	var fails bool
	w.locked(func() {
		fails = w.outage || w.poison[fakecluster.ID(value)]
		fails = fails || p.fault == failsAtFirst && time.Now().Before(w.brokenUntil)
		if w.work != nil {
			work = w.work(w.waiting[fakecluster.ID(value)].partition)
		}
	})
	if p.fault == startsCold && time.Since(p.started) < coldTime {
		work += coldWork
		fails = fails || p.missesCache(fakecluster.ID(value))
	}
	if !wait.Sleep(ctx, work) {
		return ctx.Err()
	}
	if fails {
		return errFault
	}
	w.locked(func() {
		r, waits := w.waiting[fakecluster.ID(value)]
		if !waits {
			w.repeats++
			return
		}
		delete(w.waiting, fakecluster.ID(value))
		w.delay = max(w.delay, time.Since(r.produced))
	})
	return nil
}
