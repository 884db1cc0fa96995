//go:build unix

package supervisor

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/strategies/sticky"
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

// A start takes 3 s, longer than the hooks' limit of 1 s. A hook takes 600 ms,
// so one fits into that limit, and two do not.
func TestHooksOutlastASlowRestart(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		assignor := newFixture(t).plugin(t, Config{
			StartTimeout: 5 * time.Second, NoticeTimeout: time.Second,
		}, "remembering")
		system := useFakes(t, assignor, func(*plugintest.FakeProcess) strategy.Assignor {
			time.Sleep(3 * time.Second)
			return slowData{&remembering{}}
		})
		startPlugin(t, assignor)
		kill := func() {
			all := system.All()
			all[len(all)-1].Exit("signal: killed")
		}

		// The calls wait for the restart, which takes longer than NoticeTimeout.
		kill()
		assignor.OnAssignment(strategy.Received{Generation: 1})
		assignor.OnAssignment(strategy.Received{Generation: 2, Group: "600ms"})
		wantUserData(t, assignor, "1 2")

		// A new process gets the latest assignment again, and only once.
		kill()
		wantUserData(t, assignor, "2")
		wantUserData(t, assignor, "2")

		// A call that hangs is not repeated.
		assignor.OnAssignment(strategy.Received{Generation: 3, Group: "1h"})
		time.Sleep(time.Minute)
		wantUserData(t, assignor, "")
	})
}

// lateHooks has hooks that exceed the default NoticeTimeout.
type lateHooks struct{ strategy.Assignor }

func (lateHooks) OnAssignment(strategy.Received) { time.Sleep(1500 * time.Millisecond) }

func (lateHooks) UserData([]string) ([]byte, error) {
	time.Sleep(1500 * time.Millisecond)
	return nil, nil
}

// forEachLateHook runs a test for each hook. The call function returns once the
// hook has failed.
func forEachLateHook(t *testing.T, main plugintest.FakeMain, test func(t *testing.T, a *Assignor, call func())) {
	for name, call := range map[string]func(*Assignor){
		"UserData": func(a *Assignor) { _, _ = a.UserData(nil) },
		"OnAssignment": func(a *Assignor) {
			a.OnAssignment(strategy.Received{})
			_ = a.notices.wait(context.Background())
		},
	} {
		t.Run(name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				a := newFixture(t).plugin(t, Config{
					NoticeTimeout: time.Second, CallTimeout: time.Second,
				}, "remembering")
				useFakes(t, a, func(p *plugintest.FakeProcess) strategy.Assignor { return lateHooks{main(p)} })
				if err := a.Start(t.Context()); err != nil {
					t.Fatal(err)
				}

				test(t, a, func() { call(a) })
			})
		})
	}
}

func TestLateHooksDoNotDelayAssign(t *testing.T) {
	forEachLateHook(t, plugintest.Serving(sticky.Assignor{}), func(t *testing.T, a *Assignor, call func()) {
		for join := range 3 {
			call()
			call()
			if err := ask(a); err != nil {
				t.Errorf("join %d: got %v, want an assignment", join, err)
			}
		}

		if got := a.Stats().Failures; got != 6 {
			t.Errorf("got %d failures, want one for each of 6 calls", got)
		}
	})
}

// A preview calls the hooks for every member.
func TestLateHooksBackOff(t *testing.T) {
	forEachLateHook(t, plugintest.Serving(sticky.Assignor{}), func(t *testing.T, _ *Assignor, call func()) {
		began := time.Now()
		for range 100 {
			call()
		}

		// Two calls time out after 1 s each. The second starts the backoff, in
		// which the others fail at once.
		if took := time.Since(began); took != 2*time.Second {
			t.Errorf("got %v for 100 calls, want 2s for the first two", took)
		}
	})
}

func TestHangingAssignBacksOffBetweenLateHooks(t *testing.T) {
	main := func(p *plugintest.FakeProcess) strategy.Assignor { return hangingAssign{process: p} }
	forEachLateHook(t, main, func(t *testing.T, a *Assignor, call func()) {
		for range 2 {
			call()
			if err := ask(a); !errors.Is(err, pluginerr.ErrUnresponsive) || errors.Is(err, pluginerr.ErrBackoff) {
				t.Errorf("got %v, want a timeout", err)
			}
		}

		if err := ask(a); !errors.Is(err, pluginerr.ErrBackoff) {
			t.Errorf("got %v, want %v", err, pluginerr.ErrBackoff)
		}
	})
}

type hangingAssign struct {
	sticky.Assignor
	process *plugintest.FakeProcess
}

func (h hangingAssign) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) {
	h.process.Hang()
	return strategy.Assignment{}, nil
}

type crashingData struct {
	*remembering
	process *plugintest.FakeProcess
}

func (c crashingData) UserData([]string) ([]byte, error) {
	c.process.Exit("exit status 2")
	return nil, nil
}

func TestCrashesInAHookBackOff(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		a := newFixture(t).plugin(t, Config{}, "remembering")
		useFakes(t, a, func(p *plugintest.FakeProcess) strategy.Assignor { return crashingData{&remembering{}, p} })
		startPlugin(t, a)

		if _, err := a.UserData(nil); !errors.Is(err, pluginerr.ErrCrashed) {
			t.Errorf("UserData: got %v, want %v", err, pluginerr.ErrCrashed)
		}
		if err := ask(a); !errors.Is(err, pluginerr.ErrBackoff) {
			t.Errorf("Assign: got %v, want %v", err, pluginerr.ErrBackoff)
		}
	})
}

func TestPluginOutlastsSIGTERM(t *testing.T) {
	plugintest.LinuxOnly(t)
	fixture := newFixture(t)
	assignor := fixture.plugin(t, Config{
		StartTimeout: plugintest.Patience, CallTimeout: plugintest.Patience,
	}, "remembering")
	startPlugin(t, assignor)

	if err := syscall.Kill(pid(t, assignor), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	err := ask(assignor)

	if starts := assignor.Stats().Starts; err != nil || starts != 1 {
		t.Errorf("Assign = %v after %d starts, want nil from the first process", err, starts)
	}

	_ = assignor.Close()
	if warnings := fixture.Log.Warnings(); len(warnings) > 0 {
		t.Errorf("logged %q, want a quiet stop", warnings)
	}
	fixture.CheckNoLeaks(t)
}
