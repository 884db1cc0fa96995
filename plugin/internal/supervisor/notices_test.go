//go:build unix

package supervisor

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/strategy"
)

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
