//go:build unix

package run

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"os"
	"syscall"
	"testing"
)

// A witness that responds late is used again. Its overdue signals are dropped,
// or they would keep later ones from being forwarded.
func TestWitnessRecovers(t *testing.T) {
	out, shell, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = out.Close(), shell.Close() }()
	w := &witness{in: io.Discard, out: out, read: bufio.NewReader(out), seen: map[os.Signal]int{}, pending: 2}
	if w.update() {
		t.Fatal("update succeeded without a reply")
	}
	if _, err := fmt.Fprintf(shell, "%d\n0\n0\n%d\n0\n0\n", syscall.SIGHUP, syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if ok := w.update(); !ok || !maps.Equal(w.seen, map[os.Signal]int{syscall.SIGTERM: 1}) {
		t.Errorf("update returned %t, with signals %v", ok, w.seen)
	}
}
