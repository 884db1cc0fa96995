package consume

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// secret is the prefix of environment variables that are hidden from hooks.
const secret = "ASSIGNKIT_SASL_"

// A hook is a shell command that runs in a callback. An empty command does
// nothing.
type hook struct {
	flag, command string
	errors        io.Writer // receives the command's output
}

// A lockedWriter lets hooks and warnings write at the same time.
type lockedWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (l *lockedWriter) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(p)
}

// notice is the JSON on a hook's standard input.
type notice struct {
	Event      string             `json:"event"`
	Group      string             `json:"group"`
	Member     string             `json:"member"`
	Generation int32              `json:"generation"`
	Partitions map[string][]int32 `json:"partitions"`
	Current    map[string][]int32 `json:"current"`
	Reason     string             `json:"reason,omitempty"`
}

// run runs the command, and kills it if ctx ends.
func (h *hook) run(
	ctx context.Context, event string, e *callbacks.Event, list []strategy.TopicPartitions, reason string,
) error {
	if h.command == "" {
		return nil
	}

	payload, err := json.Marshal(notice{
		Event: event, Group: e.Group, Member: e.Member,
		Generation: e.Generation, Partitions: partitionlist.ToMap(list), Current: partitionlist.ToMap(e.Current),
		Reason: reason,
	})
	if err != nil {
		return err
	}

	cmd := exec.CommandContext(ctx, "sh", "-c", h.command) //nolint:gosec // that is what the flag is for
	cmd.Stdin = bytes.NewReader(append(payload, '\n'))
	cmd.Stdout = h.errors
	cmd.Stderr = h.errors
	cmd.WaitDelay = time.Second // a child of the shell may hold the output open

	// A separate process group lets cancellation also kill the hook's child
	// processes. Only the --on-prepare hook needs that, because no other hook
	// is routinely cancelled.
	if event == "prepare" {
		killTogether(cmd)
	}

	// The hook inherits the environment, except for the SASL settings.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, secret) })

	if err := cmd.Run(); err != nil {
		// The reason for a cancellation says more than "signal: killed".
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
		return &hookError{event, fmt.Errorf("--%s: %w", h.flag, err)}
	}
	return nil
}

type hookError struct {
	event string
	error
}

func (e *hookError) Unwrap() error { return e.error }

// withoutLateHooks filters the error of Consumer.Run, removing hook failures
// that occurred during shutdown. Those failures were already printed as events,
// and must not change the exit code.
func withoutLateHooks(err error) error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok && err.Error() == errors.Join(joined.Unwrap()...).Error() {
		var rest []error
		for _, part := range joined.Unwrap() {
			rest = append(rest, withoutLateHooks(part))
		}
		return errors.Join(rest...)
	}
	if h, ok := errors.AsType[*hookError](err); ok && h.event != "assign" {
		return nil
	}
	return err
}
