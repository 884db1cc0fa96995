package app

import (
	"context"
	"errors"
	"log/slog"
	"os/signal"
	"syscall"
	"time"

	"github.com/IBM/sarama"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/health"
	"github.com/assignkit/assignkit/consumer/metrics"
	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/journal"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategy"
)

// runAssignkit runs the consumer that docs/guide/own-consumer.md shows.
func (a *app) runAssignkit(ctx context.Context) error {
	collector := metrics.New(metrics.Config{Group: a.Group})
	history := health.NewHistory(collector)
	cfg := a.config(history)
	err := consumer.FromEnvironment(&cfg)
	if err != nil {
		return err
	}
	member, err := consumer.New(cfg)
	if err != nil {
		return err
	}

	registry := prometheus.NewRegistry()
	err = errors.Join(collector.Watch(member), registry.Register(collector))
	if err != nil {
		return err
	}
	a.mux.Handle("GET /livez", health.Live(member))
	a.mux.Handle("GET /readyz", health.Ready(member))
	a.mux.Handle("GET /status", health.Status(member, history))
	a.mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))

	ctx = member.CloseOn(signal.NotifyContext(ctx, syscall.SIGTERM))
	return member.Run(ctx, func(_ context.Context, m *consumer.Message) error {
		// The image's tag selects the behaviour that a scenario needs.
		if string(m.Value) == BadRecord && !a.hasTag(Skips) {
			return errors.New("no image can decode this record")
		}
		return a.handle(m.Partition, m.Offset, m.Timestamp())
	})
}

func (a *app) config(history *health.History) consumer.Config {
	cfg := consumer.Config{
		Brokers: []string{a.broker}, Group: a.Group, Topics: []string{a.Group},
		Callbacks: a.stateCallbacks(), Observer: history, Logger: slog.Default(),
	}
	if a.Sidecar > 0 {
		cfg.Sarama = sarama.NewConfig()
		cfg.Sarama.Net.Proxy.Enable = true
		cfg.Sarama.Net.Proxy.Dialer = a.network
	}
	if a.Work > 0 {
		cfg.Workers = 2
		cfg.Assignors = []strategy.Assignor{strategy.Cooperative(load.Assignor{})}
	}
	if a.hasTag(Retries) {
		cfg.Failure.Retries = -1
	}
	cfg.RetryAssign = a.hasTag(CannotLoad)
	return cfg
}

// A state stands for what a member keeps in memory for a partition.
type state struct {
	missing time.Duration // the loading that remains
	owned   bool
}

// stateCallbacks loads state as docs/consume/use-consumer-callbacks.md describes.
func (a *app) stateCallbacks() callbacks.Callbacks {
	return &callbacks.PartitionState[state]{
		Prepare: a.prepare, CatchUp: a.catchUp, Load: a.loadCold, Drop: a.drop, Concurrency: concurrentLoads,
	}
}

func (a *app) prepare(ctx context.Context, p *callbacks.Preparation) (state, error) {
	a.note(journal.Load, p.Partition.Partition)
	missing, err := a.load(ctx, loadTime)
	return state{missing: missing}, err
}

func (a *app) loadCold(ctx context.Context, _ *callbacks.Assignment, p strategy.TopicPartition) (state, error) {
	a.note(journal.Load, p.Partition)
	return a.catchUp(ctx, nil, p, state{missing: loadTime})
}

func (a *app) catchUp(ctx context.Context, _ *callbacks.Assignment, p strategy.TopicPartition, s state) (state, error) {
	if s.missing > 0 {
		a.note(journal.Cold, p.Partition)
	}
	missing, err := a.load(ctx, s.missing)
	if err != nil {
		return state{}, err
	}
	a.note(journal.Assign, p.Partition)
	return state{missing: missing, owned: true}, nil
}

func (a *app) drop(p strategy.TopicPartition, s state) {
	if s.owned {
		a.note(journal.Release, p.Partition)
	}
}
