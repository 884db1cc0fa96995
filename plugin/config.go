package plugin

import (
	"cmp"
	"log/slog"
	"time"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin/internal/private"
	"github.com/assignkit/assignkit/plugin/internal/supervisor"
)

// Config selects the plugins that may run and sets their limits. The zero value
// reads assignors.lock in the working directory.
type Config struct {
	// Lock is the path of the lock file. The default is "assignors.lock".
	Lock string
	// Folders lists the folders that hold the plugin executables, each named
	// assignor-NAME. The default is the folder of the lock file.
	Folders []string

	// StartTimeout limits how long a plugin may take to start and describe
	// itself. The default is 5 s.
	StartTimeout time.Duration
	// CallTimeout limits each Assign call, unless its context has an earlier
	// deadline. The default is 5 s.
	CallTimeout time.Duration
	// NoticeTimeout limits each UserData and OnAssignment call, not counting the
	// plugin's start. The default is 1 s.
	NoticeTimeout time.Duration
	// Memory limits the writable memory of a plugin process, in bytes. It is
	// enforced only on Linux. The process also gets GOMEMLIMIT, the soft limit
	// of Go's garbage collector, set to three quarters of this value. The
	// default is 2 GiB. A negative value means no limit.
	Memory int64
	// Private is the folder in which the host creates a private subfolder.
	// Executables are copied there, verified and run, so the file system must
	// allow execution. The plugins' sockets go there too, or to a folder in
	// /tmp if the path is too long for a socket. The default is os.TempDir().
	Private string
	// Logger receives the plugins' log output and lifecycle events, each with
	// the plugin's name. The default is slog.Default().
	Logger *slog.Logger
}

// withDefaults replaces unset fields with their defaults.
func (c Config) withDefaults() Config {
	c.Lock, c.Folders = pluginfile.Defaults(c.Lock, c.Folders)
	c.StartTimeout = cmp.Or(c.StartTimeout, 5*time.Second)
	c.CallTimeout = cmp.Or(c.CallTimeout, 5*time.Second)
	c.NoticeTimeout = cmp.Or(c.NoticeTimeout, time.Second)
	c.Memory = cmp.Or(c.Memory, 2<<30)
	c.Logger = cmp.Or(c.Logger, slog.Default())
	return c
}

// forSupervisors returns the settings of supervisors that share a new private
// folder.
func (c Config) forSupervisors() supervisor.Config {
	c = c.withDefaults()
	return supervisor.Config{
		StartTimeout:  c.StartTimeout,
		CallTimeout:   c.CallTimeout,
		NoticeTimeout: c.NoticeTimeout,
		Memory:        max(0, c.Memory),
		Private:       &private.Folder{Base: c.Private},
		Logger:        c.Logger,
		NewError:      newError,
	}
}
