//go:build unix

package lifecycle

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// closeOnBroker is the environment variable that makes TestCloseOnSignals act
// as the child process.
const closeOnBroker = "ASSIGNKIT_TEST_CLOSE_ON_BROKER"

// consumeUntilSignal consumes until SIGTERM. Its handler waits for the end of
// standard input.
func consumeUntilSignal(t *testing.T, broker string) {
	c, err := consumer.New(config([]string{broker}, "g", "orders"))
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(t.Context(), syscall.SIGTERM)
	ctx = c.CloseOn(ctx, func() {
		stop()
		fmt.Println("closing")
	})

	err = c.Run(ctx, func(ctx context.Context, _ *consumer.Message) error {
		fmt.Println("handling")
		_, _ = io.Copy(io.Discard, os.Stdin)
		return ctx.Err()
	})
	if err != nil {
		t.Fatal(err)
	}
}

// startAndSignal starts a child process, and sends it SIGTERM while it handles
// a record. Closing stdin lets the handler return.
func startAndSignal(t *testing.T, broker string) (cmd *exec.Cmd, stdin io.Closer) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), embeddedtest.Patience)
	t.Cleanup(cancel)
	cmd = exec.CommandContext(ctx, os.Args[0], "-test.run=^TestCloseOnSignals$")
	cmd.Env = append(os.Environ(), closeOnBroker+"="+broker)
	stdin, _ = cmd.StdinPipe() // if pipes cannot be created, cmd.Start fails too
	stdout, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}

	lines := bufio.NewScanner(stdout)
	if !lines.Scan() {
		t.Fatalf("the process printed nothing and ended with %v, want it to handle a record", cmd.Wait())
	}

	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatalf("Signal = %v, want nil; the process printed %q and ended with %v", err, lines.Text(), cmd.Wait())
	}
	if !lines.Scan() || lines.Text() != "closing" {
		t.Fatalf(`the process printed %q and ended with %v, want "closing"`, lines.Text(), cmd.Wait())
	}
	return cmd, stdin
}

// The first signal starts a clean shutdown, and a second one kills the process.
func TestCloseOnSignals(t *testing.T) {
	if broker := os.Getenv(closeOnBroker); broker != "" {
		consumeUntilSignal(t, broker)
		return
	}
	cluster := startCluster(t, oneRecord)

	cmd, stdin := startAndSignal(t, cluster.Addrs()[0])
	_ = stdin.Close()
	if err := cmd.Wait(); err != nil {
		t.Fatalf("Wait after one signal = %v, want nil", err)
	}

	embeddedtest.Produce(t, cluster, "orders", 0, 1)
	cmd, _ = startAndSignal(t, cluster.Addrs()[0])
	_ = cmd.Process.Signal(syscall.SIGTERM)
	err := cmd.Wait()
	if status := cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signal() != syscall.SIGTERM {
		t.Errorf("Wait after two signals = %v, want termination by SIGTERM", err)
	}
}
