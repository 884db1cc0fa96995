//go:build unix

package suite

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/strategy"
)

// lockedPlugins creates plugins and a lock file with wrong checksums. Loading
// the plugins must still succeed, because Load does not verify checksums.
func lockedPlugins(t testing.TB, plugins int) (cfg plugin.Config, names []string) {
	t.Helper()
	dir := plugintest.Folder(t)
	private := t.TempDir()

	lock := &plugin.Lock{}
	for i := range plugins {
		name := fmt.Sprintf("p%d", i)
		plugintest.Install(t, dir, name)
		lock.Add(plugin.Locked{
			Name: name, Version: "1.0.0", Protocol: pluginfile.ProtocolVersion,
			Assignor: "sticky", Rebalance: strategy.ProtocolEager.String(),
			SHA256: map[string]string{pluginfile.Platform(): strings.Repeat("0", 64)},
		})
		names = append(names, name)
	}

	cfg = plugin.Config{
		StartTimeout: plugintest.Patience, CallTimeout: plugintest.Patience,
		Lock: filepath.Join(dir, plugin.DefaultLock), Private: private,
		Logger: slog.New(slog.DiscardHandler),
	}
	if err := lock.Write(cfg.Lock); err != nil {
		t.Fatal(err)
	}
	return cfg, names
}

// loadAll opens a catalog and loads the named plugins, as a host does at
// startup.
func loadAll(t testing.TB, cfg plugin.Config, names []string) *plugin.Catalog {
	c, err := plugin.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if _, err := c.Load(name); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

func TestLoadStartsNothing(t *testing.T) {
	cfg, names := lockedPlugins(t, 5)
	before := runtime.NumGoroutine()

	catalog := loadAll(t, cfg, names)

	if now := runtime.NumGoroutine(); now > before {
		t.Errorf("Load started %d goroutines, want 0", now-before)
	}
	if left, _ := os.ReadDir(cfg.Private); len(left) > 0 {
		t.Errorf("Load made %s in the private folder, want nothing", left[0].Name())
	}
	for _, s := range catalog.Stats() {
		if s.Running || s.Starts > 0 || s.Failures > 0 {
			t.Errorf("Stats = %+v, want no process, starts or failures", s)
		}
	}
	if err := catalog.Close(); err != nil {
		t.Errorf("Close = %v, want nil", err)
	}
}

// If an executable changes after Load, the fallback must assign, one log line
// must give the cause, and nothing may leak.
func TestExecutableChangedAfterLoadFallsBack(t *testing.T) {
	plugintest.LinuxOnly(t)
	foreign := "\x7fELF\x02\x01\x01" + strings.Repeat("\x00", 9) + "\x02\x00\xf3\x00" + strings.Repeat("\x00", 60)

	tests := map[string]struct {
		locked string // the file's content when the lock file is written
		text   string // the file's content when the plugin is called; "" removes the file
		mode   os.FileMode
		want   error
		cause  string
	}{
		"swapped": {
			locked: "#!/bin/sh\n",
			text:   "#!/bin/sh\nexit 9\n",
			mode:   0o755,
			want:   plugin.ErrChanged,
			cause:  "lock it again",
		},
		"no bit to be run": {
			locked: "#!/bin/sh\n",
			text:   "#!/bin/sh\n",
			mode:   0o644,
			want:   plugin.ErrUnsafe,
			cause:  "is not executable: chmod +x",
		},
		"for everybody to write": {
			locked: "#!/bin/sh\n",
			text:   "#!/bin/sh\n",
			mode:   0o757,
			want:   plugin.ErrUnsafe,
			cause:  "chmod o-w",
		},
		"gone": {locked: "#!/bin/sh\n", want: plugin.ErrNotFound, cause: "assignor-p: no such file"},
		"for another platform": {
			locked: foreign,
			text:   foreign,
			mode:   0o755,
			want:   plugin.ErrStart,
			cause:  "the file is an executable for linux/riscv64, but this host is " + pluginfile.Platform(),
		},
	}

	for name, c := range tests {
		t.Run(name, func(t *testing.T) {
			fixture := plugintest.NewFixture(t)
			dir := plugintest.Folder(t)
			cfg := plugin.Config{
				StartTimeout: plugintest.Patience, CallTimeout: plugintest.Patience,
				Lock: filepath.Join(dir, plugin.DefaultLock), Private: fixture.Dir,
				Logger: slog.New(slog.NewTextHandler(fixture.Log, nil)),
			}
			path := filepath.Join(dir, pluginfile.FilePrefix+"p")
			plugintest.Write(t, path, c.locked, 0o755)
			entry := anEntry("p")
			entry.SHA256[pluginfile.Platform()] = fmt.Sprintf("%x", sha256.Sum256([]byte(c.locked)))
			relock(t, cfg, &plugin.Lock{Plugins: []plugin.Locked{entry}})
			catalog := open(t, cfg)
			assignor := load(t, catalog, "p")

			if c.text == "" {
				_ = os.Remove(path)
			} else {
				plugintest.Write(t, path, c.text, c.mode)
			}

			var failed error
			f := &strategy.FallbackAssignor{
				First:     assignor,
				Then:      []strategy.Assignor{plugintest.AllToFirst{}},
				Timeout:   plugintest.Patience,
				Logger:    cfg.Logger,
				OnFailure: func(x strategy.Failure) { failed = x.Err },
			}
			got, err := f.Assign(context.Background(), plugintest.SmallGroup())

			want, _ := plugintest.AllToFirst{}.Assign(context.Background(), plugintest.SmallGroup())
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("Assign = %v, %v, want the fallback's %v", got, err, want)
			}
			if !errors.Is(failed, c.want) {
				t.Errorf("the plugin's failure = %v, want %v", failed, c.want)
			}
			if lines := fixture.Log.Warnings(); len(lines) != 1 || !strings.Contains(lines[0], c.cause) {
				t.Errorf("warnings = %q, want one line with %q", lines, c.cause)
			}
			refused := int64(1)
			if errors.Is(c.want, plugin.ErrStart) {
				refused = 0
			}
			if st := assignor.Stats(); st.Starts != 0 || st.Failures != 1 || st.Causes.Refused != refused {
				t.Errorf("Stats = %+v, want 0 starts, 1 failure and %d refused", st, refused)
			}

			if err := catalog.Close(); err != nil {
				t.Errorf("Close = %v, want nil", err)
			}
			fixture.CheckNoLeaks(t)
		})
	}
}

