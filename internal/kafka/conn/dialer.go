package conn

import (
	"context"
	"fmt"
	"net"
	"syscall"
	"time"

	"github.com/IBM/sarama"
)

// A Dialer matches golang.org/x/net/proxy.Dialer. If it also has DialContext,
// its dials can be cancelled.
type Dialer interface {
	Dial(network, addr string) (net.Conn, error)
}

// DialerOf returns the application's dialer if conf has one, or else a
// [Redialer].
func DialerOf(conf *sarama.Config) Dialer { return DialerWithUserTimeout(conf, 0) }

// DialerWithUserTimeout is like [DialerOf], but Linux ends a dial or a
// connection whose packets are not acknowledged within the timeout. A broker
// that is slow to respond keeps its connection, but not one that stops reading
// for that long with its receive buffer full. Zero sets no timeout, and the
// application's dialer never gets one.
func DialerWithUserTimeout(conf *sarama.Config, timeout time.Duration) Dialer {
	if conf.Net.Proxy.Enable {
		return conf.Net.Proxy.Dialer
	}

	d := &net.Dialer{Timeout: conf.Net.DialTimeout, KeepAlive: conf.Net.KeepAlive, LocalAddr: conf.Net.LocalAddr}
	if timeout > 0 {
		d.Control = func(_, _ string, socket syscall.RawConn) error { return setUserTimeout(socket, timeout) }
	}
	return Redialer(d.DialContext)
}

// DialBroker dials addr with conf's dialer, for at most Net.DialTimeout.
func DialBroker(ctx context.Context, conf *sarama.Config, addr string) (net.Conn, error) {
	timeout := conf.Net.DialTimeout
	ctx, cancel := context.WithTimeoutCause(ctx, timeout,
		fmt.Errorf("dialling took longer than Net.DialTimeout, %v", timeout))
	defer cancel()

	c, err := dial(ctx, DialerOf(conf), "tcp", addr)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return c, err
}

// dial dials with d until ctx ends. A dialer that takes no context is left
// running, and the connection that it returns late is closed.
func dial(ctx context.Context, d Dialer, network, addr string) (net.Conn, error) {
	if d, ok := d.(interface {
		DialContext(ctx context.Context, network, addr string) (net.Conn, error)
	}); ok {
		return d.DialContext(ctx, network, addr)
	}

	type result struct {
		conn net.Conn
		err  error
	}
	done := make(chan result)
	go func() {
		c, err := d.Dial(network, addr)
		select {
		case done <- result{c, err}:
		case <-ctx.Done():
			if err == nil {
				_ = c.Close()
			}
		}
	}()

	select {
	case r := <-done:
		return r.conn, r.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}
