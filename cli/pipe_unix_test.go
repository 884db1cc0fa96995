//go:build unix

package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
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

func newPipe(t *testing.T) (reader, writer *os.File) {
	t.Helper()
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = reader.Close()
		_ = writer.Close()
	})
	return reader, writer
}

// closeReader closes the reading end of a pipe, and waits until writes fail.
// Close alone is not enough: each process that a parallel test starts has a
// copy of that end between its fork and its exec. A command's last write could
// then succeed, and the command would never learn that the pipe is closed.
func closeReader(t *testing.T, reader, writer *os.File) {
	t.Helper()
	_ = reader.Close()

	// Once the pipe is full, Write blocks until the last copy is closed.
	filler := make([]byte, 4096)
	var err error
	for err == nil {
		_, err = writer.Write(filler)
	}
	if !errors.Is(err, syscall.EPIPE) {
		t.Fatalf("Write() = %v, want EPIPE", err)
	}
}

// pipeWithoutReader returns the writing end of a closed pipe.
func pipeWithoutReader(t *testing.T) *os.File {
	t.Helper()
	reader, writer := newPipe(t)
	closeReader(t, reader, writer)
	return writer
}

func TestCloseReaderOutlastsACopyInAnotherProcess(t *testing.T) {
	t.Parallel()
	reader, writer := newPipe(t)
	holder := exec.CommandContext(t.Context(), "head", "-c", "1") // keeps its copy until something is written
	holder.Stdin = reader
	if err := holder.Start(); err != nil {
		t.Fatal(err)
	}

	closeReader(t, reader, writer)

	if _, err := writer.WriteString("x"); !errors.Is(err, syscall.EPIPE) {
		t.Errorf("WriteString() = %v, want EPIPE", err)
	}
	_ = holder.Wait()
}

// quitIfStuck returns a command of assignctl that prints its goroutines and
// exits if it hangs. The limit is well above consume's --close-timeout.
func quitIfStuck(t *testing.T, args string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, "assignctl", strings.Fields(args)...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGQUIT) }
	return cmd
}

// wantQuietEnd wants the exit code of a closed pipe, and no other output.
func wantQuietEnd(t *testing.T, cmd *exec.Cmd, other *printed) {
	t.Helper()
	if cmd.ProcessState.ExitCode() != exitClosedPipe || other.String() != "" {
		t.Errorf("%v: %v after printing %q, want exit status %d and nothing",
			cmd.Args, cmd.ProcessState, other, exitClosedPipe)
	}
}

func TestConsumeLeavesItsGroupWhenThePipeCloses(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string]string{
		"automatic commits": "", "sync": "--commit sync", "async": "--commit async",
		"KIP-848": "--group-protocol consumer",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := embeddedtest.Start(t, embedded.Options{}, embedded.Topic{Name: "orders", Partitions: 1})
			embeddedtest.Produce(t, c, "orders", 0, 3)
			consume := "consume g --topics orders --from earliest --heartbeat 50ms --brokers " + c.Addrs()[0] + " "
			cmd := quitIfStuck(t, consume+flags)
			var errs printed
			out, writer := newPipe(t)
			cmd.Stdout, cmd.Stderr = writer, &errs
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			exited := make(chan struct{})
			go func() {
				defer close(exited)
				_ = cmd.Wait()  // ProcessState has the result
				_ = out.Close() // the test holds the writing end too, so Scan would never see EOF
			}()

			lines := bufio.NewScanner(out)
			for lines.Scan() {
				if strings.Contains(lines.Text(), "record orders-0@2") {
					break
				}
			}
			closeReader(t, out, writer)
			embeddedtest.Produce(t, c, "orders", 0, 3)
			<-exited

			wantQuietEnd(t, cmd, &errs)
			groups, err := embeddedtest.Admin(t, c).DescribeConsumerGroups([]string{"g"})
			if err != nil || len(groups[0].Members) > 0 {
				t.Fatalf("DescribeConsumerGroups() = %+v, %v, want no members", groups[0], err)
			}
			later := quitIfStuck(t, consume+flags+" --count 1")
			if text, err := later.CombinedOutput(); err != nil || !strings.Contains(string(text), "orders-0@3") {
				t.Errorf("a later run = %v after:\n%s\nwant the first record that was not written, orders-0@3",
					err, text)
			}
		})
	}
}

func TestCommandsEndQuietlyInAClosedPipe(t *testing.T) {
	t.Parallel()
	for name, args := range map[string]string{
		"short output":      "strategies",
		"a doubt follows":   "simulate --topics t=3 --members 2 -s load",
		"a summary follows": "bench -s sticky -o csv",
		"endless output":    "consume --brokers embedded --partition orders:0",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cmd := exec.CommandContext(t.Context(), "assignctl", strings.Fields(args)...)
			var errs printed
			cmd.Stdout = pipeWithoutReader(t)
			cmd.Stderr = &errs

			_ = cmd.Run() // ProcessState has the result

			wantQuietEnd(t, cmd, &errs)
		})
	}
}

// These commands ignore the error of a warning, and then wait for more input.
func TestClosedStandardErrorEndsACommand(t *testing.T) {
	t.Parallel()
	rules := filepath.Join(t.TempDir(), "none.yaml")
	if err := os.WriteFile(rules, []byte("name: none\neligible: partition.number > 0\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, args := range []string{
		"assign -s sticky",
		"consume g --brokers embedded --topics orders --no-records -s rules:" + rules,
	} {
		cmd := exec.CommandContext(t.Context(), "assignctl", strings.Fields(args)...)
		cmd.Stderr = pipeWithoutReader(t)
		in, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintln(in, `{"topics": {"t": 3}, "members": [{"id": "a", "topics": ["t", "missing"]}]}`)

		_ = cmd.Run() // ProcessState has the result

		if cmd.ProcessState.ExitCode() != exitClosedPipe {
			t.Errorf("%s: %v, want exit status %d", args, cmd.ProcessState, exitClosedPipe)
		}
	}
}
