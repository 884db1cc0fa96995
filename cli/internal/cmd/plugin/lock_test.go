package plugin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/internal/pluginfile"
	host "github.com/assignkit/assignkit/plugin"
)

func TestLockOptions(t *testing.T) {
	for args, want := range map[string]string{
		"a/assignor-x":                "[a/assignor-x] in a/assignors.lock",
		"assignor-x":                  "[assignor-x] in assignors.lock",
		"a/assignor-x ./a/assignor-y": "[a/assignor-x ./a/assignor-y] in a/assignors.lock",
		"a/assignor-x b/assignor-y": "usage: the executables are in different directories; choose the " +
			"lock file with --lock",
		"a/assignor-x b/assignor-y --lock c/d": "[a/assignor-x b/assignor-y] in c/d",
		"--remove x":                           "[] in assignors.lock without [x]",
		"assignor-x --env A --env B --version 1.0.0 --dry-run": "[assignor-x] in assignors.lock with [A B] of 1.0.0 dry",
		"":        "usage: no plugin given; name the executables to lock",
		"a/b":     "usage: a/b: a plugin executable must be named assignor-NAME",
		"--no":    "unknown flag: --no",
		"--env":   "flag needs an argument: --env",
		"a --env": "flag needs an argument: --env",
	} {
		got := ""
		streams, _, _ := iostreams.Test("")
		cmd := newLock(streams, func(_ context.Context, o *lockOptions) error {
			got = fmt.Sprintf("%v in %s", o.paths, strings.ReplaceAll(o.lock, `\`, "/"))
			if len(o.env) > 0 {
				got += fmt.Sprintf(" with %v", o.env)
			}
			if o.version != "" {
				got += " of " + o.version
			}
			if len(o.remove) > 0 {
				got += fmt.Sprintf(" without %v", o.remove)
			}
			if o.dryRun {
				got += " dry"
			}
			return nil
		})
		cmd.SilenceErrors, cmd.SilenceUsage = true, true
		cmd.SetArgs(strings.Fields(args))
		if err := cmd.Execute(); err != nil {
			got = err.Error()
			if _, ok := errors.AsType[*cmdutil.UsageError](err); ok {
				got = "usage: " + got
			}
		}
		if got != want {
			t.Errorf("%s: %s, not %s", args, got, want)
		}
	}
}

// TestChanges checks the descriptions of changed entries.
func TestChanges(t *testing.T) {
	entry := func(change func(*pluginfile.Locked)) pluginfile.Locked {
		p := pluginfile.Locked{Name: "x", Version: "1.0.0", Protocol: 1, Assignor: "x", Rebalance: "eager", SHA256: map[string]string{"linux/amd64": "aa"}}
		change(&p)
		return p
	}
	same := func(*pluginfile.Locked) {}
	for want, change := range map[string]func(*pluginfile.Locked){
		"unchanged":         same,
		"version was 1.0.0": func(p *pluginfile.Locked) { p.Version = "1.1.0" },
		"assignor was x, eager": func(p *pluginfile.Locked) {
			p.Rebalance, p.UserData = "cooperative",
				true
		},
		"environment was empty":        func(p *pluginfile.Locked) { p.Environment = []string{"A"} },
		"linux/amd64 has a new sha256": func(p *pluginfile.Locked) { p.SHA256["linux/amd64"] = "bb" },
		"linux/arm64 is new":           func(p *pluginfile.Locked) { p.SHA256["linux/arm64"] = "bb" },
		"any is new, linux/amd64 is no longer locked": func(p *pluginfile.Locked) {
			p.SHA256 = map[string]string{"any": "bb"}
		},
	} {
		if got := changed(entry(same), entry(change)); got != want {
			t.Errorf("%q, not %q", got, want)
		}
	}
}

func TestHint(t *testing.T) {
	script := filepath.Join(t.TempDir(), "assignor-x")
	if err := os.WriteFile(script, []byte("#!/usr/bin/env python3\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	start := &host.Error{Plugin: "x", Op: "start", Err: host.ErrStart}
	for _, test := range []struct {
		err  error
		path string
		env  []string
		want bool
	}{
		{start, script, nil, true},
		{start, script, []string{"HOME"}, true},
		{start, script, []string{"PATH"}, false},
		{start, script + "-none", nil, false},
		{host.ErrUnsafe, script, nil, false},
	} {
		got := hint(test.err, test.path, test.env)
		if !errors.Is(got, test.err) || strings.Contains(got.Error(), "--env PATH") != test.want {
			t.Errorf("%v of %s with %v: %v", test.err, test.path, test.env, got)
		}
	}
}
