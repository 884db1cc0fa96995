package process

import (
	"context"
	"testing"

	goplugin "github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
)

// The host blocks go-plugin's connection broker stream, and closes the
// connections that go-plugin leaks.
func TestBrokerStreamIsBlockedAndConnectionClosed(t *testing.T) {
	conn, err := grpc.NewClient("unix:///none", grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	p := &Process{runner: newRunner("x", "id", 0, nil), host: goplugin.NewClient(&goplugin.ClientConfig{})}
	var methods []string
	next := func(
		_ context.Context, _ *grpc.StreamDesc, _ *grpc.ClientConn, method string, _ ...grpc.CallOption,
	) (grpc.ClientStream, error) {
		methods = append(methods, method)
		return nil, nil
	}

	for _, method := range []string{brokerMethod, "/plugin.GRPCStdio/StreamStdio"} {
		_, err := p.stream(context.Background(), nil, conn, method, next)
		if (status.Code(err) == codes.Unimplemented) != (method == brokerMethod) {
			t.Errorf("stream(%s) = %v, want Unimplemented for the broker's method and no other", method, err)
		}
	}
	if len(methods) != 1 || methods[0] == brokerMethod {
		t.Errorf("streams passed on = %q, want only StreamStdio", methods)
	}

	p.CleanUp()
	if is := conn.GetState(); is != connectivity.Shutdown {
		t.Errorf("the connection after CleanUp is %s, want %s", is, connectivity.Shutdown)
	}
}
