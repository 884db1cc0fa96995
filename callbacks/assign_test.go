package callbacks_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

func TestSetStart(t *testing.T) {
	noon := time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)
	tests := map[string]struct {
		partition int32
		start     callbacks.Start
		wantErr   string
	}{
		"zero":      {partition: 1},
		"earliest":  {partition: 1, start: callbacks.Start{From: callbacks.FromEarliest}},
		"latest":    {partition: 2, start: callbacks.Start{From: callbacks.FromLatest}},
		"offset":    {partition: 2, start: callbacks.Start{From: callbacks.FromOffset, Offset: 9}},
		"offset 0":  {partition: 2, start: callbacks.Start{From: callbacks.FromOffset}},
		"timestamp": {partition: 2, start: callbacks.Start{From: callbacks.FromTimestamp, Time: noon}},
		"not added": {partition: 3, wantErr: "set the start of orders-3: not the member's partition"},
		"negative offset": {
			partition: 1,
			start:     callbacks.Start{From: callbacks.FromOffset, Offset: -1},
			wantErr: "set the start of orders-1: offset -1 is negative; " +
				"for an end of the log, use FromLatest or FromEarliest",
		},
		"offset without FromOffset": {
			partition: 1,
			start:     callbacks.Start{Offset: 9},
			wantErr: `set the start of orders-1: offset 9 is set, but Start.From is "committed"; ` +
				"set From to callbacks.FromOffset",
		},
		"time without FromTimestamp": {
			partition: 1,
			start:     callbacks.Start{From: callbacks.FromOffset, Time: noon},
			wantErr: `set the start of orders-1: a time is set, but Start.From is "offset"; ` +
				"set From to callbacks.FromTimestamp",
		},
		"FromTimestamp without a time": {
			partition: 1,
			start:     callbacks.Start{From: callbacks.FromTimestamp},
			wantErr: "set the start of orders-1: no time is set, but Start.From is FromTimestamp; " +
				"set Start.Time",
		},
		"unknown From": {
			partition: 1,
			start:     callbacks.Start{From: 9},
			wantErr:   "set the start of orders-1: invalid Start.From value From(9)",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			// Partition 1 has a start offset already, which only a valid one
			// replaces.
			a := assignment(1, 2)
			want := map[strategy.TopicPartition]callbacks.Start{order(1): {From: callbacks.FromLatest}}
			if err := a.SetStart(order(1), want[order(1)]); err != nil {
				t.Fatal(err)
			}
			if test.wantErr == "" {
				want[order(test.partition)] = test.start
			}

			err := a.SetStart(order(test.partition), test.start)

			wantErrorText(t, "SetStart", err, test.wantErr)
			if got := a.End(); !maps.Equal(got, want) {
				t.Errorf("End() = %v, want %v", got, want)
			}
		})
	}
}

func TestSetStartFailsAfterEnd(t *testing.T) {
	a := assignment(1)
	if got := a.End(); len(got) != 0 {
		t.Errorf("End() = %v, want no starts", got)
	}

	err := a.SetStart(order(1), callbacks.Start{})

	if !errors.Is(err, callbacks.ErrEnded) {
		t.Errorf("SetStart = %v, want ErrEnded", err)
	}
	if failed, ok := errors.AsType[*callbacks.PartitionError](err); !ok || failed.Partition != order(1) {
		t.Errorf("SetStart = %v, want a PartitionError of orders-1", err)
	}
}

func TestSetStartIsSafeForConcurrentUse(t *testing.T) {
	a := assignment(0, 1, 2, 3, 4, 5, 6, 7)

	var running sync.WaitGroup
	for p := range callbacks.Each(a.Added) {
		running.Go(func() {
			start := callbacks.Start{From: callbacks.FromOffset, Offset: int64(p.Partition)}
			if err := a.SetStart(p, start); err != nil {
				t.Errorf("SetStart(%v) = %v, want no error", p, err)
			}
		})
	}
	running.Wait()

	if starts := a.End(); len(starts) != 8 || starts[order(5)].Offset != 5 {
		t.Errorf("End() = %v, want 8 starts, with orders-5 at offset 5", starts)
	}
}

