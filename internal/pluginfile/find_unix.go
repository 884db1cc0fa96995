//go:build unix

package pluginfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/assignkit/assignkit/internal/pluginerr"
)

// openNonblocking opens a file for reading. If the file is a named pipe, it
// does not wait for a writer.
func openNonblocking(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
}

// worldWritable reports whether a file or folder is world-writable. It
// returns false on a read-only file system, such as some container volumes.
func worldWritable(path string, info fs.FileInfo) bool {
	return info.Mode().Perm()&0o002 != 0 && !errors.Is(unix.Access(path, unix.W_OK), unix.EROFS)
}

func checkRunnable(path string, info fs.FileInfo) error {
	if info.Mode().Perm()&0o111 == 0 {
		return fmt.Errorf("%w: %s is not executable: chmod +x %s", pluginerr.ErrUnsafe, path, path)
	}
	return nil
}
