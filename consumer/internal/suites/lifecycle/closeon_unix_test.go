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
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

const closeOnBroker = "ASSIGNKIT_TEST_CLOSE_ON_BROKER"

// closeOnProcess consumes until SIGTERM. Its handler waits for the end of
// standard input.
func closeOnProcess(t *testing.T, broker string) {
	c, err := consumer.New(config([]string{broker}, "g", "orders"))
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(t.Context(), syscall.SIGTERM)
	ctx = c.CloseOn(ctx, func() { stop(); fmt.Println("closing") })
	err = c.Run(ctx, func(ctx context.Context, _ *consumer.Message) error {
		fmt.Println("handling")
		_, _ = io.Copy(io.Discard, os.Stdin)
		return ctx.Err()
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestCloseOnSignals(t *testing.T) {
	if broker := os.Getenv(closeOnBroker); broker != "" {
		closeOnProcess(t, broker)
		return
	}
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
	// signalled starts a process, and signals it while it handles a record.
	signalled := func() (*exec.Cmd, io.Closer) {
		ctx, cancel := context.WithTimeout(t.Context(), embeddedtest.Patience)
		t.Cleanup(cancel)
		cmd := exec.CommandContext(ctx, os.Args[0], "-test.run=^TestCloseOnSignals$")
		cmd.Env = append(os.Environ(), closeOnBroker+"="+cluster.Addrs()[0])
		in, _ := cmd.StdinPipe() // if pipes cannot be created, cmd.Start fails too
		out, _ := cmd.StdoutPipe()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		lines := bufio.NewScanner(out)
		if !lines.Scan() || cmd.Process.Signal(syscall.SIGTERM) != nil || !lines.Scan() || lines.Text() != "closing" {
			t.Fatalf("the process printed %q, and ended with %v", lines.Text(), cmd.Wait())
		}
		return cmd, in
	}

	cmd, in := signalled()
	_ = in.Close()
	if err := cmd.Wait(); err != nil {
		t.Fatalf("after one signal: %v", err)
	}

	embeddedtest.Produce(t, cluster, "orders", 0, 1)
	cmd, _ = signalled()
	_ = cmd.Process.Signal(syscall.SIGTERM)
	if err := cmd.Wait(); cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGTERM {
		t.Errorf("after two signals: %v", err)
	}
}
