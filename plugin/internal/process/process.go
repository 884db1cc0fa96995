// Package process runs one process of a plugin. It starts the process with a
// limited environment and memory, connects to it over mutual TLS, and kills it
// together with its children. Package supervisor decides when.
package process

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"time"

	hclog "github.com/hashicorp/go-hclog"
	goplugin "github.com/hashicorp/go-plugin"
	hcrunner "github.com/hashicorp/go-plugin/runner"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin/internal/logs"
	"github.com/assignkit/assignkit/plugin/internal/wire"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
)

// InstanceVariable is the environment variable that identifies a plugin process
// and its children.
const InstanceVariable = "ASSIGNKIT_PLUGIN_INSTANCE"

// ExitGrace is the grace period for a plugin to exit.
const ExitGrace = 500 * time.Millisecond

// A Launch holds the parameters for starting a plugin.
type Launch struct {
	Path    string   // the private copy of the executable
	Dir     string   // the parent of the plugin's socket folder
	Env     []string // environment, excluding handshake variables
	Memory  int64    // in bytes, 0 for no limit
	Timeout time.Duration
	Output  *logs.Output
	Tasks   *sync.WaitGroup // tracks cleanup goroutines
}

// A Process is one running process of a plugin. It is safe for concurrent use.
type Process struct {
	Client    wire.Client
	Output    *logs.Output
	Described *pluginproto.DescribeResponse

	runner *runner
	host   *goplugin.Client
	reap   sync.Once

	mu          sync.Mutex
	connections []*grpc.ClientConn // opened by go-plugin
}

// ID returns the PID.
func (p *Process) ID() string { return p.runner.ID() }

// Exited is closed when the process has ended and its output has been read.
func (p *Process) Exited() <-chan struct{} { return p.runner.exited }

// ExitStatus describes the exit. It returns "" if the process is still running
// or the application killed it.
func (p *Process) ExitStatus() string { return p.runner.exitStatus() }

// Stop asks the plugin to exit, and kills it after [ExitGrace].
func (p *Process) Stop() { p.runner.stop(ExitGrace) }

// Kill kills the process without waiting.
func (p *Process) Kill() { p.runner.kill() }

// Finish kills the process, and waits for its remaining output.
func (p *Process) Finish(ctx context.Context) { p.runner.finish(ctx) }

// Start starts a plugin process and calls Describe. It returns within the start
// timeout, and cleans up if it fails.
func Start(ctx context.Context, l *Launch) (*Process, error) {
	tlsConfig, certificate, err := NewCertificate(time.Now())
	if err != nil {
		return nil, fmt.Errorf("%w: creating a certificate: %w", pluginerr.ErrStart, err)
	}

	id := rand.Text()
	proc := &Process{Output: l.Output, runner: newRunner(l.Path, id, l.Memory, l.Output)}
	proc.host = goplugin.NewClient(&goplugin.ClientConfig{
		HandshakeConfig:  wire.Handshake,
		VersionedPlugins: wire.PluginSets(wire.Plugin{}),
		AllowedProtocols: []goplugin.Protocol{goplugin.ProtocolGRPC},
		TLSConfig:        tlsConfig,
		SkipHostEnv:      true,
		StartTimeout:     2 * l.Timeout, // never reached, because ctx times out first
		Logger:           hclog.NewNullLogger(),
		SyncStdout:       l.Output,
		SyncStderr:       l.Output,
		UnixSocketConfig: &goplugin.UnixSocketConfig{TempDir: l.Dir},
		GRPCDialOptions: []grpc.DialOption{
			grpc.WithDefaultCallOptions(
				grpc.MaxCallRecvMsgSize(wire.MaxMessage), grpc.MaxCallSendMsgSize(wire.MaxMessage)),
			grpc.WithInitialWindowSize(wire.Window), grpc.WithInitialConnWindowSize(wire.Window),
			grpc.WithIdleTimeout(0), // a connection that is closed cannot be opened again
			grpc.WithStreamInterceptor(proc.stream),
		},
		RunnerFunc: func(_ hclog.Logger, cmd *exec.Cmd, _ string) (hcrunner.Runner, error) {
			// If a variable is set twice, the last value wins. A passed
			// variable can thus override the soft limit, but not the handshake.
			env := slices.Concat(softLimit(l.Memory), l.Env, cmd.Env)
			env = append(env, "PLUGIN_CLIENT_CERT="+certificate, InstanceVariable+"="+id)
			proc.runner.cmd.Env = env
			return proc.runner, nil
		},
	})

	return l.awaitReady(ctx, proc, proc.connect)
}

