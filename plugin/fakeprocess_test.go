//go:build unix

package plugin

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	goplugin "github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A fakeMain is the main function of a fake process. It returns the assignor to
// serve, or nil once the process has exited.
type fakeMain func(*fakeProcess) strategy.Assignor

func serving(a strategy.Assignor) fakeMain {
	return func(*fakeProcess) strategy.Assignor { return a }
}

// A fakeSystem runs a plugin's processes as goroutines, on virtual time. It
// replaces only the operating system and gRPC, so the host's timers all run.
type fakeSystem struct {
	main fakeMain

	mu        sync.Mutex
	processes []*fakeProcess
}

// useFakes makes a plugin start fake processes. When the test ends, it closes
// the plugin and checks that all of them have exited.
func useFakes(t *testing.T, a *Assignor, main fakeMain) *fakeSystem {
	s := &fakeSystem{main: main}
	a.supervisor.startProcess = s.start
	t.Cleanup(func() {
		_ = a.Close()
		if n := s.running(); n > 0 {
			t.Errorf("%d processes run after Close, want 0", n)
		}
		time.Sleep(2 * time.Hour) // an exit does not wake a sleeping assignor
	})
	return s
}

func (s *fakeSystem) start(l *launch, ctx context.Context) (*process, error) {
	f := &fakeProcess{runner: newRunner(l.path, "fake", 0, l.out), started: time.Now()}
	f.runner.killGroup = func(int) { f.exit("signal: killed") }
	f.runner.began(math.MaxInt32, f) // no real process has this PID

	s.mu.Lock()
	s.processes = append(s.processes, f)
	s.mu.Unlock()

	p := &process{
		client: newClient(f), out: l.out, runner: f.runner,
		host: goplugin.NewClient(&goplugin.ClientConfig{}),
	}
	return l.awaitReady(ctx, p, func(ctx context.Context) (err error) {
		a := s.main(f)
		if a == nil {
			return errors.New("no handshake")
		}
		f.service = newService(a, func() {})
		p.described, err = p.client.Describe(ctx, &pluginproto.DescribeRequest{})
		return err
	})
}

// all waits until the host is idle, and returns every process in start order.
func (s *fakeSystem) all() []*fakeProcess {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.processes
}

func (s *fakeSystem) running() (n int) {
	for _, p := range s.all() {
		if !p.exited() {
			n++
		}
	}
	return n
}

// A fakeProcess is also its own standard input and gRPC connection.
type fakeProcess struct {
	grpc.ClientConnInterface // nil, as the host opens no streams

	runner       *runner
	service      *service
	started      time.Time
	ignoresStdin atomic.Bool
	exiting      sync.Once
}

func (p *fakeProcess) print(line string) { p.runner.out.line(time.Now(), line) }

// hang blocks until the process exits.
func (p *fakeProcess) hang() { <-p.runner.exited }

func (p *fakeProcess) exit(how string) {
	p.exiting.Do(func() {
		p.runner.waitErr, p.runner.cmd.ProcessState = errors.New(how), &os.ProcessState{}
		close(p.runner.exited)
	})
}

func (p *fakeProcess) exited() bool {
	select {
	case <-p.runner.exited:
		return true
	default:
		return false
	}
}

// Close closes standard input, which makes [Serve] exit.
func (p *fakeProcess) Close() error {
	if !p.ignoresStdin.Load() {
		p.exit("exit status 0")
	}
	return nil
}

// Invoke calls the service. Like gRPC, it fails if ctx or the process ends.
func (p *fakeProcess) Invoke(ctx context.Context, _ string, request, response any, _ ...grpc.CallOption) error {
	var result proto.Message
	done := make(chan error, 1)
	go func() {
		var err error
		result, err = p.handle(ctx, request)
		done <- err
	}()

	select {
	case <-ctx.Done():
		return status.FromContextError(ctx.Err()).Err()
	case <-p.runner.exited:
	case err := <-done:
		if !p.exited() {
			proto.Merge(response.(proto.Message), result)
			return err
		}
	}
	return status.Error(codes.Unavailable, "error reading from server: EOF")
}

func (p *fakeProcess) handle(ctx context.Context, request any) (proto.Message, error) {
	switch r := request.(type) {
	case *pluginproto.DescribeRequest:
		return p.service.Describe(ctx, r)
	case *pluginproto.AssignRequest:
		return p.service.Assign(ctx, r)
	case *pluginproto.OnAssignmentRequest:
		return p.service.OnAssignment(ctx, r)
	case *pluginproto.ConstraintsRequest:
		return policyService{assignor: p.service.assignor}.Constraints(ctx, r)
	case *pluginproto.BalanceRequest:
		return policyService{assignor: p.service.assignor}.Balance(ctx, r)
	case *pluginproto.UserDataRequest:
		return p.service.UserData(ctx, r)
	}
	panic(fmt.Sprintf("unknown request %T", request))
}

func exitsAtStart(p *fakeProcess) strategy.Assignor {
	p.print("out of luck")
	p.exit("exit status 3")
	return nil
}

func hangsAtStart(p *fakeProcess) strategy.Assignor {
	p.print("the cause")
	p.hang()
	return nil
}

func hangsInCall(p *fakeProcess) strategy.Assignor {
	return hooked{before: func(context.Context) {
		p.print("the cause")
		p.hang()
	}}
}

// followsScript behaves as the [script] that the process was started from.
func followsScript(p *fakeProcess) strategy.Assignor {
	a := fakeScripted{process: p}
	options := lines(p.runner.cmd.Path)[1]
	_, err := fmt.Sscanf(options, "PLAY_VERSION=%q PLAY_NAME=%q PLAY_FAULT=%q", &a.version, &a.name, &a.fault)
	if err != nil {
		panic(err)
	}

	switch a.fault {
	case "crash at start":
		return exitsAtStart(p)
	case "hang at start":
		return hangsAtStart(p)
	}
	return a
}

type fakeScripted struct {
	script
	process *fakeProcess
}

func (a fakeScripted) Name() string    { return a.name }
func (a fakeScripted) Version() string { return a.version }

func (a fakeScripted) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	switch a.fault {
	case "crash":
		a.process.exit("exit status 4")
	case "hang":
		a.process.hang()
	case "error":
		return strategy.Assignment{}, errors.New("no such tenant")
	case "nothing":
		return strategy.Assignment{}, nil
	}
	return sticky.Assignor{}.Assign(ctx, g)
}
