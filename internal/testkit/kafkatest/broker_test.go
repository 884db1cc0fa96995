//go:build unix

package kafkatest

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// program returns a fake broker that runs a shell script and logs its output.
func program(t *testing.T, dir, script string) *broker {
	t.Helper()
	b := &broker{id: 7, dir: dir}
	cmd := exec.Command("sh", "-c", script)
	group(cmd)
	if err := b.run(cmd); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.kill)
	return b
}

// quiet is a testing.TB that records messages instead of printing them.
type quiet struct {
	testing.TB
	errors, logs []string
}

func (q *quiet) Errorf(format string, args ...any) {
	q.errors = append(q.errors, fmt.Sprintf(format, args...))
}
func (q *quiet) Logf(format string, args ...any) {
	q.logs = append(q.logs, fmt.Sprintf(format, args...))
}
func (q *quiet) Failed() bool { return len(q.errors) > 0 }

// Cleanup reports each broker that exited unexpectedly, with its status and
// last log lines. It does not report stopped brokers.
func TestEndedByItself(t *testing.T) {
	const lives = "trap 'exit 0' TERM; echo ready; while :; do sleep 0.01; done"
	for _, test := range []struct {
		name, script string
		end          func(*broker)
		want         []string
	}{
		{"exit", "echo the disk is full; exit 3", func(b *broker) { <-b.done }, []string{"broker 7 ended at", "exit status 3", "the disk is full"}},
		{"exit with 0", "echo good bye", func(b *broker) { <-b.done }, []string{"exit status 0", "good bye"}},
		{"killed by another", lives, func(b *broker) {
			_ = signal(b.cmd, syscall.SIGKILL)
			<-b.done
		}, []string{"signal: killed"}},
		{"killed by another, then by the test", lives, func(b *broker) {
			_ = signal(b.cmd, syscall.SIGKILL)
			<-b.done
			b.kill()
		}, []string{"signal: killed"}},
		{"killed", lives, (*broker).kill, nil},
		{"stopped", lives, func(b *broker) {
			for !strings.Contains(string(b.tail()), "ready") {
				time.Sleep(time.Millisecond)
			}
			if err := b.stop(); err != nil {
				t.Error(err)
			}
		}, nil},
		{"runs", lives, func(*broker) {}, nil},
		{"never started", "", nil, nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir := t.TempDir()
			b := &broker{dir: dir}
			if test.end != nil {
				b = program(t, dir, test.script)
				test.end(b)
			}
			said := &quiet{TB: t}
			c := &Cluster{t: said, dir: dir, brokers: []*broker{b}}
			c.end()
			if b.running() {
				t.Error("it still runs")
			}
			if len(test.want) == 0 {
				if len(said.errors) > 0 {
					t.Errorf("said: %q", said.errors)
				}
				return
			}
			if len(said.errors) != 1 || len(said.logs) != 1 || !strings.Contains(said.logs[0], b.path("log")) {
				t.Fatalf("said: %q, %q", said.errors, said.logs)
			}
			for _, part := range test.want {
				if !strings.Contains(said.errors[0], part) {
					t.Errorf("%q is not in: %s", part, said.errors[0])
				}
			}
		})
	}
}

// A restarted broker's unexpected exit is reported too.
func TestEndedByItselfLater(t *testing.T) {
	b := program(t, t.TempDir(), "sleep 60")
	b.kill()
	if err := b.run(exec.Command("true")); err != nil {
		t.Fatal(err)
	}
	<-b.done
	if said := b.failure(); !strings.Contains(said, "exit status 0") {
		t.Errorf("said: %q", said)
	}
}
