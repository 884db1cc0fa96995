package conn

import (
	"context"
	"fmt"
	"net"

	"github.com/IBM/sarama"
)

// A Dialer matches golang.org/x/net/proxy.Dialer. If it also has DialContext,
// its dials can be cancelled.
type Dialer interface {
	Dial(network, addr string) (net.Conn, error)
}

// DialerOf returns the dialer that conf selects.
func DialerOf(conf *sarama.Config) Dialer {
	if conf.Net.Proxy.Enable {
		return conf.Net.Proxy.Dialer
	}
	return &net.Dialer{Timeout: conf.Net.DialTimeout, KeepAlive: conf.Net.KeepAlive, LocalAddr: conf.Net.LocalAddr}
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
