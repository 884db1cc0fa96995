package conn_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/conn"
)

type countedConn struct {
	net.Conn
	open *atomic.Int32
}

func (c countedConn) Close() error {
	c.open.Add(-1)
	return nil
}

func TestRedialer(t *testing.T) {
	type outcome struct {
		after time.Duration
		err   error
	}
	hangs := outcome{after: time.Hour}
	refused := outcome{err: syscall.ECONNREFUSED}
	slow := outcome{after: 10 * time.Second}
	for name, c := range map[string]struct {
		first, later, want outcome
		dials              int32
	}{
		"healthy":         {dials: 1},
		"refused":         {first: refused, want: refused, dials: 1},
		"a new address":   {first: hangs, want: outcome{after: time.Second}, dials: 2},
		"a slow network":  {slow, slow, slow, 4},
		"a later refusal": {hangs, refused, outcome{30 * time.Second, context.DeadlineExceeded}, 9},
		"both connect": {
			outcome{after: 2 * time.Second}, outcome{after: time.Second}, outcome{after: 2 * time.Second}, 2,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			var dials, open atomic.Int32
			dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
				o := c.later
				if dials.Add(1) == 1 {
					o = c.first
				}
				began := time.Now()
				select {
				case <-time.After(o.after):
				case <-ctx.Done():
				}
				if time.Since(began) < o.after {
					return nil, ctx.Err()
				}
				if o.err != nil {
					return nil, o.err
				}
				open.Add(1)
				return countedConn{open: &open}, nil
			}
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			began := time.Now()
			got, err := conn.Redialer(dial).DialContext(ctx, "tcp", "broker.invalid:9092")
			if took := time.Since(began); took != c.want.after || !errors.Is(err, c.want.err) {
				t.Errorf("%s: got %v after %v, want %v after %v", name, err, took, c.want.err, c.want.after)
			}
			if err == nil {
				got.Close()
			}
			if dials.Load() != c.dials || open.Load() != 0 {
				t.Errorf("%s: %d dials and %d leaks, want %d and 0", name, dials.Load(), open.Load(), c.dials)
			}
		})
	}
}

func TestOnlyTheDefaultDialerRedials(t *testing.T) {
	conf := sarama.NewConfig()
	if _, ok := conn.DialerOf(conf).(conn.Redialer); !ok {
		t.Errorf("the default dialer is a %T, want a Redialer", conn.DialerOf(conf))
	}
	own := new(net.Dialer)
	conf.Net.Proxy.Enable, conf.Net.Proxy.Dialer = true, own
	if got := conn.DialerWithUserTimeout(conf, time.Second); got != own || own.Control != nil {
		t.Errorf("got %#v, want the application's dialer unchanged", got)
	}
}
