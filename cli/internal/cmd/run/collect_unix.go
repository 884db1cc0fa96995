//go:build unix

package run

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// collect reaps orphaned zombie processes if this process is PID 1. It does not
// reap the user's program, because cmd.Wait does that.
func collect(program int) {
	if os.Getpid() != 1 {
		return
	}
	stats, _ := filepath.Glob("/proc/[0-9]*/stat") // PID 1 implies a container, and containers have /proc
	for _, path := range stats {
		text, err := os.ReadFile(path) //nolint:gosec // it is one of the system's
		_, rest, ok := strings.Cut(string(text), ") ")
		if err != nil || !ok || !strings.HasPrefix(rest, "Z 1 ") {
			continue
		}
		if pid, err := strconv.Atoi(filepath.Base(filepath.Dir(path))); err == nil && pid != program {
			_, _ = unix.Wait4(pid, nil, unix.WNOHANG, nil)
		}
	}
}
