package pluginfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/pluginerr"
)

// FilePrefix is the prefix of a plugin executable's file name. The rest is the
// plugin's name.
const FilePrefix = "assignor-"

// MaxExecutable is the size of the largest executable that is read, in bytes.
const MaxExecutable = 1 << 30

// FindExecutable finds a plugin's executable. The file must be in exactly one
// of the folders. It is rejected if users outside its owner and group could
// replace it.
func FindExecutable(folders []string, name string) (string, error) {
	var found []string
	var searched []os.FileInfo
	for _, folder := range folders {
		if info, err := os.Stat(folder); err == nil {
			if slices.ContainsFunc(searched, func(i os.FileInfo) bool { return os.SameFile(i, info) }) {
				continue // the folder is listed twice
			}
			searched = append(searched, info)
		}

		path := filepath.Join(folder, FilePrefix+name)
		_, err := os.Lstat(path)
		switch {
		case err == nil:
			found = append(found, path)
		case !errors.Is(err, fs.ErrNotExist):
			return "", err
		}
	}

	switch len(found) {
	case 0:
		return "", fmt.Errorf("%w: no %s%s in %s", pluginerr.ErrNotFound, FilePrefix, name, strings.Join(folders, ", "))
	case 1:
		return found[0], CheckExecutable(found[0])
	}
	return "", fmt.Errorf("%w: several executables have this name; keep only one of: %s",
		pluginerr.ErrUnsafe, strings.Join(found, ", "))
}

// CheckExecutable rejects a file that is not executable or that others can
// replace.
func CheckExecutable(path string) error {
	folder, err := realPath(filepath.Dir(path))
	if err != nil {
		return err
	}
	target, err := realPath(path)
	if errors.Is(err, fs.ErrNotExist) { // a dangling link, or the file was just deleted
		return fmt.Errorf("%w: %w", pluginerr.ErrNotFound, err)
	}
	if err != nil {
		return err
	}

	if inside, err := filepath.Rel(folder, target); err != nil || !filepath.IsLocal(inside) {
		return fmt.Errorf("%w: %s links to %s, which is outside the folder: copy the file into the folder",
			pluginerr.ErrUnsafe, path, target)
	}

	info, err := os.Stat(target)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return notRegular(path)
	}
	if err := checkRunnable(path, info); err != nil {
		return err
	}
	return checkPlace(path, target, info)
}

// checkPlace rejects a file that any user can modify or replace. For a symbolic
// link, it checks the folders of both the link and its target.
func checkPlace(path, target string, info fs.FileInfo) error {
	if worldWritable(target, info) {
		return fmt.Errorf("%w: %s is world-writable: chmod o-w %s", pluginerr.ErrUnsafe, path, path)
	}

	for _, file := range []string{path, target} {
		folder, err := realPath(filepath.Dir(file))
		if err != nil {
			return err
		}
		if err := checkFolder(folder); err != nil {
			return err
		}
	}
	return nil
}

// checkFolder rejects a world-writable folder, or one with a world-writable
// ancestor that lacks the sticky bit.
func checkFolder(folder string) error {
	for dir := folder; ; dir = filepath.Dir(dir) {
		info, err := os.Stat(dir)
		if err != nil {
			return err
		}

		// In a sticky ancestor such as /tmp, others cannot rename or remove our
		// entry. In the folder itself they could still add a file.
		if worldWritable(dir, info) && (dir == folder || info.Mode()&fs.ModeSticky == 0) {
			return fmt.Errorf("%w: the folder %s is world-writable: chmod o-w %s, or mount it read-only",
				pluginerr.ErrUnsafe, dir, dir)
		}

		if dir == filepath.Dir(dir) {
			return nil
		}
	}
}

// realPath returns the absolute path, with symbolic links resolved.
func realPath(path string) (string, error) {
	target, err := filepath.EvalSymlinks(path)
	if err != nil {
		return "", err
	}
	return filepath.Abs(target)
}

// OpenExecutable opens a regular file of no more than MaxExecutable bytes.
func OpenExecutable(path string) (*os.File, error) {
	file, err := openNonblocking(path)
	if err != nil {
		return nil, err
	}

	// Check the open file, because the path may name another one by now.
	info, err := file.Stat()
	switch {
	case err != nil:
	case !info.Mode().IsRegular():
		err = notRegular(path)
	case info.Size() > MaxExecutable:
		err = fmt.Errorf("%w: %s has %d bytes, and the maximum for an executable is %d",
			pluginerr.ErrUnsafe, path, info.Size(), MaxExecutable)
	}
	if err != nil {
		_ = file.Close()
		return nil, err
	}
	return file, nil
}

func notRegular(path string) error {
	return fmt.Errorf("%w: %s is not a regular file", pluginerr.ErrUnsafe, path)
}
