//go:build unix

package supervisor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/process"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// The host runs the verified copy, even if the original file changes after the
// check.
func TestSwappedBetweenCheckAndStart(t *testing.T) {
	cfg := configure(Config{StartTimeout: plugintest.Patience}, plugintest.ShortFolder(t))
	path := filepath.Join(plugintest.Folder(t), "assignor-p")
	binary := plugintest.Install(t, plugintest.Folder(t), "sticky")
	plugintest.Write(t, path, fmt.Sprintf("#!/bin/sh\nexec %q\n", binary), 0o755)
	platform, sum, err := pluginfile.Sum(path)
	if err != nil {
		t.Fatal(err)
	}
	entry := &pluginfile.Locked{
		Name: "p", Assignor: "sticky", Version: "0.0.0", SHA256: map[string]string{platform: sum},
	}
	s := New(cfg, path, entry, nil)

	checked, err := s.image.launch(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	plugintest.Write(t, path, "#!/bin/sh\nexit 9\n", 0o755)
	var ran string
	s.StartProcess = func(ctx context.Context, l *process.Launch) (*process.Process, error) {
		ran = l.Path
		return process.Start(ctx, l)
	}
	p, err := s.acquire(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s.release(p)

	if ran != checked.Path {
		t.Errorf("the process runs %s, want the checked copy %s", ran, checked.Path)
	}
	modes := map[string]os.FileMode{checked.Path: 0o500, filepath.Dir(checked.Path): 0o700, cfg.Private.Dir(): 0o700}
	for at, want := range modes {
		if info, err := os.Stat(at); err != nil || info.Mode().Perm() != want {
			t.Errorf("the mode of %s = %v, %v, want %v", at, info.Mode(), err, want)
		}
	}

	s.Close()
	if err := cfg.Private.Remove(); err != nil {
		t.Errorf("remove = %v, want nil", err)
	}
}

// Specifications may be parsed concurrently, and share one supervisor.
func TestStartTimeoutNeverShrinks(t *testing.T) {
	s := newSupervisor(configure(Config{}, ""), "p", nil)
	defer s.Close()

	var next atomic.Int64
	var parsers sync.WaitGroup
	for range 4 {
		parsers.Go(func() {
			for range 100_000 {
				timeout := time.Duration(next.Add(1))
				s.ExtendStartTimeout(timeout)
				if got := s.leastStartTimeout(); got < timeout {
					t.Errorf("the start timeout is %v, want at least %v", got, timeout)
					return
				}
			}
		})
	}
	parsers.Wait()
}

func TestRestartsWithoutACall(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		assignor := newFixture(t).plugin(t, Config{}, "fake")
		system := useFakes(t, assignor, plugintest.Serving(sticky.Assignor{}))
		startPlugin(t, assignor)

		// Rare exits do not add up to a long backoff.
		steps := []struct {
			name          string
			uptime, delay time.Duration
		}{
			{name: "first exit"},
			{name: "second exit", delay: minBackoff},
			{name: "exit after the longest backoff", uptime: maxBackoff, delay: 2 * minBackoff},
			{name: "exit after a longer run", uptime: maxBackoff + 1},
		}

		for i, step := range steps {
			time.Sleep(step.uptime)
			system.All()[i].Exit("signal: killed")
			time.Sleep(step.delay)

			all := system.All()
			if len(all) != i+2 {
				t.Fatalf("%s: %d processes were started after %v, want %d", step.name, len(all), step.delay, i+2)
			}
			if early := time.Since(all[i+1].Started); early != 0 {
				t.Fatalf("%s: the restart came after %v, want %v", step.name, step.delay-early, step.delay)
			}
			if !assignor.Stats().Running {
				t.Fatalf("%s: Running = false, want true", step.name)
			}
		}
	})
}

func TestFailedStartIsRetried(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		assignor := newFixture(t).plugin(t, Config{}, "fake")
		began := time.Now()
		system := useFakes(t, assignor, func(p *plugintest.FakeProcess) strategy.Assignor {
			if time.Since(began) < time.Second {
				return plugintest.ExitsAtStart(p)
			}
			return sticky.Assignor{}
		})

		err := assignor.Start(t.Context())
		if !errors.Is(err, pluginerr.ErrStart) {
			t.Fatalf("Start = %v, want ErrStart", err)
		}
		time.Sleep(time.Minute)

		var starts []int64
		for _, p := range system.All() {
			starts = append(starts, p.Started.Sub(began).Milliseconds())
		}

		// The first retry is immediate. The delays then double from minBackoff.
		if want := []int64{0, 0, 100, 300, 700, 1500}; !slices.Equal(starts, want) {
			t.Errorf("started after %v ms, want %v", starts, want)
		}
		if stats := assignor.Stats(); !stats.Running || stats.Starts != 1 {
			t.Errorf("Running, Starts = %t, %d, want true, 1", stats.Running, stats.Starts)
		}
	})
}
