//go:build unix

package run

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// collect is what an init owes: processes whose parents have gone are its own, and zombies until it has waited for them. That of the program is
// somebody else's to wait for.
func collect(program int) {
	if os.Getpid() != 1 {
		return
	}
	stats, _ := filepath.Glob("/proc/[0-9]*/stat") // there is none where there are no containers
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
