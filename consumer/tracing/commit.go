package tracing

import (
	"maps"
	"slices"

	"go.opentelemetry.io/otel/attribute"
	semconv "go.opentelemetry.io/otel/semconv/v1.44.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// Observer returns an observer that records a span for each commit and forwards
// every event to next, which may be nil. The span is named "commit TOPIC", or
// "commit" if it covers several topics. Its parent is the span in the context
// passed to the commit call. Automatic and asynchronous commits start a new
// trace.
func (t *Tracer) Observer(next consumer.Observer) consumer.Observer {
	return consumer.ObserverFunc(func(e consumer.Event) {
		if commit, ok := e.(consumer.CommitReturned); ok {
			t.commit(&commit)
		}
		if next != nil {
			next.Observe(e)
		}
	})
}

// commit records a finished commit's span, using the event's timestamps.
func (t *Tracer) commit(e *consumer.CommitReturned) {
	name := "commit"
	attrs := []attribute.KeyValue{
		semconv.MessagingOperationName(name), semconv.MessagingOperationTypeSettle, automaticKey.Bool(e.Automatic), partitionsKey.Int(len(e.Offsets)),
	}
	partitions := slices.Collect(maps.Keys(e.Offsets))
	if topics := strategy.ByTopic(partitions); len(topics) == 1 {
		name += " " + topics[0].Topic
		attrs = append(attrs, semconv.MessagingDestinationName(topics[0].Topic))
	}
	if len(partitions) == 1 {
		attrs = append(attrs, partitionID(partitions[0]), committedKey.Int64(e.Offsets[partitions[0]].Offset))
	}
	_, span := t.tracer.Start(e.Context, name, trace.WithSpanKind(trace.SpanKindClient), trace.WithTimestamp(e.Began), trace.WithAttributes(attrs...), t.common)
	if e.Err != nil {
		setError(span, e.Err, e.Err.Error())
	}
	span.End(trace.WithTimestamp(e.Began.Add(e.Took)))
}
