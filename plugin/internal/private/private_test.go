//go:build unix

package private

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
)

// A failed copy returns ErrPrivate for a write error, but not for a read error.
func TestWrapCopyErrorBlamesOnlyWrites(t *testing.T) {
	full := &os.PathError{Op: "write", Path: "/tmp/ak-1/run-1/assignor-x", Err: syscall.ENOSPC}
	if err := wrapCopyError(full.Path, errors.Join(full, full)); !errors.Is(err, pluginerr.ErrPrivate) ||
		!errors.Is(err, syscall.ENOSPC) {
		t.Errorf("wrapCopyError of a write error = %v, want ErrPrivate and ENOSPC", err)
	}

	unreadable := &os.PathError{Op: "read", Path: "plugins/assignor-x", Err: syscall.EIO}
	if err := wrapCopyError(full.Path, unreadable); errors.Is(err, pluginerr.ErrPrivate) ||
		!errors.Is(err, syscall.EIO) {
		t.Errorf("wrapCopyError of a read error = %v, want EIO without ErrPrivate", err)
	}
}

// Cancelling the context stops the copying of an executable, and leaves no
// partial file.
func TestCopyIsCancelled(t *testing.T) {
	dir := plugintest.Folder(t)
	base := t.TempDir()
	own := &Folder{Base: base}
	defer own.Remove()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	_, _, err := own.Copy(ctx, plugintest.Install(t, dir, "sticky"), nil)

	if !errors.Is(err, context.Canceled) || errors.Is(err, pluginerr.ErrPrivate) {
		t.Errorf("copy = %v, want context.Canceled without ErrPrivate", err)
	}
	if left, err := filepath.Glob(filepath.Join(own.Dir(), "run-*")); err != nil || len(left) > 0 {
		t.Errorf("the private folder holds %q, %v, want no copy", left, err)
	}
}

// Hosts that start and stop concurrently do not remove each other's folders.
func TestPrivateFoldersAreNotSweptWhileMade(t *testing.T) {
	base := t.TempDir()

	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for range 100 {
				p := &Folder{Base: base}
				dir, err := p.Make()
				if err == nil {
					sweep(base)
					_, err = os.Stat(filepath.Join(dir, markName))
				}
				if err := errors.Join(err, p.Remove()); err != nil {
					t.Errorf("make, sweep and remove = %v, want nil", err)
				}
			}
		})
	}
	all.Wait()

	if left := plugintest.InFolder(t, base); len(left) != 0 {
		t.Errorf("the private folder holds %v, want nothing", left)
	}
}

func TestLongFolderNeedsAShortOneForSockets(t *testing.T) {
	defer func(bases []string) { shortBases = bases }(shortBases)
	shortBases = []string{filepath.Join(t.TempDir(), "none")}
	long := &Folder{Base: filepath.Join(t.TempDir(), strings.Repeat("x", 60))}
	if err := os.Mkdir(long.Base, 0o700); err != nil {
		t.Fatal(err)
	}
	defer long.Remove()
	if _, err := long.Make(); err != nil {
		t.Fatal(err)
	}

	_, err := long.SocketDir()

	if !errors.Is(err, pluginerr.ErrPrivate) || !strings.Contains(err.Error(), "bytes too long for a socket") {
		t.Errorf("SocketDir() = %v, want ErrPrivate with the excess length", err)
	}

	shortBases = append(shortBases, plugintest.ShortFolder(t))
	sockets, err := long.SocketDir()
	if err != nil || filepath.Dir(sockets) != shortBases[1] {
		t.Fatalf("SocketDir() = %q, %v, want a folder in %s", sockets, err, shortBases[1])
	}
	if err := long.Remove(); err != nil {
		t.Errorf("Remove() = %v, want nil", err)
	}
	if _, err := os.Stat(sockets); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Stat of the socket folder after Remove = %v, want os.ErrNotExist", err)
	}
}
