//go:build unix

package sentinel_test

import (
	"context"
	"errors"
	"fmt"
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

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/sentinel"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

func saramaConfig() *sarama.Config {
	c := sarama.NewConfig()
	c.Version = sarama.MaxVersion
	return c
}

// A group runs on an embedded cluster and records joins and leaves.
type group struct {
	*embedded.Cluster
	t *testing.T

	mu    sync.Mutex
	joins []string // the member id of each JoinGroup request, including empty ids
	left  []string
}

func startGroup(t *testing.T) *group {
	t.Helper()
	g := &group{t: t, Cluster: embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 4})}
	g.Fake().ControlKey(int16(kmsg.LeaveGroup), func(r kmsg.Request) (kmsg.Response, error, bool) {
		g.Fake().KeepControl()
		g.mu.Lock()
		defer g.mu.Unlock()
		for _, m := range r.(*kmsg.LeaveGroupRequest).Members {
			reason := ""
			if m.Reason != nil {
				reason = *m.Reason
			}
			if strings.Contains(reason, "sentinel") {
				g.left = append(g.left, m.MemberID)
			}
		}
		return nil, nil, false
	})
	g.Fake().ControlKey(int16(kmsg.JoinGroup), func(r kmsg.Request) (kmsg.Response, error, bool) {
		g.Fake().KeepControl()
		g.mu.Lock()
		defer g.mu.Unlock()
		g.joins = append(g.joins, r.(*kmsg.JoinGroupRequest).MemberID)
		return nil, nil, false
	})
	return g
}

func (g *group) plan() plan { return plan{Brokers: g.Addrs(), Group: "g"} }

// taken returns the members that sentinels have removed.
func (g *group) taken() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.left)
}

