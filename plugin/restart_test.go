//go:build unix

package plugin

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func awaitStarts(t *testing.T, a *Assignor, want int) {
	t.Helper()
	eventually(t, "the plugin did not restart", func() []string {
		if stats := a.Stats(); !stats.Running || int(stats.Starts) != want {
			return []string{stats.LastFailure}
		}
		return nil
	})
}

func TestRestartsWithoutACall(t *testing.T) {
	linuxOnly(t)
	s := newStage(t)
	a := s.plugin(t, Config{StartTimeout: patience}, "sticky")
	warm(t, a)
	for starts := 2; starts <= 3; starts++ { // the second restart waits for the backoff
		killed(t, a)
		awaitStarts(t, a, starts)
	}

	// Rare exits of an idle plugin do not add up to a long backoff.
	a.supervisor.mu.Lock()
	a.supervisor.backoff.failures, a.supervisor.current.adopted = 20, time.Now().Add(-time.Hour)
	a.supervisor.mu.Unlock()
	killed(t, a)
	awaitStarts(t, a, 4)
	_ = a.Close()
	s.gone(t)
}

func TestFailedStartIsRetried(t *testing.T) {
	linuxOnly(t)
	a := newStage(t).plugin(t, Config{StartTimeout: patience}, "sticky")
	interpreter := filepath.Join(filepath.Dir(a.supervisor.image.path), FilePrefix+"sticky")
	if err := os.Rename(interpreter, interpreter+".away"); err != nil {
		t.Fatal(err)
	}
	if a.Start(t.Context()) == nil {
		t.Fatal("the plugin started without its interpreter")
	}
	if err := os.Rename(interpreter+".away", interpreter); err != nil {
		t.Fatal(err)
	}
	awaitStarts(t, a, 1)
}
