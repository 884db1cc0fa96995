package process

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	hcrunner "github.com/hashicorp/go-plugin/runner"

	"github.com/assignkit/assignkit/internal/lazy"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/plugin/internal/logs"
)

// reapTime limits the wait for a process that is certain to exit. It is long,
// because a busy machine can take seconds to report the exit.
const reapTime = 10 * time.Second

// ExitTime is how long a process may take to begin exiting after it closes its
// connection or output. Tests change it.
var ExitTime = 250 * time.Millisecond

// runner runs one plugin process for go-plugin. Unlike the default runner, it
// hides the application's environment and standard input, limits memory, and
// tolerates output before the handshake. It also kills the plugin's children,
// and does not wait for pipes that they hold open.
type runner struct {
	cmd    *exec.Cmd
	id     string // marks the process and its children, in their environment
	memory int64  // 0 for no limit
	out    *logs.Output

	killGroup func(pid int) // a [Simulated] replaces it

	lines   *io.PipeReader // passes only the handshake line to go-plugin
	linesIn *io.PipeWriter
	exited  chan struct{} // closed when the process has ended and all that it wrote has been read
	waitErr error         // result of Wait, valid once exited is closed

	stderr   *io.PipeReader // always empty; see Stderr
	stderrIn *io.PipeWriter

	mu      sync.Mutex
	pid     int       // 0 before the start
	stdin   io.Closer // closing it asks the plugin to exit
	killed  bool      // the application has killed the process
	gone    bool      // exited, so its PID may be reused
	printed *int      // the protocol version; nil until the plugin prints its handshake
}

var _ hcrunner.Runner = (*runner)(nil)

// newRunner prepares a command. Its environment is set before it is started.
func newRunner(path, id string, memory int64, out *logs.Output) *runner {
	cmd := exec.Command(path)
	cmd.Dir = filepath.Dir(path)

	r := &runner{cmd: cmd, id: id, memory: memory, out: out, killGroup: killGroup, exited: make(chan struct{})}
	r.lines, r.linesIn = io.Pipe()
	r.stderr, r.stderrIn = io.Pipe()
	return r
}

// Start starts the process from a locked thread, because Linux kills the
// process when that thread exits. The thread is unlocked afterwards rather than
// ended, as other children of the application may depend on it too.
func (r *runner) Start(context.Context) error {
	started := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		r.run(started)
	}()
	return <-started
}

// run starts the process and waits for it to exit.
func (r *runner) run(started chan<- error) {
	pipes, err := newPipes()
	if err != nil {
		started <- err
		return
	}

	r.cmd.Stdin = pipes.stdin
	r.cmd.Stdout = pipes.stdoutIn
	r.cmd.Stderr = pipes.stderrIn
	confine(r.cmd)
	err = startFresh(r.cmd)
	pipes.closeChildEnds() // our copies would keep the readers from seeing EOF
	if err != nil {
		pipes.closeHostEnds()
		started <- err
		return
	}

	pid := r.cmd.Process.Pid
	r.began(pid, pipes.stdinIn)
	if err := limitMemory(pid, r.memory); err != nil {
		r.out.Log.Warn("limiting the plugin's memory failed", "error", err)
	}
	stopWatchdog, err := startWatchdog(pid, r.id)
	if err != nil {
		r.out.Log.Debug("starting the watchdog failed; the plugin's children may outlive a killed application",
			"error", err)
	}

	var reading sync.WaitGroup
	reading.Go(func() {
		r.out.Read(&pipeReader{file: pipes.stdout}, r.forwardHandshake)
		_ = r.linesIn.Close() // go-plugin may still be waiting for the handshake
	})
	reading.Go(func() { r.out.Read(&pipeReader{file: pipes.stderr}, nil) })
	started <- nil

	r.waitErr = waitFor(r.cmd, r.ended)
	killMarked(r.id)
	stopWatchdog()

	// Read the remaining output before announcing the exit, so that errors can
	// quote it.
	drain(pipes.stdout)
	drain(pipes.stderr)
	reading.Wait()
	pipes.closeHostEnds()
	r.out.End()
	close(r.exited)
}

