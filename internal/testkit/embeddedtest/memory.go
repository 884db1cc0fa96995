package embeddedtest

import (
	"context"
	"math"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/memconn"
)

var (
	hostsTaken, portsTaken atomic.Uint32
	listeners              sync.Map // address -> *listener
)

// newServerAddr returns a multicast address, which no real TCP server can have.
// So a client that does not use [Dialer] fails at once, instead of reaching
// another process.
func newServerAddr() *net.TCPAddr {
	n := hostsTaken.Add(1)
	return &net.TCPAddr{IP: net.IPv4(239, byte(n>>16), byte(n>>8), byte(n)), Port: 9092}
}

// newClientAddr keeps all clients on one host, as they are on loopback.
func newClientAddr() *net.TCPAddr {
	return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1 + int(portsTaken.Add(1)%math.MaxUint16)}
}

// InMemory reports whether addr is on the in-memory network.
func InMemory(addr string) bool {
	parsed, err := netip.ParseAddrPort(addr)
	return err == nil && parsed.Addr().IsMulticast()
}

// Dialer connects to in-memory and real addresses alike.
type Dialer struct{}

// Dial implements Sarama's proxy dialer.
func (d Dialer) Dial(network, addr string) (net.Conn, error) {
	return d.DialContext(context.Background(), network, addr)
}

// DialContext connects to addr, or fails when ctx ends.
func (Dialer) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if !InMemory(addr) {
		return (&net.Dialer{Timeout: Patience}).DialContext(ctx, network, addr)
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if l, ok := listeners.Load(addr); ok {
		c := l.(*listener).connect()
		if c != nil {
			return c, nil
		}
	}
	return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
}

// NewConfig returns Sarama's default configuration, with [Dialer] as its proxy.
func NewConfig() *sarama.Config {
	conf := sarama.NewConfig()
	conf.Net.Proxy.Enable, conf.Net.Proxy.Dialer = true, Dialer{}
	return conf
}

// ConfigFor returns a value for a consumer's Config.Sarama. For in-memory
// brokers, it is the default configuration with [Dialer]. For other brokers, it
// is nil.
func ConfigFor(brokers []string) *sarama.Config {
	if len(brokers) == 0 || !InMemory(brokers[0]) {
		return nil
	}
	conf := NewConfig()
	conf.ClientID = "assignkit"
	return conf
}

// Listen listens until the test ends: in memory if the test is on virtual time,
// otherwise on a loopback port.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	listen := net.Listen
	if isVirtual(t) {
		listen = ListenInMemory
	}
	l, err := listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// ListenInMemory is a listen function for [embedded.Options] and kfake. It
// ignores its arguments and takes a new address.
func ListenInMemory(_, _ string) (net.Listener, error) {
	l := &listener{addr: newServerAddr()}
	l.changed.L = &l.mu
	listeners.Store(l.addr.String(), l)
	return l, nil
}

// A listener completes connections before they are accepted, as TCP does.
type listener struct {
	addr net.Addr

	mu      sync.Mutex
	changed sync.Cond
	backlog []net.Conn
	closed  bool
}

// connect returns the client's end of a new connection, or nil after Close.
func (l *listener) connect() net.Conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil
	}
	client, server := memconn.Pair(newClientAddr(), l.addr)
	l.backlog = append(l.backlog, server)
	l.changed.Broadcast()
	return client
}

func (l *listener) Accept() (net.Conn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.backlog) == 0 {
		if l.closed {
			return nil, net.ErrClosed
		}
		l.changed.Wait()
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

func (l *listener) Close() error {
	listeners.Delete(l.addr.String())
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.backlog {
		_ = c.Close()
	}
	l.backlog, l.closed = nil, true
	l.changed.Broadcast()
	return nil
}

func (l *listener) Addr() net.Addr { return l.addr }
