package supervisor

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/pluginfile"
)

// Unlocked starts the executable at path without a lock file. Closing the
// assignor removes cfg.Private, and so does a failure.
func Unlocked(ctx context.Context, cfg Config, path string, environment ...string) (*Assignor, error) {
	name := strings.TrimPrefix(filepath.Base(path), pluginfile.FilePrefix)
	supervisor := newSupervisor(cfg, name, &image{cfg: cfg, path: path, environment: environment})
	closeAll := func() error {
		supervisor.Close()
		return cfg.Private.Remove()
	}

	// Without a lock file, only a running process can supply the description.
	proc, err := supervisor.acquire(ctx)
	if err != nil {
		closeErr := closeAll()
		return nil, errors.Join(err, closeErr)
	}
	supervisor.release(proc)

	described := decodeDescription(proc.Described)
	if err := described.check(); err != nil {
		closeErr := closeAll()
		return nil, errors.Join(supervisor.fail("describe", err), closeErr)
	}
	return supervisor.newAssignor(described, closeAll), nil
}

// Describe runs the executable at path as [Unlocked] does, and returns its lock
// file entry if it passes the self-test.
func Describe(ctx context.Context, cfg Config, path string, environment ...string) (pluginfile.Locked, error) {
	name, ok := strings.CutPrefix(filepath.Base(path), pluginfile.FilePrefix)
	if !ok {
		return pluginfile.Locked{}, fmt.Errorf("%w: %s must be named %sNAME to be found as a plugin",
			pluginerr.ErrUnsafe, path, pluginfile.FilePrefix)
	}
	if err := pluginfile.CheckName(name); err != nil {
		return pluginfile.Locked{}, err
	}

	assignor, err := Unlocked(ctx, cfg, path, environment...)
	if err != nil {
		return pluginfile.Locked{}, err
	}
	defer assignor.Close() //nolint:errcheck // the description has been read
	if err := assignor.Supervisor.test(ctx, cfg.CallTimeout); err != nil {
		return pluginfile.Locked{}, err
	}

	// Hash the private copy, which is the file that passed the self-test.
	// Nothing upgrades this supervisor, so reading its image needs no lock.
	platform, sum, err := assignor.Supervisor.image.identity()
	if err != nil {
		return pluginfile.Locked{}, assignor.Supervisor.fail("describe", err)
	}

	described := assignor.described
	entry := pluginfile.Locked{
		Name:         name,
		Version:      described.version,
		Protocol:     pluginfile.ProtocolVersion,
		Assignor:     described.name,
		Rebalance:    described.protocol.String(),
		UserData:     described.userData,
		OnAssignment: described.onAssignment,
		Signals:      described.signals,
		Environment:  environment,
		SHA256:       map[string]string{platform: sum},
		Constraints:  described.policy.constraints,
	}

	// Return no entry that an application would refuse when it reads the lock
	// file.
	if err := entry.Check(); err != nil {
		return pluginfile.Locked{}, assignor.Supervisor.fail("describe", err)
	}
	return entry, nil
}
