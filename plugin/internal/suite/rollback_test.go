//go:build unix

package suite

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/strategy"
)

// formatted sends its version as user data, and cannot read a later version's.
type formatted struct {
	zoned
	broken *atomic.Value // a version and its fault, as in "1: hook fails"
}

func (f *formatted) has(fault string) bool { return f.broken.Load() == f.version+": "+fault }

func (f *formatted) UserData([]string) ([]byte, error) {
	switch {
	case f.has("hook fails"):
		return nil, errors.New("broken")
	case f.has("hook hangs"):
		f.process.Hang()
	}
	return []byte(f.version), nil
}

func (f *formatted) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	for _, m := range g.Members {
		if len(m.Labels) > 0 && f.has("Assign fails") { // the self-test has no labels
			return strategy.Assignment{}, errors.New("broken")
		}
		if string(m.UserData) > f.version {
			return strategy.Assignment{}, fmt.Errorf("unknown format %s", m.UserData)
		}
	}
	return f.zoned.Assign(ctx, g)
}

// rejoin makes the members of these zones send the plugin's user data.
func (h *watchedHost) rejoin(zones ...string) {
	h.t.Helper()
	data, err := h.plugin.UserData(nil)
	h.must(err)
	for _, zone := range zones {
		h.userData.Store(zone, data)
	}
}

// upgradeFormat goes from version 1, for pci, to version 2, for web. It returns
// the plugins' field broken.
func (h *watchedHost) upgradeFormat() *atomic.Value {
	var broken atomic.Value
	h.system = useFakes(h.t, h.plugin, func(p *plugintest.FakeProcess) strategy.Assignor {
		return &formatted{fakeScripted: followsScript(p).(fakeScripted), broken: &broken}
	})

	h.rejoin("pci", "web")
	h.wantRound("pci", 0)

	h.upgrade("2", "web", time.Minute)
	h.rejoin("pci", "web")
	h.wantRound("web", 0)
	return &broken
}

func TestRollbackOverNewUserData(t *testing.T) {
	watched(t, "leader", func(h *watchedHost) {
		h.upgradeFormat()

		h.upgrade("1", "pci", time.Minute)
		for _, zone := range []string{"pci", "web"} { // the members reload in turn
			h.wantStatus(false, "unknown format 2")
			h.rejoin(zone)
			h.wantRound("web", 0)
			time.Sleep(time.Minute)
		}

		h.wantStatus(true, "")
		h.wantRound("pci", 0)
		h.wantAtMost(1)
	})

	watched(t, "the newer version is then an upgrade again", func(h *watchedHost) {
		broken := h.upgradeFormat()

		h.upgrade("1", "pci", time.Minute)
		h.rejoin("pci", "web")
		h.wantRound("web", 0)
		time.Sleep(time.Minute)
		h.wantRound("pci", 0)

		broken.Store("2: Assign fails")
		h.upgrade("2", "web", time.Minute)
		h.rejoin("pci", "web")
		h.wantRound("pci", 0)
	})

	watched(t, "follower, after a rejected correction", func(h *watchedHost) {
		h.upgradeFormat()
		h.watch.Assigned(nil)

		h.upgrade("3", "pcl", time.Minute)
		h.upgrade("1", "pci", time.Minute)
		h.rejoin("pci", "web")
		h.watch.Assigned(nil)

		time.Sleep(time.Minute)
		h.wantStatus(false, "")
		h.wantAtMost(1)
		h.wantRound("pci", 0)
	})
}

func TestBadRollbackNeverDecides(t *testing.T) {
	for _, fault := range []string{"Assign fails", "hook fails", "hook hangs"} {
		watched(t, fault, func(h *watchedHost) {
			broken := h.upgradeFormat()
			broken.Store("1: " + fault)

			h.upgrade("1", "pci", time.Minute)
			for range 2 {
				h.rejoin("pci", "web")
				h.wantRound("web", 0)
				time.Sleep(time.Minute)
				h.wantStatus(false, "it fails")
			}
		})
	}
}
