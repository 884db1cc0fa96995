package process

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"testing"
	"time"
)

func TestOutputIsReadAfterTheDeadline(t *testing.T) {
	out, in, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer closeAll(out, in)
	_, err = in.WriteString("the cause")
	if err := errors.Join(err, out.SetReadDeadline(time.Unix(1, 0))); err != nil {
		t.Fatal(err)
	}

	if got, err := io.ReadAll(&pipeReader{file: out}); err != nil || string(got) != "the cause" {
		t.Errorf("ReadAll = %q, %v, want %q", got, err, "the cause")
	}
}

func TestIsExiting(t *testing.T) {
	cmd := exec.Command("/bin/sh", "-c", ":")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}

	var child bool
	err := waitFor(cmd, func() { child = isExiting(cmd.Process.Pid) })

	if err != nil || !child {
		t.Errorf("isExiting of an exited child = %t, %v, want true", child, err)
	}
	if isExiting(os.Getpid()) {
		t.Error("isExiting of this process = true, want false")
	}
}