// here runs a member in the test process, without a sentinel, until the test
// ends.
func (g *group) here(change func(*consumer.Config)) *consumer.Consumer {
	g.t.Helper()
	conf := config(g.Addrs(), "g")
	if change != nil {
		change(&conf)
	}
	c, err := consumer.New(conf)
	if err != nil {
		g.t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() {
		ended <- c.Run(context.WithoutCancel(g.t.Context()), func(context.Context, *consumer.Message) error { return nil })
	}()
	g.t.Cleanup(func() {
		_ = c.Close()
		<-ended
	})
	return c
}

func (g *group) owns(c *consumer.Consumer, n int) {
	g.t.Helper()
	embeddedtest.Eventually(g.t, fmt.Sprintf("%d partitions of this member", n), func() bool { return strategy.Count(c.Owned()) == n })
}

// The sentinel removes a killed member from the group long before its session
// times out, and then exits.
func TestTakeOver(t *testing.T) {
	t.Parallel()
	needProc(t)
	g := startGroup(t)
	here := g.here(nil)
	p := spawn(t, "member", g.plan())
	p.says("assigned [{orders")
	g.owns(here, 2)
	pid := sentinels(t, p.cmd.Process.Pid, 1)[0]
	p.kill()
	g.owns(here, 4)
	awaitEnd(t, pid)
	if left := g.taken(); len(left) != 1 {
		t.Errorf("removed members = %q, want one", left)
	}
}

// A sentinel removes a static member too.
func TestTakeOverStatic(t *testing.T) {
	t.Parallel()
	needProc(t)
	g := startGroup(t)
	here := g.here(nil)
	plan := g.plan()
	plan.Instance = "one"
	p := spawn(t, "member", plan)
	p.says("assigned") // a static member learns its id only from the JoinGroup response
	g.owns(here, 2)
	p.kill()
	g.owns(here, 4)
}

// A clean shutdown stops the sentinel, and a static member stays in the group.
func TestGoodbye(t *testing.T) {
	t.Parallel()
	needProc(t)
	for _, instance := range []string{"", "one"} {
		t.Run("instance "+instance, func(t *testing.T) {
			g := startGroup(t)
			plan := g.plan()
			plan.Instance = instance
			p := spawn(t, "member", plan)
			p.says("assigned")
			pid := sentinels(t, p.cmd.Process.Pid, 1)[0]
			_ = p.stdin.Close()
			p.says("closed")
			p.gone()
			awaitEnd(t, pid)
			if left := g.taken(); len(left) > 0 {
				t.Errorf("removed members = %q, want none", left)
			}
		})
	}
}

// A suspended process is not removed for missing heartbeats.
func TestStoppedIsNotDead(t *testing.T) {
	t.Parallel()
	needProc(t)
	g := startGroup(t)
	p := spawn(t, "member", g.plan())
	p.says("assigned")
	sentinels(t, p.cmd.Process.Pid, 1)
	p.signal(syscall.SIGSTOP)
	time.Sleep(500 * time.Millisecond) // ten heartbeat intervals
	p.signal(syscall.SIGCONT)
	_ = p.stdin.Close()
	p.says("closed")
	if left := g.taken(); len(left) > 0 {
		t.Errorf("removed members = %q, want none", left)
	}
}

// A member is removed even if it dies before its sentinel is ready.
func TestDiesBeforeReady(t *testing.T) {
	t.Parallel()
	g := startGroup(t)
	spawn(t, "dies", g.plan()).gone()
	embeddedtest.Eventually(t, "the leaving", func() bool { return slices.Contains(g.taken(), "m-1") })
}

// A member that dies during JoinGroup, after receiving its id, is removed too.
// If it stayed, the rebalance would wait for it.
func TestDiesWhileJoining(t *testing.T) {
	t.Parallel()
	needProc(t)
	g := startGroup(t)
	id := make(chan string, 1)
	embeddedtest.Control(t, g.Fake(), kmsg.JoinGroup, func(r kmsg.Request) (kmsg.Response, error, bool) {
		g.Fake().KeepControl()
		member := r.(*kmsg.JoinGroupRequest).MemberID
		if member == "" {
			return nil, nil, false
		}
		select {
		case id <- member:
		default:
		}
		return nil, nil, true // never respond to the request
	})
	p := spawn(t, "member", g.plan())
	member := <-id
	p.kill()
	embeddedtest.Eventually(t, "the leaving", func() bool { return slices.Contains(g.taken(), member) })
}

// A member is removed when its process execs another program.
func TestExec(t *testing.T) {
	t.Parallel()
	needProc(t)
	g := startGroup(t)
	here := g.here(nil)
	plan := g.plan()
	plan.Execs = true
	spawn(t, "member", plan).says("assigned")
	embeddedtest.Eventually(t, "the member is taken out", func() bool { return len(g.taken()) > 0 })
	g.owns(here, 4)
}

// A surviving child process must not keep a dead member in the group.
func TestChildLivesOn(t *testing.T) {
	t.Parallel()
	needProc(t)
	g := startGroup(t)
	here := g.here(nil)
	plan := g.plan()
	plan.Forks = true
	p := spawn(t, "member", plan)
	child, err := strconv.Atoi(strings.Fields(p.says("child"))[1])
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Kill(child, syscall.SIGKILL) })
	g.owns(here, 2)
	p.kill()
	g.owns(here, 4)
	if _, state := statOf(child); state == "" || state == "Z" {
		t.Errorf("child's state = %q, want it running", state)
	}
}

// Each consumer of a process has a sentinel.
func TestTwoConsumers(t *testing.T) {
	t.Parallel()
	needProc(t)
	g := startGroup(t)
	here := g.here(nil)
	plan := g.plan()
	plan.Members = 2
	p := spawn(t, "member", plan)
	embeddedtest.Eventually(t, "both have something", func() bool {
		return len(slices.DeleteFunc(p.said(), func(line string) bool { return !strings.HasPrefix(line, "assigned [{") })) == 2
	})
	sentinels(t, p.cmd.Process.Pid, 2)
	p.kill()
	g.owns(here, 4)
	embeddedtest.Eventually(t, "both are taken out", func() bool { return len(g.taken()) == 2 })
}

