package kafkatest

import (
	"os"
	"path/filepath"
)

// cache returns the folder for what takes long to make and serves all tests, where the system keeps caches.
func cache() (string, error) {
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir = filepath.Join(dir, "assignkit")
	return dir, os.MkdirAll(dir, 0o755)
}

// fill has dir appear complete or not at all: produce is given an empty folder beside it, and returns the one in there that is to become dir.
// Several processes may do so at the same time.
func fill(dir string, produce func(work string) (string, error)) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	work, err := os.MkdirTemp(filepath.Dir(dir), "kafka-*")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }() // what counts was moved
	made, err := produce(work)
	if err != nil {
		return err
	}
	err = os.Rename(made, dir)
	if entries, _ := os.ReadDir(dir); len(entries) > 0 { // if not by this process, by one that was faster
		return nil
	}
	return err
}