func TestUnlockedNamesAMissingLoader(t *testing.T) {
	plugintest.LinuxOnly(t)
	program, err := os.ReadFile("/bin/true")
	if err != nil || !strings.Contains(string(program), "/ld-linux") {
		t.Skip("there is no dynamically linked /bin/true")
	}
	path := filepath.Join(plugintest.Folder(t), pluginfile.FilePrefix+"x")
	changed := strings.Replace(string(program), "/ld-linux", "/ld-other", 1)
	if err := os.WriteFile(path, []byte(changed), 0o755); err != nil {
		t.Fatal(err)
	}
	cfg := plugin.Config{
		Private: plugintest.ShortFolder(t), StartTimeout: plugintest.Patience, Logger: slog.New(slog.DiscardHandler),
	}

	_, err = plugin.Unlocked(t.Context(), cfg, path)

	for _, want := range []string{"dynamic loader", "/ld-other", "CGO_ENABLED=0"} {
		if !errors.Is(err, plugin.ErrStart) || !strings.Contains(err.Error(), want) {
			t.Errorf("Unlocked() = %v, want ErrStart with %q", err, want)
		}
	}
}

func TestUnlockedReportsFilesThatCannotRun(t *testing.T) {
	plugintest.LinuxOnly(t)

	tests := map[string]struct {
		text  string
		mode  os.FileMode
		want  error
		cause string
	}{
		"no executable": {text: "x", mode: 0o755, want: plugin.ErrStart, cause: "exec format error"},
		"another platform": {
			text: "\x7fELF\x02\x01\x01" + strings.Repeat("\x00", 9) + "\x02\x00\xb7\x00" +
				strings.Repeat("\x00", 60),
			mode:  0o755,
			want:  plugin.ErrStart,
			cause: "exec format error",
		},
		"no interpreter": {
			text:  "#!/no/such/interpreter\n",
			mode:  0o755,
			want:  plugin.ErrStart,
			cause: "the interpreter in its first line may be missing",
		},
		"no bit to be run": {text: "#!/bin/sh\n", mode: 0o644, want: plugin.ErrUnsafe, cause: "chmod +x"},
		"script that ends": {
			text:  "#!/bin/sh\necho the cause >&2\nexit 9\n",
			mode:  0o755,
			want:  plugin.ErrStart,
			cause: "it exited: exit status 9 before it was ready; it wrote: the cause",
		},
		"script that is mute": {
			text: "#!/bin/sh\n", mode: 0o755, want: plugin.ErrStart, cause: "it exited with status 0",
		},
	}

	for name, c := range tests {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(plugintest.Folder(t), pluginfile.FilePrefix+"x")
			if err := os.WriteFile(path, []byte(c.text), c.mode); err != nil {
				t.Fatal(err)
			}
			private := plugintest.ShortFolder(t)

			cfg := plugin.Config{
				Private: private, StartTimeout: plugintest.Patience, Logger: slog.New(slog.DiscardHandler),
			}
			assignor, err := plugin.Unlocked(context.Background(), cfg, path)

			if err == nil {
				_ = assignor.Close()
				t.Fatalf("Unlocked = nil, want %v", c.want)
			}
			if !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.cause) {
				t.Errorf("Unlocked = %v, want %v with %q", err, c.want, c.cause)
			}
			if left, _ := os.ReadDir(private); len(left) > 0 {
				t.Errorf("the private folder holds %s, want nothing", left[0].Name())
			}
		})
	}
}
