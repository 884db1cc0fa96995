package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/subprocess"
)

// overloadVariable is the environment variable that tells a child process how
// many threads to keep busy.
const overloadVariable = "ASSIGNKIT_REBALANCE_OVERLOAD"

const (
	crowdMembers   = 50
	threadsPerCore = 8 // of the overload
)

func crowdSettings(s *settings) {
	s.partitions = 200
	s.every = 50 * time.Millisecond
	s.quiet = time.Second
}

// crowd adds a member to a large group while the CPU is overloaded. The
// overload starts only once the initial group is stable, which keeps a run
// short.
func crowd(g *stage, run int) (err error) {
	for i := range crowdMembers {
		if err := g.start(fmt.Sprint("m", i+1)); err != nil {
			return err
		}
	}
	if err := g.settle(); err != nil {
		return err
	}
	stop, err := startOverload(threadsPerCore * runtime.NumCPU())
	if err != nil {
		return fmt.Errorf("starting the overload: %w", err)
	}
	defer func() { err = errors.Join(err, stop()) }()
	if err := errors.Join(g.sleep(time.Second), g.phase(run)); err != nil {
		return err
	}
	return g.watch(func() error { return g.start("new") })
}

// startOverload starts a process whose threads compete with the members and the
// broker. The process exits when its stdin closes, so it cannot outlive this
// program.
func startOverload(threads int) (stop func() error, err error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	p := &subprocess.Process{Cmd: exec.Command(program)}
	p.Cmd.Env = append(os.Environ(), overloadVariable+"="+strconv.Itoa(threads))
	return func() error { return p.Stop(patience) }, p.Start()
}

// overload keeps threads busy until the reader reaches EOF.
func overload(threads int, in io.Reader) {
	runtime.GOMAXPROCS(threads + 1)
	for range threads {
		go func() {
			for n := 0; ; n++ { // burns CPU time
			}
		}()
	}
	_, _ = io.Copy(io.Discard, in)
}
