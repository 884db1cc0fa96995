// Package subprocess runs a child process that exits when its standard input
// ends. Such a child does not outlive a parent that crashes.
package subprocess

import (
	"bufio"
	"errors"
	"io"
	"os/exec"
	"strings"
	"sync/atomic"
	"time"
)

// ErrKilled means that [Process.Stop] had to kill the process.
var ErrKilled = errors.New("killed, because it did not exit in time")

// A Process is a child process. Set its fields and call [Process.Start]. After
// that, it is safe for concurrent use.
type Process struct {
	// Cmd is the command. Its Stdin must be unset, and so must its Stdout if
	// OnLine is set.
	Cmd *exec.Cmd
	// OnLine, if set, gets each line of the standard output. A killed process
	// may leave the last line incomplete.
	OnLine func(line string)
	// OnUnexpectedExit, if set, is called after the last line if the process
	// exits before Stop or Kill is called. The error is nil for exit status 0.
	OnUnexpectedExit func(error)

	stdin    io.Closer
	stopping atomic.Bool
	exited   chan struct{}
	err      error // valid once exited is closed
}

// Start starts the process. The callbacks run on one new goroutine, and must
// not call Stop or Kill.
func (p *Process) Start() (err error) {
	p.stdin, err = p.Cmd.StdinPipe()
	if err != nil {
		return err
	}
	var stdout io.Reader = strings.NewReader("")
	if p.OnLine != nil {
		stdout, err = p.Cmd.StdoutPipe()
		if err != nil {
			return err
		}
	}
	if err := p.Cmd.Start(); err != nil {
		return err
	}
	p.exited = make(chan struct{})
	go p.watch(stdout)
	return nil
}

func (p *Process) watch(stdout io.Reader) {
	defer close(p.exited)
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		p.OnLine(lines.Text())
	}
	p.err = p.Cmd.Wait()
	if !p.stopping.Load() && p.OnUnexpectedExit != nil {
		p.OnUnexpectedExit(p.err)
	}
}

// Stop closes the standard input, waits for the process, and returns its exit
// error. After the timeout, it kills the process and returns [ErrKilled].
func (p *Process) Stop(timeout time.Duration) error {
	p.stopping.Store(true)
	_ = p.stdin.Close() // fails only if the process has exited
	select {
	case <-p.exited:
		return p.err
	case <-time.After(timeout):
		return errors.Join(ErrKilled, p.Kill())
	}
}

// Kill kills the process and waits for it. It returns an error if the process
// had already exited.
func (p *Process) Kill() error {
	p.stopping.Store(true)
	err := p.Cmd.Process.Kill()
	<-p.exited
	return err
}
