//go:build unix

package plugin

import (
	"bufio"
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// Environment variables for playKilledHost.
const (
	hostPlugin  = "ASSIGNKIT_TEST_PLUGIN"
	hostPrivate = "ASSIGNKIT_TEST_PRIVATE"
)

// playKilledHost starts a plugin, prints its PID, calls it and waits to be
// killed.
func playKilledHost() {
	a, err := Unlocked(context.Background(), Config{
		StartTimeout: patience, Private: os.Getenv(hostPrivate), CallTimeout: time.Hour,
		Logger: slog.New(slog.DiscardHandler), Memory: -1,
	}, os.Getenv(hostPlugin))
	if err != nil {
		fmt.Println("error:", err)
		os.Exit(1)
	}

	fmt.Println(a.supervisor.image.current.runner.ID())
	_, _ = a.Assign(context.Background(), smallGroup())
	time.Sleep(time.Hour)
}

func TestPluginExitsWithKilledHost(t *testing.T) {
	tune.Slow(t)
	linuxOnly(t)
	if ranInSubprocess(t) {
		return
	}

	for name, plugin := range map[string]string{
		"idle": "sticky", "stopped": "callstops", "in an endless loop": "loops", "with children": "parent",
	} {
		t.Run(name, func(t *testing.T) {
			before := goleak.IgnoreCurrent()
			dir, err := os.MkdirTemp("", "ak")
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = os.RemoveAll(dir) }()

			folder := folder(t)
			host := exec.Command(executable(t, folder, "killedhost"))
			host.Env = append(os.Environ(), hostPlugin+"="+executable(t, folder, plugin), hostPrivate+"="+dir)
			host.Stderr = os.Stderr
			out, err := host.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := host.Start(); err != nil {
				t.Fatal(err)
			}

			line, err := bufio.NewReader(out).ReadString('\n')
			pid := strings.TrimSpace(line)
			if err != nil || !alive(pid) {
				t.Fatalf("the host printed %q, %v, want the PID of a running plugin", line, err)
			}
			if plugin == "callstops" {
				waitStopped(t, pid)
			}

			if err := host.Process.Signal(syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
			_ = host.Wait()
			awaitNone(t, "states of the live plugin", func() []string {
				if alive(pid) {
					return []string{state(pid)}
				}
				return nil
			})

			left := func() []string {
				folders, _ := filepath.Glob(filepath.Join(dir, "*"))
				return folders
			}
			if len(left()) != 1 {
				t.Fatalf("the killed host left %q, want its one private folder", left())
			}

			// The next host cleans up, even if its own plugin fails to start.
			cfg := Config{Private: dir, Logger: slog.New(slog.DiscardHandler), Memory: -1, StartTimeout: patience}
			next, err := Unlocked(context.Background(), cfg, executable(t, folder, "sticky-next"))
			if err == nil {
				_ = next.Close()
				t.Fatal("Unlocked of an unknown test plugin = nil, want an error")
			}
			if folders := left(); len(folders) != 0 {
				t.Errorf("the next host left %q, want nothing", folders)
			}
			awaitNone(t, "plugin processes", func() []string { return marked("PLUGIN_UNIX_SOCKET_DIR=" + dir) })
			goleak.VerifyNone(t, before)
		})
	}
}

// waitStopped waits until a process has been stopped.
func waitStopped(t *testing.T, pid string) {
	t.Helper()
	awaitNone(t, "states of the plugin other than stopped", func() []string {
		if is := state(pid); is != "T" {
			return []string{is}
		}
		return nil
	})
}

// state returns a process's state from /proc, or "" if it has exited.
func state(pid string) string {
	data, err := os.ReadFile("/proc/" + pid + "/stat")
	if err != nil {
		return ""
	}
	_, after, _ := strings.Cut(string(data), ") ")
	return after[:1]
}

func alive(pid string) bool {
	s := state(pid)
	return s != "" && s != "Z" && s != "X"
}
