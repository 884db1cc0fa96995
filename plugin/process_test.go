//go:build unix

package plugin

import (
	"context"
	"errors"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	goplugin "github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// The host blocks go-plugin's connection broker stream, and closes the
// connections that go-plugin leaks.
func TestBrokerStreamIsBlockedAndConnectionClosed(t *testing.T) {
	conn, err := grpc.NewClient("unix:///none", grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	p := &process{runner: newRunner("x", "id", 0, nil), host: goplugin.NewClient(&goplugin.ClientConfig{})}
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

	p.cleanUp()
	if is := conn.GetState(); is != connectivity.Shutdown {
		t.Errorf("the connection after cleanUp is %s, want %s", is, connectivity.Shutdown)
	}
}

// Which gRPC error a call gets depends on which side times out first.
func TestClassifyFailure(t *testing.T) {
	ended := &process{runner: newRunner("x", "id", 0, nil)}
	close(ended.runner.exited)
	cancelled, cancel := context.WithCancel(context.Background())
	cancel()
	expired, cancel := context.WithTimeout(context.Background(), -1)
	cancel()

	tests := map[string]struct {
		ctx  context.Context
		err  error
		want verdict
		is   error
	}{
		"its own error": {
			ctx:  context.Background(),
			err:  status.Error(codes.Unknown, "x"),
			want: verdictAnswered,
		},
		"a panic": {
			ctx:  context.Background(),
			err:  status.Error(codes.Internal, "panic: x"),
			want: verdictAnswered,
		},
		"its server gave up": {
			ctx:  context.Background(),
			err:  status.Error(codes.DeadlineExceeded, "x"),
			want: verdictUseless,
			is:   ErrUnresponsive,
		},
		"its server cancelled": {
			ctx:  context.Background(),
			err:  status.Error(codes.Canceled, "x"),
			want: verdictUseless,
			is:   ErrUnresponsive,
		},
		"connection closed": {
			ctx:  context.Background(),
			err:  status.Error(codes.Canceled, "grpc: the client connection is closing"),
			want: verdictUseless,
			is:   ErrCrashed,
		},
		"in no time": {
			ctx:  expired,
			err:  status.Error(codes.DeadlineExceeded, "x"),
			want: verdictUseless,
			is:   ErrUnresponsive,
		},
		"crashed too late": {
			ctx:  expired,
			err:  status.Error(codes.Unavailable, "x"),
			want: verdictUseless,
			is:   ErrUnresponsive,
		},
		"cancelled": {
			ctx:  cancelled,
			err:  status.Error(codes.Canceled, "x"),
			want: verdictAbandoned,
			is:   context.Canceled,
		},
		"crashed": {
			ctx:  context.Background(),
			err:  status.Error(codes.Unavailable, "x"),
			want: verdictUseless,
			is:   ErrCrashed,
		},
		"too large": {
			ctx:  context.Background(),
			err:  status.Error(codes.ResourceExhausted, "x"),
			want: verdictUseless,
			is:   ErrTooLarge,
		},
		"not readable": {
			ctx:  context.Background(),
			err:  status.Error(codes.Internal, "grpc: x"),
			want: verdictUseless,
			is:   ErrAnswer,
		},
		"no answer": {ctx: context.Background(), err: ErrAnswer, want: verdictUseless, is: ErrAnswer},
	}

	for name, c := range tests {
		got, cause := classifyFailure(c.ctx, ended, c.err)

		if got != c.want || c.is != nil && !errors.Is(cause, c.is) {
			t.Errorf("%s: classifyFailure = %d, %v, want %d, %v", name, got, cause, c.want, c.is)
		}
	}
}

// A host that is itself a plugin must not pass on its handshake variables, even
// if the lock file lists them.
func TestHandshakeVariablesAreNotInherited(t *testing.T) {
	linuxOnly(t)
	t.Setenv("SECRET_OF_THE_HOST", "x")
	fixture := newFixture(t)
	assignor := fixture.plugin(t, Config{StartTimeout: patience}, "sticky")
	for name, value := range map[string]string{
		"PLUGIN_UNIX_SOCKET_DIR": "/none", "PLUGIN_PROTOCOL_VERSIONS": "7", "PLUGIN_CLIENT_CERT": "x",
		instanceVariable: "x", "OWN": "y",
	} {
		t.Setenv(name, value)
		assignor.supervisor.image.environment = append(assignor.supervisor.image.environment, name)
	}

	if _, err := assignor.Assign(context.Background(), smallGroup()); err != nil {
		t.Errorf("Assign = %v, want nil", err)
	}

	got, err := os.ReadFile("/proc/" + strconv.Itoa(pid(t, assignor)) + "/environ")
	if err != nil || !strings.Contains(string(got), "OWN=y") || strings.Contains(string(got), "SECRET") {
		t.Errorf("the plugin's environment = %q, %v, want OWN=y and no SECRET", got, err)
	}

	_ = assignor.Close()
	fixture.checkNoLeaks(t)
}

// If an upgrade hangs in its self-test, the old process keeps running. The
// upgrade ends on timeout or when the supervisor closes.
func TestHangingUpgradeKeepsTheOldProcess(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		fixture := newFixture(t)
		assignor := fixture.plugin(t, Config{StartTimeout: patience}, "sticky")
		system := useFakes(t, assignor, hangsInCall)
		startPlugin(t, assignor)
		i := assignor.supervisor.image
		hanging := func() *image {
			path, sum := starter(t, "loops")
			return &image{cfg: i.cfg, private: i.private, path: path, copied: path, sum: sum}
		}

		err := assignor.supervisor.replace(context.Background(), hanging(), 300*time.Millisecond)
		if _, ok := errors.AsType[*Error](err); !ok || !errors.Is(err, ErrUnresponsive) {
			t.Errorf("replace = %v, want an *Error with ErrUnresponsive", err)
		}
		if system.all()[0].exited() {
			t.Error("the old process has exited, want it running")
		}
		if starts := assignor.Stats().Starts; starts != 1 {
			t.Errorf("Starts = %d, want 1", starts)
		}
		if n := system.running(); n != 1 {
			t.Errorf("%d processes run, want only the old one", n)
		}

		done := make(chan error, 1)
		go func() { done <- assignor.supervisor.replace(context.Background(), hanging(), time.Hour) }()
		until(t, "the second upgrade starts", func() bool { return system.running() == 2 })
		_ = assignor.Close()
		if err := <-done; err == nil {
			t.Error("replace during Close = nil, want an error")
		}

		if err := assignor.supervisor.replace(context.Background(), hanging(), time.Hour); !errors.Is(err, ErrClosed) {
			t.Errorf("replace after Close = %v, want ErrClosed", err)
		}
	})
}
