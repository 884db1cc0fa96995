//go:build e2e

package cli

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// lockedPlugin installs a plugin and writes its lock file. It returns the
// plugin's folder, and the temporary directory in which running plugins get
// their private folders.
func lockedPlugin(t *testing.T, name string) (folder, temp string) {
	t.Helper()
	folder, temp = t.TempDir(), t.TempDir()
	t.Setenv("TMPDIR", temp)
	if err := putPlugin(folder, name, ""); err != nil {
		t.Fatal(err)
	}
	lockPlugin(t, folder, name)
	return folder, temp
}

func lockPlugin(t *testing.T, folder, name string) {
	t.Helper()
	var out bytes.Buffer
	if code := Main(context.Background(), []string{"plugin", "lock", filepath.Join(folder, "assignor-"+name)},
		Streams{Out: &out, Err: &out}); code != exitOK {
		t.Fatal(out.String())
	}
}

// TestPluginsInterrupted interrupts commands whose plugins loop forever or exit
// slowly. No plugin may remain when Main returns.
func TestPluginsInterrupted(t *testing.T) {
	folder, temp := lockedPlugin(t, "slow")
	if err := putPlugin(folder, "stuck", ""); err != nil {
		t.Fatal(err)
	}
	spec := "plugin:slow?timeout=600000&lock=" + filepath.ToSlash(filepath.Join(folder, "assignors.lock"))
	stop := make(chan struct{})
	defer close(stop)
	for _, test := range []struct {
		args []string
		says string // output to wait for before the interrupt
	}{
		{[]string{"simulate", "--topics", "hang=3", "--members", "2", "-s", spec}, ""},
		{[]string{"assign", "-s", spec}, "assignment"},
		{[]string{"plugin", "test", "--timeout", "10m", filepath.Join(folder, "assignor-stuck")}, ""},
	} {
		ctx, cancel := context.WithCancel(context.Background())
		var out, errs shared
		in := &groupThenNever{group: `{"topics": {"orders": 3}, "members": [{"id": "a", "topics": ["orders"]}]}` + "\n",
			never: never{stop}}
		done := make(chan int, 1)
		go func() { done <- Main(ctx, test.args, Streams{In: in, Out: &out, Err: &errs}) }()
		until(t, fmt.Sprint(test.args), func() bool {
			copies, _ := filepath.Glob(filepath.Join(temp, "ak-*", "run-*", "assignor-*"))
			return len(copies) > 0 && strings.Contains(out.String(), test.says)
		})
		cancel()
		if code := <-done; code != exitInterrupted || !strings.HasSuffix(errs.String(), "assignctl: interrupted\n") {
			t.Errorf("%v: exit %d, %q", test.args, code, errs.String())
		}
		if left := pluginRemains(temp, temp); len(left) > 0 {
			t.Errorf("%v: left behind: %v", test.args, left)
		}
	}
}

// groupThenNever is a reader that returns one group's JSON and then blocks.
type groupThenNever struct {
	group string
	never
}

func (g *groupThenNever) Read(p []byte) (int, error) {
	if g.group == "" {
		return g.never.Read(p)
	}
	n := copy(p, g.group)
	g.group = g.group[n:]
	return n, nil
}
