//go:build unix

package private

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// hold locks a new private folder until the result is closed, and then writes
// the marker file. A folder that cannot be locked gets no marker, so other
// applications never remove it. systemd-tmpfiles also respects the lock.
func hold(path string) (io.Closer, error) {
	folder, locked, err := lockFolder(path)
	if err != nil || !locked {
		return folder, err
	}

	if err := os.WriteFile(filepath.Join(path, markName), nil, 0o600); err != nil {
		_ = folder.Close()
		return nil, err
	}
	return folder, nil
}

// lockFolder opens a folder and tries to lock it, without blocking.
func lockFolder(path string) (folder *os.File, locked bool, err error) {
	folder, err = os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_DIRECTORY, 0)
	if err != nil {
		return nil, false, err
	}
	locked = unix.Flock(int(folder.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil
	return folder, locked, nil
}

// sweep removes the private folders that this user's killed applications left
// behind. It skips a folder that is still being created, which has no marker
// file yet.
func sweep(base string) {
	entries, err := os.ReadDir(base)
	if err != nil {
		return
	}

	for _, entry := range entries {
		if !strings.HasPrefix(entry.Name(), privatePrefix) {
			continue
		}
		folder := filepath.Join(base, entry.Name())
		info, err := os.Lstat(filepath.Join(folder, markName))
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		if !ours(info) {
			continue
		}

		// A live application holds its folder's lock, which the kernel releases
		// when the application dies.
		handle, locked, err := lockFolder(folder)
		if err != nil {
			continue
		}

		// Skip other users' folders, which could be replaced during the
		// removal.
		if info, err := handle.Stat(); locked && err == nil && ours(info) {
			_ = removeMarked(folder)
		}
		_ = handle.Close()
	}
}

// ours reports whether the current user owns a file.
func ours(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == os.Getuid()
}
