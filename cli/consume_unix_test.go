//go:build unix

package cli

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// whileParentLives is a shell command that runs until its parent process exits.
const whileParentLives = "while kill -0 $PPID; do sleep 0.1; done"

// consumeProcess runs assignctl consume as a process, and returns what it prints
// on both streams. The channel is closed when the process has ended.
func consumeProcess(t *testing.T, c *embedded.Cluster, more ...string) (*exec.Cmd, *printed, <-chan struct{}) {
	t.Helper()
	args := strings.Fields("consume --group g --topics orders --heartbeat 50ms --brokers " + c.Addrs()[0])
	cmd, out := exec.CommandContext(t.Context(), "assignctl", append(args, more...)...), &printed{}
	cmd.Stdout, cmd.Stderr = out, out
	// Stop with SIGTERM. After SIGKILL, other members would wait for the dead
	// member when they hand over partitions.
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, time.Minute
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait() // ProcessState has the result
		close(ended)
	}()
	t.Cleanup(func() { <-ended })
	return cmd, out, ended
}

func (p *printed) await(t *testing.T, text string) {
	t.Helper()
	embeddedtest.Eventually(t, "output with "+text, func() bool { return strings.Contains(p.String(), text) })
}

func TestConsumeHandsOverOnSignal(t *testing.T) {
	t.Parallel()
	c := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 1})
	cmd, out, ended := consumeProcess(t, c, "--explain", "orders:0")
	out.await(t, "assign +")
	next, _ := member(t, c, "")
	out.await(t, "generation 2")
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	<-ended
	next.await(t, "assign +orders:0")
	// Without a hand-over, the stopped member would revoke its partition in
	// generation 2.
	if !cmd.ProcessState.Success() || !strings.Contains(out.String(), "revoke -orders:0  generation 3") {
		t.Errorf("%v after:\n%s", cmd.ProcessState, out)
	}
}

func TestConsumeEndsOnSecondSignal(t *testing.T) {
	t.Parallel()
	c := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 1})
	cmd, out, ended := consumeProcess(t, c, "--on-revoke", whileParentLives)
	out.await(t, "assign +")
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	out.await(t, "revoke -")
	// The test cannot see when the process stops catching signals, so it
	// repeats the signal.
	for repeat := time.Tick(50 * time.Millisecond); ; {
		select {
		case <-repeat:
			_ = cmd.Process.Signal(syscall.SIGTERM) // the process may have just exited
		case <-ended:
			if cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGTERM {
				t.Errorf("%v after:\n%s", cmd.ProcessState, out)
			}
			return
		}
	}
}

func TestConsumeOnPrepare(t *testing.T) {
	t.Parallel()
	// join starts a group whose only member owns two partitions. It then adds a
	// second member with the given flags.
	join := func(t *testing.T, args ...string) (cmd *exec.Cmd, owner, out *printed) {
		t.Parallel()
		c := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 2})
		owner, _ = member(t, c, "")
		owner.await(t, "assign +")
		cmd, out, _ = consumeProcess(t, c, args...)
		out.await(t, "  prepare orders:")
		return cmd, owner, out
	}
	t.Run("the partition moves when the command ends", func(t *testing.T) {
		_, _, out := join(t, "--on-prepare", "cat", "--on-discard", "cat")
		out.await(t, "assign +orders:")
		before, _, _ := strings.Cut(out.String(), "assign +")
		if !strings.Contains(before, `{"event":"prepare","group":"g",`) || strings.Contains(before, "discard") {
			t.Errorf("printed:\n%s", out)
		}
	})
	t.Run("timeout", func(t *testing.T) {
		_, _, out := join(t, "--on-prepare", whileParentLives, "--prepare-timeout", "1s")
		out.await(t, "error  --on-prepare: OnPrepare exceeded PrepareTimeout, 1s")
		out.await(t, "assign +orders:")
	})
	t.Run("called off", func(t *testing.T) {
		cmd, owner, out := join(t, "--on-prepare", whileParentLives, "--on-discard", "cat")
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		out.await(t, "  discard orders:")
		out.await(t, `{"event":"discard","group":"g",`)
		if strings.Contains(owner.String(), "revoke") || strings.Contains(out.String(), "error") {
			t.Errorf("the owner printed:\n%s\nand the new member:\n%s", owner, out)
		}
	})
}

// Through a pipe of the command's own, the hook would see no terminal, and
// would fail if it left a process in the background.
func TestHookGetsStandardErrorItself(t *testing.T) {
	t.Parallel()
	errs, err := os.Create(filepath.Join(t.TempDir(), "errors"))
	if err != nil {
		t.Fatal(err)
	}
	defer errs.Close()
	args := append(strings.Fields("consume g --brokers embedded --topics orders --count 1 --on-assign"),
		"test -f /dev/fd/2")

	code := Main(t.Context(), args, Streams{Out: io.Discard, Err: errs})

	if code != exitOK {
		t.Errorf("Main(%q) = %d, want %d", args, code, exitOK)
	}
}
