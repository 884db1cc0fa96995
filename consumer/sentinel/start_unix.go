//go:build unix

package sentinel

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/assignkit/assignkit/internal/kafka/sentinelproto"
)

const supported = true

// passed lists the only environment variables that a sentinel inherits. They
// configure DNS and TLS.
var passed = []string{"SSL_CERT_FILE", "SSL_CERT_DIR", "GODEBUG", "RES_OPTIONS", "LOCALDOMAIN"}

// environment returns a sentinel's environment, tuned for low CPU and memory
// use.
func environment() []string {
	env := []string{"GOMAXPROCS=1", "GOMEMLIMIT=32MiB", "GOGC=50"}
	for _, name := range passed {
		if value, ok := os.LookupEnv(name); ok {
			env = append(env, name+"="+value)
		}
	}
	return env
}

// executable identifies the program's file as it was when Main was called.
var executable struct {
	path string
	info os.FileInfo
	err  error
}

// self is the /proc path of the executable, valid even after the file is
// replaced.
var self atomic.Pointer[string]

func init() { self.Store(new("/proc/self/exe")) }

func remember() {
	e := &executable
	e.path, e.err = os.Executable()
	if e.err == nil {
		e.info, e.err = os.Stat(e.path)
	}
}

// program returns the path of the executable to start as a sentinel. It never
// returns a file that has replaced the running program, because the new program
// might not call Main.
func program() (string, error) {
	if path := *self.Load(); runtime.GOOS == "linux" {
		if _, err := os.Stat(path); err == nil {
			return path, nil
		}
	}
	e := &executable
	if e.err != nil {
		return "", e.err
	}
	now, err := os.Stat(e.path)
	if err == nil && !os.SameFile(now, e.info) {
		err = fmt.Errorf("executable %s was replaced after this process started", e.path)
	}
	return e.path, err
}

// startChild starts a sentinel process. The process gets its own Unix session,
// so that signals from a terminal or supervisor do not reach it.
func startChild() (*session, error) {
	path, err := program()
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrStart, err)
	}

	conn, far, err := sentinelproto.Pair(unix.SOCK_STREAM)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrStart, err)
	}
	defer func() { _ = far.Close() }() // the child has its own copy of the descriptor

	cmd := exec.Command(path, marker)
	cmd.Args[0] = os.Args[0]
	cmd.Dir = "/"
	cmd.Env = environment()
	cmd.ExtraFiles = []*os.File{far}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	var stderr tail
	cmd.Stderr = &stderr
	cmd.WaitDelay = tellTime // a child of the sentinel may hold the pipe open
	if err := cmd.Start(); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("%w: %w", ErrStart, err)
	}

	var exitErr error
	ended := make(chan struct{})
	go func() {
		exitErr = cmd.Wait()
		close(ended)
	}()

	kill := func() error {
		_ = cmd.Process.Kill() // the process may have exited already
		<-ended

		// Wait has returned, so nothing writes to exitErr or stderr any more.
		if exitErr == nil || errors.Is(exitErr, exec.ErrWaitDelay) {
			exitErr = errors.New("exit status 0")
		}
		if text := bytes.TrimSpace(stderr); len(text) > 0 {
			return fmt.Errorf("%w; its standard error ends with: %s", exitErr, bytes.ToValidUTF8(text, nil))
		}
		return exitErr
	}
	return newSession(conn, ended, kill), nil
}

// maxTail is how many bytes of the sentinel's standard error are kept. It is
// enough for a panic's message and stack.
const maxTail = 4096

// A tail keeps the last maxTail bytes that were written to it.
type tail []byte

func (t *tail) Write(p []byte) (int, error) {
	*t = append(*t, p...)
	*t = (*t)[max(0, len(*t)-maxTail):]
	return len(p), nil
}
