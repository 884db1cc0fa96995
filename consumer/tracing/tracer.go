package tracing

import (
	"cmp"
	"context"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	semconv "go.opentelemetry.io/otel/semconv/v1.44.0"
	"go.opentelemetry.io/otel/trace"
)

const scope = "github.com/assignkit/assignkit/consumer/tracing"

// These attributes have no name in OpenTelemetry's semantic conventions.
const (
	generationKey = attribute.Key("assignkit.generation")
	memberKey     = attribute.Key("assignkit.member.id")
	partitionsKey = attribute.Key("assignkit.partition.count")
	reasonKey     = attribute.Key("assignkit.loss.reason")
	automaticKey  = attribute.Key("assignkit.commit.automatic")
	committedKey  = attribute.Key("assignkit.commit.offset")
)

// Config configures a [Tracer]. The zero value uses OpenTelemetry's global
// provider and propagator.
type Config struct {
	Group  string // sets messaging.consumer.group.name on every span, unless empty
	Client string // sets messaging.client.id on every span, unless empty

	// Provider creates the spans. The default is otel.GetTracerProvider().
	Provider trace.TracerProvider
	// Propagator extracts the producer's context from record headers. The
	// default is otel.GetTextMapPropagator(), which extracts nothing unless the
	// program sets a global propagator.
	Propagator propagation.TextMapPropagator
}

// A Tracer wraps the handlers, callbacks and observers of consumers and
// readers. Create one with [New]. It is safe for concurrent use.
//
// # Spans
//
//   - Each handler call for a record has a consumer span named "process TOPIC".
//     It is a child of the producer's span from the headers, and also links to
//     that span.
//   - Each handler call for a batch has a "process TOPIC" span without a
//     parent. It links to each record's producer span, with the record's
//     offset.
//   - A callback has an internal span without a parent: "assign", "revoke",
//     "lost", "prepare" or "discard".
//   - A commit has the client span "commit TOPIC", or "commit" for several
//     topics. Its parent is the span in the context of Commit. Automatic
//     commits and CommitAsync have no parent.
//
// Handlers and callbacks receive their span in the context. Record handlers
// also receive the producer's baggage, if the propagator reads it. If a header
// occurs twice, the last value wins. A span around Run becomes a link instead
// of a parent. A commit span includes retries and any wait for a rebalance or
// the coordinator.
//
// # Attributes
//
// Record keys and values are never recorded. Spans have these attributes:
//
//   - For all: messaging.system (kafka); messaging.consumer.group.name and
//     messaging.client.id if configured.
//   - For records and batches: messaging.operation.name and .type (process),
//     messaging.destination.name, messaging.destination.partition.id.
//   - For records: messaging.kafka.offset, messaging.message.body.size;
//     messaging.kafka.message.tombstone for tombstones.
//   - For batches: messaging.batch.message_count.
//   - For callbacks: assignkit.generation, assignkit.member.id,
//     assignkit.partition.count; assignkit.loss.reason on lost.
//   - For commits: messaging.operation.name (commit) and .type (settle),
//     assignkit.commit.automatic, assignkit.partition.count.
//   - For commits of one topic: messaging.destination.name.
//   - For commits of one partition: messaging.destination.partition.id,
//     assignkit.commit.offset (the next offset to read).
//   - For failures: error.type (the error's Go type, or panic), and an error
//     status. Only a commit's status has the message, as that of a handler or
//     callback may quote a record.
//
// The Prometheus labels group, client, topic and partition correspond to
// messaging.consumer.group.name, messaging.client.id,
// messaging.destination.name and messaging.destination.partition.id.
//
// # Limits
//
//   - With Poll, wrap your own function in t.Handler and call it for each
//     record.
//   - Offsets stored by consumer/transact or callbacks/sqlstate get no commit
//     span. There is no wrapper for transact.Handler or Sarama handlers.
//   - Use a batching span processor. Commit spans come from
//     consumer.CommitReturned events, and the consumer drops events once 10,000
//     are queued for a slow observer.
//   - The SDK keeps 128 links per span by default. Raise
//     OTEL_SPAN_LINK_COUNT_LIMIT for larger batches.
//   - A parent-based sampler lets producers decide which records are sampled.
//     For untrusted producers, use another sampler and disable baggage.
type Tracer struct {
	tracer     trace.Tracer
	propagator propagation.TextMapPropagator
	common     trace.SpanStartOption // the attributes of every span
}

// New returns a tracer. The tracer needs no closing, because the provider
// flushes the spans.
func New(cfg Config) *Tracer {
	cfg.Provider = cmp.Or(cfg.Provider, otel.GetTracerProvider())
	cfg.Propagator = cmp.Or(cfg.Propagator, otel.GetTextMapPropagator())
	common := []attribute.KeyValue{semconv.MessagingSystemKafka}
	if cfg.Group != "" {
		common = append(common, semconv.MessagingConsumerGroupName(cfg.Group))
	}
	if cfg.Client != "" {
		common = append(common, semconv.MessagingClientID(cfg.Client))
	}
	return &Tracer{
		tracer:     cfg.Provider.Tracer(scope, trace.WithSchemaURL(semconv.SchemaURL)),
		propagator: cfg.Propagator,
		common:     trace.WithAttributes(common...),
	}
}

// within calls f in a new span. If f panics, the method marks the span as
// failed and panics again, so that the consumer behaves as it would without
// tracing.
func (t *Tracer) within(ctx context.Context, name string, f func(context.Context) error, options ...trace.SpanStartOption) error {
	ctx, span := t.tracer.Start(ctx, name, append(options, t.common)...)
	defer func() {
		defer span.End()
		if v := recover(); v != nil {
			span.SetAttributes(semconv.ErrorTypeKey.String("panic"))
			span.SetStatus(codes.Error, "")
			panic(v)
		}
	}()
	err := f(ctx)
	if err != nil {
		setError(span, err, "")
	}
	return err
}

func setError(span trace.Span, err error, description string) {
	span.SetAttributes(semconv.ErrorType(err))
	span.SetStatus(codes.Error, description)
}
