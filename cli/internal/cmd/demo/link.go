package demo

import (
	"net"
	"sync/atomic"
	"syscall"

	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// A link carries all of a member's connections, so that the demo can simulate a
// crash. Call restore before the first use. Only Dial may run concurrently with
// the other methods.
type link struct {
	dialer conn.Dialer
	gate   atomic.Pointer[conn.Gate]
}

// Dial implements Sarama's proxy dialer.
func (l *link) Dial(network, addr string) (net.Conn, error) { return l.gate.Load().Dial(network, addr) }

// cut closes all connections and refuses new ones.
func (l *link) cut() { l.gate.Load().Shut(syscall.ECONNREFUSED) }

// restore allows new connections. It installs a new conn.Gate, because a Gate
// cannot reopen once it is shut.
func (l *link) restore() {
	if g := l.gate.Load(); g == nil || g.Cause() != nil {
		l.gate.Store(conn.NewGate(l.dialer))
	}
}
