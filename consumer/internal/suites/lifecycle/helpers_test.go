package lifecycle

import (
	"context"
	"errors"
	"strings"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
)

var oneRecord = embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}}

// A runFunc runs a consumer, and calls f for each record or batch.
type runFunc func(ctx context.Context, c *consumer.Consumer, f apitest.ClaimFunc) error

func runRecords(ctx context.Context, c *consumer.Consumer, f apitest.ClaimFunc) error {
	return c.Run(ctx, func(ctx context.Context, _ *consumer.Message) error { return f(ctx) })
}

func runBatches(ctx context.Context, c *consumer.Consumer, f apitest.ClaimFunc) error {
	return c.RunBatches(ctx, func(ctx context.Context, _ *consumer.Batch) error { return f(ctx) })
}

// handlerAPIs lists the ways to receive records in a handler.
var handlerAPIs = []struct {
	name    string
	workers int
	run     runFunc
}{
	{name: "Run", run: runRecords},
	{name: "Workers", workers: 2, run: runRecords},
	{name: "RunBatches", run: runBatches},
}

// acceptRecord is a handler that does nothing.
func acceptRecord(context.Context, *consumer.Message) error { return nil }

// blockUntil returns a handler that blocks until release is closed or its
// context ends.
func blockUntil(release <-chan struct{}) consumer.Handler {
	return func(ctx context.Context, _ *consumer.Message) error {
		select {
		case <-release:
		case <-ctx.Done():
		}
		return ctx.Err()
	}
}

// expectReady checks that Ready returns nil, without waiting.
func expectReady(m *member) {
	m.T.Helper()
	if err := m.Ready(); err != nil {
		m.T.Errorf("Ready = %v, want nil", err)
	}
}

// expectNotReady checks that Ready fails with the given reason.
func expectNotReady(m *member, reason string) {
	m.T.Helper()
	if err := m.Ready(); err == nil || !strings.Contains(err.Error(), reason) {
		m.T.Errorf("Ready = %v, want an error with %q", err, reason)
	}
}

// expectResult waits for Run to return, and checks its error.
func expectResult(m *member, want error) {
	m.T.Helper()
	if err := m.Result(); !errors.Is(err, want) {
		m.T.Errorf("Run = %v, want %v", err, want)
	}
}
