package faultnet

import (
	"context"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/assignkit/assignkit/internal/wait"
)

// A Path is a network that drops packets without a refusal. Its dials take as
// long as those of Go on Linux. Unlike TCP, a connection never recovers once its
// address has vanished. It is safe for concurrent use.
//
// An IP is any string. By default, a broker's address is its only IP.
type Path struct {
	// UserTimeout is TCP_USER_TIMEOUT, for open connections. Zero turns it off.
	// Set it before the first dial.
	UserTimeout time.Duration

	upstream DialFunc

	mu       sync.Mutex
	ips      map[string][]string // by broker address
	vanished map[string]bool     // by IP
	flows    []*flow
}

// NewPath returns a path without faults.
func NewPath(upstream DialFunc) *Path {
	return &Path{upstream: upstream, ips: map[string][]string{}, vanished: map[string]bool{}}
}

// Resolve sets the IPs that later dials find for a broker's address.
func (p *Path) Resolve(addr string, ips ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ips[addr] = ips
}

// Vanish makes IPs swallow all packets.
func (p *Path) Vanish(ips ...string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, ip := range ips {
		p.vanished[ip] = true
	}
	for _, f := range p.flows {
		if p.vanished[f.ip] {
			f.dead.Store(true)
		}
	}
}

// Restore lets dials reach all IPs again.
func (p *Path) Restore() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.vanished)
}

// Forget drops the packets of the connections that have sent nothing for some
// time, as a NAT does.
func (p *Path) Forget(idle time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, f := range p.flows {
		if time.Since(*f.sent.Load()) >= idle {
			f.dead.Store(true)
		}
	}
}

// DialContext looks the address up once, and tries its IPs in turn. Each gets an
// equal share of the time that is left, but at least 2 s. ctx needs a deadline.
func (p *Path) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	ips := p.lookUp(addr)
	deadline, _ := ctx.Deadline()
	for i, ip := range ips {
		share := max(time.Until(deadline)/time.Duration(len(ips)-i), 2*time.Second)
		if p.reach(ctx, ip, share) {
			return p.open(ctx, network, addr, ip)
		}
	}
	return nil, &net.OpError{Op: "dial", Net: network, Err: os.ErrDeadlineExceeded}
}

// Dial connects at once, to the last IP. It is for Sarama's client, which dials
// while it holds a mutex, so that a delay would stop virtual time.
func (p *Path) Dial(network, addr string) (net.Conn, error) {
	ips := p.lookUp(addr)
	ip := ips[len(ips)-1]
	if p.hasVanished(ip) {
		return nil, &net.OpError{Op: "dial", Net: network, Err: os.ErrDeadlineExceeded}
	}
	return p.open(context.Background(), network, addr, ip)
}

func (p *Path) lookUp(addr string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if ips, ok := p.ips[addr]; ok {
		return ips
	}
	return []string{addr}
}

func (p *Path) hasVanished(ip string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.vanished[ip]
}

// reach sends SYNs with doubling pauses, and reports whether one got a response.
func (p *Path) reach(ctx context.Context, ip string, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for pause := time.Second; ctx.Err() == nil; pause *= 2 {
		if !p.hasVanished(ip) {
			return true
		}
		wait.Sleep(ctx, pause)
	}
	return false
}

func (p *Path) open(ctx context.Context, network, addr, ip string) (net.Conn, error) {
	c, err := p.upstream(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	f := &flow{Conn: c, ip: ip, userTimeout: p.UserTimeout}
	f.sent.Store(new(time.Now()))
	p.mu.Lock()
	defer p.mu.Unlock()
	f.dead.Store(p.vanished[ip])
	p.flows = append(p.flows, f)
	return f, nil
}

// A flow is a connection on a [Path].
type flow struct {
	net.Conn
	ip          string
	userTimeout time.Duration

	sent     atomic.Pointer[time.Time]
	dead     atomic.Bool
	timedOut atomic.Bool
}

func (f *flow) Write(b []byte) (int, error) {
	f.sent.Store(new(time.Now()))
	if !f.dead.Load() {
		return f.Conn.Write(b)
	}
	if f.userTimeout > 0 {
		time.AfterFunc(f.userTimeout, func() {
			f.timedOut.Store(true)
			_ = f.Close()
		})
	}
	return len(b), nil
}

func (f *flow) Read(b []byte) (int, error) {
	for {
		n, err := f.Conn.Read(b)
		if f.timedOut.Load() {
			return 0, &net.OpError{Op: "read", Net: "tcp", Err: syscall.ETIMEDOUT}
		}
		if err != nil || !f.dead.Load() {
			return n, err
		}
	}
}
