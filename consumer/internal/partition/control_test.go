package partition

import (
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/wait"
)

// The partition's goroutine must see a seek before its fetch is closed. If it
// saw the closed fetch first, it would report a failure and end Run.
func TestSeekIsVisibleBeforeFetchCloses(t *testing.T) {
	c := control{changed: wait.NewSignal()}
	closed := false
	c.setTarget(callbacks.Start{From: callbacks.FromEarliest}, 7, func() {
		closed = true
		if !c.Interrupted() {
			t.Error("the fetch is closed before the seek is visible, want it closed afterwards")
		}
	})
	if !closed || !c.Repositioned() || c.targetEpoch != 7 {
		t.Errorf("closed, repositioned, epoch = %v, %v, %d, want true, true, 7",
			closed, c.Repositioned(), c.targetEpoch)
	}
	<-c.Changes()
}

func TestProgress(t *testing.T) {
	var p Progress
	for _, step := range []struct {
		name                             string
		do                               func()
		committable, inFlight, delivered int64
	}{
		{"init", p.Init, NoOffset, NoOffset, NoOffset},
		{"a record in flight is not committable", func() { p.Begin(0) }, NoOffset, 0, 1},
		{"processed", func() { p.Advance(1); p.Idle() }, 1, NoOffset, NoOffset},
		{"a batch with gaps", func() { p.BeginBatch(3, 9) }, 1, 3, 10},
		{"a back-off", p.Idle, 1, NoOffset, NoOffset},
		{"the batch again", func() { p.Begin(3) }, 1, 3, 10},
		{"the batch is processed", func() { p.Advance(10); p.Idle() }, 10, NoOffset, NoOffset},
		{"a seek back forgets the batch", func() { p.Reset(2); p.Begin(2) }, 2, 2, 3},
	} {
		step.do()
		got := [3]int64{p.Committable(), p.InFlight(), p.Delivered()}
		if want := [3]int64{step.committable, step.inFlight, step.delivered}; got != want {
			t.Errorf("%s: committable, in flight, delivered = %v, want %v", step.name, got, want)
		}
	}
}
