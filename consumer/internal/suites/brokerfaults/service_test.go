package brokerfaults_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// serviceCloseTimeout is the default CloseTimeout.
const serviceCloseTimeout = 30 * time.Second

// A service is a group member whose callbacks come from the test. It records
// its log output. It also tracks whether each assigned partition gets an
// OnRevoke or OnLost call with an uncancelled context.
type service struct {
	*consumer.Consumer
	api    api
	config consumer.Config
	funcs  callbacks.Funcs
	handle consumer.Handler // may be nil
	// batchSlot, if not nil, is a semaphore that is held for each batch.
	batchSlot chan struct{}

	world   *world
	network *sim.Client
	cancel  context.CancelFunc
	result  chan error

	mu       sync.Mutex
	log      strings.Builder
	assigned int
}

// forEachMembership runs a test for each kind of group member.
func forEachMembership(t *testing.T, test func(t *testing.T, cfg consumer.Config)) {
	for name, cfg := range map[string]consumer.Config{
		"cooperative":     {},
		"eager":           {Assignors: []strategy.Assignor{roundrobin.Assignor{}}},
		"static":          {InstanceID: "one"},
		"consumer":        {GroupProtocol: consumer.GroupProtocolConsumer},
		"consumer static": {GroupProtocol: consumer.GroupProtocolConsumer, InstanceID: "one"},
	} {
		t.Run(name, func(t *testing.T) { test(t, cfg) })
	}
}

// forEachService runs a test for each kind of member and each API for receiving
// records. The test must start the service. The service commits only when it
// gives up partitions.
func forEachService(t *testing.T, test func(w *world, s *service)) {
	forEachMembership(t, func(t *testing.T, cfg consumer.Config) {
		forEach(t, []api{viaRun, viaBatch, viaPoll, "Workers"}, func(t *testing.T, via api) {
			tune.Sample(t)
			simulate(t, sim.Options{}, func(w *world) {
				w.CreateTopic(orders, 2)
				s := &service{api: via, config: cfg}
				s.config.CommitInterval = time.Hour
				if via == "Workers" {
					s.config.Workers = 2
				}
				test(w, s)
			})
		})
	})
}

func (s *service) start(w *world) *service {
	w.t.Helper()
	s.world = w
	s.network = w.NewClient("service")
	s.result = make(chan error, 1)
	cfg := s.config
	cfg.Brokers = []string{sim.Bootstrap}
	cfg.Group = group
	cfg.Topics = []string{orders}
	cfg.Sarama = saramaConfig(s.network)
	cfg.Logger = slog.New(slog.NewTextHandler(s, nil))
	cfg.Callbacks = s
	var err error
	s.Consumer, err = consumer.New(cfg)
	if err != nil {
		w.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	s.cancel = cancel
	go func() { s.result <- s.run(ctx) }()
	w.t.Cleanup(func() {
		if w.t.Failed() {
			w.t.Log(s.logged())
		}
		s.network.Cut()
		cancel()
		_ = s.Close()
	})
	return s
}

// startAndHandle starts the service, and waits until it has handled ten records
// of each of two partitions.
func (s *service) startAndHandle(w *world) {
	w.t.Helper()
	s.start(w)
	w.expectHandled(20*time.Second, w.produceAll(2, 10))
}

func (s *service) run(ctx context.Context) error {
	switch s.api {
	case viaBatch:
		return s.RunBatches(ctx, s.processBatch)
	case viaPoll:
		for {
			batches, err := s.Poll(ctx, 100)
			if err != nil {
				return s.Close()
			}
			for _, b := range batches {
				_ = s.processBatch(ctx, b)
			}
		}
	}
	return s.Run(ctx, s.process)
}

func (s *service) process(ctx context.Context, m *consumer.Message) error {
	s.world.handled.add(sim.ID(m.Value))
	if s.handle == nil {
		return nil
	}
	return s.handle(ctx, m)
}

func (s *service) processBatch(ctx context.Context, b *consumer.Batch) (err error) {
	if s.batchSlot != nil {
		s.batchSlot <- struct{}{}
		defer func() { <-s.batchSlot }()
	}
	for i := range b.Messages {
		err = errors.Join(err, s.process(ctx, &b.Messages[i]))
	}
	return err
}

func (s *service) count(ctx context.Context, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() == nil {
		s.assigned += n
	}
}

func (s *service) Assigned(ctx context.Context, a *callbacks.Assignment) error {
	s.count(context.Background(), strategy.Count(a.Added))
	return s.funcs.Assigned(ctx, a)
}

func (s *service) Revoked(ctx context.Context, r *callbacks.Revocation) error {
	s.count(ctx, -strategy.Count(r.Removed))
	return s.funcs.Revoked(ctx, r)
}

func (s *service) Lost(ctx context.Context, l *callbacks.Loss) error {
	s.count(ctx, -strategy.Count(l.Removed))
	return s.funcs.Lost(ctx, l)
}

func (s *service) Write(line []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.Write(line)
}

func (s *service) logged() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.log.String()
}

// shutDown calls Close and returns its error. It also checks the invariants
// that apply to every shutdown.
func (s *service) shutDown() error {
	t, began := s.world.t, time.Now()
	t.Helper()
	err := s.Close()
	if took := time.Since(began); took > serviceCloseTimeout+50*time.Millisecond {
		t.Errorf("Close took %v", took)
	}
	if ran := <-s.result; fmt.Sprint(ran) != fmt.Sprint(err) {
		t.Errorf("Run returned %v, and Close %v", ran, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.assigned != 0 {
		t.Errorf("%d partitions got no OnRevoke or OnLost with a live context", s.assigned)
	}
	return err
}

// leaves reports whether shutdown sends a request to leave the group.
func (s *service) leaves() bool { return s.config.InstanceID == "" || s.config.GroupProtocol != "" }

func (s *service) expectLeft() {
	s.world.t.Helper()
	if s.leaves() && s.network.Traffic().Leaves == 0 {
		s.world.t.Error("the member did not leave the group")
	}
}

func (s *service) expectLog(want string, unwanted ...string) {
	s.world.t.Helper()
	if !strings.Contains(s.logged(), want) {
		s.world.t.Errorf("the log lacks %q", want)
	}
	for _, text := range unwanted {
		if strings.Contains(s.logged(), text) {
			s.world.t.Errorf("the log has %q", text)
		}
	}
}
