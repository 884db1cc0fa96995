//go:build unix

package demo

import (
	"errors"
	"time"

	"golang.org/x/sys/unix"
)

// readable waits until there is something to read, for so long at most. Not every system can poll a terminal, but all can select one.
func readable(fd uintptr, wait time.Duration) (bool, error) {
	if fd >= unix.FD_SETSIZE {
		return false, errors.New("too many files are open")
	}
	var set unix.FdSet
	set.Zero()
	set.Set(int(fd))
	timeout := unix.NsecToTimeval(wait.Nanoseconds())
	n, err := unix.Select(int(fd)+1, &set, nil, nil, &timeout)
	if errors.Is(err, unix.EINTR) {
		return false, nil
	}
	return n > 0, err
}
