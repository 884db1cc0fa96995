package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A request records a Kafka request that passed through a proxy.
type request struct {
	at    time.Time
	key   kmsg.Key
	pause time.Duration // time since the connection's previous request with this API key, or 0
}

// A proxy sits in front of a single broker and records all clients' requests.
// It replaces the broker's address in responses with its own, so that clients
// keep using the proxy.
type proxy struct {
	listener net.Listener
	broker   netip.AddrPort

	mu       sync.Mutex
	requests []request
}

func startProxy(broker string) (*proxy, error) {
	addr, err := netip.ParseAddrPort(broker)
	if err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	p := &proxy{listener: listener, broker: addr}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go p.serve(conn)
		}
	}()
	return p, nil
}

func (p *proxy) addr() string { return p.listener.Addr().String() }

// close stops accepting connections. Open connections last until their clients
// close them.
func (p *proxy) close() { _ = p.listener.Close() }

func (p *proxy) serve(client net.Conn) {
	broker, err := net.Dial("tcp", p.broker.String())
	if err != nil {
		_ = client.Close()
		return
	}
	// The broker's encoded address never occurs inside a record, so the proxy
	// can replace those bytes without decoding the responses.
	theirs, own := encodeAddr(p.broker), encodeAddr(netip.MustParseAddrPort(p.addr()))
	go relay(broker, client, func(frame []byte) []byte { return bytes.ReplaceAll(frame, theirs, own) })
	last := map[kmsg.Key]time.Time{}
	relay(client, broker, func(frame []byte) []byte {
		r := request{at: time.Now(), key: kmsg.Key(binary.BigEndian.Uint16(frame[4:]))}
		if before, ok := last[r.key]; ok {
			r.pause = r.at.Sub(before)
		}
		last[r.key] = r.at
		p.mu.Lock()
		defer p.mu.Unlock()
		p.requests = append(p.requests, r)
		return frame
	})
}

// encodeAddr encodes a host and port as in Metadata and FindCoordinator
// responses.
func encodeAddr(a netip.AddrPort) []byte {
	return binary.BigEndian.AppendUint32([]byte(a.Addr().String()), uint32(a.Port()))
}

// relay copies frames from one connection to the other, applying the edit
// function to each frame. When either connection fails, it closes both.
func relay(from, to net.Conn, edit func(frame []byte) []byte) {
	defer func() { _ = errors.Join(from.Close(), to.Close()) }()
	const smallest, largest = 4, 128 << 20
	for {
		frame := make([]byte, 4)
		if _, err := io.ReadFull(from, frame); err != nil {
			return
		}
		size := binary.BigEndian.Uint32(frame)
		if size < smallest || size > largest {
			return
		}
		frame = append(frame, make([]byte, size)...)
		if _, err := io.ReadFull(from, frame[4:]); err != nil {
			return
		}
		if _, err := to.Write(edit(frame)); err != nil {
			return
		}
	}
}

// during returns the requests that were sent within the time window w.
func (p *proxy) during(w window) []request {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.requests), func(r request) bool {
		return r.at.Before(w.from) || r.at.After(w.to)
	})
}
