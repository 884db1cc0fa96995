//go:build unix

package suite

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/supervisor"
)

// The table has every reason to reject a plugin before starting it. Find must
// report each one too, and the error must suggest a fix.
func TestUnsafeOrUnlockedPluginIsRefused(t *testing.T) {
	type place struct {
		dir  string // a folder that contains the locked plugin assignor-sticky
		path string
		cfg  *plugin.Config
		lock *plugin.Lock
	}
	change := func(t *testing.T, p place, change func(*plugin.Locked)) {
		change(&p.lock.Plugins[0])
		relock(t, *p.cfg, p.lock)
	}
	check := func(t *testing.T, errs ...error) {
		t.Helper()
		for _, err := range errs {
			if err != nil {
				t.Fatal(err)
			}
		}
	}

	tests := []struct {
		name  string
		setUp func(*testing.T, place)
		want  error
		words string // the expected error text, in which DIR stands for the folder
	}{
		{
			name:  "not in the lock",
			setUp: func(t *testing.T, p place) { change(t, p, func(e *plugin.Locked) { e.Name = "other" }) },
			want:  plugin.ErrNotLocked,
			words: "DIR/assignors.lock does not list it; review the plugin, then lock it with " +
				"\"assignctl plugin lock --lock DIR/assignors.lock PATH\"",
		},
		{
			name: "not for this platform",
			setUp: func(t *testing.T, p place) {
				change(t, p, func(e *plugin.Locked) {
					e.SHA256 = map[string]string{
						"plan9/mips": strings.Repeat("a", 64), "linux/s390x": strings.Repeat("b", 64),
					}
				})
			},
			want: plugin.ErrNotLocked,
			words: "sticky is locked for linux/s390x, plan9/mips, not for " + pluginfile.Platform() +
				": lock an executable for that platform too",
		},
		{
			name:  "another protocol",
			setUp: func(t *testing.T, p place) { change(t, p, func(e *plugin.Locked) { e.Protocol = 2 }) },
			want:  plugin.ErrStart,
			words: "plugin protocol version 2, but this application uses version 1: rebuild it",
		},
		{
			name:  "no file",
			setUp: func(t *testing.T, p place) { check(t, os.Remove(p.path)) },
			want:  plugin.ErrNotFound,
			words: "no assignor-sticky in DIR",
		},
		{
			name: "in two folders",
			setUp: func(t *testing.T, p place) {
				other := plugintest.Folder(t)
				plugintest.Install(t, other, "sticky")
				p.cfg.Folders = append(p.cfg.Folders, other)
			},
			want:  plugin.ErrUnsafe,
			words: "several executables have this name; keep only one of: DIR/assignor-sticky, ",
		},
		{
			name: "a link out of the folder",
			setUp: func(t *testing.T, p place) {
				check(t, os.Remove(p.path), os.Symlink(plugintest.Install(t, plugintest.Folder(t), "sticky"), p.path))
			},
			want:  plugin.ErrUnsafe,
			words: "DIR/assignor-sticky links to ",
		},
		{
			name: "a link to a folder beside it",
			setUp: func(t *testing.T, p place) {
				sub := filepath.Join(filepath.Dir(p.dir), "plugins-of-others")
				check(t, os.Mkdir(sub, 0o755), os.Remove(p.path))
				check(t, os.Symlink("../plugins-of-others/assignor-sticky", p.path))
				plugintest.Install(t, sub, "sticky")
			},
			want:  plugin.ErrUnsafe,
			words: "which is outside the folder: copy the file into the folder",
		},
		{
			name: "a link to a folder for everybody",
			setUp: func(t *testing.T, p place) {
				sub := filepath.Join(p.dir, "v1")
				check(t, os.Mkdir(sub, 0o755), os.Remove(p.path), os.Symlink("v1/assignor-sticky", p.path))
				plugintest.Install(t, sub, "sticky")
				check(t, os.Chmod(sub, 0o777))
			},
			want:  plugin.ErrUnsafe,
			words: "the folder DIR/v1 is world-writable: chmod o-w DIR/v1, or mount it read-only",
		},
		{
			name:  "a link to nothing",
			setUp: func(t *testing.T, p place) { check(t, os.Remove(p.path), os.Symlink("nowhere", p.path)) },
			want:  os.ErrNotExist,
			words: "DIR/nowhere",
		},
		{
			name: "a link to itself",
			setUp: func(t *testing.T, p place) {
				check(t, os.Remove(p.path), os.Symlink("assignor-sticky", p.path))
			},
			words: "too many links",
		},
		{
			name:  "a folder for everybody",
			setUp: func(t *testing.T, p place) { check(t, os.Chmod(p.dir, 0o777)) },
			want:  plugin.ErrUnsafe,
			words: "the folder DIR is world-writable: chmod o-w DIR",
		},
		{
			name:  "a sticky folder for everybody",
			setUp: func(t *testing.T, p place) { check(t, os.Chmod(p.dir, 0o777|os.ModeSticky)) },
			want:  plugin.ErrUnsafe,
			words: "the folder DIR is world-writable: chmod o-w DIR",
		},
		{
			name:  "in a folder for everybody",
			setUp: func(t *testing.T, p place) { check(t, os.Chmod(filepath.Dir(p.dir), 0o777)) },
			want:  plugin.ErrUnsafe,
			words: "chmod o-w ",
		},
		{
			name:  "a file for everybody",
			setUp: func(t *testing.T, p place) { plugintest.Write(t, p.path, "#!/bin/sh\n", 0o757) },
			want:  plugin.ErrUnsafe,
			words: "DIR/assignor-sticky is world-writable: chmod o-w DIR/assignor-sticky",
		},
		{
			name:  "a folder",
			setUp: func(t *testing.T, p place) { check(t, os.Remove(p.path), os.Mkdir(p.path, 0o755)) },
			want:  plugin.ErrUnsafe,
			words: "DIR/assignor-sticky is not a regular file",
		},
		{
			name:  "a pipe",
			setUp: func(t *testing.T, p place) { check(t, os.Remove(p.path), syscall.Mkfifo(p.path, 0o755)) },
			want:  plugin.ErrUnsafe,
			words: "DIR/assignor-sticky is not a regular file",
		},
		{
			name:  "not executable",
			setUp: func(t *testing.T, p place) { plugintest.Write(t, p.path, "#!/bin/sh\n", 0o644) },
			want:  plugin.ErrUnsafe,
			words: "DIR/assignor-sticky is not executable: chmod +x DIR/assignor-sticky",
		},
		{
			name: "too large",
			setUp: func(t *testing.T, p place) {
				plugintest.Write(t, p.path, "#!/bin/sh\n", 0o755)
				check(t, os.Truncate(p.path, pluginfile.MaxExecutable+1))
			},
			want:  plugin.ErrUnsafe,
			words: "the maximum for an executable is 1073741824",
		},
		{
			name:  "another file",
			setUp: func(t *testing.T, p place) { plugintest.Write(t, p.path, "#!/bin/sh\n", 0o755) },
			want:  plugin.ErrChanged,
			words: "if the change is intended, lock it again with \"assignctl plugin lock\"",
		},
		{
			name: "that of another platform",
			setUp: func(t *testing.T, p place) {
				other := "#!/bin/sh\nexit 7\n"
				plugintest.Write(t, p.path, other, 0o755)
				_, sum, err := pluginfile.Sum(p.path)
				check(t, err)
				change(t, p, func(e *plugin.Locked) { e.SHA256["plan9/mips"] = sum })
			},
			want: plugin.ErrChanged,
			words: "DIR/assignor-sticky is the executable for plan9/mips, but this host is " + pluginfile.Platform() +
				": install the one for this platform",
		},
	}

	for _, c := range tests {
		t.Run(c.name, func(t *testing.T) {
			dir := plugintest.Folder(t)
			cfg := testConfig(t, dir)
			p := place{dir: dir, path: plugintest.Install(t, dir, "sticky"), cfg: &cfg}
			p.lock = lockSelf(t, cfg, "sticky")
			c.setUp(t, p)
			words := strings.ReplaceAll(c.words, "DIR", dir)
			checkRefusal := func(call string, err error) {
				t.Helper()
				if err == nil || c.want != nil && !errors.Is(err, c.want) || !strings.Contains(err.Error(), words) {
					t.Errorf("%s = %v, want %v with %q", call, err, c.want, words)
				}
			}

			checkRefusal("the first call", use(cfg))

			found, err := pluginfile.Find(cfg.Lock, cfg.Folders)
			if err != nil { // Find fails if the lock file's own folder is unsafe
				checkRefusal("Find", err)
				return
			}
			for _, f := range found {
				if f.Name == "sticky" {
					checkRefusal("Found.Err", f.Err)
				}
			}
		})
	}
}

