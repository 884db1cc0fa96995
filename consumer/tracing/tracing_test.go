package tracing_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/baggage"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/tracing"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

type offsets = map[strategy.TopicPartition]callbacks.Offset

// TestRecords follows traces from headers through the handler to its commits.
func TestRecords(t *testing.T) { embeddedtest.Virtual(t, testRecords) }

func testRecords(t *testing.T) {
	r := newRig(t, order(traceparent(1), header("baggage", "tenant=a")), order(), order(header("traceparent", "junk")), order(traceparent(2), traceparent(3)))
	r.run(r.consumer(consumer.Config{Commits: consumer.CommitManual}), func(ctx context.Context, m *consumer.Message) error {
		if tenant := baggage.FromContext(ctx).Member("tenant").Value(); (tenant == "a") != (m.Offset == 0) {
			t.Errorf("record %d has the tenant %q", m.Offset, tenant)
		}
		return m.Commit(ctx)
	})
	spans, commits := r.await(4, "process orders"), r.await(4, "commit orders")
	for i, parent := range []trace.SpanContext{remote(1), noParent, noParent, remote(3)} {
		check(t, spans[i], trace.SpanKindConsumer, parent, "messaging.operation.name=process", "messaging.operation.type=process",
			"messaging.destination.name=orders", "messaging.destination.partition.id=1", fmt.Sprint("messaging.kafka.offset=", i),
			"messaging.message.body.size=3", "messaging.kafka.message.tombstone=", "error.type=")
		check(t, commits[i], trace.SpanKindClient, spans[i].SpanContext, "messaging.operation.name=commit", "messaging.operation.type=settle",
			"messaging.destination.partition.id=1", fmt.Sprint("assignkit.commit.offset=", i+1), "assignkit.commit.automatic=false", "error.type=")
	}
	if links := spans[0].Links; len(links) != 2 || !links[0].SpanContext.Equal(remote(99)) || !links[1].SpanContext.Equal(remote(1)) {
		t.Errorf("links %v, want the span around Run and the producer's", links)
	}
}

// TestRetries uses a handler that first fails, then panics, then succeeds. The
// consumer must see the same failures as without tracing.
func TestRetries(t *testing.T) { embeddedtest.Virtual(t, testRetries) }

func testRetries(t *testing.T) {
	r := newRig(t, order(traceparent(1)))
	failures := make(chan error, 2)
	calls := 0
	declined := errors.New("declined")
	c := r.consumer(consumer.Config{
		Failure: consumer.FailurePolicy{Retries: 2, Backoff: time.Millisecond},
		Observer: consumer.ObserverFunc(func(e consumer.Event) {
			if failed, ok := e.(consumer.HandlerFailed); ok {
				failures <- failed.Err
			}
		}),
	})
	r.run(c, func(context.Context, *consumer.Message) error {
		calls++
		switch calls {
		case 1:
			return declined
		case 2:
			panic("broken")
		}
		return nil
	})
	spans := r.await(3, "process orders")
	for i, want := range []sdktrace.Status{{Code: codes.Error}, {Code: codes.Error}, {}} {
		check(t, spans[i], trace.SpanKindConsumer, remote(1), "error.type="+[]string{"*errors.errorString", "panic", ""}[i])
		if spans[i].Status != want {
			t.Errorf("attempt %d: status %v, want %v", i+1, spans[i].Status, want)
		}
	}
	r.cluster.Wait(t, "both failures are observed", func() bool { return len(failures) == 2 })
	if err := <-failures; !errors.Is(err, declined) {
		t.Errorf("the first failure is %v", err)
	}
	p, ok := errors.AsType[*strategy.PanicError](<-failures)
	if !ok || !strings.Contains(string(p.Stack), "testRetries") {
		t.Errorf("the second failure is %v, want a panic with the handler's stack", p)
	}
	check(t, r.await(1, "commit orders")[0], trace.SpanKindClient, noParent, "assignkit.commit.automatic=true", "error.type=")
}

// TestBatches traces a batch handler. It uses a consumer.Reader, whose commit
// code is separate from the consumer's.
func TestBatches(t *testing.T) { embeddedtest.Virtual(t, testBatches) }

