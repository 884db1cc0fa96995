// Package atomicfile replaces a file so that readers see either its old or its
// new content, even after a crash.
package atomicfile

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// Write replaces the file at path with the output of write, and gives it mode.
// A symbolic link is replaced, not followed. Errors include the path.
func Write(path string, mode fs.FileMode, write func(io.Writer) error) error {
	temp, err := createBeside(path)
	if err != nil {
		return err
	}
	defer os.Remove(temp.Name()) //nolint:errcheck // fails harmlessly once the file is renamed

	buffer := bufio.NewWriter(temp)
	err = write(buffer)
	if err == nil {
		err = buffer.Flush()
	}

	// Without the sync, a crash could leave an empty file under the new name.
	chmodErr := temp.Chmod(mode)
	syncErr := temp.Sync()
	closeErr := temp.Close()
	if err := errors.Join(err, chmodErr, syncErr, closeErr); err != nil {
		return fmt.Errorf("cannot write %s: %w", path, err)
	}
	return os.Rename(temp.Name(), path)
}

// Check returns an error if [Write] could not create a file in path's folder.
func Check(path string) error {
	temp, err := createBeside(path)
	if err != nil {
		return err
	}

	closeErr := temp.Close()
	removeErr := os.Remove(temp.Name())
	return errors.Join(closeErr, removeErr)
}

// createBeside creates a temporary file in path's folder, because a rename is
// atomic only within a file system.
func createBeside(path string) (*os.File, error) {
	temp, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-*")
	if failed, ok := errors.AsType[*fs.PathError](err); ok { // hide the temporary name
		err = fmt.Errorf("cannot write %s: %w", path, failed.Err)
	}
	return temp, err
}
