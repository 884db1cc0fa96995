//go:build unix

package supervisor

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/process"
)

// A host that is itself a plugin must not pass on its handshake variables, even
// if the lock file lists them.
func TestHandshakeVariablesAreNotInherited(t *testing.T) {
	plugintest.LinuxOnly(t)
	t.Setenv("SECRET_OF_THE_HOST", "x")
	fixture := newFixture(t)
	assignor := fixture.plugin(t, Config{StartTimeout: plugintest.Patience}, "sticky")
	for name, value := range map[string]string{
		"PLUGIN_UNIX_SOCKET_DIR": "/none", "PLUGIN_PROTOCOL_VERSIONS": "7", "PLUGIN_CLIENT_CERT": "x",
		process.InstanceVariable: "x", "OWN": "y",
	} {
		t.Setenv(name, value)
		assignor.Supervisor.image.environment = append(assignor.Supervisor.image.environment, name)
	}

	if _, err := assignor.Assign(context.Background(), plugintest.SmallGroup()); err != nil {
		t.Errorf("Assign = %v, want nil", err)
	}

	got, err := os.ReadFile("/proc/" + strconv.Itoa(pid(t, assignor)) + "/environ")
	if err != nil || !strings.Contains(string(got), "OWN=y") || strings.Contains(string(got), "SECRET") {
		t.Errorf("the plugin's environment = %q, %v, want OWN=y and no SECRET", got, err)
	}

	_ = assignor.Close()
	fixture.CheckNoLeaks(t)
}

// If an upgrade hangs in its self-test, the old process keeps running. The
// upgrade ends on timeout or when the supervisor closes.
func TestHangingUpgradeKeepsTheOldProcess(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		fixture := newFixture(t)
		assignor := fixture.plugin(t, Config{StartTimeout: plugintest.Patience}, "sticky")
		system := useFakes(t, assignor, hangsInCall)
		startPlugin(t, assignor)
		i := assignor.Supervisor.image
		hanging := func() *image {
			path, sum := starter(t, "loops")
			return &image{cfg: i.cfg, path: path, copied: path, sum: sum}
		}

		err := assignor.Supervisor.replace(context.Background(), hanging(), 300*time.Millisecond)
		if _, ok := errors.AsType[*failure](err); !ok || !errors.Is(err, pluginerr.ErrUnresponsive) {
			t.Errorf("replace = %v, want an *Error with ErrUnresponsive", err)
		}
		if system.All()[0].Exited() {
			t.Error("the old process has exited, want it running")
		}
		if starts := assignor.Stats().Starts; starts != 1 {
			t.Errorf("Starts = %d, want 1", starts)
		}
		if n := system.Running(); n != 1 {
			t.Errorf("%d processes run, want only the old one", n)
		}

		done := make(chan error, 1)
		go func() { done <- assignor.Supervisor.replace(context.Background(), hanging(), time.Hour) }()
		plugintest.Until(t, "the second upgrade starts", func() bool { return system.Running() == 2 })
		_ = assignor.Close()
		if err := <-done; err == nil {
			t.Error("replace during Close = nil, want an error")
		}

		if err := assignor.Supervisor.replace(t.Context(), hanging(), time.Hour); !errors.Is(err, pluginerr.ErrClosed) {
			t.Errorf("replace after Close = %v, want ErrClosed", err)
		}
	})
}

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