// A sentinel has one socket, a minimal environment and its own Unix session. It
// ignores termination signals.
func TestWhatASentinelHas(t *testing.T) {
	t.Parallel()
	needProc(t)
	g := startGroup(t)
	p := spawn(t, "member", g.plan(), "sh", "-c", `exec 7>/dev/null "$0"`) // leak descriptor 7 to the member
	p.says("assigned")
	pid := sentinels(t, p.cmd.Process.Pid, 1)[0]
	proc := fmt.Sprintf("/proc/%d/", pid)
	embeddedtest.Eventually(t, "files closed, and only the stream to the member left of sockets", func() bool {
		sockets := 0
		for _, fd := range files(proc) {
			if fd == "7" {
				return false
			}
			if to, _ := os.Readlink(proc + "fd/" + fd); strings.HasPrefix(to, "socket:") {
				sockets++
			}
		}
		return sockets == 1
	})
	for _, fd := range files(proc) {
		to, _ := os.Readlink(proc + "fd/" + fd)
		switch {
		case strings.HasPrefix(to, "socket:"):
		// The Go runtime opens anonymous inodes and cgroup files itself.
		case to != "/dev/null" && !strings.HasPrefix(to, "anon_inode:") && !strings.HasPrefix(to, "/sys/fs/cgroup/"):
			t.Errorf("descriptor %s = %s, want a socket, /dev/null or a file of the runtime", fd, to)
		}
	}
	if cwd, _ := os.Readlink(proc + "cwd"); cwd != "/" {
		t.Errorf("working directory = %s, want /", cwd)
	}
	env, err := os.ReadFile(proc + "environ")
	if err != nil || strings.Contains(string(env), "swordfish") || strings.Contains(string(env), "PATH=") {
		t.Errorf("environment = %q, %v, want neither SECRET nor PATH", env, err)
	}
	if sid, err := syscall.Getpgid(pid); err != nil || sid != pid {
		t.Errorf("process group = %d, %v, want %d", sid, err, pid)
	}
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP} {
		if err := syscall.Kill(pid, sig); err != nil {
			t.Errorf("sending %v = %v, want nil", sig, err)
		}
	}
	status, err := os.ReadFile(proc + "status")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(status)) {
		if strings.HasPrefix(line, "VmRSS") {
			t.Log(strings.TrimSpace(line))
		}
	}
	p.kill()
	embeddedtest.Eventually(t, "the leaving", func() bool { return len(g.taken()) == 1 })
}

func files(proc string) (list []string) {
	paths, _ := filepath.Glob(proc + "fd/*")
	for _, p := range paths {
		list = append(list, filepath.Base(p))
	}
	return list
}

// If a sentinel is killed, the consumer reports it, reaps it and starts a
// replacement. The replacement can still remove the member.
func TestSentinelKilled(t *testing.T) {
	t.Parallel()
	needProc(t)
	g := startGroup(t)
	here := g.here(nil)
	p := spawn(t, "member", g.plan())
	p.says("assigned")
	g.owns(here, 2)
	for kills := 1; kills <= 2; kills++ {
		first := sentinels(t, p.cmd.Process.Pid, 1)[0]
		_ = syscall.Kill(first, syscall.SIGKILL)
		awaitEnd(t, first)
		embeddedtest.Eventually(t, "another sentinel", func() bool {
			now := childrenOf(p.cmd.Process.Pid)
			return len(now) == 1 && now[0] != first
		})
		embeddedtest.Eventually(t, "the recovery", func() bool {
			periods := strings.Split(strings.Join(p.said(), "\n"), "signal: killed")
			return len(periods) > kills && strings.Contains(periods[kills], "trouble <nil>")
		})
	}
	p.says("trouble sentinel: process exited: signal: killed")
	if left := g.taken(); len(left) > 0 {
		t.Fatalf("removed members = %q, want none", left)
	}
	p.kill()
	g.owns(here, 4)
}

