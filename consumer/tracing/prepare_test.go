package tracing_test

import (
	"context"
	"errors"
	"testing"

	"go.opentelemetry.io/otel/trace"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// TestPrepare stops a member during its OnPrepare.
func TestPrepare(t *testing.T) { embeddedtest.Virtual(t, testPrepare) }

func testPrepare(t *testing.T) {
	r := newRig(t)
	if callbacks.PreparerOf(r.Callbacks(nil)) != nil {
		t.Error("tracing adds an OnPrepare, so every move would wait for it")
	}
	r.run(r.consumer(consumer.Config{}), nothing)
	r.cluster.Settle(t, 1)

	inside := make(chan trace.SpanContext, 1)
	errDrop, result := errors.New("cannot drop"), make(chan error, 1)
	c := r.consumer(consumer.Config{Callbacks: callbacks.Funcs{
		OnPrepare: func(ctx context.Context, _ *callbacks.Preparation) error {
			inside <- trace.SpanContextFromContext(ctx)
			<-ctx.Done()
			return nil
		},
		OnDiscard: func(context.Context, *callbacks.Preparation) error { return errDrop },
	}})
	go func() { result <- c.Run(ambient(), r.Handler(nothing)) }()
	defer c.Stop()
	r.cluster.Wait(t, "OnPrepare runs", func() bool { return len(inside) > 0 })
	c.Stop()
	if err := <-result; !errors.Is(err, errDrop) {
		t.Errorf("Run returned %v", err)
	}

	prepare, discard := r.await(1, "prepare")[0], r.await(1, "discard")[0]
	check(t, prepare, trace.SpanKindInternal, noParent, "assignkit.partition.count=1", "error.type=")
	check(t, discard, trace.SpanKindInternal, noParent, "assignkit.partition.count=1", "error.type=*errors.errorString")
	if !prepare.SpanContext.Equal(<-inside) {
		t.Error("the context of OnPrepare does not have its span")
	}
}
