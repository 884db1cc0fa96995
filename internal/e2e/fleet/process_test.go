//go:build kafka && python && unix

package fleet

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/assignkit/assignkit/cli"
	"github.com/assignkit/assignkit/plugin"
	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategies/sticky"
)

// TestMain makes the test binary act as assignctl, a plugin or the fault proxy
// when it is run through a symlink of that name.
func TestMain(m *testing.M) {
	switch filepath.Base(os.Args[0]) {
	case "assignctl":
		os.Exit(cli.Main(context.Background(), os.Args[1:], cli.OS()))
	case "plugin":
		plugin.Serve(sticky.Assignor{})
		return
	case "proxy":
		fmt.Fprintln(os.Stderr, "proxy:", process(filepath.Dir(os.Args[0])).relay())
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// A process is a directory that holds a fault proxy, which the jar runs in
// place of assignctl. The proxy relays messages to and from the real command,
// unless the test has injected a fault. The fault stays active if the proxy
// restarts.
type process string

// The proxy can inject these faults between a request and its response.
const (
	killed    = "killed"
	hung      = "hung"
	garbage   = "garbage"
	twoOwners = "two owners" // a well-formed response that gives all members the same partition
)

func newProcess(t *testing.T) process {
	t.Helper()
	p := process(t.TempDir())
	self, err := os.Executable()
	check(t, err)
	check(t, os.Symlink(self, p.path("assignctl")))
	check(t, os.Symlink(self, p.path("proxy")))
	return p
}

func (p process) path(name string) string { return filepath.Join(string(p), name) }

// inject activates a fault. An empty string clears the fault.
func (p process) inject(t *testing.T, fault string) {
	t.Helper()
	check(t, os.WriteFile(p.path("next"), []byte(fault), 0o600))
	check(t, os.Rename(p.path("next"), p.path("fault")))
}

// struck reports whether the fault has affected a request.
func (p process) struck(fault string) bool {
	_, err := os.Stat(p.path(fault))
	return err == nil
}

func (p process) relay() error {
	cmd := exec.Command(p.path("assignctl"), os.Args[1:]...)
	cmd.Stderr = os.Stderr
	requests, _ := cmd.StdinPipe() // StdinPipe and StdoutPipe fail only after Start
	responses, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() {
		io.Copy(requests, os.Stdin)
		os.Exit(0)
	}()
	for greeting := true; ; greeting = false {
		var size uint32
		if err := binary.Read(responses, binary.BigEndian, &size); err != nil {
			return err
		}
		body := make([]byte, size)
		if _, err := io.ReadFull(responses, body); err != nil {
			return err
		}
		if fault, _ := os.ReadFile(p.path("fault")); len(fault) > 0 && !greeting {
			if err := os.WriteFile(p.path(string(fault)), nil, 0o600); err != nil {
				return err
			}
			switch string(fault) {
			case killed:
				return syscall.Kill(os.Getpid(), syscall.SIGKILL)
			case hung:
				continue
			case garbage:
				body = []byte("this is no assignment")
			case twoOwners:
				body = samePartition(body)
			}
		}
		if _, err := os.Stdout.Write(append(ints(int32(len(body))), body...)); err != nil {
			return err
		}
	}
}

// samePartition rewrites a response so that every member gets the same
// partition.
func samePartition(response []byte) []byte {
	const null = -1
	warning := max(0, int32(binary.BigEndian.Uint32(response[4:])))
	members := int32(binary.BigEndian.Uint32(response[8+warning:]))
	body := ints(null, null, members)
	for range members {
		body = append(body, ints(1, 0, 1, 0, null)...) // partition 0 of topic 0, no user data
	}
	return append(body, 0) // no fallback assigned
}

func ints(values ...int32) []byte {
	data, _ := binary.Append(nil, binary.BigEndian, values)
	return data
}
