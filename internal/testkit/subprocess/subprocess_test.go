package subprocess

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"
)

const roleVariable = "SUBPROCESS_TEST_ROLE"

// TestMain lets the test binary serve as the child.
func TestMain(m *testing.M) {
	switch os.Getenv(roleVariable) {
	case "obeys":
		io.Copy(io.Discard, os.Stdin)
		fmt.Print("one\ntwo")
	case "hangs":
		time.Sleep(time.Minute)
	case "fails":
		os.Exit(3)
	default:
		m.Run()
	}
}

func start(t *testing.T, role string, onLine func(string)) (p *Process, unexpected chan error) {
	unexpected = make(chan error, 1)
	p = &Process{Cmd: exec.Command(os.Args[0]), OnLine: onLine, OnUnexpectedExit: func(err error) { unexpected <- err }}
	p.Cmd.Env = append(os.Environ(), roleVariable+"="+role)
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	return p, unexpected
}

func TestStopWaitsForAllLines(t *testing.T) {
	var lines []string
	p, unexpected := start(t, "obeys", func(line string) { lines = append(lines, line) })
	if err := p.Stop(time.Minute); err != nil || len(unexpected) > 0 {
		t.Errorf("Stop = %v with %d unexpected exits, want nil with none", err, len(unexpected))
	}
	if want := []string{"one", "two"}; !slices.Equal(lines, want) {
		t.Errorf("lines = %q, want %q", lines, want)
	}
}

func TestStopKillsAfterTheTimeout(t *testing.T) {
	p, unexpected := start(t, "hangs", nil)
	if err := p.Stop(0); !errors.Is(err, ErrKilled) || len(unexpected) > 0 {
		t.Errorf("Stop = %v with %d unexpected exits, want ErrKilled with none", err, len(unexpected))
	}
}

func TestKillIsExpected(t *testing.T) {
	p, unexpected := start(t, "hangs", nil)
	if err := p.Kill(); err != nil || len(unexpected) > 0 {
		t.Errorf("Kill = %v with %d unexpected exits, want nil with none", err, len(unexpected))
	}
	if p.Kill() == nil {
		t.Error("second Kill = nil, want an error")
	}
}

func TestUnexpectedExit(t *testing.T) {
	p, unexpected := start(t, "fails", nil)
	reported := <-unexpected
	if err := p.Stop(time.Minute); err == nil || !errors.Is(err, reported) {
		t.Errorf("Stop = %v after a report of %v, want exit status 3 for both", err, reported)
	}
}
