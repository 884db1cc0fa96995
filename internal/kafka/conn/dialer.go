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

const (
	// redialAfter is how long a dial runs alone.
	redialAfter = time.Second
	// redialTimeout limits each further dial. That is enough for two of a
	// name's addresses, as Go gives each at least 2 s.
	redialTimeout = 4 * time.Second
)

// A Redialer makes short dials beside one that hangs, and keeps the first
// connection. A single dial never looks its name up again, spends half of its
// time on a dead address out of two, and pauses up to 16 s between packets.
//
// The first dial goes on, so that slow networks and name servers still work.
// Its error is the result if none connects. A DNS lookup that hangs holds up
// all dials, because a [net.Resolver] merges concurrent lookups of one name.
type Redialer func(ctx context.Context, network, addr string) (net.Conn, error)

// Dial implements golang.org/x/net/proxy.Dialer.
func (r Redialer) Dial(network, addr string) (net.Conn, error) {
	return r.DialContext(context.Background(), network, addr)
}

// DialContext implements golang.org/x/net/proxy.ContextDialer.
func (r Redialer) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	redialled := make(chan net.Conn, 1)
	timer := time.AfterFunc(redialAfter, func() {
		redialled <- r.redial(ctx, network, addr)
		cancel()
	})
	first, err := r(ctx, network, addr)
	if timer.Stop() {
		return first, err
	}

	cancel()
	other := <-redialled
	if other == nil {
		return first, err
	}
	if err == nil {
		_ = first.Close()
	}
	return other, nil
}

// redial dials until it connects. It returns nil if ctx ends first.
func (r Redialer) redial(ctx context.Context, network, addr string) net.Conn {
	for ctx.Err() == nil {
		attempt, cancel := context.WithTimeout(ctx, redialTimeout)
		c, err := r(attempt, network, addr)
		if err == nil {
			cancel()
			return c
		}
		<-attempt.Done() // a refusal must not start a busy loop
		cancel()
	}
	return nil
}
