package plugintest

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/plugin/internal/process"
	"github.com/assignkit/assignkit/plugin/internal/server"
	"github.com/assignkit/assignkit/strategy"
)

// A FakeMain is the main function of a fake process. It returns the assignor to
// serve, or nil once the process has exited.
type FakeMain func(*FakeProcess) strategy.Assignor

// Serving serves an assignor.
func Serving(a strategy.Assignor) FakeMain {
	return func(*FakeProcess) strategy.Assignor { return a }
}

// ExitsAtStart exits before the handshake.
func ExitsAtStart(p *FakeProcess) strategy.Assignor {
	p.Print("out of luck")
	p.Exit("exit status 3")
	return nil
}

// HangsAtStart never prints the handshake.
func HangsAtStart(p *FakeProcess) strategy.Assignor {
	p.Print("the cause")
	p.Hang()
	return nil
}

// A FakeSystem runs a plugin's processes as goroutines, on virtual time. It
// replaces only the operating system and gRPC, so the host's timers all run.
type FakeSystem struct {
	main FakeMain

	mu        sync.Mutex
	processes []*FakeProcess
}

// NewFakeSystem returns a system whose processes run main. When the test ends,
// it closes host and checks that all of them have exited.
func NewFakeSystem(t *testing.T, host io.Closer, main FakeMain) *FakeSystem {
	s := &FakeSystem{main: main}
	t.Cleanup(func() {
		_ = host.Close()
		if n := s.Running(); n > 0 {
			t.Errorf("%d processes run after Close, want 0", n)
		}
		time.Sleep(2 * time.Hour) // an exit does not wake a sleeping assignor
	})
	return s
}

// Start takes the place of [process.Start].
func (s *FakeSystem) Start(ctx context.Context, launch *process.Launch) (*process.Process, error) {
	p := &FakeProcess{Path: launch.Path, Started: time.Now(), methods: map[string]method{}}
	p.process = launch.Simulate(p, p)

	s.mu.Lock()
	s.processes = append(s.processes, p)
	s.mu.Unlock()

	return p.process.Start(ctx, func() error {
		assignor := s.main(p)
		if assignor == nil {
			return errors.New("no handshake")
		}
		server.Register(p, assignor, func() {})
		return nil
	})
}

// All waits until the host is idle, and returns every process in start order.
func (s *FakeSystem) All() []*FakeProcess {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.processes
}

// Running counts the processes that have not exited.
func (s *FakeSystem) Running() (n int) {
	for _, p := range s.All() {
		if !p.Exited() {
			n++
		}
	}
	return n
}

// A FakeProcess is also its own standard input, gRPC server and connection.
type FakeProcess struct {
	grpc.ClientConnInterface // nil, as the host opens no streams

	Path         string // of the executable
	Started      time.Time
	IgnoresStdin atomic.Bool

	process *process.Simulated
	methods map[string]method // by full name
}

type method func(ctx context.Context, request proto.Message) (any, error)

// Print writes a line of output.
func (p *FakeProcess) Print(line string) { p.process.Output.Line(time.Now(), line) }

// Hang blocks until the process exits.
func (p *FakeProcess) Hang() { <-p.process.Exited() }

// Exit ends the process. how is like "exit status 3".
func (p *FakeProcess) Exit(how string) { p.process.Exit(how) }

// Exited reports whether the process has ended.
func (p *FakeProcess) Exited() bool { return wait.Closed(p.process.Exited()) }

// Close closes standard input, which makes [server.Serve] exit.
func (p *FakeProcess) Close() error {
	if !p.IgnoresStdin.Load() {
		p.Exit("exit status 0")
	}
	return nil
}

// RegisterService implements [grpc.ServiceRegistrar].
func (p *FakeProcess) RegisterService(desc *grpc.ServiceDesc, service any) {
	for _, m := range desc.Methods {
		p.methods["/"+desc.ServiceName+"/"+m.MethodName] = func(ctx context.Context, r proto.Message) (any, error) {
			decode := func(into any) error {
				proto.Merge(into.(proto.Message), r)
				return nil
			}
			return m.Handler(service, ctx, decode, nil)
		}
	}
}

// Invoke calls a service. Like gRPC, it fails if ctx or the process ends.
func (p *FakeProcess) Invoke(ctx context.Context, name string, request, response any, _ ...grpc.CallOption) error {
	var result any
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = p.methods[name](ctx, request.(proto.Message))
		done <- err
	}()

	select {
	case <-ctx.Done():
		return status.FromContextError(ctx.Err()).Err()
	case <-p.process.Exited():
	case err := <-done:
		if !p.Exited() {
			proto.Merge(response.(proto.Message), result.(proto.Message))
			return err
		}
	}
	return status.Error(codes.Unavailable, "error reading from server: EOF")
}
