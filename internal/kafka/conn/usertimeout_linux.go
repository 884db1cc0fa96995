package conn

import (
	"math"
	"syscall"
	"time"
)

// tcpUserTimeout is TCP_USER_TIMEOUT, which package syscall lacks on most
// architectures.
const tcpUserTimeout = 0x12

func setUserTimeout(socket syscall.RawConn, timeout time.Duration) error {
	millis := int(min(timeout.Milliseconds(), math.MaxInt32))
	return socket.Control(func(fd uintptr) {
		// A sandbox may refuse the option. The caller's deadlines still apply.
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout, millis)
	})
}
