package output

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/assignkit/assignkit/internal/atomicfile"
)

// WriteFile replaces a file atomically with the output of write. It keeps the
// file's permissions and a symbolic link to it, and refuses to replace anything
// but a regular file. Errors include the path.
func WriteFile(path string, write func(io.Writer) error) error {
	target, mode, err := fileAt(path)
	if err != nil {
		return err
	}
	return atomicfile.Write(target, mode, write)
}

// Writable checks that [WriteFile] could write to path, so that a long command
// can fail early.
func Writable(path string) error {
	target, _, err := fileAt(path)
	if err != nil {
		return err
	}
	return atomicfile.Check(target)
}

// fileAt returns the file to replace, and the permissions for the new file.
func fileAt(path string) (target string, mode fs.FileMode, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return path, 0o644, nil //nolint:nilerr // the file is new, or creating it reports the cause
	}
	if !info.Mode().IsRegular() {
		return "", 0, fmt.Errorf("%s is not a file", path)
	}

	target, err = filepath.EvalSymlinks(path)
	return target, info.Mode().Perm(), err
}
