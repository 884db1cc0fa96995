//go:build unix

package suite

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin"
)

func TestReloadRefusesAnUnlockedReplacement(t *testing.T) {
	cfg, catalog, assignor := upgrading(t, script{})
	if err := errors.Join(ask(assignor), catalog.Reload(t.Context())); err != nil {
		t.Fatal(err)
	}
	first, _, _ := assignor.PolicyVersion()

	next := script{version: "2"}.put(t, cfg.Folders[0], "p")
	if err := catalog.Reload(t.Context()); !errors.Is(err, plugin.ErrChanged) {
		t.Errorf("Reload returned %v, want ErrChanged", err)
	}
	if got, _, err := assignor.PolicyVersion(); got != first || !errors.Is(err, plugin.ErrChanged) {
		t.Errorf("the version is %s with %v, want %s with ErrChanged", got, err, first)
	}
	if got := assignor.Stats(); got.Failures != 1 || got.Causes.Refused != 1 || got.LastFailure == "" {
		t.Errorf("Stats() = %+v, want one refusal", got)
	}
	if err := ask(assignor); err != nil {
		t.Errorf("Assign of the old version = %v, want nil", err)
	}

	newcomer := load(t, open(t, cfg), "p")
	if err := newcomer.Start(t.Context()); !errors.Is(err, plugin.ErrChanged) {
		t.Errorf("a new member's Start returned %v, want ErrChanged", err)
	}
	if _, _, err := newcomer.PolicyVersion(); !errors.Is(err, plugin.ErrChanged) {
		t.Errorf("a new member reports %v, want ErrChanged", err)
	}

	relock(t, cfg, &plugin.Lock{Plugins: []plugin.Locked{next}})
	if err := catalog.Reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	want := "2@" + next.SHA256[pluginfile.AnyPlatform][:12]
	if got, _, err := assignor.PolicyVersion(); got != want || err != nil {
		t.Errorf("the version is %s with %v, want %s", got, err, want)
	}
}

// A start rereads the lock file, and so can upgrade a plugin without a reload.
func TestUpgradeAtStartEndsARefusal(t *testing.T) {
	cfg, catalog, assignor := upgrading(t, script{})
	next := script{version: "2"}.put(t, cfg.Folders[0], "p")
	if err := catalog.Reload(t.Context()); !errors.Is(err, plugin.ErrChanged) {
		t.Fatalf("Reload returned %v, want ErrChanged", err)
	}

	relock(t, cfg, &plugin.Lock{Plugins: []plugin.Locked{next}})
	if err := ask(assignor); err != nil {
		t.Fatal(err)
	}

	want := "2@" + next.SHA256[pluginfile.AnyPlatform][:12]
	if got, _, err := assignor.PolicyVersion(); got != want || err != nil {
		t.Errorf("the version is %s with %v, want %s without an error", got, err, want)
	}
}

func TestReloadRefusesAnExecutableOverwrittenInPlace(t *testing.T) {
	cfg, catalog, _ := upgrading(t, script{})
	path := filepath.Join(cfg.Folders[0], pluginfile.FilePrefix+"p")

	// Two writes within one tick of the file system's clock get the same time.
	installed := time.Now().Add(-time.Hour)
	if err := os.Chtimes(path, installed, installed); err != nil {
		t.Fatal(err)
	}
	if err := catalog.Reload(t.Context()); err != nil {
		t.Fatal(err)
	}

	if err := os.WriteFile(path, []byte("#!/bin/sh\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := catalog.Reload(t.Context()); !errors.Is(err, plugin.ErrChanged) {
		t.Errorf("Reload returned %v, want ErrChanged", err)
	}
}
