package suite

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/supervisor"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func init() { plays["measuring"] = func() { plugin.Serve(measuring{}) } }

// measuring is an assignor that returns the signals it received in
// Assignment.Stopped.
type measuring struct{ sticky.Assignor }

func (measuring) Signals() []string {
	return []string{strategy.SignalUptime, "heat", strategy.SignalLag, "heat"}
}

func (m measuring) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	a, err := m.Assignor.Assign(ctx, g)
	a.Stopped = fmt.Sprint(g.Topics[0].Signals, g.Topics[0].LeaderRacks, g.Members[0].Uptime, g.Members[0].Signals)
	return a, err
}

// The host reads a plugin's signal names from the lock file, without starting
// the plugin. The plugin receives the signals' values.
func TestPluginGetsItsLockedSignals(t *testing.T) {
	dir := plugintest.Folder(t)
	cfg := testConfig(t, dir)
	path := plugintest.Install(t, dir, "measuring")
	want := []string{"heat", strategy.SignalLag, strategy.SignalUptime}

	entry, err := plugin.Describe(t.Context(), cfg, path)
	if err != nil || !slices.Equal(entry.Signals, want) {
		t.Fatalf("Describe has Signals = %q, %v, want %q", entry.Signals, err, want)
	}

	lock := &plugin.Lock{}
	lock.Add(entry)
	relock(t, cfg, lock)
	catalog, err := plugin.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer catalog.Close()
	assignor, err := catalog.Load("measuring")
	if err != nil {
		t.Fatal(err)
	}

	wrapped := strategy.Fallback(strategy.Cooperative(assignor), sticky.Assignor{})
	if got := strategy.SignalsOf(wrapped); !slices.Equal(got, want) {
		t.Errorf("SignalsOf = %q, want %q", got, want)
	}
	if starts := assignor.Stats().Starts; starts > 0 {
		t.Errorf("Starts after SignalsOf = %d, want 0", starts)
	}

	g := supervisor.SelfTestGroups()[0]
	g.Topics[0].LeaderRacks = []string{"r", "", "", "", "", "s"}
	g.Topics[0].Signals = map[string][]float64{strategy.SignalLag: {1, 2, 3, 4, 5, -6}, "heat": make([]float64, 6)}
	g.Members[0].Uptime, g.Members[0].Signals = 1500, map[string]float64{"heat": 0.5}
	answer, err := assignor.Assign(t.Context(), g)
	const seen = "map[heat:[0 0 0 0 0 0] lag:[1 2 3 4 5 -6]] [r     s] 1.5µs map[heat:0.5]"
	if err != nil || answer.Stopped != seen {
		t.Errorf("the plugin saw %q, %v, want %q", answer.Stopped, err, seen)
	}
}

// A plugin whose signals differ from the lock file is rejected.
func TestPluginWithOtherSignalsIsRefused(t *testing.T) {
	dir := plugintest.Folder(t)
	cfg := testConfig(t, dir)
	plugintest.Install(t, dir, "measuring")
	lock := &plugin.Lock{}
	entry := selfEntry(t, "measuring")
	entry.Signals = []string{strategy.SignalLag}
	lock.Add(entry)
	relock(t, cfg, lock)
	catalog, err := plugin.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer catalog.Close()
	assignor, err := catalog.Load("measuring")
	if err != nil {
		t.Fatal(err)
	}

	_, err = assignor.Assign(t.Context(), supervisor.SelfTestGroups()[0])
	const want = "with signals heat, lag, uptime, but the lock file has"
	if !errors.Is(err, plugin.ErrChanged) || !strings.Contains(err.Error(), want) {
		t.Errorf("Assign = %v, want ErrChanged with %q", err, want)
	}

	entry.Signals = nil
	lock.Add(entry)
	if lock.Plugins[0].Signals != nil {
		t.Errorf("Signals after Add of an entry without any = %q, want nil", lock.Plugins[0].Signals)
	}
}
