package plugin

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
)

// Unlocked starts the executable at path as a plugin and returns it as an
// assignor. It is meant for a plugin's own tests: it reads no lock file and
// trusts the executable. environment names the host's environment variables to
// pass to the plugin. cfg.Lock and cfg.Folders are ignored. The caller must
// close the assignor.
func Unlocked(ctx context.Context, cfg Config, path string, environment ...string) (*Assignor, error) {
	a, _, err := startUnlocked(ctx, cfg, path, environment)
	return a, err
}

// startUnlocked is like [Unlocked], but also returns the [image] that describes
// the running executable.
func startUnlocked(ctx context.Context, cfg Config, path string, environment []string) (*Assignor, *image, error) {
	cfg = cfg.withDefaults()
	name := strings.TrimPrefix(filepath.Base(path), FilePrefix)
	own := &private{base: cfg.Private}
	i := &image{cfg: cfg, private: own, path: path, environment: environment}
	s := newSupervisor(name, cfg.Logger.With(slog.String("plugin", name)), i)
	closeAll := func() error {
		s.close()
		return own.remove()
	}
	p, err := s.acquire(ctx)
	if err != nil {
		return nil, nil, errors.Join(err, closeAll())
	}
	s.release(p)
	said := described(p.said)
	if err := said.check(); err != nil {
		return nil, nil, errors.Join(s.fail("describe", err), closeAll())
	}
	return newAssignor(s, said, cfg, closeAll), i, nil
}
