package plugintest

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/assignkit/assignkit/internal/pluginfile"
)

// Install installs this test binary in a folder as the named plugin, and
// returns the file's path.
func Install(t testing.TB, folder, name string) string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	path := filepath.Join(folder, pluginfile.FilePrefix+name)
	if err := os.Link(self, path); err != nil {
		data, err := os.ReadFile(self)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, data, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return path
}

// Folder creates a folder that other users cannot write to.
func Folder(t testing.TB) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "plugins")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

// Write creates a file with the given mode, ignoring the umask. It first
// removes any existing file, which may be a hard link to the test binary.
func Write(t testing.TB, path, content string, mode os.FileMode) {
	t.Helper()
	_ = os.Remove(path)
	if err := errors.Join(os.WriteFile(path, []byte(content), mode), os.Chmod(path, mode)); err != nil {
		t.Fatal(err)
	}
}

// InFolder returns the sorted names of a folder's entries.
func InFolder(t testing.TB, dir string) []string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names // ReadDir sorts them
}

// ShortFolder creates a folder whose path is short enough for sockets, as that
// of t.TempDir is not.
func ShortFolder(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "ak")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}
