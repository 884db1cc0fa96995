package tracing_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/consumertest"
	"github.com/assignkit/assignkit/consumer/tracing"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

// A rig holds a tracer, its finished spans, and a cluster with the topic
// "orders".
type rig struct {
	*tracing.Tracer
	t       *testing.T
	spans   *tracetest.InMemoryExporter
	cluster *consumertest.Cluster
}

func newRig(t *testing.T, records ...consumertest.Record) *rig {
	r := &rig{t: t, spans: tracetest.NewInMemoryExporter()}
	r.Tracer = tracing.New(tracing.Config{
		Group: "billing", Client: "billing-1", Provider: sdktrace.NewTracerProvider(sdktrace.WithSyncer(r.spans)),
		Propagator: propagation.NewCompositeTextMapPropagator(propagation.TraceContext{}, propagation.Baggage{}),
	})
	r.cluster = consumertest.NewCluster(embeddedtest.TB{TB: t},
		consumertest.Config{Topics: map[string]int32{"orders": 2}, Patience: time.Minute})
	r.cluster.Produce(t, records...)
	return r
}

func (r *rig) consumer(cfg consumer.Config) *consumer.Consumer {
	cfg.Group, cfg.Topics = "billing", []string{"orders"}
	cfg.Callbacks, cfg.Observer = r.Callbacks(cfg.Callbacks), r.Observer(cfg.Observer)
	c, err := consumer.New(r.cluster.Prepare(cfg))
	if err != nil {
		r.t.Fatal(err)
	}
	return c
}

// run runs a consumer until stop is called or the test ends.
func (r *rig) run(c *consumer.Consumer, h consumer.Handler) (stop func()) {
	m := membertest.New(r.t, "member")
	m.Go(func(context.Context) error { return c.Run(ambient(), r.Handler(h)) })
	stop = sync.OnceFunc(func() { m.Finish(c.Stop) })
	r.t.Cleanup(stop)
	return stop
}

// await waits for at least n spans with the given name and attributes. Each
// attribute has the form key=value.
func (r *rig) await(n int, name string, attrs ...string) (found tracetest.SpanStubs) {
	r.t.Helper()
	r.cluster.Wait(r.t, fmt.Sprintf("%d spans %q with %v", n, name, attrs), func() bool {
		found = nil
		for _, s := range r.spans.GetSpans() {
			if s.Name == name && missing(s, attrs) == nil {
				found = append(found, s)
			}
		}
		return len(found) >= n
	})
	return found
}

// missing returns the expected attributes that a span lacks. The form "key="
// means that the key must be absent.
func missing(s tracetest.SpanStub, attrs []string) (lacks []string) {
	values := map[string]string{}
	for _, a := range s.Attributes {
		values[string(a.Key)] = fmt.Sprint(a.Value.AsInterface())
	}
	for _, want := range attrs {
		if key, value, _ := strings.Cut(want, "="); values[key] != value {
			lacks = append(lacks, fmt.Sprintf("%s (is %q)", want, values[key]))
		}
	}
	return lacks
}

// check compares a span's kind, parent and attributes.
func check(t *testing.T, s tracetest.SpanStub, kind trace.SpanKind, parent trace.SpanContext, attrs ...string) {
	t.Helper()
	if s.SpanKind != kind || !s.Parent.Equal(parent) {
		t.Errorf("%s is a %v span below %v, want a %v span below %v", s.Name, s.SpanKind, s.Parent.SpanID(), kind, parent.SpanID())
	}
	if lacks := missing(s, append(attrs, "messaging.system=kafka", "messaging.consumer.group.name=billing", "messaging.client.id=billing-1")); lacks != nil {
		t.Errorf("%s lacks %v", s.Name, lacks)
	}
}

var noParent trace.SpanContext

// remote returns the context of a span in another process, with ids derived
// from n.
func remote(n byte) trace.SpanContext {
	return trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID{n}, SpanID: trace.SpanID{n}, TraceFlags: trace.FlagsSampled, Remote: true})
}

// ambient returns a context with a span that encloses Run.
func ambient() context.Context { return trace.ContextWithSpanContext(context.Background(), remote(99)) }

func header(key, value string) sarama.RecordHeader {
	return sarama.RecordHeader{Key: []byte(key), Value: []byte(value)}
}

func traceparent(n byte) sarama.RecordHeader {
	return header("traceparent", fmt.Sprintf("00-%s-%s-01", remote(n).TraceID(), remote(n).SpanID()))
}

func order(headers ...sarama.RecordHeader) consumertest.Record {
	return consumertest.Record{Topic: "orders", Partition: 1, Value: "tea", Headers: headers}
}

func nothing(context.Context, *consumer.Message) error { return nil }
