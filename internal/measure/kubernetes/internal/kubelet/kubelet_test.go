package kubelet

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestBackOff(t *testing.T) {
	for restarts, want := range []seconds{0, 10, 20, 40, 80, 160, 300, 300} {
		got := backOff(restarts)
		if got != want.duration() {
			t.Errorf("after %d restarts: got %v, want %d s", restarts, got, want)
		}
	}
}

func TestProbeThresholds(t *testing.T) {
	const (
		attempts = "-+-++--+---+"
		want     = "----++++++--"
	)
	p := &probe{SuccessThreshold: 2, FailureThreshold: 3}
	var result probeResult
	for i := range attempts {
		before := result.passing
		changed := result.add(p, attempts[i] == '+')
		if result.passing != (want[i] == '+') || changed != (result.passing != before) {
			t.Fatalf("after %s: passing is %t, and changed is %t", attempts[:i+1], result.passing, changed)
		}
	}
}

func TestChooseNode(t *testing.T) {
	past := time.Unix(1, 0)
	pods := []*pod{
		{state: Pod{Node: "a"}},
		{state: Pod{Node: "b", Deleted: past}},
		{state: Pod{Node: "c", Deleted: past, Gone: past}},
		{}, // not bound
	}
	for _, c := range []struct {
		nodes string
		room  int
		want  string
	}{
		{"a b c", 0, "c"},
		{"a b", 0, "a"},
		{"a b c", 3, "c"},
		{"a b c", 2, ""},
		{"", 0, ""},
	} {
		got := chooseNode(strings.Fields(c.nodes), pods, c.room)
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func decodePod(t *testing.T) podObject {
	t.Helper()
	const text = `{"metadata": {"name": "shop-0", "labels": {"hash": "abc"}}, "spec": {"containers": [{"env": [
		{"name": "A", "value": "60s"},
		{"name": "B", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
		{"name": "C", "valueFrom": {"fieldRef": {"fieldPath": "metadata.labels['hash']"}}}]}]}}`
	var object podObject
	err := json.Unmarshal([]byte(text), &object)
	if err != nil {
		t.Fatal(err)
	}
	return object
}

func TestEnvironment(t *testing.T) {
	object := decodePod(t)
	got, err := object.environment()
	want := []string{"A=60s", "B=shop-0", "C=abc"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	object.Metadata.Labels = nil
	_, err = object.environment()
	if err == nil || !strings.HasPrefix(err.Error(), "C ") {
		t.Errorf("without the label: got %v, want an error about C", err)
	}
}

func TestSeedDecidesStartUpTimes(t *testing.T) {
	draw := func(seed uint64) (times []time.Duration) {
		k := New(Config{Seed: seed, StartUp: 4 * time.Second})
		for range 20 {
			times = append(times, k.addPod(decodePod(t)).startUp)
		}
		return times
	}
	times := draw(1)
	if !slices.Equal(times, draw(1)) || slices.Equal(times, draw(2)) {
		t.Error("want the same times with the same seed only")
	}
	if slices.Min(times) < 2*time.Second || slices.Max(times) > 6*time.Second || times[0] == times[1] {
		t.Errorf("got %v, want different times from 2 to 6 s", times)
	}
}
