package plugin

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/poll"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A script is a configurable test plugin: a small file that sets its options
// and runs the test binary.
type script struct {
	version string // default "1"
	name    string // protocol name; default "sticky"
	fault   string // the failure of a fake process; see followsScript
	gate    string // Assign waits until this file exists
	log     string // the plugin appends "started VERSION" and "asked VERSION" to this file
	out     string // the plugin writes its environment to this file
}

// put installs the script as the named plugin, and returns its lock file entry.
func (s script) put(t testing.TB, dir, name string) Locked {
	t.Helper()
	bins := filepath.Join(filepath.Dir(dir), "bin")
	bin := filepath.Join(bins, FilePrefix+"scripted")
	if err := os.Mkdir(bins, 0o755); err == nil {
		executable(t, bins, "scripted")
	}

	if s.version == "" {
		s.version = "1"
	}
	if s.name == "" {
		s.name = "sticky"
	}

	text := fmt.Sprintf(
		"#!/bin/sh\nPLAY_VERSION=%q PLAY_NAME=%q PLAY_FAULT=%q PLAY_GATE=%q PLAY_LOG=%q PLAY_OUT=%q exec %q\n",
		s.version, s.name, s.fault, s.gate, s.log, s.out, bin)
	path := filepath.Join(dir, FilePrefix+name)
	// Replace the file atomically, as an installer would.
	write(t, path+".new", text, 0o755)
	if err := os.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}

	_, sum, err := Sum(path)
	if err != nil {
		t.Fatal(err)
	}
	p := anEntry(name)
	p.Version = s.version
	p.Assignor = s.name
	p.SHA256 = map[string]string{AnyPlatform: sum}
	return p
}

// lockScript installs a script as a plugin, and writes a lock file for it.
func lockScript(t testing.TB, cfg Config, name string, s script) {
	t.Helper()
	relock(t, cfg, &Lock{Plugins: []Locked{s.put(t, cfg.Folders[0], name)}})
}

// playScripted is the main function of the plugin that a [script] starts.
func playScripted() {
	note("started")
	if out := os.Getenv("PLAY_OUT"); out != "" {
		_ = os.WriteFile(out, []byte(strings.Join(os.Environ(), "\x00")), 0o600)
	}
	Serve(scripted{})
}

func note(what string) {
	f, err := os.OpenFile(os.Getenv("PLAY_LOG"), os.O_APPEND|os.O_WRONLY|os.O_CREATE, 0o600)
	if err == nil {
		_, _ = fmt.Fprintf(f, "%s %s\n", what, os.Getenv("PLAY_VERSION"))
		_ = f.Close()
	}
}

type scripted struct{ sticky.Assignor }

func (scripted) Name() string    { return os.Getenv("PLAY_NAME") }
func (scripted) Version() string { return os.Getenv("PLAY_VERSION") }
func (s scripted) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	note("asked")
	for gate := os.Getenv("PLAY_GATE"); gate != ""; time.Sleep(time.Millisecond) {
		if _, err := os.Stat(gate); err == nil {
			break
		}
	}
	return s.Assignor.Assign(ctx, g)
}

// playHost opens the catalog named in its environment, calls the plugin, prints
// a line and waits for EOF.
func playHost() {
	cfg := Config{Lock: filepath.Join(os.Getenv("PLAY_FOLDER"), DefaultLock), Private: os.Getenv("PLAY_PRIVATE")}
	cfg.StartTimeout, cfg.CallTimeout = patience, patience
	c, err := Open(cfg)
	if err == nil {
		defer c.Close()
		var a *Assignor
		a, err = c.Load("sticky")
		if err == nil {
			_, err = a.Assign(context.Background(), testGroups()[0])
		}
	}

	fmt.Println("answered:", err)
	_, _ = bufio.NewReader(os.Stdin).ReadByte()
}

// hostProcess starts a host process and waits for its plugin's first response.
// The returned function shuts the host down cleanly.
func hostProcess(t testing.TB, cfg Config) (cmd *exec.Cmd, end func()) {
	t.Helper()
	cmd = exec.Command(executable(t, folder(t), "host"))
	cmd.Env = []string{"PLAY_FOLDER=" + cfg.Folders[0], "PLAY_PRIVATE=" + cfg.Private}
	cmd.Stderr = t.Output()
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}

	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})

	line, err := bufio.NewReader(stdout).ReadString('\n')
	if line != "answered: <nil>\n" {
		t.Fatalf("the host printed %q, %v, want \"answered: <nil>\"", line, err)
	}
	return cmd, func() {
		_ = stdin.Close()
		if err := cmd.Wait(); err != nil {
			t.Error(err)
		}
	}
}

// open opens a catalog, and closes it at the end of the test.
func open(t testing.TB, cfg Config) *Catalog {
	t.Helper()
	c, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

func load(t testing.TB, c *Catalog, name string) *Assignor {
	t.Helper()
	a, err := c.Load(name)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func ask(a *Assignor) error {
	_, err := a.Assign(context.Background(), testGroups()[0])
	return err
}

// until waits for a condition.
func until(t testing.TB, what string, is func() bool) {
	t.Helper()
	if !poll.Within(30*time.Second, 2*time.Millisecond, is) {
		t.Fatalf("timed out, want this to hold: %s", what)
	}
}

func lines(path string) []string {
	text, _ := os.ReadFile(path)
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

// count returns how often a line occurs in a log.
func count(log, line string) int {
	n := 0
	for _, l := range lines(log) {
		if l == line {
			n++
		}
	}
	return n
}

// inFolder returns the sorted names of a folder's entries.
func inFolder(t testing.TB, dir string) []string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	slices.Sort(names)
	return names
}
