//go:build unix

package cli

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// pipeWithoutReader returns the writing end of a closed pipe.
func pipeWithoutReader(t *testing.T) *os.File {
	t.Helper()
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	_ = reader.Close()
	t.Cleanup(func() { _ = writer.Close() })
	return writer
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
			cmd := exec.CommandContext(t.Context(), "assignctl", strings.Fields(consume+flags)...)
			var errs printed
			cmd.Stderr = &errs
			out, err := cmd.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}

			lines := bufio.NewScanner(out)
			for lines.Scan() {
				if strings.Contains(lines.Text(), "record orders-0@2") {
					break
				}
			}
			_ = out.Close()
			embeddedtest.Produce(t, c, "orders", 0, 3)
			_ = cmd.Wait() // ProcessState has the result

			wantQuietEnd(t, cmd, &errs)
			groups, err := embeddedtest.Admin(t, c).DescribeConsumerGroups([]string{"g"})
			if err != nil || len(groups[0].Members) > 0 {
				t.Fatalf("DescribeConsumerGroups() = %+v, %v, want no members", groups[0], err)
			}
			later := exec.CommandContext(t.Context(), "assignctl", strings.Fields(consume+flags+" --count 1")...)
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
