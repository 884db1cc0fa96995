package suite

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/supervisor"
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
func (s script) put(t testing.TB, dir, name string) plugin.Locked {
	t.Helper()
	bins := filepath.Join(filepath.Dir(dir), "bin")
	bin := filepath.Join(bins, pluginfile.FilePrefix+"scripted")
	if err := os.Mkdir(bins, 0o755); err == nil {
		plugintest.Install(t, bins, "scripted")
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
	path := filepath.Join(dir, pluginfile.FilePrefix+name)
	// Replace the file atomically, as an installer would.
	plugintest.Write(t, path+".new", text, 0o755)
	if err := os.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}

	_, sum, err := pluginfile.Sum(path)
	if err != nil {
		t.Fatal(err)
	}
	p := anEntry(name)
	p.Version = s.version
	p.Assignor = s.name
	p.SHA256 = map[string]string{pluginfile.AnyPlatform: sum}
	return p
}

// lockScript installs a script as a plugin, and writes a lock file for it.
func lockScript(t testing.TB, cfg plugin.Config, name string, s script) {
	t.Helper()
	relock(t, cfg, &plugin.Lock{Plugins: []plugin.Locked{s.put(t, cfg.Folders[0], name)}})
}

// playScripted is the main function of the plugin that a [script] starts.
func playScripted() {
	note("started")
	if out := os.Getenv("PLAY_OUT"); out != "" {
		_ = os.WriteFile(out, []byte(strings.Join(os.Environ(), "\x00")), 0o600)
	}
	plugin.Serve(scripted{})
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
	cfg := plugin.Config{
		Lock: filepath.Join(os.Getenv("PLAY_FOLDER"), plugin.DefaultLock), Private: os.Getenv("PLAY_PRIVATE"),
	}
	cfg.StartTimeout, cfg.CallTimeout = plugintest.Patience, plugintest.Patience
	c, err := plugin.Open(cfg)
	if err == nil {
		defer c.Close()
		var a *plugin.Assignor
		a, err = c.Load("sticky")
		if err == nil {
			_, err = a.Assign(context.Background(), supervisor.SelfTestGroups()[0])
		}
	}

	fmt.Println("answered:", err)
	_, _ = bufio.NewReader(os.Stdin).ReadByte()
}

// hostProcess starts a host process and waits for its plugin's first response.
// The returned function shuts the host down cleanly.
func hostProcess(t testing.TB, cfg plugin.Config) (cmd *exec.Cmd, end func()) {
	t.Helper()
	cmd = exec.Command(plugintest.Install(t, plugintest.Folder(t), "host"))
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