// use opens a catalog and calls the plugin "sticky" once.
func use(cfg plugin.Config) (err error) {
	c, err := plugin.Open(cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()

	a, err := c.Load("sticky")
	if err != nil {
		return err
	}
	_, err = a.Assign(context.Background(), supervisor.SelfTestGroups()[0])
	return errors.Join(err, a.Close())
}

func TestSafeFoldersAreAccepted(t *testing.T) {
	for name, arrange := range map[string]func(t *testing.T, dir, path string){
		"plain": func(*testing.T, string, string) {},
		"a link within the folder": func(t *testing.T, _, path string) {
			if err := errors.Join(os.Rename(path, path+"-1.4"), os.Symlink("assignor-sticky-1.4", path)); err != nil {
				t.Fatal(err)
			}
		},
		"in a sticky folder for everybody": func(t *testing.T, dir, _ string) {
			if err := os.Chmod(filepath.Dir(dir), 0o777|os.ModeSticky); err != nil {
				t.Fatal(err)
			}
		},
		"for the group": func(t *testing.T, dir, _ string) {
			if err := os.Chmod(dir, 0o775); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := plugintest.Folder(t)
			cfg := testConfig(t, dir)
			path := plugintest.Install(t, dir, "sticky")
			lockSelf(t, cfg, "sticky")
			arrange(t, dir, path)

			if err := use(cfg); err != nil {
				t.Errorf("the first call = %v, want nil", err)
			}
		})
	}
}