// began records the started process, and kills it if kill was already called.
func (r *runner) began(pid int, stdin io.Closer) {
	r.mu.Lock()
	defer r.mu.Unlock()

	r.pid = pid
	r.stdin = stdin
	if r.killed {
		r.killGroup(pid)
	}
}

// ended kills the rest of the process group, before the PID can be reused.
func (r *runner) ended() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.killGroup(r.pid)
	r.gone = true
}

// startFresh starts a newly written executable, and retries if it is busy. A
// concurrent fork may briefly hold the file open for writing.
func startFresh(cmd *exec.Cmd) error {
	for pause := time.Millisecond; ; pause *= 2 {
		err := cmd.Start()
		if !errors.Is(err, syscall.ETXTBSY) || pause > time.Second {
			return err
		}
		time.Sleep(pause)

		// An exec.Cmd cannot be reused, even after a failed start.
		fresh := exec.Command(cmd.Path)
		fresh.Env = cmd.Env
		fresh.Dir = cmd.Dir
		fresh.SysProcAttr = cmd.SysProcAttr
		fresh.Stdin = cmd.Stdin
		fresh.Stdout = cmd.Stdout
		fresh.Stderr = cmd.Stderr
		*cmd = *fresh
	}
}

// forwardHandshake looks for the handshake at the end of an output line, and
// forwards it to go-plugin. It reports whether it found the handshake.
func (r *runner) forwardHandshake(line string) bool {
	if r.printedVersion() != nil {
		return false
	}
	before, printed, ok := parseHandshake(line)
	if !ok {
		return false
	}

	r.mu.Lock()
	r.printed = &printed
	r.mu.Unlock()

	// go-plugin expects the handshake alone on its first line, so any text
	// before it goes to the log.
	r.out.Line(time.Now(), before)
	_, _ = io.WriteString(r.linesIn, line[len(before):]+"\n")
	return true
}

// printedVersion returns the protocol version in the handshake, or nil if the
// plugin has not printed one.
func (r *runner) printedVersion() *int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.printed
}

// stop asks the plugin to exit, and kills it after the grace period.
func (r *runner) stop(grace time.Duration) {
	r.mu.Lock()
	if r.stdin != nil {
		_ = r.stdin.Close()
	}
	r.mu.Unlock()

	select {
	case <-r.exited:
	case <-time.After(grace):
		r.kill()
	}
}

// kill kills the process group. Other descendants are killed after the exit.
func (r *runner) kill() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.gone {
		return // the PID may belong to another process by now
	}

	// If the process has not started yet, began sees the flag and kills it.
	r.killed = true
	if r.pid != 0 {
		r.killGroup(r.pid)
	}
}

// finish kills the process, and waits for its remaining output. It waits
// briefly even if ctx has ended.
func (r *runner) finish(ctx context.Context) {
	r.kill()
	if r.ID() == "" {
		return
	}

	r.awaitExit(context.WithoutCancel(ctx), drainTime)
	r.awaitExit(ctx, reapTime)
}

// awaitExitStatus waits for the exit status, but only briefly if the process
// keeps running. A crashing process may still be printing stacks after its
// connection breaks.
func (r *runner) awaitExitStatus(ctx context.Context) string {
	r.awaitExit(ctx, ExitTime)
	if r.certainToExit() {
		r.awaitExit(ctx, reapTime)
	}
	return r.exitStatus()
}

func (r *runner) certainToExit() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.gone || r.killed || isExiting(r.pid)
}

// awaitExit waits until the process exits, ctx ends or the limit passes.
func (r *runner) awaitExit(ctx context.Context, limit time.Duration) {
	select {
	case <-r.exited:
	case <-ctx.Done():
	case <-time.After(limit):
	}
}

