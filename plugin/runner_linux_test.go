package plugin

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
		t.Errorf("read %q, %v", got, err)
	}
}

func TestIsExiting(t *testing.T) {
	cmd := exec.Command("/bin/sh", "-c", ":")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var child bool
	err := waitFor(cmd, func() { child = isExiting(cmd.Process.Pid) })
	if self := isExiting(os.Getpid()); err != nil || !child || self {
		t.Errorf("an exited child: %t, %v; this process: %t", child, err, self)
	}
}