// awaitReady runs connect within the start timeout, and kills the process if
// that fails.
func (l *Launch) awaitReady(ctx context.Context, proc *Process, connect func(context.Context) error) (*Process, error) {
	ctx, cancel := context.WithTimeout(ctx, l.Timeout)
	defer cancel()

	// The handshake ignores ctx, so connect needs a goroutine of its own.
	var connectErr error
	ready := make(chan struct{})
	go func() {
		defer close(ready)
		connectErr = connect(ctx)
	}()

	var err error
	select {
	case <-ready:
		err = connectErr
		if err != nil && ctx.Err() != nil {
			err = ctx.Err()
		}
	case <-ctx.Done():
		err = ctx.Err()
	}

	if err != nil {
		// Find the cause before the kill, which could hide the exit status.
		cause := proc.explainStartFailure(ctx, l, err)
		err = fmt.Errorf("%w: %w", pluginerr.ErrStart, cause)
		proc.runner.finish(ctx)
		l.Tasks.Go(func() {
			<-ready // connect may still be using the go-plugin client
			proc.CleanUp()
		})
		return nil, err
	}
	return proc, nil
}

// brokerMethod is the gRPC method of go-plugin's connection broker.
const brokerMethod = "/plugin.GRPCBroker/StartStream"

// stream intercepts go-plugin's streams. It blocks the unused broker stream,
// through which a plugin could start unlimited goroutines. It also records the
// connection, which go-plugin leaks after a failed start.
func (p *Process) stream(
	ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string,
	next grpc.Streamer, options ...grpc.CallOption,
) (grpc.ClientStream, error) {
	p.mu.Lock()
	if !slices.Contains(p.connections, conn) {
		p.connections = append(p.connections, conn)
	}
	p.mu.Unlock()

	if method == brokerMethod {
		return nil, status.Error(codes.Unimplemented, "there is no broker")
	}
	return next(ctx, desc, conn, method, options...)
}

// connect waits for the handshake, connects and calls Describe. go-plugin sets
// no deadline, so the only way to interrupt connect is to end the process.
func (p *Process) connect(ctx context.Context) error {
	protocol, err := p.host.Client()
	if err != nil {
		return err
	}

	offered, err := protocol.Dispense(wire.PluginName)
	if err != nil {
		return err
	}
	p.Client = offered.(wire.Client)

	p.Described, err = p.Client.Describe(ctx, &pluginproto.DescribeRequest{})
	if err != nil {
		return fmt.Errorf("describe: %w", cleanStatus(err))
	}

	// Removing the socket prevents further connections, and leaves nothing
	// behind if the application is killed.
	return os.RemoveAll(p.runner.socketDir())
}

// explainStartFailure finds the cause of a failed start. go-plugin reports only
// the symptom.
func (p *Process) explainStartFailure(ctx context.Context, params *Launch, err error) error {
	printed := p.runner.printedVersion()
	switch {
	case printed != nil && *printed != pluginfile.ProtocolVersion:
		return fmt.Errorf("it uses plugin protocol version %d, but this application uses version %d: rebuild it "+
			"with a matching assignkit version, or upgrade the application", *printed, pluginfile.ProtocolVersion)
	case p.runner.ID() == "":
		return explainExecError(params.Path, err)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("it was not ready within %s: %w", params.Timeout, err)
	case errors.Is(err, context.Canceled):
		return err
	}

	// The process ran and did not time out, so it has probably exited.
	if exit := p.runner.awaitExitStatus(ctx); exit != "" {
		return errors.New(exit + " before it was ready")
	}
	if printed == nil {
		return errors.New("it was killed, or closed its standard output, before the handshake")
	}
	return err
}

// explainExecError adds the likely cause to an exec error.
func explainExecError(path string, err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); !ok || failed.Op != "fork/exec" {
		return err
	}

	switch {
	case errors.Is(err, syscall.ENOEXEC):
		return fmt.Errorf("%w: the file is %s, but this host is %s",
			err, pluginfile.FileKind(path), pluginfile.Platform())
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("%w: the folder that plugins are copied to may be mounted noexec; "+
			"set another one with Config.Private or TMPDIR", err)
	case errors.Is(err, syscall.ENOENT):
		if loader := pluginfile.Loader(path); loader != "" {
			return fmt.Errorf("%w: it needs the dynamic loader %q, which this host lacks; "+
				"build it with CGO_ENABLED=0, or for this host's C library", err, loader)
		}
		return fmt.Errorf("%w: the interpreter in its first line may be missing", err)
	}
	return err
}

// CleanUp waits for the process to exit and releases its resources.
func (p *Process) CleanUp() {
	p.reap.Do(func() {
		// A process that never started has no exit to wait for.
		if p.runner.ID() != "" {
			<-p.runner.exited
		}
		p.host.Kill() // does not block, as the process has exited

		p.mu.Lock()
		for _, c := range p.connections {
			_ = c.Close()
		}
		p.mu.Unlock()

		_ = p.runner.linesIn.Close()
		if dir := p.runner.socketDir(); dir != "" {
			_ = os.RemoveAll(dir)
		}
	})
}

// softLimit sets GOMEMLIMIT below the hard limit, leaving room for memory that
// the Go runtime does not count. A GOMEMLIMIT passed from the application
// overrides it.
func softLimit(memory int64) []string {
	if memory <= 0 {
		return nil
	}
	return []string{fmt.Sprintf("GOMEMLIMIT=%d", memory/4*3)}
}
