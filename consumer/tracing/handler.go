package tracing

import (
	"context"
	"slices"
	"strconv"

	"github.com/IBM/sarama"
	"go.opentelemetry.io/otel/attribute"
	semconv "go.opentelemetry.io/otel/semconv/v1.44.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// Handler wraps h so that each call, including each retry, records a span named
// "process TOPIC". If the record's headers carry a producer span, the new span
// is its child and links to it. Otherwise the span starts a new trace. The
// context passed to h carries the span and the producer's baggage.
func (t *Tracer) Handler(h consumer.Handler) consumer.Handler {
	return func(ctx context.Context, m *consumer.Message) error {
		attrs := append(processing(m.At()), semconv.MessagingKafkaOffset(int(m.Offset)), semconv.MessagingMessageBodySize(len(m.Value)))
		if m.Value == nil {
			attrs = append(attrs, semconv.MessagingKafkaMessageTombstone(true))
		}
		ctx, links := detach(ctx)
		ctx = t.propagator.Extract(ctx, headers(m.Headers()))
		if producer := trace.LinkFromContext(ctx); producer.SpanContext.IsValid() {
			links = append(links, producer)
		}
		return t.within(ctx, "process "+m.Topic, func(ctx context.Context) error { return h(ctx, m) },
			trace.WithSpanKind(trace.SpanKindConsumer), trace.WithAttributes(attrs...), trace.WithLinks(links...))
	}
}

// BatchHandler wraps h so that each call records a span named "process TOPIC".
// The span starts a new trace, because it cannot have several parents. It links
// to every producer span found in the records' headers.
func (t *Tracer) BatchHandler(h consumer.BatchHandler) consumer.BatchHandler {
	return func(ctx context.Context, b *consumer.Batch) error {
		attrs := append(processing(b.At()), semconv.MessagingBatchMessageCount(len(b.Messages)))
		ctx, links := detach(ctx)
		for i := range b.Messages {
			m := &b.Messages[i]
			if producer := t.propagator.Extract(ctx, headers(m.Headers())); trace.SpanContextFromContext(producer).IsValid() {
				links = append(links, trace.LinkFromContext(producer, semconv.MessagingKafkaOffset(int(m.Offset))))
			}
		}
		return t.within(ctx, "process "+b.Topic, func(ctx context.Context) error { return h(ctx, b) },
			trace.WithSpanKind(trace.SpanKindConsumer), trace.WithAttributes(attrs...), trace.WithLinks(links...))
	}
}

// detach turns the span of ctx, if any, into a link. If a span around Run
// stayed the parent, all spans of the process would end up in one trace.
func detach(ctx context.Context) (context.Context, []trace.Link) {
	ambient := trace.LinkFromContext(ctx)
	if !ambient.SpanContext.IsValid() {
		return ctx, nil
	}
	return trace.ContextWithSpanContext(ctx, trace.SpanContext{}), []trace.Link{ambient}
}

func processing(p strategy.TopicPartition) []attribute.KeyValue {
	return []attribute.KeyValue{
		semconv.MessagingOperationName("process"), semconv.MessagingOperationTypeProcess, semconv.MessagingDestinationName(p.Topic), partitionID(p),
	}
}

func partitionID(p strategy.TopicPartition) attribute.KeyValue {
	return semconv.MessagingDestinationPartitionID(strconv.Itoa(int(p.Partition)))
}

// headers is a record's headers as a read-only carrier for propagators.
type headers []*sarama.RecordHeader

// Get returns the last value of a key, because a service that forwards a record
// may append its own trace header after the existing header.
func (h headers) Get(key string) string {
	for _, header := range slices.Backward(h) {
		if string(header.Key) == key {
			return string(header.Value)
		}
	}
	return ""
}

func (h headers) Keys() []string {
	keys := make([]string, len(h))
	for i, header := range h {
		keys[i] = string(header.Key)
	}
	return keys
}

// Set does nothing. The carrier interface requires it, but extraction never
// calls it.
func (headers) Set(string, string) {}
