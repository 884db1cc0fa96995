// Package conn opens connections to brokers for one purpose each. Sarama knows no contexts, and holds a broker's lock while a request is
// under way; so the only way to end a request before its timeout is to break the connection, and that needs one of its own.
package conn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
)

// ErrCut is the error of what was cut.
var ErrCut = errors.New("the connection was cut")

// A Conn is a connection to a broker. Requests go through [Do], as nothing else ends with it. An error may be about the connection: then it is
// of no further use, and is closed.
type Conn struct {
	broker *sarama.Broker
	socket *socket
}

// Open connects and logs in, as conf says, and waits until it has or ctx ends.
// The broker has firstByte to send something after the dial, and readTimeout
// for each response.
func Open(ctx context.Context, conf *sarama.Config, addr string, firstByte, readTimeout time.Duration) (*Conn, error) {
	c, err := open(ctx, conf, addr, firstByte, readTimeout)
	if err != nil {
		return nil, fmt.Errorf("connecting to broker %s: %w", addr, cmp.Or(context.Cause(ctx), err))
	}
	return c, nil
}

func open(ctx context.Context, conf *sarama.Config, addr string, firstByte, readTimeout time.Duration) (*Conn, error) {
	raw, err := DialBroker(ctx, conf, addr)
	if err != nil {
		return nil, err
	}
	s := &socket{Conn: raw, heard: make(chan struct{}), gone: make(chan struct{})}
	defer context.AfterFunc(ctx, s.cut)()
	own := *conf
	own.Net.ReadTimeout = readTimeout
	own.Net.Proxy.Enable, own.Net.Proxy.Dialer = true, s
	c := &Conn{broker: sarama.NewBroker(addr), socket: s}
	if err := c.broker.Open(&own); err != nil {
		s.cut()
		return nil, err
	}
	if conf.ApiVersionsRequest { // else the broker may have nothing to send
		err = s.await(firstByte)
	}
	if err == nil {
		var ok bool
		if ok, err = Do(c, (*sarama.Broker).Connected); err == nil && !ok {
			err = sarama.ErrNotConnected
		}
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// Addr returns the broker's address.
func (c *Conn) Addr() string { return c.broker.Addr() }

// Cut breaks the connection: a request that is under way fails. It does not wait, and may be called at any time, by anybody. Close is still
// to be called.
func (c *Conn) Cut() { c.socket.cut() }

// Close cuts the connection and frees what belongs to it, when the request that is under way has failed.
func (c *Conn) Close() {
	c.Cut()
	_, _ = Do(c, func(b *sarama.Broker) (none struct{}, err error) { return none, b.Close() }) // that it is not connected any more is no news
}

// Do returns what send does with the broker, or [ErrCut] if the connection is cut and send does not notice.
func Do[T any](c *Conn, send func(*sarama.Broker) (T, error)) (T, error) {
	return Within(c.socket.gone, func() (T, error) { return send(c.broker) })
}

// defaultGrace is how long a request may take to notice that its connection is
// cut.
const defaultGrace = time.Second

// grace replaces defaultGrace if it is not zero.
var grace atomic.Int64

// SetGrace is for tests. It sets how long [Within] waits for a request to
// notice that its connection is cut. Zero restores the default.
func SetGrace(d time.Duration) { grace.Store(int64(d)) }

// Within returns what send does, or [ErrCut] if gone is closed and send does not notice. A request that does not is one that Sarama has not
// sent yet, and holds back as long as the broker has asked for with its last answer, which may be for weeks: nothing ends that. It is left
// behind, so send writes to nothing that is used again.
func Within[T any](gone <-chan struct{}, send func() (T, error)) (answer T, err error) {
	type result struct {
		answer T
		err    error
	}
	done := make(chan result, 1)
	go func() {
		answer, err := send()
		done <- result{answer, err}
	}()
	select {
	case r := <-done:
		return r.answer, r.err
	case <-gone:
	}
	select {
	case r := <-done:
		return r.answer, r.err
	case <-time.After(cmp.Or(time.Duration(grace.Load()), defaultGrace)):
		return answer, ErrCut
	}
}

// A socket is a dialled connection that Sarama is given in place of dialling.
type socket struct {
	net.Conn
	heard, gone         chan struct{} // closed by the first read or error, and by cut
	heardOnce, goneOnce sync.Once
}

// Dial implements golang.org/x/net/proxy.Dialer.
func (s *socket) Dial(_, _ string) (net.Conn, error) { return s, nil }

func (s *socket) Read(b []byte) (int, error) {
	defer s.hear()
	return s.Conn.Read(b)
}

// Close is how Sarama gives up after a failed write.
func (s *socket) Close() error {
	s.hear()
	return s.Conn.Close()
}

func (s *socket) hear() { s.heardOnce.Do(func() { close(s.heard) }) }

// await waits for the broker's first bytes, or for the connection to fail.
func (s *socket) await(timeout time.Duration) error {
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-s.heard:
		return nil
	case <-timer.C:
		return Silence(timeout)
	}
}

func (s *socket) cut() {
	s.goneOnce.Do(func() {
		close(s.gone)
		_ = s.Close()
	})
}
