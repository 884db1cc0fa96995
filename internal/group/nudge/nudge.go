// Package nudge lets group members notify each other of a rebalance, so that
// they need not wait for their next heartbeat. A nudge is a datagram that only
// asks the receiver to send a heartbeat. A nudge may be lost, late or forged.
// The receiver ignores datagrams without the group's key, and rate-limits the
// resulting heartbeats.
package nudge

import (
	"crypto/subtle"
	"errors"
	"net"
	"net/netip"
)

// A Key is a secret that the members of a group share.
type Key [8]byte

// head is the magic prefix of every datagram.
const head = "akitndg1"

// size is the length of a datagram.
const size = len(head) + len(Key{})

// Send sends a nudge to each valid address, without blocking. It ignores
// errors, because a lost nudge only delays the receiver until its next
// heartbeat.
func Send(to []netip.AddrPort, key Key) {
	datagram := append([]byte(head), key[:]...)
	for _, addr := range to {
		if !Valid(addr) {
			continue
		}
		if c, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(addr)); err == nil {
			_, _ = c.Write(datagram)
			_ = c.Close()
		}
	}
}

// Valid reports whether addr is a unicast address that a member could listen
// on.
func Valid(addr netip.AddrPort) bool {
	a := addr.Addr()
	return addr.Port() != 0 && a.Zone() == "" &&
		(a.IsLoopback() || a.IsGlobalUnicast() && a.Unmap() != netip.AddrFrom4([4]byte{255, 255, 255, 255}))
}

// A Listener receives nudges.
type Listener struct {
	conn *net.UDPConn
	done chan struct{}
}

// Listen listens on a host:port address, and passes the key of each nudge to
// the callback. The callback runs on one goroutine, and never after Close has
// returned.
func Listen(addr string, heard func(Key)) (*Listener, error) {
	at, err := net.ResolveUDPAddr("udp", addr)
	if err != nil {
		return nil, err
	}
	c, err := net.ListenUDP("udp", at)
	if err != nil {
		return nil, err
	}

	l := &Listener{conn: c, done: make(chan struct{})}
	go l.run(heard)
	return l, nil
}

func (l *Listener) run(heard func(Key)) {
	defer close(l.done)
	// The spare byte makes a longer datagram fail the length check.
	buf := make([]byte, size+1)
	for {
		n, _, err := l.conn.ReadFromUDPAddrPort(buf)
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil || n != size || string(buf[:len(head)]) != head:
			continue
		}
		heard(Key(buf[len(head):size]))
	}
}

// Addr returns the listener's address.
func (l *Listener) Addr() netip.AddrPort {
	a := l.conn.LocalAddr().(*net.UDPAddr).AddrPort()
	return netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
}

// Close stops the listener and waits for its goroutine.
func (l *Listener) Close() {
	_ = l.conn.Close()
	<-l.done
}

// Same compares keys in constant time. The zero key matches nothing.
func Same(a, b Key) bool {
	return a != Key{} && subtle.ConstantTimeCompare(a[:], b[:]) == 1
}
