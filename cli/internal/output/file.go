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

// WriteFile has write fill a file, in one step: who reads it has it whole, as it was or as it is, also where the disk is full. What is there
// and not a file, such as a folder or a device, is left alone. The error names the path, and is that of write or of the system.
func WriteFile(path string, write func(io.Writer) error) error {
	f, target, mode, err := beside(path)
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) //nolint:errcheck // has been renamed, if all went well
	b := bufio.NewWriter(f)
	err = write(b)
	if err == nil {
		err = b.Flush()
	}
	if err = errors.Join(err, f.Chmod(mode), f.Close()); err != nil {
		return fmt.Errorf("cannot write %s: %w", target, err)
	}
	return os.Rename(f.Name(), target)
}

// Writable fails as [WriteFile] would before it has anything written: for who has something to write long after.
func Writable(path string) error {
	f, _, _, err := beside(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// beside makes a file beside the one that it is to replace, which a link stands for, and says of what mode it is to be.
func beside(path string) (f *os.File, target string, mode fs.FileMode, err error) {
	mode = 0o644
	switch at, err := os.Stat(path); {
	case err == nil && !at.Mode().IsRegular():
		return nil, "", 0, fmt.Errorf("%s is not a file", path)
	case err == nil:
		mode = at.Mode().Perm()
		if path, err = filepath.EvalSymlinks(path); err != nil { // a link stays one
			return nil, "", 0, err
		}
	}
	f, err = os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-*")
	if in, ok := errors.AsType[*fs.PathError](err); ok { // nobody knows the name that was tried
		err = fmt.Errorf("cannot write %s: %w", path, in.Err)
	}
	return f, path, mode, err
}
