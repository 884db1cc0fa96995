//go:build unix

package pluginfile

import (
	"os"
	"path/filepath"
	"testing"
)

// A plugin is not reported as a duplicate if its folder is listed twice, even
// through a symbolic link.
func TestFolderListedTwiceIsNoDuplicate(t *testing.T) {
	dir := folder(t)
	path := filepath.Join(dir, "assignor-sticky")
	write(t, path, "#!/bin/sh\n", 0o755)
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}

	if got, err := FindExecutable([]string{dir, dir + "/", link}, "sticky"); err != nil || got != path {
		t.Errorf("FindExecutable = %q, %v, want %q", got, err, path)
	}
}
