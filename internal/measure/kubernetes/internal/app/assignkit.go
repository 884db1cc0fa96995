package app

import (
	"context"
	"errors"
	"log/slog"
	"os/signal"
	"syscall"

	"github.com/IBM/sarama"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/health"
	"github.com/assignkit/assignkit/consumer/metrics"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategy"
)

// runAssignkit runs the consumer that docs/guide/production.md shows.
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
