//go:build unix

package sentinel

import (
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/assignkit/assignkit/internal/kafka/sentinelproto"
)

func TestTheStreamsDescriptorIsClosedOnce(t *testing.T) {
	near, far, err := sentinelproto.Pair(unix.SOCK_STREAM)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = near.Close(), far.Close() }()
	duplicate := func() uintptr {
		const unused = 200 // higher than the descriptors of this process
		fd, err := unix.FcntlInt(far.Fd(), unix.F_DUPFD_CLOEXEC, unused)
		if err != nil {
			t.Fatal(err)
		}
		return uintptr(fd)
	}
	first := duplicate()
	conn, err := openStream(first)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	second := duplicate()
	if second != first {
		t.Errorf("next free descriptor = %d, want %d, which openStream should have closed", second, first)
	}
	for range 5 {
		runtime.GC()
	}
	err = unix.Close(int(second))
	if err != nil {
		t.Errorf("Close by the descriptor's next user = %v, want nil", err)
	}
}