// exitStatus describes the process's exit. It returns "" if the process is
// still running or the application killed it.
func (r *runner) exitStatus() string {
	if !wait.Closed(r.exited) {
		return ""
	}

	r.mu.Lock()
	killed := r.killed
	r.mu.Unlock()
	switch {
	case r.waitErr == nil:
		return "it exited with status 0"
	case killed && !r.cmd.ProcessState.Exited():
		return ""
	}
	return "it exited: " + r.waitErr.Error() + r.memoryHint(r.out.Last())
}

// outOfMemory matches how Go, C and Python report a failed allocation.
var outOfMemory = lazy.Regexp(`(?i)out of memory|cannot allocate memory|\bMemoryError\b`)

// memoryHint names the application's limit if the plugin's text says that it
// got no memory. Otherwise it returns "".
func (r *runner) memoryHint(text string) string {
	if r.memory <= 0 || runtime.GOOS != "linux" || !outOfMemory().MatchString(text) {
		return ""
	}
	return fmt.Sprintf("; the application limits the plugin's memory to %d MiB (plugin.Config.Memory)", r.memory>>20)
}

// The remaining methods implement go-plugin's Runner.

func (r *runner) Wait(context.Context) error {
	<-r.exited
	return r.waitErr
}

func (r *runner) Kill(context.Context) error {
	r.kill()
	return nil
}

// Stdout returns a reader with only the handshake line. It also ends the reader
// of [runner.Stderr], which explains why.
func (r *runner) Stdout() io.ReadCloser {
	_ = r.stderrIn.Close()
	return r.lines
}

// Stderr returns an empty reader, because the runner logs standard error
// itself. The reader ends only once Stdout has been called. go-plugin counts
// both readers in a WaitGroup, and starts waiting before it adds the second. If
// the count reached zero in between, the WaitGroup could panic.
func (r *runner) Stderr() io.ReadCloser           { return r.stderr }
func (r *runner) Name() string                    { return r.cmd.Path }
func (r *runner) Diagnose(context.Context) string { return "" }

// ID returns the PID, or "" before the start.
func (r *runner) ID() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pid == 0 {
		return ""
	}
	return strconv.Itoa(r.pid)
}

// PluginToHost accepts only a Unix socket in the plugin's own socket folder.
func (r *runner) PluginToHost(network, address string) (string, string, error) {
	dir := r.socketDir()
	if network != "unix" || filepath.Dir(filepath.Clean(address)) != dir {
		return "", "", fmt.Errorf("it listens on %s %s, but must use a Unix socket in $PLUGIN_UNIX_SOCKET_DIR",
			network, address)
	}
	return network, address, nil
}

func (r *runner) HostToPlugin(network, address string) (string, string, error) {
	return network, address, nil
}

// socketDir returns the folder that go-plugin created for the socket, or "".
func (r *runner) socketDir() string {
	for _, e := range slices.Backward(r.cmd.Env) { // if a variable is set twice, the last value wins
		if dir, ok := strings.CutPrefix(e, "PLUGIN_UNIX_SOCKET_DIR="); ok {
			return filepath.Clean(dir)
		}
	}
	return ""
}

// pipes are a process's standard input, output and error, each with both ends.
// The fields that end in "In" are the write ends.
type pipes struct{ stdin, stdinIn, stdout, stdoutIn, stderr, stderrIn *os.File }

func newPipes() (p pipes, err error) {
	for _, ends := range [][2]**os.File{{&p.stdin, &p.stdinIn}, {&p.stdout, &p.stdoutIn}, {&p.stderr, &p.stderrIn}} {
		*ends[0], *ends[1], err = os.Pipe()
		if err != nil {
			p.closeChildEnds()
			p.closeHostEnds()
			return p, err
		}
	}
	return p, nil
}

// closeChildEnds closes the child's ends of the pipes.
func (p *pipes) closeChildEnds() { closeAll(p.stdin, p.stdoutIn, p.stderrIn) }

// closeHostEnds closes the application's ends.
func (p *pipes) closeHostEnds() { closeAll(p.stdinIn, p.stdout, p.stderr) }

func closeAll(files ...*os.File) {
	for _, f := range files {
		_ = f.Close() // a nil file only returns an error
	}
}
