package callbacks_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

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
		{}:                              "from committed; use FromEarliest",
		{From: callbacks.FromOffset}:    "from offset; use FromEarliest",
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
