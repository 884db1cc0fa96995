//go:build unix

package supervisor

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
)

// Environment variables for playKilledHost.
const (
	hostPlugin  = "ASSIGNKIT_TEST_PLUGIN"
	hostPrivate = "ASSIGNKIT_TEST_PRIVATE"
)

// playKilledHost starts a plugin, prints its PID, calls it and waits to be
// killed.
func playKilledHost() {
	cfg := configure(Config{StartTimeout: plugintest.Patience, CallTimeout: time.Hour}, os.Getenv(hostPrivate))
	a, err := Unlocked(context.Background(), cfg, os.Getenv(hostPlugin))
	if err != nil {
		fmt.Println("error:", err)
		os.Exit(1)
	}

	fmt.Println(a.Supervisor.image.current.ID())
	_, _ = a.Assign(context.Background(), plugintest.SmallGroup())
	time.Sleep(time.Hour)
}

func TestPluginExitsWithKilledHost(t *testing.T) {
	tune.Slow(t)
	plugintest.LinuxOnly(t)
	if plugintest.RanInSubprocess(t) {
		return
	}

	for name, plugin := range map[string]string{
		"idle": "sticky", "stopped": "callstops", "in an endless loop": "loops", "with children": "parent",
	} {
		t.Run(name, func(t *testing.T) {
			before := goleak.IgnoreCurrent()
			dir := plugintest.ShortFolder(t)

			folder := plugintest.Folder(t)
			host := exec.Command(plugintest.Install(t, folder, "killedhost"))
			host.Env = append(os.Environ(), hostPlugin+"="+plugintest.Install(t, folder, plugin), hostPrivate+"="+dir)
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
			plugintest.AwaitNone(t, "states of the live plugin", func() []string {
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
			cfg := configure(Config{StartTimeout: plugintest.Patience}, dir)
			next, err := Unlocked(context.Background(), cfg, plugintest.Install(t, folder, "sticky-next"))
			if err == nil {
				_ = next.Close()
				t.Fatal("Unlocked of an unknown test plugin = nil, want an error")
			}
			if folders := left(); len(folders) != 0 {
				t.Errorf("the next host left %q, want nothing", folders)
			}
			plugintest.AwaitNone(t, "plugin processes", func() []string {
				return plugintest.Marked("PLUGIN_UNIX_SOCKET_DIR=" + dir)
			})
			goleak.VerifyNone(t, before)
		})
	}
}

// waitStopped waits until a process has been stopped.
func waitStopped(t *testing.T, pid string) {
	t.Helper()
	plugintest.AwaitNone(t, "states of the plugin other than stopped", func() []string {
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