func testBatches(t *testing.T) {
	for _, mode := range []consumer.CommitMode{consumer.CommitAuto, consumer.CommitManual} {
		r := newRig(t, order(traceparent(1)), order(), order(traceparent(2)))
		reader, err := consumer.NewReader(consumer.ReaderConfig{
			Brokers: r.cluster.Addrs(), Group: "billing", Commits: mode, Observer: r.Observer(nil),
			Sarama: embeddedtest.NewConfig(), Logger: slog.New(slog.DiscardHandler),
			Ranges: []consumer.Range{{Topic: "orders", Partitions: []int32{1}, To: consumer.End{To: consumer.ToNow}}},
		})
		if err != nil {
			t.Fatal(err)
		}
		var sizes []int // how records are split into batches varies
		committer := noParent
		err = reader.RunBatches(ambient(), r.BatchHandler(func(ctx context.Context, b *consumer.Batch) error {
			sizes = append(sizes, len(b.Messages))
			if mode == consumer.CommitAuto {
				return nil
			}
			committer = trace.SpanContextFromContext(ctx)
			return b.Commit(ctx)
		}))
		if err != nil {
			t.Fatal(err)
		}
		linked := map[int64]trace.SpanID{}
		for i, s := range r.await(len(sizes), "process orders") {
			check(t, s, trace.SpanKindConsumer, noParent, fmt.Sprint("messaging.batch.message_count=", sizes[i]), "messaging.destination.partition.id=1")
			for _, link := range s.Links[1:] { // the first link is to the span around RunBatches
				linked[link.Attributes[0].Value.AsInt64()] = link.SpanContext.SpanID()
			}
		}
		if want := (map[int64]trace.SpanID{0: {1}, 2: {2}}); !maps.Equal(linked, want) {
			t.Errorf("links by offset %v, want %v", linked, want)
		}
		check(t, r.await(1, "commit orders", "assignkit.commit.offset=3")[0], trace.SpanKindClient, committer,
			fmt.Sprint("assignkit.commit.automatic=", mode == consumer.CommitAuto))
	}
}

func TestCallbacks(t *testing.T) { embeddedtest.Virtual(t, testCallbacks) }

func testCallbacks(t *testing.T) {
	r := newRig(t)
	assigned := make(chan callbacks.Event, 100)
	stop := r.run(r.consumer(consumer.Config{Commits: consumer.CommitManual, Callbacks: callbacks.Funcs{
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error { assigned <- a.Event; return nil },
		OnRevoke: func(ctx context.Context, r *callbacks.Revocation) error {
			return r.Commit(ctx, offsets{{Topic: "orders"}: {}})
		},
		OnLost: func(context.Context, *callbacks.Loss) error { return errors.New("cannot drop") },
	}}), nothing)
	r.cluster.Settle(t, 1)
	r.cluster.Expire(t)
	assign := r.await(2, "assign")[0]
	stop()

	first, revoke := <-assigned, r.await(1, "revoke")[0]
	check(t, assign, trace.SpanKindInternal, noParent, "assignkit.partition.count=2", "assignkit.member.id="+first.Member, fmt.Sprint("assignkit.generation=", first.Generation))
	check(t, r.await(1, "lost")[0], trace.SpanKindInternal, noParent, "assignkit.loss.reason=expired", "error.type=*errors.errorString")
	check(t, revoke, trace.SpanKindInternal, noParent, "assignkit.partition.count=2", "error.type=")
	check(t, r.await(1, "commit orders")[0], trace.SpanKindClient, revoke.SpanContext)
}

func TestRefusedCommit(t *testing.T) { embeddedtest.Virtual(t, testRefusedCommit) }

func testRefusedCommit(t *testing.T) {
	r := newRig(t)
	events := make(chan consumer.CommitReturned, 2)
	c := r.consumer(consumer.Config{Commits: consumer.CommitManual, Observer: consumer.ObserverFunc(func(e consumer.Event) {
		if e, ok := e.(consumer.CommitReturned); ok {
			events <- e
		}
	})})
	r.run(c, nothing)
	r.cluster.Settle(t, 1)
	c.CommitAsync(nil, nil) // an empty commit records no span
	asked := offsets{{Topic: "orders"}: {}, {Topic: "foreign"}: {}}
	c.CommitAsync(asked, nil)
	clear(asked)

	span := r.await(1, "commit")[0]
	check(t, span, trace.SpanKindClient, noParent, "assignkit.partition.count=2", "messaging.destination.name=", "error.type=*callbacks.CommitError")
	if e := <-events; !span.StartTime.Equal(e.Began) || span.EndTime.Sub(span.StartTime) != e.Took || !errors.Is(e.Err, consumer.ErrNotOwned) {
		t.Errorf("a span from %v to %v for %+v", span.StartTime, span.EndTime, e)
	}
}

func TestZeroConfig(t *testing.T) {
	spans := tracetest.NewInMemoryExporter()
	otel.SetTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSyncer(spans)))
	otel.SetTextMapPropagator(propagation.TraceContext{})
	tombstone := consumer.MessageOf(&sarama.ConsumerMessage{Topic: "orders", Headers: []*sarama.RecordHeader{new(traceparent(1))}})
	if err := tracing.New(tracing.Config{}).Handler(nothing)(t.Context(), tombstone); err != nil {
		t.Fatal(err)
	}
	span := spans.GetSpans()[0]
	if lacks := missing(span, []string{"messaging.kafka.message.tombstone=true"}); lacks != nil || !span.Parent.Equal(remote(1)) {
		t.Errorf("the span is below %v and lacks %v", span.Parent.SpanID(), lacks)
	}
}

func TestTracedOnRevokeNeedsOnLostWithManualCommits(t *testing.T) {
	revokes := callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error { return nil }}

	_, err := consumer.New(consumer.Config{
		Brokers: []string{"127.0.0.1:9092"}, Group: "billing", Topics: []string{"orders"},
		Commits: consumer.CommitManual, Callbacks: tracing.New(tracing.Config{}).Callbacks(revokes),
	})

	if err == nil || !strings.Contains(err.Error(), "add an OnLost") {
		t.Errorf("New() = %v, want the advice to add an OnLost", err)
	}
}