// A suspended sentinel does not block the member.
func TestSentinelStopped(t *testing.T) {
	t.Parallel()
	needProc(t)
	g := startGroup(t)
	p := spawn(t, "member", g.plan())
	p.says("assigned")
	pid := sentinels(t, p.cmd.Process.Pid, 1)[0]
	_ = syscall.Kill(pid, syscall.SIGSTOP)
	_ = p.stdin.Close()
	p.says("closed") // Close has killed the sentinel
	p.gone()
	awaitEnd(t, pid)
	if left := g.taken(); len(left) > 0 {
		t.Errorf("removed members = %q, want none", left)
	}
}

// The sentinel retries while the coordinator is unavailable. It treats
// UNKNOWN_MEMBER_ID as success.
func TestCoordinatorAway(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name  string
		fault func(*testing.T, *kfake.Cluster)
	}{
		{"not to be found", func(t *testing.T, c *kfake.Cluster) {
			embeddedtest.Inject(t, c, kfake.Fault{
				Keys: []kmsg.Key{kmsg.FindCoordinator}, Err: kerr.CoordinatorNotAvailable, Count: 3,
			})
		}},
		{"hangs up", func(t *testing.T, c *kfake.Cluster) {
			for range 3 {
				embeddedtest.Control(t, c, kmsg.LeaveGroup, func(kmsg.Request) (kmsg.Response, error, bool) {
					return nil, errors.New("hang up"), true
				})
			}
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 4})
			came := make(chan string, 10)
			test.fault(t, c.Fake())
			c.Fake().ControlKey(int16(kmsg.LeaveGroup), func(r kmsg.Request) (kmsg.Response, error, bool) {
				came <- r.(*kmsg.LeaveGroupRequest).Members[0].MemberID
				return nil, nil, false
			})
			spawn(t, "dies", plan{Brokers: c.Addrs(), Group: "g"}).gone()
			select {
			case id := <-came:
				if id != "m-1" {
					t.Errorf("removed member = %q, want m-1", id)
				}
			case <-time.After(embeddedtest.Patience):
				t.Error("removed member = none, want m-1")
			}
		})
	}
}

// If no broker responds, a sentinel exits once the member's session has
// expired.
func TestGivesUp(t *testing.T) {
	t.Parallel()
	needProc(t)
	nobody := []string{embeddedtest.Nobody(t)}
	spawn(t, "dies", plan{Brokers: nobody, Group: "g", Session: 500 * time.Millisecond}).gone()
}

// Setup errors are reported before the consumer is created.
func TestCheck(t *testing.T) {
	if out := output(t, "unhooked"); !strings.Contains(out, sentinel.ErrNotHooked.Error()) {
		t.Errorf("output without Main = %q, want %q", out, sentinel.ErrNotHooked)
	}
	if out := output(t, "checks"); strings.TrimSpace(out) != "<nil>" {
		t.Errorf("output with Main = %q, want <nil>", out)
	}
	if _, err := exec.LookPath("unshare"); err == nil && exec.Command("unshare", "--pid", "--fork", "true").Run() == nil {
		if out := output(t, "checks", "unshare", "--pid", "--fork", "--kill-child"); !strings.Contains(out, sentinel.ErrInit.Error()) {
			t.Errorf("output as process 1 = %q, want %q", out, sentinel.ErrInit)
		}
	}
	for _, value := range []string{"x", "-1", "0", "971"} {
		t.Setenv(sentinel.Variable, value)
		if err := new(sentinel.Sentinel).Check(saramaConfig()); !errors.Is(err, sentinel.ErrRun) {
			t.Errorf("Check with %s=%s = %v, want %v", sentinel.Variable, value, err, sentinel.ErrRun)
		}
	}
	t.Setenv(sentinel.Variable, "")
	conf := saramaConfig()
	conf.Net.SASL.Enable, conf.Net.SASL.Mechanism = true, sarama.SASLTypeGSSAPI
	conf.Net.Proxy.Enable = true
	err := new(sentinel.Sentinel).Check(conf)
	if e, ok := errors.AsType[*sentinel.SettingsError](err); !ok || len(e.Fields) != 2 || !strings.Contains(err.Error(), "Net.Proxy (") {
		t.Errorf("Check with GSSAPI and a proxy = %v, want a SettingsError for both", err)
	}
	if err := new(sentinel.Sentinel).Check(saramaConfig()); err != nil {
		t.Errorf("Check in this process = %v, want nil", err)
	}
}

