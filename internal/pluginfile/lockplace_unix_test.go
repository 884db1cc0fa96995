//go:build unix

package pluginfile

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/assignkit/assignkit/internal/pluginerr"
)

// A lock file that any user could replace is neither read nor written.
func TestLockInWorldWritableFolderIsRefused(t *testing.T) {
	dir := folder(t)
	path := filepath.Join(dir, DefaultLock)
	if err := new(Lock).Write(path); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(dir, 0o777); err != nil {
		t.Fatal(err)
	}

	if _, err := ReadLock(path); !errors.Is(err, pluginerr.ErrUnsafe) {
		t.Errorf("ReadLock = %v, want ErrUnsafe", err)
	}
	if err := new(Lock).Write(path); !errors.Is(err, pluginerr.ErrUnsafe) {
		t.Errorf("Write = %v, want ErrUnsafe", err)
	}

	left, err := os.ReadDir(dir)
	if err != nil || len(left) != 1 {
		t.Errorf("the folder holds %v, %v, want only the lock file", left, err)
	}
}
