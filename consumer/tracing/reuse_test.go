package tracing_test

import (
	"context"
	"testing"

	"go.opentelemetry.io/otel/baggage"
	"go.opentelemetry.io/otel/trace"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Under the race detector, a record's headers are overwritten after its
// handler.
func TestSpansOutliveReusedMessages(t *testing.T) {
	embeddedtest.Virtual(t, testSpansOutliveReusedMessages)
}

func testSpansOutliveReusedMessages(t *testing.T) {
	r := newRig(t, order(traceparent(1), header("baggage", "tenant=a")), order(traceparent(2)))
	carried := make(chan baggage.Baggage, 2)
	c := r.consumer(consumer.Config{ReuseMessages: true})

	stop := r.run(c, func(ctx context.Context, _ *consumer.Message) error {
		carried <- baggage.FromContext(ctx)
		return nil
	})
	spans := r.await(2, "process orders")
	stop()

	check(t, spans[0], trace.SpanKindConsumer, remote(1), "messaging.kafka.offset=0")
	check(t, spans[1], trace.SpanKindConsumer, remote(2), "messaging.kafka.offset=1")
	if got := (<-carried).String(); got != "tenant=a" {
		t.Errorf("baggage = %q, want %q", got, "tenant=a")
	}
}
