//go:build unix

package sentinel_test

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/cli"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/sentinel"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// planVariable is the environment variable that holds a child process's
// configuration.
const planVariable = "SENTINEL_TEST_PLAN"

// A plan configures a child process.
type plan struct {
	Brokers  []string
	Group    string
	Instance string
	Protocol consumer.GroupProtocol
	Members  int  // number of consumers; 0 means 1
	Execs    bool // exec another program once assigned
	Forks    bool // start a child that outlives this process
	Nudge    bool
	Late     bool          // start the sentinel once assigned, and die immediately
	Session  time.Duration // session timeout for the die method; 0 means the test's timeout
	Stays    bool          // ignore EOF on standard input
	Command  []string      // command for "assignctl run"; if it starts the test binary, that binary uses Role
	Role     string
}

// long is a session timeout that outlasts any test, so only the sentinel can
// cause a takeover.
const long = 5 * time.Minute

// play is the main function of a child process.
func play(role string) {
	var p plan
	_ = json.Unmarshal([]byte(os.Getenv(planVariable)), &p)
	switch role {
	case "member":
		if err := p.run(); err != nil {
			fmt.Println("failed:", err)
			os.Exit(1)
		}
	case "dies":
		p.die()
	case "run":
		_ = os.Setenv(roleVariable, p.Role)
		os.Exit(cli.Main(context.Background(), append([]string{"run", "--"}, p.Command...), cli.OS()))
	case "unhooked", "checks":
		conf := config(p.Brokers, "g")
		conf.Sentinel = &sentinel.Sentinel{}
		_, err := consumer.New(conf)
		fmt.Println(err)
	}
}

func config(brokers []string, group string) consumer.Config {
	return consumer.Config{
		Brokers: brokers, Group: group, Topics: []string{"orders"}, SessionTimeout: long, HeartbeatInterval: 50 * time.Millisecond,
		Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
	}
}

// run consumes until standard input is closed. It prints assignments and
// sentinel failures.
func (p *plan) run() error {
	fmt.Println("pid", os.Getpid())
	if p.Forks {
		cmd := exec.Command("sleep", "60")
		if err := cmd.Start(); err != nil {
			return err
		}
		fmt.Println("child", cmd.Process.Pid)
	}
	var members []*consumer.Consumer
	var running sync.WaitGroup
	for range max(1, p.Members) {
		conf := config(p.Brokers, p.Group)
		conf.InstanceID = p.Instance
		conf.Sentinel = &patientSentinel{}
		conf.GroupProtocol = p.Protocol
		late := &lateSentinel{}
		if p.Late {
			conf.Sentinel = late
		}
		if p.Nudge {
			conf.Nudge.Listen = "127.0.0.1:0"
		}
		conf.Observer = consumer.ObserverFunc(func(e consumer.Event) {
			if e, ok := e.(consumer.SentinelTrouble); ok {
				fmt.Println("trouble", e.Err)
			}
			if e, ok := e.(consumer.GroupTrouble); ok {
				fmt.Println("group trouble", e.Err)
			}
		})
		conf.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			fmt.Println("assigned", a.Added)
			if p.Late && len(a.Added) > 0 {
				late.strike()
			}
			if p.Execs {
				return syscall.Exec("/bin/sleep", []string{"sleep", "60"}, os.Environ())
			}
			return nil
		}}
		c, err := consumer.New(conf)
		if err != nil {
			return err
		}
		members = append(members, c)
		running.Go(func() {
			if err := c.Run(context.Background(), func(context.Context, *consumer.Message) error { return nil }); err != nil {
				fmt.Println("failed:", err)
			}
		})
	}
	if p.Stays {
		time.Sleep(time.Minute)
	}
	_, _ = io.Copy(io.Discard, os.Stdin)
	for _, c := range members {
		_ = c.Close()
	}
	running.Wait()
	fmt.Println("closed")
	return nil
}

// A patientSentinel's guards return from Tell only when the will is written.
// Others give up after 100 ms, which a busy machine can exceed. A process that
// the test kills next would then die unguarded.
type patientSentinel struct{ sentinel.Sentinel }

func (s *patientSentinel) Guard(m consumer.Guarded) consumer.Guard {
	g := &patientGuard{reported: sync.NewCond(new(sync.Mutex))}
	report := m.Report
	m.Report = func(err error) {
		report(err)
		g.reported.L.Lock()
		defer g.reported.L.Unlock()
		g.stuck = errors.Is(err, sentinel.ErrStuck)
		g.reported.Broadcast()
	}
	g.Guard = s.Sentinel.Guard(m)
	return g
}

type patientGuard struct {
	consumer.Guard

	reported *sync.Cond
	stuck    bool
}

func (g *patientGuard) Tell(w consumer.Will) {
	g.Guard.Tell(w)
	g.reported.L.Lock()
	defer g.reported.L.Unlock()
	for g.stuck {
		g.reported.Wait()
	}
}

// A lateSentinel starts no sentinel process until its strike method is called.
type lateSentinel struct {
	patientSentinel

	mu      sync.Mutex
	guarded consumer.Guarded
	will    consumer.Will
}

func (s *lateSentinel) Guard(m consumer.Guarded) consumer.Guard {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.guarded = m
	return s
}

func (s *lateSentinel) Tell(w consumer.Will) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.will = w
}

func (s *lateSentinel) Goodbye() {}

// strike starts the sentinel and kills this process before the sentinel is
// ready.
func (s *lateSentinel) strike() {
	s.mu.Lock()
	defer s.mu.Unlock()
	g := s.patientSentinel.Guard(s.guarded)
	g.Tell(s.will)
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
}

