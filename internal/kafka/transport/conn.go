// Package transport sends any Kafka request, encoded by kmsg, on a connection
// that is dialled and authenticated as a sarama.Config says. It exists because
// Sarama's request types lack fetch sessions, topic ids, OffsetForLeaderEpoch
// and the consumer group protocol, and because Sarama decodes all records at
// once.
//
// The package lends each connection to Sarama for SASL authentication, and
// updates Sarama's metric registry under Sarama's names.
package transport

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/wait"
)

// ErrTooLarge is the error of a response above sarama.MaxResponseSize.
var ErrTooLarge = errors.New("response exceeds sarama.MaxResponseSize")

// A Conn carries one request at a time. After an error it must be closed.
type Conn struct {
	// OnRecords receives the record batches of each partition of a fetch
	// response, in order, as soon as they have arrived. The decoded response
	// omits them. Each partition gets its own buffer, so a slow partition does
	// not keep other partitions' records in memory.
	OnRecords func([]byte)
	// NewBuffer returns an empty buffer for OnRecords with room for the given
	// bytes, or nil to have it allocated. NewBuffer itself may be nil.
	NewBuffer func(size int) []byte

	conf      *sarama.Config
	addr      string
	raw       net.Conn
	socket    net.Conn // the raw connection, or a TLS connection over it
	formatter *kmsg.RequestFormatter
	meters    meters
	pin       *Pin                   // nil unless the broker has passed a check of its cluster id
	versions  map[int16]versionRange // the broker's supported versions, by request key

	hasClusterID    bool // the broker has reported a cluster id to the pin
	versionsIgnored bool // the broker did not respond to ApiVersions

	correlation int32
	request     []byte // reused for each request
	buffered    bufio.Reader
	reauthAt    time.Time // zero if the SASL session does not expire
	mutedUntil  time.Time // the broker throttles this connection until this time

	mu       sync.Mutex
	progress time.Time // see [Conn.Progress]
}

// Dial connects, negotiates request versions and authenticates. The timeout
// limits the wait for the broker's first response. See [Pin] for the check of
// the broker's cluster.
func Dial(ctx context.Context, conf *sarama.Config, addr string, timeout time.Duration) (*Conn, error) {
	return DialNotify(ctx, conf, addr, timeout, func() {})
}

// DialNotify is like [Dial], and calls accepted once the host has accepted the
// connection, before the login.
func DialNotify(
	ctx context.Context, conf *sarama.Config, addr string, timeout time.Duration, accepted func(),
) (*Conn, error) {
	raw, err := conn.DialBroker(ctx, conf, addr)
	if err != nil {
		return nil, fmt.Errorf("connecting to broker %s: %w", addr, err)
	}
	accepted()

	opened := &Conn{
		conf: conf, addr: addr, raw: raw, socket: secure(raw, conf, addr), meters: newMeters(conf.MetricRegistry),
		formatter: kmsg.NewRequestFormatter(kmsg.FormatterClientID(conf.ClientID)),
	}

	// Socket reads take no context, so closing the connection interrupts them.
	// Kafka answers ApiVersions before authentication, but reveals its cluster
	// id only afterwards.
	stop := context.AfterFunc(ctx, opened.Close)
	if pin, pinned := conf.Net.Proxy.Dialer.(*Pin); pinned && pin.LenientVersions {
		err = opened.negotiateLeniently(pin, timeout)
	} else {
		err = opened.negotiate(timeout)
	}
	if err == nil && conf.Net.SASL.Enable {
		err = opened.authenticate(ctx)
	}
	if err == nil {
		err = opened.identify(ctx, timeout)
	}

	// If ctx has ended, the connection is being closed, even if every step
	// succeeded.
	if !stop() {
		err = context.Cause(ctx)
	}
	if err != nil {
		opened.Close()
		return nil, fmt.Errorf("connecting to broker %s: %w", addr, conn.ExplainOpen(err, conf))
	}
	return opened, nil
}

