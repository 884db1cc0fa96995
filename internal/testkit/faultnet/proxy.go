// Package faultnet is a dialer for tests that delays or breaks connections, and
// drops, slows or changes responses.
package faultnet

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/memconn"
)

// A Proxy is the client's dialer. It records every request, and lets a test
// change requests and responses. It is safe for concurrent use.
type Proxy struct {
	TLS    *tls.Config // if set, the proxy terminates TLS
	Brakes bool        // slow down a client that is in a busy loop on virtual time

	upstream DialFunc

	mu       sync.Mutex
	edit     func(*Exchange)
	onDial   func(addr string) error
	requests []Request
	dials    []Dial
	links    []*link
	second   int64 // the second of virtual time in which p.burst counts requests and dials
	burst    int

	mutesFetches bool
	frozen, down map[string]bool // by broker address
	bytes        map[string]int
	roundTrip    time.Duration
	bandwidth    int       // in bytes per second; 0 means no limit
	busyUntil    time.Time // the bandwidth is used up until this time
}

// A DialFunc connects to a broker.
type DialFunc func(ctx context.Context, network, addr string) (net.Conn, error)

// New returns a proxy without faults.
func New(upstream DialFunc) *Proxy {
	return &Proxy{upstream: upstream, frozen: map[string]bool{}, down: map[string]bool{}, bytes: map[string]int{}}
}

// A Request records a Kafka request that the client has sent.
type Request struct {
	kmsg.Request
	At       time.Time
	Link     int // identifies the connection that carried the request
	ClientID string
}

// A Dial records a connection attempt.
type Dial struct {
	At   time.Time
	Addr string
}

// A link pairs a connection from the client with the proxy's connection to a
// broker.
type link struct {
	number         int
	client, broker net.Conn
	done           chan struct{}
	close          func()
	addr           string

	fetches, muted bool // guarded by Proxy.mu
}

// SetEdit sets the function that sees each exchange. It may be nil.
func (p *Proxy) SetEdit(edit func(*Exchange)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.edit = edit
}

// SetOnDial sets a function that can delay or fail each dial. It may be nil.
func (p *Proxy) SetOnDial(f func(addr string) error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.onDial = f
}

// Dial implements Sarama's proxy dialer.
func (p *Proxy) Dial(network, addr string) (net.Conn, error) {
	p.mu.Lock()
	p.dials = append(p.dials, Dial{time.Now(), addr})
	onDial := p.onDial
	roundTrip := p.roundTrip
	p.mu.Unlock()

	p.slowBusyLoop()
	time.Sleep(roundTrip) // TCP's handshake
	if onDial != nil {
		if err := onDial(addr); err != nil {
			return nil, err
		}
	}

	broker, err := p.upstream(context.Background(), network, addr)
	if err != nil {
		return nil, err
	}
	theirs, ours := memconn.DelayedPair(memconn.Addr("client"), memconn.Addr(addr), roundTrip/2)
	conn := &link{addr: addr, client: ours, broker: broker, done: make(chan struct{})}
	conn.close = sync.OnceFunc(func() {
		close(conn.done)
		_ = ours.Close()
		_ = broker.Close()
	})
	if p.TLS != nil {
		conn.client = tls.Server(ours, p.TLS)
	}

	// Check and register under one lock, so that no connection slips through
	// while its broker goes down.
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.down[addr] {
		conn.close()
		return nil, syscall.ECONNREFUSED
	}
	conn.number = len(p.links)
	p.links = append(p.links, conn)
	go p.serve(conn)
	return theirs, nil
}

// slowBusyLoop sleeps if the client is in a busy loop. Without the sleep,
// virtual time would not advance, and the test would hang instead of failing.
func (p *Proxy) slowBusyLoop() {
	p.mu.Lock()
	if now := time.Now().Unix(); now != p.second {
		p.second, p.burst = now, 0
	}
	p.burst++
	spins := p.Brakes && p.burst > 300
	p.mu.Unlock()
	if spins {
		time.Sleep(100 * time.Millisecond)
	}
}

// Disconnect closes all connections that are open.
func (p *Proxy) Disconnect() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.links {
		l.close()
	}
}

// Sent returns the requests that were sent at or after the given time.
func (p *Proxy) Sent(since time.Time) []Request {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.requests), func(r Request) bool { return r.At.Before(since) })
}

// Dialled returns the connection attempts made at or after the given time.
func (p *Proxy) Dialled(since time.Time) []Dial {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.dials), func(d Dial) bool { return d.At.Before(since) })
}

func (p *Proxy) serve(l *link) {
	defer l.close()
	frames := make(chan []byte, 16) // read ahead, to detect a closed connection while a response is delayed
	go func() {
		defer close(frames)
		defer l.close()
		for {
			frame, err := ReadFrame(l.client)
			if err != nil {
				return
			}
			select {
			case frames <- frame:
			case <-l.done:
				return
			}
		}
	}()
	for frame := range frames {
		if p.relay(l, frame) != nil {
			return
		}
	}
}

// relay forwards one request to the broker, and returns the response to the
// client.
func (p *Proxy) relay(conn *link, frame []byte) error {
	reader := kbin.Reader{Src: frame}
	key := reader.Int16()
	version := reader.Int16()
	correlation := reader.Int32()
	clientID := reader.NullableString()
	req := kmsg.RequestForKey(key)
	if req == nil || clientID == nil {
		return errors.New("not a Kafka request")
	}

	req.SetVersion(version)
	if req.IsFlexible() {
		kmsg.SkipTags(&reader)
	}
	if err := req.ReadFrom(reader.Src); err != nil {
		return err
	}

	p.mu.Lock()
	p.requests = append(p.requests, Request{req, time.Now(), conn.number, *clientID})
	p.noteFetchLocked(conn, req)
	edit := p.edit
	p.mu.Unlock()
	p.slowBusyLoop()

	exchange := &Exchange{Request: req, ClientID: *clientID, link: conn, header: frame[:len(frame)-len(reader.Src)]}
	if edit != nil {
		edit(exchange)
	}

	// The first four bytes are for the size, which Sized fills in.
	var out []byte
	if exchange.Response == nil && exchange.Frame == nil {
		// The test does not change this response, so skip decoding it.
		raw := exchange.roundTrip()
		out = Sized(append(make([]byte, 4), raw...))
	} else {
		out = ResponseFrame(correlation, exchange.Forward())
	}

	if exchange.Frame != nil {
		out = exchange.Frame(out)
	}
	return p.deliver(conn, out)
}
