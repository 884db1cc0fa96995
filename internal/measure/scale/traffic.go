//go:build unix

package main

import (
	"encoding/binary"
	"net"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A traffic is a dialer that counts the bytes of its connections, both ways.
type traffic struct {
	all     atomic.Int64
	lookups atomic.Int64 // of ListOffsets and OffsetFetch
}

func (t *traffic) Dial(network, addr string) (net.Conn, error) {
	c, err := net.Dial(network, addr) //nolint:noctx // Sarama's dialer has no context
	if err != nil {
		return nil, err
	}
	return &countedConn{Conn: c, traffic: t}, nil
}

// A countedConn attributes a response to the latest request on its connection.
type countedConn struct {
	net.Conn
	traffic  *traffic
	unsent   int // the rest of the request that is being written
	isLookup atomic.Bool
}

func (c *countedConn) Write(b []byte) (int, error) {
	const header = 4 + 2 // the length and the API key
	if c.unsent <= 0 && len(b) >= header {
		c.unsent = 4 + int(binary.BigEndian.Uint32(b))
		key := kmsg.Key(binary.BigEndian.Uint16(b[4:]))
		c.isLookup.Store(key == kmsg.ListOffsets || key == kmsg.OffsetFetch)
	}
	c.unsent -= len(b)
	c.count(len(b))
	return c.Conn.Write(b)
}

func (c *countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.count(n)
	return n, err
}

func (c *countedConn) count(n int) {
	c.traffic.all.Add(int64(n))
	if c.isLookup.Load() {
		c.traffic.lookups.Add(int64(n))
	}
}
