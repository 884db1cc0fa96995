package demo

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// pseudo opens both ends of a pseudo-terminal.
func pseudo(t *testing.T) (us, them *os.File) {
	t.Helper()
	us, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("there are no terminals here: %v", err)
	}
	t.Cleanup(func() { _ = us.Close() })
	if err := unix.IoctlSetPointerInt(int(us.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(int(us.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	them, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("there are no terminals here: %v", err)
	}
	t.Cleanup(func() { _ = them.Close() })
	return us, them
}

// A terminal delivers keys, and close restores its settings.
func TestTerminal(t *testing.T) {
	us, them := pseudo(t)
	streams, _, _ := iostreams.Test("")
	streams.In = them
	streams.Out = iostreams.NewWriter(them)
	streams.InTerminal = true
	streams.OutTerminal = true
	streams.Size = func() (int, int) { return 33, 11 }
	var mu sync.Mutex
	var seen strings.Builder
	go func() {
		var b [4096]byte
		for {
			n, err := us.Read(b[:])
			mu.Lock()
			seen.Write(b[:n])
			mu.Unlock()
			if err != nil {
				return
			}
		}
	}()
	shown := func(part string) func() bool {
		return func() bool {
			mu.Lock()
			defer mu.Unlock()
			return strings.Contains(seen.String(), part)
		}
	}
	before, err := unix.IoctlGetTermios(int(them.Fd()), unix.TCGETS)
	if err != nil {
		t.Fatal(err)
	}
	c := newTerminal(streams)
	if err := c.open(); err != nil {
		t.Fatal(err)
	}
	if columns, rows := c.size(); columns != 33 || rows != 11 {
		t.Errorf("%d columns, %d rows", columns, rows)
	}
	if _, err := io.WriteString(us, "a\x1b[A"); err != nil { // the arrow key must not be read as A
		t.Fatal(err)
	}
	if k := <-c.keys(); k != 'a' {
		t.Errorf("key %q", k)
	}
	if err := c.show([]byte("what is shown")); err != nil {
		t.Fatal(err)
	}
	embeddedtest.Eventually(t, "something is shown", shown("what is shown"))
	during, _ := unix.IoctlGetTermios(int(them.Fd()), unix.TCGETS)
	if during.Lflag&(unix.ECHO|unix.ICANON|unix.ISIG) != 0 {
		t.Error("what is typed is shown, or waits for the end of a line")
	}
	_, _ = io.WriteString(us, "bbbbbb") // unread keys must not block closing the terminal
	if err := c.close(); err != nil {
		t.Fatal(err)
	}
	after, err := unix.IoctlGetTermios(int(them.Fd()), unix.TCGETS)
	if err != nil || *after != *before {
		t.Errorf("the terminal is not as it was: %v, %+v", err, after)
	}
	embeddedtest.Eventually(t, "the screen is as it was", shown(exit))
	if !shown(enter)() {
		t.Error("the screen was not kept")
	}
	_ = us.Close()
}

// The screen works without a keyboard.
func TestTerminalWithoutKeys(t *testing.T) {
	streams, out, _ := iostreams.Test("q")
	c := newTerminal(streams)
	if err := c.open(); err != nil || c.keys() != nil {
		t.Fatal(err, c.keys())
	}
	if columns, rows := c.size(); columns != 80 || rows != 24 {
		t.Errorf("%d columns, %d rows", columns, rows)
	}
	_ = c.show([]byte("once"))
	_ = c.show([]byte("once"))
	if err := c.close(); err != nil || out.String() != enter+"once"+exit {
		t.Errorf("%v, %q", err, out.String())
	}
}
