//go:build unix

package plugin

import (
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

func wantUserData(t *testing.T, a *Assignor, want string) {
	t.Helper()
	if data, err := a.UserData(nil); err != nil || string(data) != want {
		t.Errorf("UserData = %q, %v, want %q", data, err, want)
	}
}

func TestHooksOutlastASlowRestart(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		a := newStage(t).plugin(t, Config{StartTimeout: 5 * time.Second, NoticeTimeout: time.Second}, "remembering")
		system := useFakes(t, a, func(*fakeProcess) strategy.Assignor {
			time.Sleep(3 * time.Second)
			return &remembering{}
		})
		warm(t, a)
		kill := func() {
			all := system.all()
			all[len(all)-1].exit("signal: killed")
		}
		kill()
		a.OnAssignment(strategy.Received{Generation: 1})
		a.OnAssignment(strategy.Received{Generation: 2})
		wantUserData(t, a, "1 2")
		kill()
		wantUserData(t, a, "2")
		wantUserData(t, a, "2")

		a.OnAssignment(strategy.Received{Generation: 3, Group: "1h"}) // it hangs, and so is not repeated
		time.Sleep(time.Minute)
		wantUserData(t, a, "")
	})
}

func TestAnUpgradeHearsTheLastAssignment(t *testing.T) {
	watched(t, "leader", func(h *watchedHost) {
		h.wantRound("pci", 0)
		h.plugin.OnAssignment(strategy.Received{})
		wantUserData(h.t, h.plugin, "pci after 1")
		h.upgrade("2", "web", time.Minute)
		wantUserData(h.t, h.plugin, "web after 1")
	})
}

func TestPluginOutlastsSIGTERM(t *testing.T) {
	linuxOnly(t)
	s := newStage(t)
	a := s.plugin(t, Config{StartTimeout: patience, CallTimeout: patience}, "remembering")
	warm(t, a)
	if err := syscall.Kill(pid(t, a), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	err := ask(a)
	if starts := a.Stats().Starts; err != nil || starts != 1 {
		t.Errorf("Assign = %v after %d starts, want nil from the first process", err, starts)
	}
	_ = a.Close()
	if alarms := s.log.alarms(); len(alarms) > 0 {
		t.Errorf("logged %q, want a quiet stop", alarms)
	}
	s.gone(t)
}
