package conn_test

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/assignkit/assignkit/internal/kafka/conn"
)

func TestShutGateStartsNoDial(t *testing.T) {
	gate := conn.NewGate(conn.Redialer(func(context.Context, string, string) (net.Conn, error) {
		t.Error("the dialer was called, want no dial")
		return nil, net.ErrClosed
	}))
	gate.Shut(io.EOF)
	if _, err := gate.Dial("tcp", "broker.invalid:9092"); !errors.Is(err, io.EOF) {
		t.Errorf("Dial returned %v, want %v", err, io.EOF)
	}
}