func output(t *testing.T, role string, before ...string) string {
	t.Helper()
	p := spawn(t, role, plan{Brokers: []string{"127.0.0.1:1"}}, before...)
	p.gone()
	return strings.Join(p.said(), "\n")
}

// A sentinel started by hand, without a socket, refuses to run.
func TestByHand(t *testing.T) {
	t.Parallel()
	binary := os.Args[0]
	out, err := exec.Command(binary, "--assignkit-sentinel").CombinedOutput()
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 2 || !strings.Contains(string(out), "started by the program itself") {
		t.Errorf("result = %v, output = %q, want exit code 2 and an explanation", err, out)
	}
}

// If a sentinel exits at startup, the reported error includes the end of its
// standard error output.
func TestStartFailureShowsStderr(t *testing.T) {
	path := filepath.Join(t.TempDir(), "program")
	script := "#!/bin/sh\nprintf '%0100000d\\n' 0 >&2\necho DATABASE_URL is not set >&2\nexit 3\n"
	if err := os.WriteFile(path, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	sentinel.SetProgram(t, path)
	reports := make(chan error, 100)
	g := new(sentinel.Sentinel).Guard(consumer.Guarded{
		Group: "g", Sarama: saramaConfig(), SessionTimeout: time.Second, Report: func(err error) { reports <- err },
	})
	defer g.Goodbye()
	err := <-reports
	text := err.Error()
	if !errors.Is(err, sentinel.ErrStart) || !strings.HasSuffix(text, "DATABASE_URL is not set") || len(text) > 5000 {
		t.Errorf("report = %v, want ErrStart with the end of stderr, within 5000 bytes", err)
	}
}

// A failed start is reported and retried.
func TestNotStartable(t *testing.T) {
	works := sentinel.SetProgram(t, "/dev/null")
	reports := make(chan error, 100)
	g := new(sentinel.Sentinel).Guard(consumer.Guarded{Group: "g", Sarama: saramaConfig(), SessionTimeout: time.Second, Report: func(err error) { reports <- err }})
	if err := <-reports; !errors.Is(err, sentinel.ErrStart) {
		t.Errorf("first report = %v, want ErrStart", err)
	}
	works()
	for err := range reports {
		if err == nil {
			break
		}
		if !errors.Is(err, sentinel.ErrStart) {
			t.Errorf("later report = %v, want ErrStart or nil", err)
		}
	}
	g.Goodbye()
	if left := childrenOf(os.Getpid()); len(left) > 0 {
		t.Errorf("sentinels after Goodbye = %v, want none", left)
	}
}

// A sentinel that stops reading is reported, and delays Tell only once.
func TestStuck(t *testing.T) {
	needProc(t)
	reports := make(chan error, 100)
	g := new(sentinel.Sentinel).Guard(consumer.Guarded{Group: "g", Sarama: saramaConfig(), SessionTimeout: time.Second, Report: func(err error) { reports <- err }})
	defer g.Goodbye()
	pid := sentinels(t, os.Getpid(), 1)[0]
	_ = syscall.Kill(pid, syscall.SIGSTOP)
	much := []string{strings.Repeat("x", 1<<20)}
	var err error
	for range 1000 {
		g.Tell(consumer.Will{Brokers: much})
		select {
		case err = <-reports:
		default:
			continue
		}
		break
	}
	if !errors.Is(err, sentinel.ErrStuck) {
		t.Errorf("report after SIGSTOP = %v, want ErrStuck", err)
	}
	_ = syscall.Kill(pid, syscall.SIGCONT)
	if err := <-reports; err != nil {
		t.Errorf("report after SIGCONT = %v, want nil", err)
	}
	_ = syscall.Kill(pid, syscall.SIGKILL)
	if err := <-reports; !errors.Is(err, sentinel.ErrEnded) {
		t.Errorf("report after SIGKILL = %v, want ErrEnded", err)
	}
}
