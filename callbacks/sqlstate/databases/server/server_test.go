package server

import (
	"strings"
	"syscall"
	"testing"
)

// Stop reports an unexpected exit, which explains any broken connections.
func TestStopSaysWhatEndedBefore(t *testing.T) {
	s, err := Start(t.Context(), "fsync=off", "shared_buffers=16MB")
	if err != nil {
		t.Fatal(err)
	}
	if err := s.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Error(err)
	}
	<-s.ended
	err = s.Stop()
	if err == nil || !strings.Contains(err.Error(), "exit status 0") || !strings.Contains(err.Error(), "shutdown request") {
		t.Errorf("stopped: %v", err)
	}
}

// A failed start includes the server's own error message.
func TestStartSaysWhy(t *testing.T) {
	s, err := Start(t.Context(), "no_such_setting=1")
	if err == nil {
		t.Fatal("it runs", s.Stop())
	}
	if !strings.Contains(err.Error(), "exit status 1") || !strings.Contains(err.Error(), "no_such_setting") {
		t.Error(err)
	}
}
