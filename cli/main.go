// Package cli provides assignctl as a function, so that a program can add its
// own assignors to it:
//
//	func init() { strategy.Register("pinned", ...) }
//	func main() { os.Exit(cli.Main(context.Background(), os.Args[1:], cli.OS())) }
//
// Such a program also imports strategies/standard for the built-in assignors.
// The commands are in cli/internal.
package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/assignkit/assignkit/cli/internal/cmd/plugin"
	"github.com/assignkit/assignkit/cli/internal/cmd/root"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/watchdog"
)

// The exit codes of assignctl. The help topic that lists them is in
// cli/internal/cmd/root.
const (
	exitOK          = 0
	exitError       = 1
	exitUsage       = 2
	exitAssertion   = 3
	exitInterrupted = 130
	exitClosedPipe  = 141
)

// grace limits the wait for a command after an interrupt, because blocked reads
// and some assignors ignore the context. A command that needs more time sets
// [iostreams.Streams.Linger].
const grace = 200 * time.Millisecond

// Main runs assignctl and returns its exit code. args holds the arguments after
// the program name. Main also returns when ctx is done, on SIGINT or SIGTERM,
// or when an output stream is a closed pipe. A command that does not stop at
// that point keeps running in the background, so the caller should exit.
func Main(ctx context.Context, args []string, streams Streams) int {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second interrupt ends the program at once

	// SIGPIPE would kill the process before it cleans up. The signal cannot be
	// the interrupt, as a broken connection raises it too. Child processes would
	// inherit signal.Ignore.
	pipes := make(chan os.Signal, 1)
	signal.Notify(pipes, syscall.SIGPIPE)
	defer signal.Stop(pipes)
	return runUntilInterrupt(ctx, args, streams)
}

// runUntilInterrupt is [Main] without its signal handlers, which cannot run on
// virtual time.
func runUntilInterrupt(ctx context.Context, args []string, streams Streams) int {
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	io := streams.internal()
	io.Abort = abort
	io.Out = iostreams.NewWriter(pipeWatcher{ctx: ctx, abort: abort, out: streams.Out})
	io.Err = pipeWatcher{ctx: ctx, abort: abort, out: streams.Err}

	done := make(chan error, 1)
	go func() { done <- execute(ctx, args, io) }()
	err := await(ctx, done, io)

	cause := context.Cause(ctx)
	if stuck, ok := errors.AsType[*watchdog.StuckError](cause); ok {
		err = stuck
	}
	if isClosedPipe(cause) {
		err = errors.Join(err, cause) // a program that fails under "run" keeps its exit code
	}
	return report(err, streams)
}

// await returns the command's error, or that of ctx if the command outlasts it.
func await(ctx context.Context, done <-chan error, io *iostreams.Streams) error {
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(max(grace, time.Duration(io.Linger.Load()))):
		return ctx.Err()
	}
}

// execute runs a command and flushes its output. It converts a panic, for
// example in a custom assignor, to an error.
func execute(ctx context.Context, args []string, io *iostreams.Streams) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v\n%s", r, debug.Stack())
		}
	}()
	err = root.Run(ctx, args, io)
	if flushed := io.Out.Flush(); flushed != nil {
		return flushed // a failure to write the output takes precedence over other errors
	}
	return err
}

// report prints err and returns the exit code. All exit codes are chosen here.
func report(err error, streams Streams) int {
	var usage *cmdutil.UsageError
	var assertion *cmdutil.AssertionError
	var exit *cmdutil.ExitError
	code := exitError
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &exit):
		return exit.Code
	case isClosedPipe(err):
		return exitClosedPipe // the reader, such as head, has exited
	case errors.Is(err, context.Canceled):
		code, err = exitInterrupted, errors.New("interrupted")
	case errors.As(err, &usage):
		code = exitUsage
	case errors.As(err, &assertion):
		code = exitAssertion
	case strings.HasPrefix(err.Error(), context.DeadlineExceeded.Error()):
		err = fmt.Errorf("the command timed out: %w", err) // the caller of Main set a deadline
	}
	fmt.Fprintf(streams.Err, "%s: %s\n", streams.name(), output.CleanText(plugin.Message(err)))
	return code
}
