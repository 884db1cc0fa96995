//go:build unix

package plugin

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/policy"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

func wantUserData(t *testing.T, a *Assignor, want string) {
	t.Helper()
	if data, err := a.UserData(nil); err != nil || string(data) != want {
		t.Errorf("UserData = %q, %v, want %q", data, err, want)
	}
}

type slowData struct{ *remembering }

func (s slowData) UserData(topics []string) ([]byte, error) {
	time.Sleep(600 * time.Millisecond)
	return s.remembering.UserData(topics)
}

func TestUserDataWaitsForOnlyOneFailingStart(t *testing.T) {
	watched(t, "hang", func(h *watchedHost) {
		useFakes(h.t, h.plugin, hangsAtStart)
		h.plugin.timeouts.notice = time.Second
		for _, want := range []time.Duration{h.cfg.withDefaults().StartTimeout, h.plugin.timeouts.notice} {
			began := time.Now()
			_, err := policy.StartForUserData(h.t.Context(), h.chain)
			if err == nil {
				_, err = h.plugin.UserData(nil)
			}
			if took := time.Since(began); err == nil || took != want {
				h.t.Errorf("got %v after %v, want an error after %v", err, took, want)
			}
		}
	})
}

func TestHooksOutlastASlowRestart(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		a := newStage(t).plugin(t, Config{StartTimeout: 5 * time.Second, NoticeTimeout: time.Second}, "remembering")
		system := useFakes(t, a, func(*fakeProcess) strategy.Assignor {
			time.Sleep(3 * time.Second)
			return slowData{&remembering{}}
		})
		warm(t, a)
		kill := func() {
			all := system.all()
			all[len(all)-1].exit("signal: killed")
		}
		kill()
		a.OnAssignment(strategy.Received{Generation: 1})
		a.OnAssignment(strategy.Received{Generation: 2, Group: "600ms"})
		wantUserData(t, a, "1 2")
		kill()
		wantUserData(t, a, "2")
		wantUserData(t, a, "2")

		a.OnAssignment(strategy.Received{Generation: 3, Group: "1h"}) // it hangs, and so is not repeated
		time.Sleep(time.Minute)
		wantUserData(t, a, "")
	})
}

func TestAnotherVersionHearsNoOldAssignment(t *testing.T) {
	watched(t, "leader", func(h *watchedHost) {
		h.wantRound("pci", 0)
		h.plugin.OnAssignment(strategy.Received{})
		wantUserData(h.t, h.plugin, "pci after 1")
		h.upgrade("2", "web", time.Minute)
		wantUserData(h.t, h.plugin, "web after 0")
		version, err := policy.StartForUserData(h.t.Context(), h.chain)
		if err != nil || !strings.HasPrefix(version, "2@") {
			h.t.Errorf("the supplier is %q, %v, want version 2", version, err)
		}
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
