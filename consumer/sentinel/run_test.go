//go:build unix

package sentinel_test

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// inside returns the configuration for a member that runs under "assignctl
// run".
func (g *group) inside(command ...string) plan {
	p := g.plan()
	p.Role, p.Command = "member", slices.Concat(command, []string{os.Args[0]})
	return p
}

func (s *process) pid() int {
	s.t.Helper()
	pid, err := strconv.Atoi(strings.Fields(s.says("pid"))[1])
	if err != nil {
		s.t.Fatal(err)
	}
	return pid
}

// "assignctl run" removes a dead member from the group without a separate
// sentinel process, and then exits.
func TestRunTakesOver(t *testing.T) {
	t.Parallel()
	needProc(t)
	g := startGroup(t)
	here := g.here(nil)
	p := spawn(t, "run", g.inside())
	p.says("assigned")
	g.owns(here, 2)
	member := p.pid()
	if own := childrenOf(member); len(own) > 0 {
		t.Errorf("member's own sentinels = %v, want none", own)
	}
	_ = syscall.Kill(member, syscall.SIGKILL)
	g.owns(here, 4)
	p.gone()
	if code := p.cmd.ProcessState.ExitCode(); code != 128+9 {
		t.Errorf("exit code = %d, want 137", code)
	}
	if text := p.stderr.String(); !strings.Contains(text, "of group g died and was removed from the group\n") {
		t.Errorf("stderr = %q, want the member's removal", text)
	}
}

// A wrapper shell also inherits the socket, but must not be mistaken for the
// member.
func TestRunWithAShellBetween(t *testing.T) {
	t.Parallel()
	needProc(t)
	g := startGroup(t)
	here := g.here(nil)
	p := spawn(t, "run", g.inside("sh", "-c", `"$0"; echo survived; sleep 60`))
	p.says("assigned")
	g.owns(here, 2)
	_ = syscall.Kill(p.pid(), syscall.SIGKILL)
	p.says("survived")
	g.owns(here, 4)
	shell := slices.DeleteFunc(processes(p.cmd.Process.Pid), func(pid int) bool { return pid == p.cmd.Process.Pid })
	for _, pid := range shell {
		killAll(pid)
	}
	p.gone()
}

// A member stays in its group if it outlives the command that "assignctl run"
// started.
func TestRunLeavesLiveMembers(t *testing.T) {
	t.Parallel()
	needProc(t)
	g := startGroup(t)
	plan := g.inside("sh", "-c", `"$0" >/dev/null 2>&1 & read line; echo "pid $!"`)
	plan.Stays = true
	p := spawn(t, "run", plan)
	embeddedtest.Eventually(t, "the member has joined", func() bool {
		info := g.Fake().GroupInfo("g")
		return info != nil && info.State == "Stable"
	})
	_ = p.stdin.Close() // the shell ends
	member := p.pid()
	defer func() { _ = syscall.Kill(member, syscall.SIGKILL) }()
	embeddedtest.Eventually(t, "the end of assignctl run", func() bool {
		_, state := statOf(p.cmd.Process.Pid)
		return state == "" || state == "Z"
	})
	if _, state := statOf(member); state == "" || state == "Z" {
		t.Fatalf("member's state = %q, want it running", state)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.joins) == 0 || len(g.left) > 0 {
		t.Errorf("joins = %d, removed members = %q, want some joins and no removal", len(g.joins), g.left)
	}
}

// TestRunGoodbye checks a clean shutdown and the command's exit code.
func TestRunGoodbye(t *testing.T) {
	t.Parallel()
	needProc(t)
	g := startGroup(t)
	p := spawn(t, "run", g.inside())
	p.says("assigned")
	_ = p.stdin.Close()
	p.gone()
	if code, left := p.cmd.ProcessState.ExitCode(), g.taken(); code != 0 || len(left) > 0 {
		t.Errorf("exit code = %d, removed members = %q, want 0 and none", code, left)
	}
}

