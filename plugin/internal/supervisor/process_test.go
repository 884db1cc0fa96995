//go:build unix

package supervisor

import (
	"context"
	"errors"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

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
