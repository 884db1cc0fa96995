//go:build unix

package plugin

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// A partly removed folder keeps its marker file, so that the next host can
// finish removing it.
func TestFolderThatCannotBeRemovedKeepsItsMark(t *testing.T) {
	base := quiet(t, folder(t)).Private
	var was unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &was); err != nil {
		t.Fatal(err)
	}
	few := was
	few.Cur = 128
	failed := 0
	for free := range 8 {
		p := &private{base: base}
		dir, err := p.make()
		if err == nil {
			err = os.MkdirAll(filepath.Join(dir, "run-1", "within"), 0o700)
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &few); err != nil {
			t.Fatal(err)
		}
		release := exhaust(free)
		err = p.remove()
		release()
		if back := unix.Setrlimit(unix.RLIMIT_NOFILE, &was); back != nil {
			t.Fatal(back)
		}
		_, left := os.Lstat(dir)
		_, mark := os.Lstat(filepath.Join(dir, markName))
		if (left == nil) != (err != nil) || (left == nil) != (mark == nil) {
			t.Errorf("%d files may be opened: removing: %v, the folder: %v, its mark: %v", free, err, left, mark)
		}
		if err != nil {
			failed++
		}
	}
	if failed == 0 || failed == 8 {
		t.Errorf("%d of 8 could not be removed", failed)
	}
	sweep(base)
	if left := inFolder(t, base); len(left) > 0 {
		t.Errorf("%v is left", left)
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
