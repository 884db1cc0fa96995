//go:build unix

package supervisor

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/process"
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
