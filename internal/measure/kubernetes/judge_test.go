package main

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/kubelet"
)

// named returns a result with the setup of the given name.
func named(t *testing.T, name string, r result) *result {
	t.Helper()
	setups, err := plan([]string{name}, false)
	if err != nil {
		t.Fatal(err)
	}
	r.setup = setups[0]
	return &r
}

// checkFailure judges results. It wants one failure with a text, or none if
// that is empty.
func checkFailure(t *testing.T, want string, results ...*result) {
	t.Helper()
	judge(results)
	err := failures(results)
	got := fmt.Sprint(err)
	if (err == nil) != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "\n") {
		t.Errorf("%s: got %s, want %q", results[0].setup, got, want)
	}
}

func TestLimits(t *testing.T) {
	for _, c := range []struct {
		name   string
		result result
		want   string
	}{
		{"defaults", result{Loads: 66.0 / 60}, ""},
		{"defaults", result{Loads: 67.0 / 60}, "1.12 loads per partition; want at most 1.10"},
		{"restart", result{Cold: 1}, "restart: 1 cold moves; want none"},
		{"restart", result{Lost: 2}, "2 records were lost"},
		{"restart", result{err: errors.New("no rollout")}, "restart: no rollout"},
		{"restart/franz", result{Loads: 2, Cold: 48}, ""},
		{"restart/franz", result{Lost: 1}, "restart/franz: 1 records were lost"},
		{"sidecar", result{stop: time.Minute}, "took 60.0 s to stop"},
		{"hpa-stuck-rollout", result{undo: &undoFigures{peakBefore: 4}, mostReplicas: 11}, ""},
		{"hpa-stuck-rollout", result{undo: &undoFigures{peakBefore: 5}}, "5 replicas; want at most 4"},
		{"sigkill/plain", result{Delay: 16 * time.Second}, "a delay of 16.0 s; want at most 15.0 s"},
		{"restart/plain", result{alerts: []string{"GroupDown"}}, "the alerts [GroupDown] fired; want none"},
		{"crash-loop", result{Delay: 2 * time.Minute}, "no alert fired for a delay of 120.0 s"},
		{"crash-loop", result{Delay: 2 * time.Minute, alerts: []string{"GroupDown"}}, ""},
		{"sigkill/franz", result{Delay: 16 * time.Second}, ""},
	} {
		checkFailure(t, c.want, named(t, c.name, c.result))
	}
}

func TestBadImageAgainstItsControl(t *testing.T) {
	outcome := func(name string, stopped int, delay time.Duration) *result {
		return named(t, name, result{undo: &undoFigures{stopped: stopped}, Delay: delay})
	}
	for _, c := range []struct {
		stopped int
		delay   time.Duration
		want    string
	}{
		{1, 12 * time.Second, ""},
		{2, 0, "2 good pods stopped; want at most 1"},
		{0, 13 * time.Second, "a delay of 13.0 s; want at most 12.0 s"},
	} {
		checkFailure(t, c.want, outcome("bad-oom", c.stopped, c.delay), outcome("bad-oom/plain", 1, 2*time.Second),
			outcome("bad-oom/franz", 4, time.Hour), outcome("bad-fails/plain", 4, time.Minute))
	}
	checkFailure(t, "control has no figures", outcome("bad-oom", 0, 0))
}

func TestPodFigures(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	pods := []kubelet.Pod{
		{Image: "good"},
		{Image: "good", Deleted: at(10), Gone: at(40)},
		{Image: "good", Deleted: at(20)},
		{Image: "bad", Deleted: at(50), Gone: at(51)},
	}
	if got := longestStop(pods); got != 30*time.Second {
		t.Errorf("the longest stop took %v, want 30 s", got)
	}
	if countStoppedGoodPods(pods) != 2 || countPresentPods(pods) != 2 {
		t.Errorf("%d good pods stopped and %d are present; want 2", countStoppedGoodPods(pods), countPresentPods(pods))
	}
}