// secure wraps the connection in TLS as Sarama does. Sarama's own code cannot
// be reused, because it keeps its TLS connection private.
func secure(raw net.Conn, conf *sarama.Config, addr string) net.Conn {
	if !conf.Net.TLS.Enable {
		return raw
	}

	config := cmp.Or(conf.Net.TLS.Config, &tls.Config{MinVersion: tls.VersionTLS12}).Clone()
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(addr) // cannot fail, as dialling addr succeeded
	}
	return tls.Client(raw, config)
}

// Addr returns the broker's address.
func (c *Conn) Addr() string { return c.addr }

// Progress returns when the latest bytes of an unfinished response arrived. It
// returns zero before a response begins and after it ends. It is safe for
// concurrent use.
func (c *Conn) Progress() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.progress
}

func (c *Conn) setProgress(at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.progress = at
}

// Close closes the connection. It skips TLS's closing message, which could
// block.
func (c *Conn) Close() { _ = c.raw.Close() }

// Do sends a request and returns the response. The caller must set the
// request's version from [Conn.Version]. The timeout applies to each read of
// the response. If the broker throttled the previous request, Do first waits
// until the throttle time has passed. Do closes the connection when ctx ends.
func Do[R kmsg.Response](ctx context.Context, c *Conn, request kmsg.Request, timeout time.Duration) (R, error) {
	stop := context.AfterFunc(ctx, c.Close)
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

// do implements [Do], which closes the connection when ctx ends.
func (c *Conn) do(ctx context.Context, request kmsg.Request, timeout time.Duration) (kmsg.Response, error) {
	if request.GetVersion() < 0 {
		return nil, fmt.Errorf("%w: no version is supported by both the broker and Version %v",
			sarama.ErrUnsupportedVersion,
			c.conf.Version)
	}

	// Wait out the throttle time first, as the SASL session may expire
	// meanwhile.
	if muted := time.Until(c.mutedUntil); muted > 0 && !wait.Sleep(ctx, muted) {
		return nil, context.Cause(ctx)
	}
	if err := c.reauthenticate(ctx); err != nil {
		return nil, err
	}

	body, err := c.roundTrip(request, timeout)
	if err != nil {
		return nil, err
	}
	response := request.ResponseKind()
	if err := response.ReadFrom(body.fields); err != nil {
		return nil, fmt.Errorf("malformed response: %w", err)
	}
	if c.pin != nil {
		err = c.pin.observe(c.addr, response)
		if err != nil {
			return nil, err
		}
	}

	// With newer request versions, a throttling broker responds at once, and
	// expects the client to wait before its next request (KIP-219).
	if r, ok := response.(kmsg.ThrottleResponse); ok {
		if millis, after := r.Throttle(); after && millis > 0 {
			c.mutedUntil = time.Now().Add(time.Duration(millis) * time.Millisecond)
		}
	}
	return response, nil
}

func (c *Conn) roundTrip(request kmsg.Request, timeout time.Duration) (*body, error) {
	c.correlation++
	c.request = c.formatter.AppendRequest(c.request[:0], request, c.correlation)
	received := c.meters.sent(request.Key(), len(c.request))

	now := time.Now()
	// Set both deadlines, because the first write performs the TLS handshake,
	// which also reads.
	err := errors.Join(c.socket.SetWriteDeadline(now.Add(c.conf.Net.WriteTimeout)),
		c.socket.SetReadDeadline(now.Add(timeout)))
	if err == nil {
		_, err = c.socket.Write(c.request)
	}

	b := &body{err: err}
	if err == nil {
		b = c.read(request, timeout)
	}
	received(b.size)

	if errors.Is(b.err, os.ErrDeadlineExceeded) {
		return b, conn.Silence(time.Since(now).Round(time.Millisecond))
	}
	return b, b.err
}
