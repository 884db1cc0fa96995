package plugin

import (
	"context"

	"github.com/assignkit/assignkit/plugin/internal/supervisor"
)

// Unlocked starts the executable at path as a plugin and returns it as an
// assignor. It is meant for a plugin's own tests: it reads no lock file and
// trusts the executable. environment names the host's environment variables to
// pass to the plugin. cfg.Lock and cfg.Folders are ignored. The caller must
// close the assignor.
func Unlocked(ctx context.Context, cfg Config, path string, environment ...string) (*Assignor, error) {
	inner, err := supervisor.Unlocked(ctx, cfg.forSupervisors(), path, environment...)
	if err != nil {
		return nil, err
	}
	return &Assignor{inner}, nil
}

// Describe runs the executable at path, without checking it against a lock
// file. It reads the plugin's description, runs a self-test, and returns a lock
// file entry. environment names the host's environment variables to pass to the
// plugin. cfg.Lock and cfg.Folders are ignored.
func Describe(ctx context.Context, cfg Config, path string, environment ...string) (Locked, error) {
	entry, err := supervisor.Describe(ctx, cfg.forSupervisors(), path, environment...)
	return Locked(entry), err
}