// If "assignctl run" is killed, the member keeps running and reports the loss
// of its sentinel.
func TestRunIsKilled(t *testing.T) {
	t.Parallel()
	needProc(t)
	g := startGroup(t)
	p := spawn(t, "run", g.inside())
	p.says("assigned")
	member := p.pid()
	p.signal(syscall.SIGKILL)
	p.says("trouble sentinel: failed to start: sending the socket to assignctl run failed")
	if left := g.taken(); len(left) > 0 {
		t.Errorf("removed members = %q, want none", left)
	}
	_ = p.stdin.Close()
	p.says("closed")
	killAll(member)
}

// assignctl run forwards signals and exit codes.
func TestRunPassesOn(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		script string
		signal syscall.Signal
		code   int
	}{
		{"exit 0", 0, 0},
		{"exit 7", 0, 7},
		{"kill -TERM $$", 0, 128 + 15},
		{`trap "exit 8" TERM; echo up; while :; do sleep 0.02; done`, syscall.SIGTERM, 8},
		{`trap "exit 9" USR1; echo up; while :; do sleep 0.02; done`, syscall.SIGUSR1, 9},
		{`trap "exit 10" INT; echo up; while :; do sleep 0.02; done`, syscall.SIGINT, 10},
		{`trap "exit 11" HUP; echo up; while :; do sleep 0.02; done`, syscall.SIGHUP, 11},
	} {
		p := spawn(t, "run", plan{Command: []string{"sh", "-c", test.script}})
		if test.signal != 0 {
			p.says("up")
			p.signal(test.signal)
		}
		p.gone()
		if code := p.cmd.ProcessState.ExitCode(); code != test.code {
			t.Errorf("%s, %v: exit code = %d, want %d", test.script, test.signal, code, test.code)
		}
	}
	for command, code := range map[string]int{"/dev/null": 126, "no-such-program": 127} {
		p := spawn(t, "run", plan{Command: []string{command}})
		p.gone()
		if got := p.cmd.ProcessState.ExitCode(); got != code || !strings.Contains(p.stderr.String(), command) {
			t.Errorf("%s: exit code = %d, stderr = %q, want %d and the command's name", command, got, &p.stderr, code)
		}
	}
}

// As PID 1, assignctl run reaps orphaned processes. When its command exits, it
// sends LeaveGroup for the members still running in the container.
func TestRunAsInit(t *testing.T) {
	t.Parallel()
	needProc(t)
	unshare := []string{"unshare", "--pid", "--fork", "--kill-child", "--mount-proc"}
	if exec.Command(unshare[0], append(unshare[1:], "true")...).Run() != nil {
		t.Skip("there is no unshare, or no right to use it")
	}
	g := startGroup(t)
	here := g.here(nil)
	inside := g.inside("sh", "-c", `"$0" & read line`)
	inside.Stays = true
	p := spawn(t, "run", inside, unshare...)
	p.says("assigned")
	g.owns(here, 2)
	_ = p.stdin.Close() // the shell exits, which ends the PID namespace
	g.owns(here, 4)
	p.gone()

	// A killed orphan stays in /proc until PID 1 reaps it.
	const script = `orphan=$(sleep 600 >/dev/null & echo $!); kill -KILL "$orphan" || exit
		while [ -e "/proc/$orphan" ]; do sleep 0.05; done; echo reaped`
	p = spawn(t, "run", plan{Command: []string{"sh", "-c", script}}, unshare...)
	p.says("reaped")
	p.gone()
}

// processes lists a process and all its descendants.
func processes(pid int) (list []int) {
	list = []int{pid}
	out, _ := exec.Command("sh", "-c", fmt.Sprintf("cat /proc/%d/task/*/children", pid)).Output()
	for child := range strings.FieldsSeq(string(out)) {
		if n, err := strconv.Atoi(child); err == nil {
			list = append(list, processes(n)...)
		}
	}
	return list
}

func killAll(pid int) {
	for _, p := range processes(pid) {
		_ = syscall.Kill(p, syscall.SIGKILL)
	}
}