func TestEach(t *testing.T) {
	list := append(orders(4, 2), strategy.TopicPartitions{Topic: "payments", Partitions: []int32{0}})
	want := []strategy.TopicPartition{order(4), order(2), {Topic: "payments"}}
	if got := slices.Collect(callbacks.Each(list)); !slices.Equal(got, want) {
		t.Errorf("Each(%v) = %v, want %v", list, got, want)
	}

	// The runtime panics if an iterator goes on after a break.
	for p := range callbacks.Each(list) {
		if p != order(4) {
			t.Errorf("Each began with %v, want orders-4", p)
		}
		break
	}
}

func TestFromString(t *testing.T) {
	for from, want := range map[callbacks.From]string{
		callbacks.FromCommitted: "committed",
		callbacks.FromTimestamp: "timestamp",
		callbacks.FromOffset:    "offset",
		-1:                      "From(-1)",
		5:                       "From(5)",
	} {
		if got := from.String(); got != want {
			t.Errorf("From(%d).String() = %q, want %q", int(from), got, want)
		}
	}
}

// listTwoLogs stands for the brokers. Retention has shortened the second log.
func listTwoLogs(
	_ context.Context, _ []strategy.TopicPartition, at callbacks.Start,
) (map[strategy.TopicPartition]int64, error) {
	if at.From == callbacks.FromEarliest {
		return map[strategy.TopicPartition]int64{order(0): 0, order(1): 4700}, nil
	}
	return map[strategy.TopicPartition]int64{order(0): 5000, order(1): 5000}, nil
}

// This OnAssign reports the offsets that retention deleted before the group
// processed them.
func ExampleAssignment_ListOffsets() {
	onAssign := func(ctx context.Context, a *callbacks.Assignment) error {
		first, err := a.ListOffsets(ctx, callbacks.Start{From: callbacks.FromEarliest})
		if err != nil {
			return err
		}
		for p, committed := range a.Committed {
			if missed := first[p] - committed.Offset; missed > 0 {
				fmt.Printf("%s-%d: %d offsets were deleted unread\n", p.Topic, p.Partition, missed)
			}
		}
		return nil
	}

	// In a real program, the consumer makes this call.
	a := &callbacks.Assignment{
		Added: orders(0, 1), ListOffsetsFunc: listTwoLogs,
		Committed: map[strategy.TopicPartition]callbacks.Offset{order(0): {Offset: 4000}, order(1): {Offset: 4000}},
	}
	if err := onAssign(context.Background(), a); err != nil {
		fmt.Println(err)
	}
	// Output: orders-1: 700 offsets were deleted unread
}

func TestListOffsetsSaysWhyItFails(t *testing.T) {
	for at, want := range map[callbacks.Start]string{
		{}:                              `is "committed"; use FromEarliest`,
		{From: callbacks.FromOffset}:    `is "offset"; use FromEarliest`,
		{From: callbacks.FromTimestamp}: "no time is set",
		{From: callbacks.FromLatest}:    "has no ListOffsetsFunc",
	} {
		if _, err := assignment(0).ListOffsets(t.Context(), at); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ListOffsets(from %s) = %v, want an error with %q", at.From, err, want)
		}
	}
}

func TestListOffsetsEndsWithTheCallback(t *testing.T) {
	latest := callbacks.Start{From: callbacks.FromLatest}
	var kept *callbacks.Assignment
	app := callbacks.Funcs{OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
		kept = a
		_, err := a.ListOffsets(ctx, latest)
		return err
	}}

	for name, cb := range map[string]callbacks.Callbacks{
		"plain":   app,
		"Chain":   callbacks.Chain(app),
		"Timeout": callbacks.Timeout(app, time.Hour),
	} {
		a := &callbacks.Assignment{Added: orders(0, 1), ListOffsetsFunc: listTwoLogs}
		if err := cb.Assigned(t.Context(), a); err != nil {
			t.Errorf("%s: Assigned = %v, want no error", name, err)
		}

		a.End()
		if _, err := kept.ListOffsets(t.Context(), latest); !errors.Is(err, callbacks.ErrEnded) {
			t.Errorf("%s: ListOffsets after End = %v, want ErrEnded", name, err)
		}
	}
}
