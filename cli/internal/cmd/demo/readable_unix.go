//go:build unix

package demo

import (
	"errors"
	"time"

	"golang.org/x/sys/unix"
)

// readable reports whether input arrives on fd within the given time. It uses
// select(2), because poll(2) does not support terminals on every system.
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
