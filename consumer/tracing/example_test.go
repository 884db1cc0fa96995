package tracing_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/IBM/sarama"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/tracing"
)

// This example traces a consumer's handler, callbacks and commits with the
// global tracer provider.
func Example() {
	t := tracing.New(tracing.Config{Group: "billing", Propagator: propagation.TraceContext{}})
	c, err := consumer.New(consumer.Config{
		Brokers: []string{"localhost:9092"}, Group: "billing", Topics: []string{"orders"},
		Callbacks: t.Callbacks(nil), Observer: t.Observer(nil),
	})
	if err != nil {
		log.Fatal(err)
	}
	ctx := c.CloseOn(signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM))
	err = c.Run(ctx, t.Handler(func(_ context.Context, m *consumer.Message) error {
		fmt.Printf("%s\n", m.Value)
		return nil
	}))
	if err != nil {
		log.Fatal(err)
	}
}

// The handler's span continues the trace that the producer put into the record's headers.
func ExampleTracer_Handler() {
	spans := tracetest.NewInMemoryExporter()
	t := tracing.New(tracing.Config{Provider: sdktrace.NewTracerProvider(sdktrace.WithSyncer(spans)), Propagator: propagation.TraceContext{}})
	handle := t.Handler(func(context.Context, *consumer.Message) error { return nil })

	m := consumer.MessageOf(&sarama.ConsumerMessage{Topic: "orders", Headers: []*sarama.RecordHeader{
		{Key: []byte("traceparent"), Value: []byte("00-000102030405060708090a0b0c0d0e0f-00000000000000aa-01")},
	}})
	if err := handle(context.Background(), m); err != nil {
		log.Fatal(err)
	}
	span := spans.GetSpans()[0]
	fmt.Println(span.Name, "in trace", span.SpanContext.TraceID(), "below span", span.Parent.SpanID())
	// Output: process orders in trace 000102030405060708090a0b0c0d0e0f below span 00000000000000aa
}
