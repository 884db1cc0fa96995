package pluginfile

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/assignkit/assignkit/internal/pluginerr"
)

func TestFind(t *testing.T) {
	dir := folder(t)
	lockPath := filepath.Join(dir, DefaultLock)
	folders := []string{dir, filepath.Join(dir, "missing")}

	if got, err := Find(lockPath, folders); err != nil || len(got) != 0 {
		t.Fatalf("Find in an empty folder = %v, %v, want nothing", got, err)
	}

	const locked = "#!/bin/sh\n# as locked\n"
	lock := &Lock{}
	for _, name := range []string{"sticky", "changed", "gone"} {
		entry := anEntry(name)
		entry.SHA256[Platform()] = fmt.Sprintf("%x", sha256.Sum256([]byte(locked)))
		lock.Add(entry)
	}
	if err := lock.Write(lockPath); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(dir, "assignor-sticky"), locked, 0o755)
	write(t, filepath.Join(dir, "assignor-changed"), "#!/bin/sh\n", 0o755)
	write(t, filepath.Join(dir, "assignor-new"), "#!/bin/sh\n", 0o755)
	write(t, filepath.Join(dir, "assignor-New"), "#!/bin/sh\n", 0o755)
	if err := os.Mkdir(filepath.Join(dir, "assignor-sources"), 0o755); err != nil {
		t.Fatal(err)
	}
	want := []struct {
		name            string
		hasPath, locked bool
		err             error
	}{
		{name: "New", hasPath: true, err: pluginerr.ErrUnsafe},
		{name: "changed", hasPath: true, locked: true, err: pluginerr.ErrChanged},
		{name: "gone", locked: true, err: pluginerr.ErrNotFound},
		{name: "new", hasPath: true, err: pluginerr.ErrNotLocked},
		{name: "sticky", hasPath: true, locked: true},
	}

	got, err := Find(lockPath, folders)

	if err != nil || len(got) != len(want) {
		t.Fatalf("Find = %+v, %v, want %d plugins", got, err, len(want))
	}
	for i, w := range want {
		g := got[i]
		hasPath, locked := g.Path != "", g.Locked != nil
		if g.Name != w.name || hasPath != w.hasPath || locked != w.locked || !errors.Is(g.Err, w.err) {
			t.Errorf("Find()[%d] = %+v, want %+v", i, g, w)
		}
	}
}

func TestFindLooksBesideTheLockFileByDefault(t *testing.T) {
	dir := folder(t)
	write(t, filepath.Join(dir, "assignor-new"), "#!/bin/sh\n", 0o755)

	got, err := Find(filepath.Join(dir, DefaultLock), nil)

	if err != nil || len(got) != 1 || got[0].Name != "new" {
		t.Errorf("Find = %+v, %v, want the plugin new", got, err)
	}
}
