package pluginfile

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Defaults replaces an empty lock file path with [DefaultLock], and an empty
// list of folders with the lock file's folder.
func Defaults(lockPath string, folders []string) (string, []string) {
	lockPath = cmp.Or(lockPath, DefaultLock)
	if len(folders) == 0 {
		folders = []string{filepath.Dir(lockPath)}
	}
	return lockPath, folders
}

// Found describes a plugin that is in a folder, in the lock file, or in both.
type Found struct {
	Name   string
	Path   string  // the executable's path; "" unless there is exactly one
	Locked *Locked // the lock file entry, or nil
	Err    error   // why the plugin cannot run, or nil
}

// Find lists the plugins in the folders and in the lock file, sorted by name.
// It verifies the SHA-256 of each locked plugin, but starts none. A missing
// lock file or folder counts as empty. The arguments have [Defaults].
func Find(lockPath string, folders []string) ([]Found, error) {
	lockPath, folders = Defaults(lockPath, folders)
	lock, err := ReadLock(lockPath)
	if errors.Is(err, fs.ErrNotExist) {
		lock, err = &Lock{}, nil
	}
	if err != nil {
		return nil, err
	}

	names, err := namesIn(folders)
	if err != nil {
		return nil, err
	}
	for _, p := range lock.Plugins {
		names = append(names, p.Name)
	}
	slices.Sort(names)

	var out []Found
	for _, name := range slices.Compact(names) {
		found := Found{Name: name}
		if entry, ok := lock.Find(name); ok {
			found.Locked = &entry
		}
		found.Path, found.Err = verify(lock, lockPath, folders, name)
		if found.Locked == nil && found.Path != "" && isFolder(found.Path) {
			continue // a folder with this name may hold the plugin's source code
		}
		out = append(out, found)
	}
	return out, nil
}

// namesIn returns the NAME of each file called assignor-NAME.
func namesIn(folders []string) ([]string, error) {
	var names []string
	for _, folder := range folders {
		entries, err := os.ReadDir(folder)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			if name, ok := strings.CutPrefix(e.Name(), FilePrefix); ok {
				names = append(names, name)
			}
		}
	}
	return names, nil
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// verify finds a plugin's executable, and returns the first error that loading
// and starting it would report.
func verify(lock *Lock, lockPath string, folders []string, name string) (path string, err error) {
	// An error from the lock file takes precedence, as in Load, but the caller
	// gets the path either way.
	path, notFound := FindExecutable(folders, name)
	entry, err := lock.Entry(name, lockPath)
	err = cmp.Or(err, notFound)
	if err != nil {
		return path, err
	}
	return path, entry.CompareFile(path)
}

// CompareFile returns an error unless the executable at path is the locked one.
func (p *Locked) CompareFile(path string) error {
	file, err := OpenExecutable(path)
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // the file is only read

	hash := sha256.New()
	_, err = io.Copy(hash, file)
	if err != nil {
		return err
	}
	return p.Compare(path, hash.Sum(nil))
}
