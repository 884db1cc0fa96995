package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"
)

// memberVariable is the environment variable that passes a member's settings to
// a child process.
const memberVariable = "ASSIGNKIT_REBALANCE_MEMBER"

// A task configures a member in a child process.
type task struct {
	Client    string        `json:"client"`
	Name      string        `json:"name"`
	Instance  string        `json:"instance"`
	Brokers   []string      `json:"brokers"`
	Group     string        `json:"group"`
	Topic     string        `json:"topic"`
	Commits   commits       `json:"commits"`
	Heartbeat time.Duration `json:"heartbeat"`
	Revokes   time.Duration `json:"revokes"`
	guards
}

// outside starts a member in its own process.
func (c *client) outside(ctx context.Context, m *member) (running, error) {
	if strings.HasPrefix(c.name, javaPrefix) {
		return c.start(ctx, m)
	}
	text, err := json.Marshal(task{
		c.name, m.name, m.instance, m.brokers, m.group, m.topic, m.commits, m.heartbeat, m.revokes, m.guards,
	})
	if err != nil {
		return running{}, err
	}
	program, err := os.Executable()
	if err != nil {
		return running{}, err
	}
	cmd := exec.Command(program)
	cmd.Env = append(os.Environ(), memberVariable+"="+string(text))
	return startProcess(cmd, m)
}

// playMember runs a member in a child process. It writes events to out, and
// leaves the group when its input is closed.
func playMember(text string, in io.Reader, out, stderr io.Writer) int {
	var request task
	if err := json.Unmarshal([]byte(text), &request); err != nil {
		fmt.Fprintln(stderr, "reading the request:", err)
		return exitUsage
	}
	list := clients(&javaLibrary{})
	i := slices.IndexFunc(list, func(c client) bool { return c.name == request.Client })
	if i < 0 {
		fmt.Fprintln(stderr, "there is no client", request.Client)
		return exitUsage
	}

	events := &eventWriter{out: bufio.NewWriter(out), broken: make(chan error, 1)}
	started, err := list[i].start(context.Background(), &member{
		name: request.Name, instance: request.Instance, brokers: request.Brokers, group: request.Group,
		topic: request.Topic, commits: request.Commits, heartbeat: request.Heartbeat,
		revokes: request.Revokes, guards: request.guards, listener: events,
	})
	if err != nil {
		fmt.Fprintln(stderr, err)
		return exitFailed
	}

	inputClosed := make(chan struct{})
	go func() {
		_, _ = io.Copy(io.Discard, in)
		close(inputClosed)
	}()
	select {
	case <-inputClosed:
		err = started.stop()
	case err = <-events.broken:
	}
	if err != nil {
		fmt.Fprintln(stderr, err)
		return exitFailed
	}
	return exitOK
}

// An eventWriter sends a member's events, except leadership, to the parent
// process. [processMember] describes the format.
type eventWriter struct {
	mu     sync.Mutex
	out    *bufio.Writer
	broken chan error // receives the first error that stops the client unexpectedly
}

var _ listener = (*eventWriter)(nil)

// say writes an event line and flushes it at once, because the process may be
// killed at any moment.
func (t *eventWriter) say(what string, rest ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, _ = fmt.Fprintln(t.out, append([]any{what}, rest...)...)
	_ = t.out.Flush() // fails only if the parent has exited
}

func (t *eventWriter) deliver(d delivery) { t.say("D", d.partition, d.offset, d.at.UnixMicro()) }

func (t *eventWriter) own(_ string, partitions []int32, mine bool) {
	what := "R"
	if mine {
		what = "A"
	}
	list := make([]any, len(partitions))
	for i, p := range partitions {
		list[i] = p
	}
	t.say(what, list...)
}

func (t *eventWriter) reach(generation int32) { t.say("G", generation) }

func (t *eventWriter) lead(string, bool) {}

func (t *eventWriter) commitSent() { t.say("S") }

func (t *eventWriter) commitAnswered(err error) {
	if err == nil {
		t.say("C")
		return
	}
	t.say("C", flat(err))
}

func (t *eventWriter) commitFailed(err error) { t.say("F", flat(err)) }

func (t *eventWriter) end(err error) {
	select {
	case t.broken <- err:
	default:
	}
}

// flat is an error's text on one line.
func flat(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }
