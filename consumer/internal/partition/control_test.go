package partition

import (
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/wait"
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