// die starts a sentinel for a fake member, and kills this process before the
// sentinel is ready.
func (p *plan) die() {
	g := new(patientSentinel).Guard(consumer.Guarded{
		Group: p.Group, Sarama: saramaConfig(), SessionTimeout: cmp.Or(p.Session, embeddedtest.Patience),
		Report: func(err error) { fmt.Println("trouble", err) },
	})
	g.Tell(consumer.Will{MemberID: "m-1", Brokers: p.Brokers})
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
}

// A process is a child test binary that runs until the test ends.
type process struct {
	t     *testing.T
	cmd   *exec.Cmd
	stdin io.WriteCloser
	ended chan struct{} // closed when the process has exited and its output has been read

	mu     sync.Mutex
	lines  []string
	stderr bytes.Buffer // safe to read only after the process has exited
}

// spawn starts the test binary as a child process. Any trailing arguments form
// a wrapper command, which gets the binary as its last argument.
func spawn(t *testing.T, role string, p plan, before ...string) *process {
	t.Helper()
	binary := linkBinary(t)
	args := slices.Concat(before, []string{binary})
	noneLeft(t, binary)
	text, err := json.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	s := &process{t: t, cmd: exec.Command(args[0], args[1:]...), ended: make(chan struct{})}
	s.cmd.Env = append(os.Environ(), roleVariable+"="+role, planVariable+"="+string(text), "SECRET=swordfish")
	s.cmd.Stderr = &s.stderr
	s.stdin, err = s.cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	s.cmd.Stdout = w
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_ = w.Close()
	go func() {
		defer close(s.ended)
		in := bufio.NewScanner(out)
		for in.Scan() {
			s.mu.Lock()
			s.lines = append(s.lines, in.Text())
			s.mu.Unlock()
		}
		_ = out.Close()
		_ = s.cmd.Wait()
	}()
	t.Cleanup(func() {
		s.signal(syscall.SIGCONT)
		s.signal(syscall.SIGKILL)
		<-s.ended
		if t.Failed() {
			t.Logf("%s said %q, %s", role, s.said(), &s.stderr)
		}
	})
	return s
}

// linkBinary returns a new name for the test binary. A sentinel inherits its
// parent's name, which tells it apart from the sentinels of parallel tests.
func linkBinary(t *testing.T) string {
	t.Helper()
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(t.TempDir(), filepath.Base(binary))
	if err := os.Symlink(binary, link); err != nil {
		t.Fatal(err)
	}
	return link
}

func (s *process) signal(sig syscall.Signal) { _ = s.cmd.Process.Signal(sig) }

func (s *process) said() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]string(nil), s.lines...)
}

// says waits until the process prints a line with the prefix, and returns that
// line.
func (s *process) says(prefix string) (line string) {
	s.t.Helper()
	embeddedtest.Eventually(s.t, "the process says "+prefix, func() bool {
		for _, l := range s.said() {
			if strings.HasPrefix(l, prefix) {
				line = l
				return true
			}
		}
		return false
	})
	return line
}

// kill kills the process, and waits for it to exit and for its output to close.
func (s *process) kill() {
	s.t.Helper()
	s.signal(syscall.SIGKILL)
	s.gone()
}

func (s *process) gone() {
	s.t.Helper()
	select {
	case <-s.ended:
	case <-time.After(embeddedtest.Patience):
		s.t.Fatalf("output of the process = open after %v, want closed", embeddedtest.Patience)
	}
}

// sentinels waits until parent has n sentinels, and returns their PIDs.
func sentinels(t *testing.T, parent, n int) (pids []int) {
	t.Helper()
	embeddedtest.Eventually(t, fmt.Sprintf("%d sentinels of %d", n, parent), func() bool {
		pids = childrenOf(parent)
		return len(pids) == n
	})
	return pids
}

// childrenOf lists a process's children that are sentinels or zombies. It works
// only on Linux.
func childrenOf(parent int) (pids []int) {
	stats, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, path := range stats {
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(path)))
		if ppid, state := statOf(pid); ppid == parent && (state == "Z" || isSentinel(pid)) {
			pids = append(pids, pid)
		}
	}
	return pids
}

func isSentinel(pid int) bool {
	line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	return bytes.HasSuffix(line, []byte("\x00--assignkit-sentinel\x00"))
}

// statOf returns a process's parent and state. It returns 0 and "" if the
// process does not exist.
func statOf(pid int) (parent int, state string) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, rest, ok := bytes.Cut(text, []byte(") "))
	if err != nil || !ok {
		return 0, ""
	}
	fields := strings.Fields(string(rest))
	parent, _ = strconv.Atoi(fields[1])
	return parent, fields[0]
}

// awaitEnd waits until a process has exited. An unreaped zombie counts.
func awaitEnd(t *testing.T, pid int) {
	t.Helper()
	embeddedtest.Eventually(t, fmt.Sprintf("the end of sentinel %d", pid), func() bool {
		_, state := statOf(pid)
		return state == "" || state == "Z" && !isChild(pid)
	})
}

func isChild(pid int) bool {
	parent, _ := statOf(pid)
	return parent == os.Getpid()
}

// noneLeft waits, at the end of a test, until all sentinels of the binary have
// exited. The cluster must stay up until they have sent LeaveGroup.
func noneLeft(t *testing.T, binary string) {
	t.Cleanup(func() {
		embeddedtest.Eventually(t, "no sentinel is left", func() bool {
			lines, _ := filepath.Glob("/proc/[0-9]*/cmdline")
			for _, path := range lines {
				if line, _ := os.ReadFile(path); string(line) == binary+"\x00--assignkit-sentinel\x00" {
					return false
				}
			}
			return true
		})
	})
}

func needProc(t *testing.T) {
	t.Helper()
	if _, err := os.Stat("/proc/self/stat"); err != nil {
		t.Skip("there is no /proc to look at processes with")
	}
}
