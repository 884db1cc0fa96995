package edit

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/strategies/roundrobin"
)

// slowFile is a policy that takes a moment to notice an edit, which is complete
// five seconds later.
type slowFile struct {
	roundrobin.Assignor
	edited   bool
	complete time.Time
}

func (f *slowFile) PolicyVersion() (version string, complete time.Time, refused error) {
	if !f.edited {
		return "old", time.Time{}, nil
	}
	if f.complete.IsZero() {
		time.Sleep(time.Millisecond)
		f.complete = time.Now().Add(5 * time.Second)
	}
	return "new", f.complete, nil
}

// By default, a round waits just as long as a rules file takes to be complete.
func TestRoundAwaitsAnEditThatItIsTheFirstToSee(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := &slowFile{}
		w := NewWatch(describe.Assignor(file), 0, slog.Default)

		file.edited = true
		w.AwaitComplete(t.Context(), 5*time.Second)
		if early := time.Until(file.complete); early > 0 {
			t.Errorf("the wait ends %v early, want the edit to be complete", early)
		}
	})
}
