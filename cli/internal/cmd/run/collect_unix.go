//go:build unix

package run

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// collect reaps orphaned zombies if this process is PID 1. It leaves the
// program itself to cmd.Wait.
func collect(program int) {
	if os.Getpid() != 1 {
		return
	}
	stats, _ := filepath.Glob("/proc/[0-9]*/stat") // systems without /proc have no containers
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
