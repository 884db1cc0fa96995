package kafkatest

import (
	"os"
	"path/filepath"
)

// cache returns a directory in the user's cache. All tests share it for files
// that are slow to create or download.
func cache() (string, error) {
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir = filepath.Join(dir, "assignkit")
	return dir, os.MkdirAll(dir, 0o755)
}

// fill creates dir atomically. The produce function gets an empty work
// directory, and returns the subdirectory that becomes dir. Several processes
// may call fill at once.
func fill(dir string, produce func(work string) (string, error)) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	work, err := os.MkdirTemp(filepath.Dir(dir), "kafka-*")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }() // the result has been moved out
	made, err := produce(work)
	if err != nil {
		return err
	}
	err = os.Rename(made, dir)
	if entries, _ := os.ReadDir(dir); len(entries) > 0 { // another process may have won the race
		return nil
	}
	return err
}
