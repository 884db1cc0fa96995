package process

import (
	"context"
	"errors"
	"io"
	"math"
	"os"
	"sync"

	goplugin "github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"

	"github.com/assignkit/assignkit/plugin/internal/wire"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
)

// A Simulated is a process without the operating system and gRPC, for tests on
// virtual time. The application's timers all run.
type Simulated struct {
	*Process
	launch  *Launch
	exiting sync.Once
}

// Simulate returns a process whose calls go to conn. Stop closes stdin.
func (l *Launch) Simulate(conn grpc.ClientConnInterface, stdin io.Closer) *Simulated {
	s := &Simulated{launch: l, Process: &Process{
		Client: wire.NewClient(conn),
		Output: l.Output,
		runner: newRunner(l.Path, "simulated", 0, l.Output),
		host:   goplugin.NewClient(&goplugin.ClientConfig{}),
	}}
	s.runner.killGroup = func(int) { s.Exit("signal: killed") }
	s.runner.began(math.MaxInt32, stdin) // no real process has this PID
	return s
}

// Start is like the function [Start]. It calls handshake where that waits for
// the plugin's first line.
func (s *Simulated) Start(ctx context.Context, handshake func() error) (*Process, error) {
	return s.launch.awaitReady(ctx, s.Process, func(ctx context.Context) error {
		err := handshake()
		if err == nil {
			s.Described, err = s.Client.Describe(ctx, &pluginproto.DescribeRequest{})
		}
		return err
	})
}

// Exit ends the process, unless it has ended. how is like "exit status 3".
func (s *Simulated) Exit(how string) {
	s.exiting.Do(func() {
		s.runner.waitErr = errors.New(how)
		s.runner.cmd.ProcessState = &os.ProcessState{}
		close(s.runner.exited)
	})
}
