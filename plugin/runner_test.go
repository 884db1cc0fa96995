package plugin

import (
	"io"
	"testing"
	"testing/synctest"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// If standard error ended first, go-plugin would misuse a WaitGroup.
func TestStderrEndsAfterStdoutIsTaken(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := newRunner("x", "id", 0, nil)
		ended := make(chan error, 1)
		go func() {
			_, err := io.ReadAll(r.Stderr())
			ended <- err
		}()
		if synctest.Wait(); len(ended) > 0 {
			t.Error("standard error ended before Stdout was called")
		}
		r.Stdout()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}
