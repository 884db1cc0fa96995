//go:build unix

package consume

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
)

func TestCancelledPrepareLeavesNoProcess(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	_ = r.SetReadDeadline(time.Now().Add(30 * time.Second))
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()
		_, _ = bufio.NewReader(r).ReadString('\n')
	}()
	h := &hook{flag: "on-prepare", command: "sh -c 'echo started; sleep 60'; true", errors: w}
	if err := h.run(ctx, "prepare", &callbacks.Event{}, nil, ""); !errors.Is(err, context.Canceled) {
		t.Errorf("run returned %v", err)
	}
	_ = w.Close()
	if _, err := io.ReadAll(r); err != nil {
		t.Errorf("a process still holds the hook's output: %v", err)
	}
}
