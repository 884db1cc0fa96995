package server

import (
	"strings"
	"syscall"
	"testing"
)

// The report explains any broken connections.
func TestStopReportsAnEarlierExit(t *testing.T) {
	s, err := Start(t.Context(), "fsync=off", "shared_buffers=16MB")
	if err != nil {
		t.Fatal(err)
	}
	if err := s.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Error(err)
	}
	<-s.ended

	err = s.Stop()

	for _, want := range []string{"exit status 0", "shutdown request"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Stop = %v, want an error with %q", err, want)
		}
	}
}

func TestFailedStartHasTheServersMessage(t *testing.T) {
	s, err := Start(t.Context(), "no_such_setting=1")
	if err == nil {
		t.Fatalf("Start succeeded (Stop = %v), want an error", s.Stop())
	}

	for _, want := range []string{"exit status 1", "no_such_setting"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("Start = %v, want an error with %q", err, want)
		}
	}
}
