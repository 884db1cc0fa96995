//go:build unix

package run_test

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/cli/internal/cmd/run"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
)

// TestExitCodes covers several kinds of exit, and a failed start.
func TestExitCodes(t *testing.T) {
	for _, test := range []struct {
		command []string
		code    int
		says    string
	}{
		{[]string{"sh", "-c", "exit 0"}, 0, ""},
		{[]string{"sh", "-c", "exit 7"}, 7, ""},
		{[]string{"sh", "-c", "kill -9 $$"}, 137, ""},
		{[]string{"assignkit-no-such-program"}, 127, "assignkit-no-such-program"},
		{[]string{t.TempDir()}, 126, "permission denied"},
	} {
		var complaints bytes.Buffer
		cmd := run.NewCommand(&iostreams.Streams{Err: &complaints, Name: "assignctl"})
		cmd.SetArgs(append([]string{"--"}, test.command...))
		err := cmd.ExecuteContext(t.Context())
		code := 0
		if exit, ok := errors.AsType[*cmdutil.ExitError](err); ok {
			code = exit.Code
		} else if err != nil {
			t.Errorf("%q: %v", test.command, err)
		}
		if code != test.code || !strings.Contains(complaints.String(), test.says) {
			t.Errorf("%q: exit %d, want %d; %s", test.command, code, test.code, &complaints)
		}
	}
}

func TestNoProgram(t *testing.T) {
	for _, args := range [][]string{{}, {"--"}, {"--", ""}} {
		cmd := run.NewCommand(&iostreams.Streams{Err: io.Discard, Name: "assignctl"})
		cmd.SetArgs(args)
		cmd.SetErr(io.Discard)
		cmd.SetOut(io.Discard)
		err := cmd.ExecuteContext(t.Context())
		if _, ok := errors.AsType[*cmdutil.UsageError](err); !ok ||
			!strings.Contains(err.Error(), "the program to run is missing") {
			t.Errorf("%q: %v", args, err)
		}
	}
}
