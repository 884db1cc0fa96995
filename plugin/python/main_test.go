//go:build python

package python_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/assignkit/assignkit/internal/testkit/poll"
	"github.com/assignkit/assignkit/internal/testkit/pythontest"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategy"
)

// patience is a generous timeout for busy machines.
const patience = time.Minute

// hostVariable is an environment variable that holds a plugin's path. If it is
// set, the test binary runs as that plugin's host.
const hostVariable = "PYTHON_TEST_HOST_OF"

func TestMain(m *testing.M) {
	if path := os.Getenv(hostVariable); path != "" {
		host(path)
		return
	}
	goleak.VerifyTestMain(m)
}

// host starts a plugin, prints its PID and waits to be killed.
func host(path string) {
	log := &logBuffer{}
	cfg := plugin.Config{StartTimeout: patience, Logger: slog.New(slog.NewTextHandler(log, nil))}
	_, err := plugin.Unlocked(context.Background(), cfg, path, pythontest.Environment)
	m := pidPattern.FindStringSubmatch(log.String())
	if err != nil || m == nil {
		fmt.Println(err, log)
		os.Exit(1)
	}
	fmt.Println(m[1])
	time.Sleep(10 * patience)
}

// A logBuffer collects the log output of a test's plugins.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

var pidPattern = regexp.MustCompile(`msg="plugin started".* pid=(\d+)`)

// pid returns the PID of the most recently started plugin.
func (l *logBuffer) pid(t *testing.T) int {
	t.Helper()
	all := pidPattern.FindAllStringSubmatch(l.String(), -1)
	if len(all) == 0 {
		t.Fatalf("the log is\n%s\nwant a line on a started plugin", l)
	}
	pid, err := strconv.Atoi(all[len(all)-1][1])
	if err != nil {
		t.Fatal(err)
	}
	return pid
}

// open runs Python source as a plugin until the test ends.
func open(t *testing.T, cfg plugin.Config, main string) (*plugin.Assignor, *logBuffer) {
	t.Helper()
	pythontest.Use(t)
	log := &logBuffer{}
	cfg.Private, cfg.StartTimeout = t.TempDir(), patience
	if cfg.CallTimeout == 0 {
		cfg.CallTimeout = patience
	}
	cfg.NoticeTimeout = patience
	cfg.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))

	a, err := plugin.Unlocked(context.Background(), cfg, pythontest.Write(t, "test", main), pythontest.Environment)
	if err != nil {
		t.Fatalf("Unlocked = %v, want nil; the log:\n%s", err, log)
	}
	t.Cleanup(func() {
		if err := a.Close(); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Logf("the log:\n%s", log)
		}
	})
	return a, log
}

// eventually waits until f is true.
func eventually(t *testing.T, what string, f func() bool) {
	t.Helper()
	if !poll.Within(patience, 5*time.Millisecond, f) {
		t.Fatalf("timed out, want %s", what)
	}
}

// groupOf returns a group whose members m000, m001, ... subscribe to all
// topics. Each topic has the given number of partitions.
func groupOf(members, topics int, partitions int32) *strategy.Group {
	g := &strategy.Group{Name: "group", Generation: 2, Leader: "m000"}
	var names []string
	for i := range topics {
		name := fmt.Sprintf("tenant%03d.topic", i)
		names = append(names, name)
		g.Topics = append(g.Topics, strategy.Topic{Name: name, Partitions: partitions})
	}
	for i := range members {
		g.Members = append(g.Members, strategy.Member{
			ID: fmt.Sprintf("m%03d", i), Topics: names, Generation: strategy.NoGeneration,
		})
	}
	return g
}

// toFirst is a Python assignor that gives all partitions to the first member.
// It first runs any Python code in the group's name.
const toFirst = `
import logging, os, signal, sys, time
print("printed before")
from assignkit_plugin import serve
print("printed in between", flush=True)
os.write(1, b"written past Python\n")

def assign(group):
    todo = group.name.partition(" ")[2]
    if todo:
        exec(todo)
    return {group.members[0].id: {t.name: list(range(t.partitions)) for t in group.topics}}

serve(assign, name="first", version="1.2.3")
`

// doing returns a group that makes the [toFirst] assignor run the given line of
// Python.
func doing(what string) *strategy.Group {
	g := groupOf(2, 1, 3)
	g.Name = "group " + what
	return g
}
