package apitest

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

var (
	// Earliest starts at the first record.
	Earliest = callbacks.Start{From: callbacks.FromEarliest}
	// Now ends at the current end of the log.
	Now = consumer.End{To: consumer.ToNow}
)

// FromOffset starts at an offset.
func FromOffset(n int64) callbacks.Start {
	return callbacks.Start{From: callbacks.FromOffset, Offset: n}
}

// ToOffset ends before an offset.
func ToOffset(n int64) consumer.End { return consumer.End{To: consumer.ToOffset, Offset: n} }

// FromTime starts at a time.
func FromTime(t time.Time) callbacks.Start {
	return callbacks.Start{From: callbacks.FromTimestamp, Time: t}
}

// ToTime ends at a time.
func ToTime(t time.Time) consumer.End { return consumer.End{To: consumer.ToTimestamp, Time: t} }

// At returns a partition of the topic "orders".
func At(partition int32) strategy.TopicPartition {
	return strategy.TopicPartition{Topic: "orders", Partition: partition}
}

// Cancelled returns a cancelled context.
func Cancelled() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

// A BadAssignor delegates Assign to a function.
type BadAssignor struct {
	Func func(context.Context, *strategy.Group) (strategy.Assignment, error)
}

// Name returns "bad".
func (BadAssignor) Name() string { return "bad" }

// Protocol returns the cooperative protocol.
func (BadAssignor) Protocol() strategy.Protocol { return strategy.ProtocolCooperative }

// Assign calls Func.
func (a BadAssignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return a.Func(ctx, g)
}

// OffsetAt returns the argument for a commit of orders-0.
func OffsetAt(offset int64) map[strategy.TopicPartition]callbacks.Offset {
	return map[strategy.TopicPartition]callbacks.Offset{At(0): {Offset: offset}}
}
