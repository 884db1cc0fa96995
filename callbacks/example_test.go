package callbacks_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// This example counts each partition's records. It saves the count with the
// offset of the next record, where the next owner starts. In a real program, the
// consumer calls the callbacks.
func ExamplePartitionState() {
	type tally struct{ count, next int64 }
	table := map[strategy.TopicPartition]tally{order(1): {count: 40, next: 1000}}
	state := &callbacks.PartitionState[*tally]{
		Load: func(_ context.Context, a *callbacks.Assignment, p strategy.TopicPartition) (*tally, error) {
			t, saved := table[p]
			if !saved { // begin at the commit, and save that before commits move on
				t.next = a.Committed[p].Offset
				table[p] = t
			}
			return &t, a.SetStart(p, callbacks.Start{From: callbacks.FromOffset, Offset: t.next})
		},
		Save: func(_ context.Context, _ *callbacks.Revocation, p strategy.TopicPartition, t *tally) error {
			table[p] = *t
			return nil
		},
		Concurrency: 1, // the map is not safe for concurrent use
	}
	handle := func(p strategy.TopicPartition, offset int64) {
		if t, ok := state.Get(p); ok {
			t.count++
			t.next = offset + 1
		}
	}

	ctx := context.Background()
	fmt.Println(state.Assigned(ctx, &callbacks.Assignment{Added: orders(0, 1)}))
	handle(order(0), 0)
	handle(order(1), 1000)
	handle(order(2), 0) // the member does not own this partition
	fmt.Println(state.Revoked(ctx, &callbacks.Revocation{Removed: orders(1)}))
	fmt.Println(state.Lost(ctx, &callbacks.Loss{Removed: orders(0), Reason: callbacks.LossExpired}))
	fmt.Println(table)
	// Output:
	// <nil>
	// <nil>
	// <nil>
	// map[{orders 0}:{0 0} {orders 1}:{41 1001}]
}

// Every event is logged, and an error names the callback that failed.
func ExampleChain() {
	logger := plain(os.Stdout, slog.LevelInfo) // omits timestamps and durations
	cb := callbacks.Chain(
		callbacks.Log(nil, logger),
		callbacks.Funcs{
			OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
				fmt.Println("open", a.Added)
				return nil
			},
			OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
				fmt.Println("close", r.Removed)
				return errors.New("disk full")
			},
		},
		callbacks.Timeout(callbacks.Funcs{
			OnRevoke: func(context.Context, *callbacks.Revocation) error {
				fmt.Println("flush")
				return nil
			},
		}, 5*time.Second),
	)

	ctx := context.Background()
	event := callbacks.Event{Group: "billing", Member: "a", Generation: 4}
	if err := cb.Revoked(ctx, &callbacks.Revocation{Event: event, Removed: orders(0)}); err != nil {
		fmt.Println(err)
	}

	event.Generation = 5
	event.Current = orders(1, 2, 3, 7)
	if err := cb.Assigned(ctx, &callbacks.Assignment{Event: event, Added: orders(7)}); err != nil {
		fmt.Println(err)
	}
	// Output:
	// flush
	// close [{orders [0]}]
	// level=INFO msg="partitions revoked" group=billing member=a generation=4 current=0 removed=orders[0] count=1
	// callback 2 of 3: disk full
	// level=INFO msg="partitions assigned" group=billing member=a generation=5 current=4 added=orders[7] count=1
	// open [{orders [7]}]
}

// A partition without a committed offset starts with the records of the last
// hour.
func ExampleAssignment_SetStart() {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	cb := callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
		for p := range callbacks.Each(a.Added) {
			if _, ok := a.Committed[p]; ok {
				continue
			}
			start := callbacks.Start{From: callbacks.FromTimestamp, Time: now.Add(-time.Hour)}
			if err := a.SetStart(p, start); err != nil {
				return err
			}
		}
		return nil
	}}

	a := &callbacks.Assignment{
		Added:     orders(0, 1),
		Committed: map[strategy.TopicPartition]callbacks.Offset{order(0): {Offset: 17}},
	}
	fmt.Println(cb.Assigned(context.Background(), a))
	for p, start := range a.End() {
		fmt.Println(p, start.From, start.Time.Format(time.TimeOnly))
	}
	// Output:
	// <nil>
	// {orders 1} timestamp 11:00:00
}

// orders lists partitions of the topic orders.
func orders(partitions ...int32) []strategy.TopicPartitions {
	if len(partitions) == 0 {
		return nil
	}
	return []strategy.TopicPartitions{{Topic: "orders", Partitions: partitions}}
}

// order is one partition of the topic orders.
func order(p int32) strategy.TopicPartition {
	return strategy.TopicPartition{Topic: "orders", Partition: p}
}

// plain returns a logger with deterministic output.
func plain(w io.Writer, level slog.Level) *slog.Logger {
	omitVarying := func(_ []string, a slog.Attr) slog.Attr {
		switch a.Key {
		case slog.TimeKey, "took", "stack":
			return slog.Attr{}
		}
		return a
	}
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: level, ReplaceAttr: omitVarying}))
}
