//go:build unix

package suite

import (
	"os"
	"slices"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/strategy"
)

func init() { plays["constrained"] = func() { plugin.Serve(plugintest.Constrained{}) } }

func TestPolicyOfLockedPlugin(t *testing.T) {
	dir := plugintest.Folder(t)
	cfg := testConfig(t, dir)
	entry, err := plugin.Describe(t.Context(), cfg, plugintest.Install(t, dir, "constrained"))
	if err != nil {
		t.Fatal(err)
	}
	lock := &plugin.Lock{Plugins: []plugin.Locked{entry}}
	relock(t, cfg, lock)

	// Hosts of the last release reject a lock file with new keys.
	var keys struct{ Plugins []map[string]any }
	data, _ := os.ReadFile(cfg.Lock)
	err = yaml.Load(data, &keys)
	if err != nil || len(keys.Plugins[0]) != 6 {
		t.Errorf("yaml.Load = %v, want an entry with 6 keys in\n%s", err, data)
	}

	catalog, err := plugin.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer catalog.Close()
	assignor, err := catalog.Load("constrained")
	if err != nil {
		t.Fatal(err)
	}

	table, _ := strategy.Tabulate(plugintest.SmallGroup())
	answer, _ := plugintest.Constrained{}.Assign(t.Context(), table.Group)
	m, err := table.MeasureFor(t.Context(), assignor, &answer)

	if p := m.Policy; err != nil || !p.Constrained || !p.Known || p.Regret != 0 {
		t.Errorf("MeasureFor has Policy = %+v, %v, want known constraints and no regret", p, err)
	}
	if m.Regret == 0 {
		t.Error("Regret without the constraints = 0, want more")
	}
	if got := strategy.InputsOf(assignor); !slices.Equal(got, plugintest.Constrained{}.Inputs()) {
		t.Errorf("InputsOf = %q, want %q", got, plugintest.Constrained{}.Inputs())
	}
}
