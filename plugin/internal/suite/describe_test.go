package suite

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
)

func TestDescribe(t *testing.T) {
	dir := plugintest.Folder(t)
	cfg := testConfig(t, dir)
	path := plugintest.Install(t, dir, "sticky")

	got, err := plugin.Describe(context.Background(), cfg, path, "PATH")
	if err != nil {
		t.Fatal(err)
	}

	platform, sum, err := pluginfile.Sum(path)
	if err != nil || platform != pluginfile.Platform() {
		t.Fatalf("Sum = %s, %v, want %s", platform, err, pluginfile.Platform())
	}
	if got.Name != "sticky" || got.Assignor != "sticky" || got.Version != "0.0.0" {
		t.Errorf("Name, Assignor, Version = %q, %q, %q, want sticky, sticky, 0.0.0",
			got.Name, got.Assignor, got.Version)
	}
	if got.Protocol != pluginfile.ProtocolVersion || got.Rebalance != "eager" {
		t.Errorf("Protocol, Rebalance = %d, %q, want %d, eager",
			got.Protocol, got.Rebalance, pluginfile.ProtocolVersion)
	}
	if got.SHA256[pluginfile.Platform()] != sum || len(got.SHA256) != 1 {
		t.Errorf("SHA256 = %v, want only %s for %s", got.SHA256, sum, pluginfile.Platform())
	}
	if len(got.Environment) != 1 {
		t.Errorf("Environment = %q, want one variable", got.Environment)
	}
	if entries, _ := os.ReadDir(cfg.Private); len(entries) != 0 {
		t.Errorf("the private folder holds %v, want nothing", entries)
	}

	for _, name := range []string{"sticky", "assignor-", "assignor-Sticky", "assignor-a b"} {
		if _, err := plugin.Describe(t.Context(), cfg, filepath.Join(dir, name)); !errors.Is(err, plugin.ErrUnsafe) {
			t.Errorf("Describe(%q) = %v, want ErrUnsafe", name, err)
		}
	}
}
