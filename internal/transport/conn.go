// Package transport sends any Kafka request, encoded by kmsg, on a connection
// that is dialled and authenticated as a sarama.Config says. It exists because
// Sarama's request types lack fetch sessions, topic ids and
// OffsetForLeaderEpoch, and because Sarama decodes all records at once.
package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/conn"
)

// ErrTooLarge is the error of a response above sarama.MaxResponseSize.
var ErrTooLarge = errors.New("response exceeds sarama.MaxResponseSize")

// A Conn carries one request at a time. After an error it must be closed.
type Conn struct {
	conf      *sarama.Config
	addr      string
	raw       net.Conn
	socket    net.Conn // raw, or TLS over it
	formatter *kmsg.RequestFormatter
	meters    meters
	versions  map[int16]versionRange // that the broker supports, by request key

	correlation int32
	request     []byte    // reused for each request
	response    *[]byte   // from buffers, until Release
	reauthAt    time.Time // zero if the SASL session does not expire
	mutedUntil  time.Time // the broker throttles this connection
}

// buffers are shared, so idle connections hold none.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// Dial connects, negotiates request versions and authenticates. The broker may
// be silent for at most timeout before its first response.
func Dial(ctx context.Context, conf *sarama.Config, addr string, timeout time.Duration) (*Conn, error) {
	raw, err := conn.DialBroker(ctx, conf, addr)
	if err != nil {
		return nil, fmt.Errorf("connecting to broker %s: %w", addr, err)
	}
	c := &Conn{
		conf: conf, addr: addr, raw: raw, socket: secure(raw, conf, addr), meters: newMeters(conf.MetricRegistry),
		formatter: kmsg.NewRequestFormatter(kmsg.FormatterClientID(conf.ClientID)),
	}
	stop := context.AfterFunc(ctx, c.cut)
	if err = c.negotiate(timeout); err == nil && conf.Net.SASL.Enable {
		err = c.authenticate(ctx)
	}
	if !stop() {
		err = context.Cause(ctx)
	}
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("connecting to broker %s: %w", addr, conn.ExplainOpen(err, conf))
	}
	return c, nil
}

// secure adds TLS as Sarama does. Sarama cannot do it for us, because it keeps
// its TLS connection private.
func secure(raw net.Conn, conf *sarama.Config, addr string) net.Conn {
	if !conf.Net.TLS.Enable {
		return raw
	}
	config := cmp.Or(conf.Net.TLS.Config, &tls.Config{MinVersion: tls.VersionTLS12}).Clone()
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(addr) // the dial has checked it
	}
	return tls.Client(raw, config)
}

// Addr returns the broker's address.
func (c *Conn) Addr() string { return c.addr }

// cut skips TLS's closing message, which could block.
func (c *Conn) cut() { _ = c.raw.Close() }

// Close closes the connection.
func (c *Conn) Close() {
	c.cut()
	c.Release()
}

// Release frees the memory of the last response. Its byte slices are invalid
// after Release, Close or the next request.
func (c *Conn) Release() {
	if c.response != nil {
		buffers.Put(c.response)
		c.response = nil
	}
}

// Do sends a request, whose version the caller has set from [Conn.Version], and
// returns the response. The broker may be silent for at most timeout, before
// and within the response. If the broker throttled the previous request, Do
// waits for that first. It breaks the connection when ctx ends.
func Do[R kmsg.Response](ctx context.Context, c *Conn, request kmsg.Request, timeout time.Duration) (R, error) {
	stop := context.AfterFunc(ctx, c.cut)
	response, err := c.do(ctx, request, timeout)
	if !stop() {
		err = context.Cause(ctx)
	}
	if err != nil {
		var none R
		return none, fmt.Errorf("%s request to broker %s: %w", kmsg.NameForKey(request.Key()), c.addr, err)
	}
	return response.(R), nil
}

func (c *Conn) do(ctx context.Context, request kmsg.Request, timeout time.Duration) (kmsg.Response, error) {
	if request.GetVersion() < 0 {
		return nil, fmt.Errorf("%w: none fits both the broker and Version %v", sarama.ErrUnsupportedVersion,
			c.conf.Version)
	}
	if wait := time.Until(c.mutedUntil); wait > 0 {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	if !c.reauthAt.IsZero() && time.Now().After(c.reauthAt) {
		if err := c.authenticate(ctx); err != nil {
			return nil, err
		}
	}
	body, err := c.roundTrip(request, timeout)
	if err != nil {
		return nil, err
	}
	response := request.ResponseKind()
	if err := response.ReadFrom(body); err != nil {
		return nil, fmt.Errorf("malformed response: %w", err)
	}
	if r, ok := response.(kmsg.ThrottleResponse); ok {
		if millis, after := r.Throttle(); after && millis > 0 {
			c.mutedUntil = time.Now().Add(time.Duration(millis) * time.Millisecond)
		}
	}
	c.meters.decoded(response)
	return response, nil
}

// roundTrip returns the response without its header.
func (c *Conn) roundTrip(request kmsg.Request, timeout time.Duration) ([]byte, error) {
	c.Release()
	c.correlation++
	c.request = c.formatter.AppendRequest(c.request[:0], request, c.correlation)
	received := c.meters.sent(request.Key(), len(c.request))
	now := time.Now()
	// The first write also reads, for the TLS handshake.
	err := errors.Join(c.socket.SetWriteDeadline(now.Add(c.conf.Net.WriteTimeout)),
		c.socket.SetReadDeadline(now.Add(timeout)))
	if err == nil {
		_, err = c.socket.Write(c.request)
	}
	var body []byte
	if err == nil {
		body, err = c.read(timeout)
	}
	received(len(body))
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil, conn.Silence(time.Since(now).Round(time.Millisecond))
	}
	if err == nil && request.IsFlexible() && request.Key() != kmsg.ApiVersions.Int16() { // whose header never has tags
		body = skipTags(body)
	}
	return body, err
}

// skipTags returns what follows a list of tagged fields, or nil if the list is
// malformed.
func skipTags(b []byte) []byte {
	next := func() uint64 {
		v, n := binary.Uvarint(b)
		if n <= 0 {
			b = nil
			return 0
		}
		b = b[n:]
		return v
	}
	for count := next(); count > 0 && b != nil; count-- {
		next() // the tag
		size := next()
		b = b[min(size, uint64(len(b))):]
	}
	return b
}

func (c *Conn) read(timeout time.Duration) ([]byte, error) {
	var head [8]byte
	if err := c.fill(head[:], timeout); err != nil {
		return nil, err
	}
	size, correlation := int32(binary.BigEndian.Uint32(head[:])), int32(binary.BigEndian.Uint32(head[4:]))
	switch {
	case correlation != c.correlation || size < 4:
		return nil, fmt.Errorf("malformed response: size %d, correlation id %d instead of %d", size, correlation,
			c.correlation)
	case size > sarama.MaxResponseSize:
		return nil, fmt.Errorf("%w: %d bytes", ErrTooLarge, size)
	}
	c.response = buffers.Get().(*[]byte)
	if cap(*c.response) < int(size) {
		*c.response = make([]byte, size+size/8) // the next one may be a little larger
	}
	body := (*c.response)[:size-4]
	return body, c.fill(body, timeout)
}

// fill renews the deadline with each read, so a slow link is not a silent one.
func (c *Conn) fill(b []byte, timeout time.Duration) error {
	for len(b) > 0 {
		// Only a closed connection refuses the deadline, and Read reports that.
		_ = c.socket.SetReadDeadline(time.Now().Add(timeout))
		n, err := io.ReadAtLeast(c.socket, b, 1)
		if err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}
