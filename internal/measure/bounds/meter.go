//go:build linux

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The first argument with which this program runs itself in another role.
const (
	asMeter  = "as-meter"
	asMember = "as-member"
)

// runAsChild exits after playing the role that the arguments name, if any.
func runAsChild() {
	roles := map[string]func(args []string) error{asMeter: meter, asMember: crashingMember}
	if len(os.Args) < 2 || roles[os.Args[1]] == nil {
		return
	}
	if err := roles[os.Args[1]](os.Args[2:]); err != nil {
		log.Fatal(err)
	}
	os.Exit(0)
}

// A command is a row that is ready to run.
type command struct {
	dir   string
	args  []string
	stdin string // the name of a file in dir, endless, or ""
}

func (c command) String() string { return fmt.Sprintf("in %s: %q, input %q", c.dir, c.args, c.stdin) }

// endless stands for an input whose first line never ends.
const endless = "endless"

type endlessLine struct{}

func (endlessLine) Read(p []byte) (int, error) {
	return copy(p, bytes.Repeat([]byte("1"), len(p))), nil
}

// A usage is what a command and its descendants cost, and what they printed.
type usage struct {
	CPU    time.Duration
	Memory int // the peak resident bytes of the largest process
	Exit   int // -1 after a signal

	command        command
	cutOff         bool
	stdout, stderr capture
}

// A capture counts the bytes of a stream, and keeps the first 4 MiB.
type capture struct {
	head  []byte
	total int64
}

func (c *capture) Write(p []byte) (int, error) {
	c.head = append(c.head, p[:min(len(p), 4<<20-len(c.head))]...)
	c.total += int64(len(p))
	return len(p), nil
}

// setup matches the line in which a driver reports the CPU time that it needed
// before it called the product.
var setup = regexp.MustCompile(`(?m)^setup: (\d+ms)$`)

// measure runs the command, and cuts it off at about twice its bound.
func (c command) measure(ctx context.Context, bound time.Duration) (*usage, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}

	// CPU time decides, because the machine may be busy. The deadline only ends
	// a command that waits forever.
	limit := (2*bound + 2*time.Second).Truncate(time.Second)
	running, cancel := context.WithTimeout(ctx, 10*limit)
	defer cancel()

	used := &usage{command: c}
	file := filepath.Join(c.dir, "usage.json")
	cmd := exec.CommandContext(running, self,
		append([]string{asMeter, file, strconv.Itoa(int(limit.Seconds()))}, c.args...)...)
	cmd.Dir = c.dir
	cmd.Stdout, cmd.Stderr = &used.stdout, &used.stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second
	if c.stdin == endless {
		cmd.Stdin = io.MultiReader(bytes.NewReader([]byte(`{"name":"`)), endlessLine{})
	} else if c.stdin != "" {
		in, err := os.Open(filepath.Join(c.dir, c.stdin))
		if err != nil {
			return nil, err
		}
		defer func() { _ = in.Close() }()
		cmd.Stdin = in
	}

	err = cmd.Run()
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case running.Err() != nil:
		used.cutOff = true
		return used, nil // the row has failed, and the others can still run
	case err != nil:
		return nil, fmt.Errorf("%w: %s", err, used.stderr.head)
	}

	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, used); err != nil {
		return nil, err
	}
	used.cutOff = used.Exit != 0 && used.CPU > limit*3/4 // the kernel counts the limit only roughly
	if match := setup.FindSubmatch(used.stdout.head); match != nil {
		spent, err := time.ParseDuration(string(match[1]))
		used.CPU -= spent
		return used, err
	}
	return used, nil
}

// meter takes a file, a limit in seconds of CPU time and a command. It runs the
// command, and writes its [usage] to the file.
//
// It is a process of its own because Linux starts a child's peak memory at its
// parent's, and the benchmark holds large inputs.
func meter(args []string) error {
	seconds, err := strconv.ParseUint(args[1], 10, 64)
	if err != nil {
		return err
	}
	if err := unix.Setrlimit(unix.RLIMIT_CPU, &unix.Rlimit{Cur: seconds, Max: seconds}); err != nil {
		return err
	}

	// Adopt orphans, such as the process that the jar starts, to count them too.
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return err
	}

	cmd := exec.Command(args[2], args[3:]...)
	cmd.Stdin = os.Stdin
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		return err
	}
	for !errors.Is(err, unix.ECHILD) {
		_, err = unix.Wait4(-1, nil, 0, nil)
	}

	var all unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_CHILDREN, &all); err != nil {
		return err
	}
	text, err := json.Marshal(usage{
		CPU: time.Duration(all.Utime.Nano() + all.Stime.Nano()), Memory: int(all.Maxrss) << 10,
		Exit: cmd.ProcessState.ExitCode(),
	})
	if err != nil {
		return err
	}
	return os.WriteFile(args[0], text, 0o600)
}
