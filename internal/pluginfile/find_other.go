//go:build !unix

package pluginfile

import (
	"io/fs"
	"os"
)

func openNonblocking(path string) (*os.File, error) { return os.Open(path) }

func worldWritable(string, fs.FileInfo) bool { return false }

func checkRunnable(string, fs.FileInfo) error { return nil }
