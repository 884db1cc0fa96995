package embeddedtest

import (
	"context"
	"math"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/testkit/memconn"
)

// memoryHost has the servers of the in-memory network. No real TCP server can
// have a multicast address. So a client that does not use [Dialer] fails at
// once, instead of reaching another process.
const memoryHost = "239.0.0.1"

var (
	serverPorts, clientPorts ports
	listeners                sync.Map // address -> *listener
)

// ports gives out the valid ports in turn, as clients refuse any other.
type ports struct{ taken atomic.Uint32 }

func (p *ports) nextOn(host string) *net.TCPAddr {
	return &net.TCPAddr{IP: net.ParseIP(host), Port: 1 + int(p.taken.Add(1)%math.MaxUint16)}
}

// newServerAddr returns an in-memory address on which nobody listens.
func newServerAddr() *net.TCPAddr {
	for {
		addr := serverPorts.nextOn(memoryHost)
		if _, used := listeners.Load(addr.String()); !used {
			return addr
		}
	}
}

// Host returns the IP address of a test's servers, for their certificates.
func Host(t testing.TB) string {
	if isVirtual(t) {
		return memoryHost
	}
	return "127.0.0.1"
}

// InMemory reports whether addr is on the in-memory network.
func InMemory(addr string) bool { return strings.HasPrefix(addr, memoryHost+":") }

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
// ignores its arguments and takes a new port.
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
	client, server := memconn.Pair(clientPorts.nextOn("127.0.0.1"), l.addr)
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
