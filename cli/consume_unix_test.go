//go:build unix

package cli

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// consumeProcess runs assignctl consume as a process, until it has partitions.
// The channel is closed when the process has ended.
func consumeProcess(t *testing.T, c *embedded.Cluster, more ...string) (*exec.Cmd, *printed, <-chan struct{}) {
	t.Helper()
	args := strings.Fields("consume --group g --topics orders --heartbeat 50ms --brokers " + c.Addrs()[0])
	cmd, out := exec.CommandContext(t.Context(), "assignctl", append(args, more...)...), &printed{}
	cmd.Stdout = out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait() // ProcessState has the result
		close(ended)
	}()
	t.Cleanup(func() { <-ended })
	out.await(t, "assign +")
	return cmd, out, ended
}

func (p *printed) await(t *testing.T, text string) {
	t.Helper()
	embeddedtest.Eventually(t, "output with "+text, func() bool { return strings.Contains(p.String(), text) })
}

func TestConsumeHandsOverOnSignal(t *testing.T) {
	c := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 1})
	cmd, out, ended := consumeProcess(t, c, "--explain", "orders:0")
	next, _ := member(t, c, "")
	out.await(t, "generation 2")
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	<-ended
	next.await(t, "assign +orders:0")
	// Without a hand-over, it would revoke its partition in generation 2.
	if !cmd.ProcessState.Success() || !strings.Contains(out.String(), "revoke -orders:0  generation 3") {
		t.Errorf("%v after:\n%s", cmd.ProcessState, out)
	}
}

func TestConsumeEndsOnSecondSignal(t *testing.T) {
	c := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 1})
	cmd, out, ended := consumeProcess(t, c, "--on-revoke", "while kill -0 $PPID; do sleep 0.1; done")
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	out.await(t, "revoke -")
	// Nothing shows when the process has stopped catching signals, so repeat.
	for repeat := time.Tick(50 * time.Millisecond); ; {
		select {
		case <-repeat:
			_ = cmd.Process.Signal(syscall.SIGTERM) // it may have just ended
		case <-ended:
			if cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGTERM {
				t.Errorf("%v after:\n%s", cmd.ProcessState, out)
			}
			return
		}
	}
}
