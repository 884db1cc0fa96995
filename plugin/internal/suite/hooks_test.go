//go:build unix

package suite

import (
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/strategy"
)

func wantUserData(t *testing.T, a *plugin.Assignor, want string) {
	t.Helper()
	if data, err := a.UserData(nil); err != nil || string(data) != want {
		t.Errorf("UserData = %q, %v, want %q", data, err, want)
	}
}

func TestUserDataWaitsForOnlyOneFailingStart(t *testing.T) {
	watched(t, "hang", func(h *watchedHost) {
		useFakes(h.t, h.plugin, plugintest.HangsAtStart)

		for _, want := range []time.Duration{h.cfg.StartTimeout, time.Second} {
			began := time.Now()
			_, err := internals(h.plugin).StartSupplier(h.t.Context())
			if err == nil {
				_, err = h.plugin.UserData(nil)
			}
			if took := time.Since(began); err == nil || took != want {
				h.t.Errorf("got %v after %v, want an error after %v", err, took, want)
			}
		}
	})
}

func TestNewVersionIsNotToldTheOldAssignment(t *testing.T) {
	watched(t, "leader", func(h *watchedHost) {
		h.wantRound("pci", 0)
		h.plugin.OnAssignment(strategy.Received{})
		wantUserData(h.t, h.plugin, "pci after 1")

		h.upgrade("2", "web", time.Minute)
		wantUserData(h.t, h.plugin, "web after 0")

		version, err := internals(h.plugin).StartSupplier(h.t.Context())
		if err != nil || !strings.HasPrefix(version, "2@") {
			h.t.Errorf("the supplier is %q, %v, want version 2", version, err)
		}
	})
}
