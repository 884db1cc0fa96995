// Package private manages the folder that holds an application's verified
// copies of executables and its plugins' sockets. It also removes the folders
// that killed applications have left behind.
package private

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/pluginfile"
)

// privatePrefix is the name prefix of private folders. It is short because a
// socket path is limited to about 100 bytes, and macOS's temp folder uses half
// of that.
const privatePrefix = "ak-"

// markName is the name of an empty marker file. It distinguishes private
// folders from unrelated folders with the same prefix.
const markName = ".assignkit"

// maxFolder is the longest folder path that keeps a socket path within 103
// bytes.
const maxFolder = 103 - len("/plugin-dir1234567890/plugin1234567890")

// A Folder is a folder for sockets and verified copies of executables. Other
// users have no access, so they cannot swap a file between its check and its
// start. It is created on first use, and is safe for concurrent use.
type Folder struct {
	Base string // parent folder; "" for os.TempDir()

	mu      sync.Mutex
	path    string    // "" until the folder is created
	held    io.Closer // the folder's lock, which keeps other applications from removing it
	removed bool
	short   *Folder // a second folder for sockets, if path is too long for them
}

// Dir returns the folder's path, or "" if it has not been created.
func (f *Folder) Dir() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.path
}

// shortBases lists the folders to try for sockets if the private folder's path
// is too long.
var shortBases = []string{"/tmp", "/var/tmp", "/dev/shm"}

// SocketDir returns a private folder whose path is short enough for sockets.
func (f *Folder) SocketDir() (string, error) {
	if dir := f.Dir(); len(dir) <= maxFolder {
		return dir, nil
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	if f.removed {
		return "", pluginerr.ErrClosed
	}
	if f.short != nil {
		return f.short.Make()
	}

	for _, base := range shortBases {
		short := &Folder{Base: base}
		if dir, err := short.Make(); err == nil {
			f.short = short
			return dir, nil
		}
	}
	return "", unusable(fmt.Errorf("the path %s is %d bytes too long for a socket, and none of %v is writable",
		filepath.Dir(f.path), len(f.path)-maxFolder, shortBases))
}

// Copy copies an executable into a new subfolder. If a lock file entry is
// given, the checksum must match it. The file keeps its name, because the
// plugin may print that name. Copying stops when ctx ends.
func (f *Folder) Copy(
	ctx context.Context, path string, entry *pluginfile.Locked,
) (copied string, sum []byte, err error) {
	if err := pluginfile.CheckExecutable(path); err != nil {
		return "", nil, err
	}
	source, err := pluginfile.OpenExecutable(path)
	if err != nil {
		return "", nil, err
	}
	defer source.Close() //nolint:errcheck // the file is only read

	dir, err := f.Make()
	if err != nil {
		return "", nil, err
	}
	dir, err = os.MkdirTemp(dir, "run-")
	if err != nil {
		return "", nil, unusable(err)
	}
	defer func() {
		if err != nil {
			_ = os.RemoveAll(dir)
		}
	}()

	copied = filepath.Join(dir, filepath.Base(path))
	target, err := os.OpenFile(copied, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o500)
	if err != nil {
		return "", nil, unusable(err)
	}

	// Hash the bytes as they are written, so that the checksum describes the
	// copy even if the original changes meanwhile.
	hash := sha256.New()
	_, err = io.Copy(io.MultiWriter(target, hash), io.LimitReader(untilDone{ctx, source}, pluginfile.MaxExecutable))
	chmodErr := target.Chmod(0o500) // the umask may have removed permissions
	closeErr := target.Close()
	err = errors.Join(err, chmodErr, closeErr)
	if err != nil {
		return "", nil, fmt.Errorf("copying %s: %w", path, wrapCopyError(copied, err))
	}

	sum = hash.Sum(nil)
	if entry != nil {
		err = entry.Compare(path, sum)
	}
	return copied, sum, err
}

// untilDone reads until a context ends.
type untilDone struct {
	ctx  context.Context //nolint:containedctx // lives for one file copy
	from io.Reader
}

func (u untilDone) Read(p []byte) (int, error) {
	if err := u.ctx.Err(); err != nil {
		return 0, err
	}
	return u.from.Read(p)
}

// wrapCopyError wraps a copy error in ErrPrivate if writing the destination
// failed. It returns read errors unchanged.
func wrapCopyError(to string, err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Path == to {
		return unusable(err)
	}
	return err
}

// unusable wraps an error in [pluginerr.ErrPrivate], and adds the fix.
func unusable(err error) error {
	return fmt.Errorf("%w: %w: set plugin.Config.Private or TMPDIR to another folder", pluginerr.ErrPrivate, err)
}

// Make creates the folder if it does not exist. Before that, it removes folders
// that dead applications have left behind.
func (f *Folder) Make() (string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.removed {
		return "", pluginerr.ErrClosed
	}

	if f.path != "" {
		if _, err := os.Lstat(f.path); err == nil {
			return f.path, nil
		}
		_ = f.held.Close() // the folder was deleted externally
		f.path = ""
	}

	base, err := filepath.Abs(cmp.Or(f.Base, os.TempDir()))
	if err != nil {
		return "", unusable(err)
	}
	sweep(base)

	path, err := os.MkdirTemp(base, privatePrefix)
	if err != nil {
		return "", unusable(err)
	}
	held, err := hold(path)
	if err != nil {
		removeErr := os.RemoveAll(path)
		return "", unusable(errors.Join(err, removeErr))
	}

	f.path, f.held = path, held
	return path, nil
}

// Remove deletes the folder and any socket folder. Neither can be created
// again.
func (f *Folder) Remove() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.removed = true

	var err error
	if f.short != nil {
		err = f.short.Remove()
	}
	if f.path == "" {
		return err
	}

	// Unlock last, so that no other application removes the folder at the same
	// time.
	removeErr := removeMarked(f.path)
	unlockErr := f.held.Close()
	f.path = ""
	return errors.Join(err, removeErr, unlockErr)
}

// removeMarked removes a private folder. It deletes the marker file last, so
// that the next application can finish an interrupted removal.
func removeMarked(path string) error {
	root, err := os.OpenRoot(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	entries, err := fs.ReadDir(root.FS(), ".")
	for _, entry := range entries {
		if entry.Name() != markName {
			removeErr := root.RemoveAll(entry.Name())
			err = errors.Join(err, removeErr)
		}
	}
	closeErr := root.Close()
	err = errors.Join(err, closeErr)
	if err != nil {
		return err
	}
	return os.RemoveAll(path)
}
