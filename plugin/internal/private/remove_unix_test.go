//go:build unix

package private

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/assignkit/assignkit/plugin/internal/plugintest"
)

// A partly removed folder keeps its marker file, so that the next host can
// finish removing it.
func TestFolderThatCannotBeRemovedKeepsItsMark(t *testing.T) {
	base := t.TempDir()
	var was unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &was); err != nil {
		t.Fatal(err)
	}
	few := was
	few.Cur = 128

	failed := 0
	for free := range 8 {
		p := &Folder{Base: base}
		dir, err := p.Make()
		if err == nil {
			err = os.MkdirAll(filepath.Join(dir, "run-1", "within"), 0o700)
		}
		if err != nil {
			t.Fatal(err)
		}

		// With too few file descriptors, the removal fails partway.
		if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &few); err != nil {
			t.Fatal(err)
		}
		release := exhaust(free)
		err = p.Remove()
		release()
		if back := unix.Setrlimit(unix.RLIMIT_NOFILE, &was); back != nil {
			t.Fatal(back)
		}

		_, folderErr := os.Lstat(dir)
		_, markErr := os.Lstat(filepath.Join(dir, markName))
		if (folderErr == nil) != (err != nil) {
			t.Errorf("%d free: remove = %v and Lstat = %v, want an error exactly if the folder is left",
				free, err, folderErr)
		}
		if (folderErr == nil) != (markErr == nil) {
			t.Errorf("%d free: Lstat of the folder and its mark = %v and %v, want both or neither left",
				free, folderErr, markErr)
		}
		if err != nil {
			failed++
		}
	}

	if failed == 0 || failed == 8 {
		t.Errorf("%d of 8 removals failed, want some but not all", failed)
	}

	sweep(base)
	if left := plugintest.InFolder(t, base); len(left) > 0 {
		t.Errorf("after sweep the private folder holds %v, want nothing", left)
	}
}

// exhaust opens files until only the given number of file descriptors is
// available.
func exhaust(free int) (release func()) {
	var open []*os.File
	for {
		f, err := os.Open(os.DevNull)
		if err != nil {
			break
		}
		open = append(open, f)
	}
	free = min(free, len(open))
	closeAll(open[:free]...)
	return func() { closeAll(open[free:]...) }
}

func closeAll(files ...*os.File) {
	for _, f := range files {
		_ = f.Close()
	}
}
