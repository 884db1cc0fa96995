package demo

import (
	"net"
	"sync"
	"syscall"

	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// A link is a member's way to the brokers, for Sarama a proxy. When it is cut nothing goes over it any more, as when the member's machine has died.
type link struct {
	dialer conn.Dialer

	mu    sync.Mutex
	conns map[net.Conn]bool
	dead  bool
}

// Dial is called by Sarama.
func (l *link) Dial(kind, addr string) (net.Conn, error) {
	if l.isCut() {
		return nil, syscall.ECONNREFUSED
	}
	raw, err := l.dialer.Dial(kind, addr)
	if err != nil {
		return nil, err
	}
	c := &linked{Conn: raw, link: l}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.dead {
		_ = raw.Close()
		return nil, syscall.ECONNREFUSED
	}
	if l.conns == nil {
		l.conns = map[net.Conn]bool{}
	}
	l.conns[c] = true
	return c, nil
}

func (l *link) isCut() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dead
}

// cut ends all connections, and lets no more through.
func (l *link) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dead = true
	for c := range l.conns {
		_ = c.(*linked).Conn.Close() // it reports so to who reads
	}
}

// restore lets new connections through again.
func (l *link) restore() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dead = false
}

type linked struct {
	net.Conn
	link *link
}

// Close forgets the connection.
func (c *linked) Close() error {
	c.link.mu.Lock()
	delete(c.link.conns, c)
	c.link.mu.Unlock()
	return c.Conn.Close()
}
