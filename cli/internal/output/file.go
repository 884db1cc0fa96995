package output

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// WriteFile replaces a file atomically with the output of write. It refuses to
// replace anything but a regular file. Errors include the path.
func WriteFile(path string, write func(io.Writer) error) error {
	f, target, mode, err := beside(path)
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) //nolint:errcheck // fails harmlessly once the file is renamed
	b := bufio.NewWriter(f)
	err = write(b)
	if err == nil {
		err = b.Flush()
	}
	err = errors.Join(err, f.Chmod(mode), f.Close())
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", target, err)
	}
	return os.Rename(f.Name(), target)
}

// Writable checks that [WriteFile] could write to path, so that a long command
// can fail early.
func Writable(path string) error {
	f, _, _, err := beside(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// beside creates a temporary file next to path, following symlinks. It also
// returns the path of the file to replace, and the permissions for the new
// file.
func beside(path string) (f *os.File, target string, mode fs.FileMode, err error) {
	mode = 0o644
	switch at, err := os.Stat(path); {
	case err == nil && !at.Mode().IsRegular():
		return nil, "", 0, fmt.Errorf("%s is not a file", path)
	case err == nil:
		mode = at.Mode().Perm()
		path, err = filepath.EvalSymlinks(path) // preserve the symlink
		if err != nil {
			return nil, "", 0, err
		}
	}
	f, err = os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-*")
	if in, ok := errors.AsType[*fs.PathError](err); ok { // hide the temporary name
		err = fmt.Errorf("cannot write %s: %w", path, in.Err)
	}
	return f, path, mode, err
}
