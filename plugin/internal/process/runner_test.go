package process

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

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

		synctest.Wait()
		if len(ended) > 0 {
			t.Error("standard error ended before Stdout was called, want it to wait")
		}

		r.Stdout()
		if err := <-ended; err != nil {
			t.Errorf("ReadAll of standard error = %v, want nil", err)
		}
	})
}

// The host waits for a late exit status only if the process is certain to exit,
// and only within the context.
func TestLateExitStatus(t *testing.T) {
	const stall = 3 * time.Second

	tests := []struct {
		name          string
		gone, killed  bool
		timeout, want time.Duration
	}{
		{name: "gone", gone: true, timeout: time.Minute, want: stall},
		{name: "killed", killed: true, timeout: time.Minute, want: stall},
		{name: "gone, with a short context", gone: true, timeout: time.Second, want: time.Second},
		{name: "may still run", timeout: time.Minute, want: ExitTime},
	}

	for _, c := range tests {
		tune.Bubble(t, func(t *testing.T) {
			r := newRunner("x", "id", 0, nil)
			r.gone, r.killed = c.gone, c.killed
			defer time.AfterFunc(stall, func() { close(r.exited) }).Stop()
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()

			began := time.Now()
			status := r.awaitExitStatus(ctx)

			if took := time.Since(began); took != c.want {
				t.Errorf("%s: awaitExitStatus took %v, want %v", c.name, took, c.want)
			}
			if wantStatus := c.want == stall; (status != "") != wantStatus {
				t.Errorf("%s: awaitExitStatus = %q, want a status: %t", c.name, status, wantStatus)
			}
		})
	}
}
