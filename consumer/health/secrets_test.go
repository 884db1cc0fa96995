package health_test

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/health"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/consumer/metrics"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

const secret = "card-4111"

// A failing is application code that fails wherever it is used.
type failing func() error

func (f failing) handle(context.Context, *consumer.Message) error       { return f() }
func (f failing) handleBatch(context.Context, *consumer.Batch) error    { return f() }
func (f failing) assign(context.Context, *callbacks.Assignment) error   { return f() }
func (f failing) store(context.Context, *consumer.Message, error) error { return f() }

// A program starts something that reads "orders", and in which fail is called.
type program func(t *testing.T, cfg consumer.Config, fail failing) health.Source

// runs returns a program that changes the configuration, and runs a consumer
// whose handler fails.
func runs(change func(*consumer.Config, failing)) program {
	return func(t *testing.T, cfg consumer.Config, fail failing) health.Source {
		change(&cfg, fail)
		a := apitest.New(t, "a", cfg)
		a.StartHandler(fail.handle)
		return a
	}
}

var programs = map[string]program{
	"Run":     runs(func(*consumer.Config, failing) {}),
	"Workers": runs(func(cfg *consumer.Config, _ failing) { cfg.Workers = 2 }),
	"OnAssign": runs(func(cfg *consumer.Config, fail failing) {
		cfg.Callbacks = callbacks.Funcs{OnAssign: fail.assign}
	}),
	"DeadLetter": runs(func(cfg *consumer.Config, fail failing) { cfg.Failure.DeadLetter = fail.store }),
	"DeadLetterTo": runs(func(cfg *consumer.Config, _ failing) {
		cfg.Failure.DeadLetter = consumer.DeadLetterTo("dead")
	}),
	"RunBatches": func(t *testing.T, cfg consumer.Config, fail failing) health.Source {
		a := apitest.New(t, "a", cfg)
		a.Start(func(ctx context.Context) error { return a.RunBatches(ctx, fail.handleBatch) })
		return a
	},
	"Reader": func(t *testing.T, cfg consumer.Config, fail failing) health.Source {
		reader := apitest.ReaderConfig(cfg.Brokers, consumer.Range{Topic: "orders"})
		reader.Failure = cfg.Failure
		reader.Logger = cfg.Logger
		return apitest.Read(t, reader, fail.handle)
	},
	"saramagroup": func(t *testing.T, cfg consumer.Config, fail failing) health.Source {
		cfg.Sarama.Consumer.Return.Errors = true
		cfg.Sarama.Consumer.Offsets.Initial = sarama.OffsetOldest
		group, err := saramagroup.NewConsumerGroup(cfg.Brokers, cfg.Group, cfg.Sarama)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = group.Close() })
		go func() {
			for err := range group.Errors() {
				cfg.Logger.Error("consuming failed", "error", err)
			}
		}()
		go func() {
			for t.Context().Err() == nil {
				_ = group.Consume(t.Context(), cfg.Topics, apitest.ClaimFunc(func(context.Context) error {
					time.Sleep(time.Second)
					return fail()
				}))
			}
		}()
		return group.(saramagroup.Group)
	},
}

func TestOnlyTheLogQuotesTheApplicationsErrors(t *testing.T) {
	kinds := map[string]failing{
		"*strconv.NumError": func() error {
			_, err := strconv.Atoi(secret)
			return err
		},
		"panic": func() error { panic(errors.New(secret)) },
	}

	for name, start := range programs {
		for kind, fail := range kinds {
			for policy, retries := range map[string]int{"stop": 0, "retry": -1} {
				embeddedtest.RunVirtual(t, name+"/"+kind+"/"+policy, func(t *testing.T) {
					cluster := embeddedtest.Start(t, embedded.Options{},
						embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}},
						embedded.Topic{Name: "dead", Partitions: 1})
					if name == "DeadLetterTo" && policy == "stop" {
						embeddedtest.Inject(t, cluster.Fake(),
							kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.NotEnoughReplicas, Count: -1})
					}
					embeddedtest.Forbid(t, cluster.Fake(), kfake.Fault{When: func(r kmsg.Request) bool {
						return r.Key() != kmsg.Produce.Int16() && strings.Contains(string(r.AppendTo(nil)), secret)
					}})
					var log apitest.Log
					collector := metrics.New(metrics.Config{Group: "g"})
					history := health.NewHistory(collector)
					cfg := consumer.Config{
						Brokers: cluster.Addrs(), Group: "g", Topics: []string{"orders"}, Sarama: cluster.Config("a"),
						Failure: consumer.FailurePolicy{Retries: retries}, RetryAssign: retries != 0,
						Observer: history, Logger: slog.New(slog.NewTextHandler(&log, nil)),
					}

					source := start(t, cfg, fail)
					shown := watchEndpoints(source, history, collector)

					if strings.Contains(shown, secret) || !strings.Contains(shown, kind) {
						t.Errorf("the endpoints show:\n%.3000s\nwant %q, and not %q", shown, kind, secret)
					}
					if log.Count(secret) == 0 {
						t.Errorf("the log is:\n%s\nwant %q", &log, secret)
					}
				})
			}
		}
	}
}

// watchEndpoints returns what all endpoints show in the next 20 s.
func watchEndpoints(source health.Source, history *health.History, collector *metrics.Collector) string {
	var shown strings.Builder
	for range 30 {
		time.Sleep(700 * time.Millisecond)
		for _, accept := range []string{"", "text/html"} {
			_, body := get(health.Status(source, history), accept)
			shown.WriteString(body)
		}
		_, live := get(health.Live(source), "")
		_, ready := get(health.Ready(source), "")
		shown.WriteString(live + ready)
	}

	registry := prometheus.NewRegistry()
	registry.MustRegister(collector)
	_, series := get(promhttp.HandlerFor(registry, promhttp.HandlerOpts{}), "")
	return shown.String() + series
}
