//go:build unix

package supervisor

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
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

func TestNoticesArriveInOrder(t *testing.T) {
	plugintest.LinuxOnly(t)
	fixture := newFixture(t)
	assignor := fixture.plugin(t, Config{
		StartTimeout: plugintest.Patience, NoticeTimeout: plugintest.Patience,
	}, "remembering")
	startPlugin(t, assignor)
	assignor.described.onAssignment, assignor.described.userData = true, true

	var want []string
	partitions := []int32{1, 2}
	for i := range 30 {
		assignor.OnAssignment(strategy.Received{
			Group:      "1ms",
			Generation: int32(i),
			Partitions: []strategy.TopicPartitions{{Topic: "t", Partitions: partitions}},
		})
		partitions[0] = -1 // OnAssignment must have copied the slice
		want = append(want, strconv.Itoa(i))
	}

	data, err := assignor.UserData([]string{"t"})
	if err != nil || string(data) != strings.Join(want, " ") {
		t.Errorf("UserData = %q, %v, want the generations %v", data, err, want)
	}

	// A notice after Close is dropped silently.
	_ = assignor.Close()
	assignor.OnAssignment(strategy.Received{Group: "1ms"})
	if warnings := fixture.Log.Warnings(); len(warnings) > 0 {
		t.Errorf("warnings = %q, want none", warnings)
	}
	fixture.CheckNoLeaks(t)
}

// If a plugin hangs in OnAssignment, the caller is not blocked and UserData
// times out.
func TestHangingOnAssignmentDoesNotBlockCaller(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		fixture := newFixture(t)
		assignor := fixture.plugin(t, Config{
			StartTimeout: plugintest.Patience, NoticeTimeout: 200 * time.Millisecond,
		}, "remembering")
		useFakes(t, assignor, func(*plugintest.FakeProcess) strategy.Assignor { return &remembering{} })
		startPlugin(t, assignor)
		assignor.described.onAssignment, assignor.described.userData = true, true

		began := time.Now()
		for i := range 2 * maxNotices {
			assignor.OnAssignment(strategy.Received{Group: "1h", Generation: int32(i)})
		}
		if took := time.Since(began); took != 0 {
			t.Errorf("OnAssignment blocked for %s, want 0s", took)
		}

		time.Sleep(time.Millisecond) // keeps the timeouts of the two hooks apart
		began = time.Now()
		if _, err := assignor.UserData(nil); !errors.Is(err, pluginerr.ErrUnresponsive) {
			t.Errorf("UserData = %v, want ErrUnresponsive", err)
		}
		if took := time.Since(began); took != 200*time.Millisecond {
			t.Errorf("UserData took %s, want the notice timeout", took)
		}
		if len(fixture.Log.All("dropped the oldest assignment notification")) == 0 {
			t.Error("the log has no line on dropped notifications, want one")
		}
	})
}

func TestPluginSurvivesPanicInUserData(t *testing.T) {
	plugintest.LinuxOnly(t)
	fixture := newFixture(t)
	assignor := fixture.plugin(t, Config{
		StartTimeout: plugintest.Patience, NoticeTimeout: plugintest.Patience,
	}, "datapanics")
	startPlugin(t, assignor)
	assignor.described.userData = true

	if _, err := assignor.UserData(nil); err == nil || !strings.Contains(err.Error(), "panic: the cause") {
		t.Errorf("UserData = %v, want an error with the panic", err)
	}

	var lines []string
	plugintest.Until(t, "its stack is logged", func() bool {
		lines = fixture.Log.All(`msg="the assignor panicked"`)
		return len(lines) > 0
	})
	if len(lines) != 1 || !strings.Contains(lines[0], "level=ERROR") || !strings.Contains(lines[0], "dataPanics") {
		t.Errorf("the log has %q, want one ERROR line with the stack of dataPanics", lines)
	}

	if _, err := assignor.Assign(context.Background(), plugintest.SmallGroup()); err != nil {
		t.Errorf("Assign after the panic = %v, want nil", err)
	}

	_ = assignor.Close()
	fixture.CheckNoLeaks(t)
}

func TestFullNoticeQueueDropsTheOldest(t *testing.T) {
	var n notices
	var mu sync.Mutex
	var got []int
	var work func()
	begin := func(f func()) bool {
		work = f
		return true
	}

	for i := range maxNotices + 2 {
		dropped, queued := n.add(begin, func() {
			mu.Lock()
			defer mu.Unlock()
			got = append(got, i)
		})
		if dropped != (i >= maxNotices) || !queued {
			t.Errorf("add number %d = %t, %t, want %t, true", i, dropped, queued, i >= maxNotices)
		}
	}

	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := n.wait(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("wait with a cancelled context = %v, want context.Canceled", err)
	}

	work()
	if len(got) != maxNotices || !slices.IsSorted(got) || got[0] != 2 {
		t.Errorf("notices run = %v, want 2 to %d in order", got, maxNotices+1)
	}
	if err := n.wait(context.Background()); err != nil {
		t.Errorf("wait after the work = %v, want nil", err)
	}

	if _, queued := n.add(func(func()) bool { return false }, func() {}); queued {
		t.Error("add without a worker queued the notice, want it refused")
	}
	if err := n.wait(context.Background()); err != nil {
		t.Errorf("wait after a refused notice = %v, want nil", err)
	}
}
