package tracing

import (
	"context"
	"fmt"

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
type Tracer struct {
	tracer     trace.Tracer
	propagator propagation.TextMapPropagator
	common     trace.SpanStartOption // the attributes of every span
}

// New returns a tracer. The tracer needs no closing, because the provider
// flushes the spans.
func New(cfg Config) *Tracer {
	if cfg.Provider == nil {
		cfg.Provider = otel.GetTracerProvider()
	}
	if cfg.Propagator == nil {
		cfg.Propagator = otel.GetTextMapPropagator()
	}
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
			span.SetStatus(codes.Error, fmt.Sprint(v))
			panic(v)
		}
	}()
	err := f(ctx)
	setError(span, err)
	return err
}

func setError(span trace.Span, err error) {
	if err != nil {
		span.SetAttributes(semconv.ErrorType(err))
		span.SetStatus(codes.Error, err.Error())
	}
}