func TestLoadRefusesInvalidNames(t *testing.T) {
	dir := plugintest.Folder(t)
	cfg := testConfig(t, dir)
	plugintest.Install(t, dir, "sticky")
	lockSelf(t, cfg, "sticky")
	catalog, err := plugin.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer catalog.Close()

	names := []string{
		"", ".", "..", "../sticky", "/sticky", "a/b", `a\b`, "sticky/", "x/../sticky",
		"Sticky", "sticky\x00", "sticky\n", "-x", "x-", strings.Repeat("x", 64),
	}

	for _, name := range names {
		_, err := catalog.Load(name)
		if !errors.Is(err, plugin.ErrUnsafe) {
			t.Errorf("Load(%q) = %v, want ErrUnsafe", name, err)
			continue
		}
		for _, want := range []string{"invalid plugin name", "use up to 63 lowercase letters and digits"} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("Load(%q) = %v, want %q in it", name, err, want)
			}
		}
	}
}

func TestOpenRefusesWorldWritableLockFile(t *testing.T) {
	dir := plugintest.Folder(t)
	cfg := testConfig(t, dir)
	plugintest.Install(t, dir, "sticky")
	lockSelf(t, cfg, "sticky")
	if err := os.Chmod(cfg.Lock, 0o646); err != nil {
		t.Fatal(err)
	}

	if _, err := plugin.Open(cfg); !errors.Is(err, plugin.ErrUnsafe) ||
		!strings.Contains(err.Error(), "chmod o-w "+cfg.Lock) {
		t.Errorf("Open = %v, want ErrUnsafe with the chmod command", err)
	}

	// The lock file may be a symbolic link within its folder, as files in a
	// Kubernetes ConfigMap are.
	err := errors.Join(
		os.Chmod(cfg.Lock, 0o644),
		os.Rename(cfg.Lock, cfg.Lock+"-1"),
		os.Symlink(plugin.DefaultLock+"-1", cfg.Lock),
	)
	if err != nil {
		t.Fatal(err)
	}
	if err := use(cfg); err != nil {
		t.Errorf("the first call with a linked lock file = %v, want nil", err)
	}
}
