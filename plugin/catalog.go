package plugin

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/pluginfile"
	"github.com/assignkit/assignkit/plugin/internal/private"
	"github.com/assignkit/assignkit/plugin/internal/supervisor"
)

// A Catalog loads plugins from folders of executables. It loads only the
// plugins that its lock file lists. Assignors loaded under the same name share
// one process. A Catalog is safe for concurrent use.
type Catalog struct {
	cfg         Config
	supervisors supervisor.Config

	reloading chan struct{} // semaphore that allows one reload at a time

	mu     sync.Mutex
	lock   *pluginfile.Lock
	hosted map[string]*hosted
	closed bool
}

// hosted is a loaded plugin, shared by all its open assignors.
type hosted struct {
	catalog    *Catalog
	name       string
	log        *slog.Logger
	supervisor *supervisor.Supervisor

	// Guarded by the catalog's mutex.
	users int
	entry *pluginfile.Locked // the lock file entry of the current or most recent version
	path  string             // the path of the plugin's executable
	gone  error              // why the plugin may no longer run

	// verified describes the executable at the time a reload last matched it
	// against entry. It is guarded by the catalog's reloading semaphore.
	verified fs.FileInfo
}

// Open reads the lock file and returns a catalog. It does not read or start any
// plugin.
func Open(cfg Config) (*Catalog, error) {
	cfg = cfg.withDefaults()
	lock, err := pluginfile.ReadLock(cfg.Lock)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: lock file %s does not exist; create it with \"assignctl plugin lock PATH...\"",
			ErrNotLocked, cfg.Lock)
	}
	if err != nil {
		return nil, err
	}

	return &Catalog{
		cfg:         cfg,
		supervisors: cfg.forSupervisors(),
		reloading:   make(chan struct{}, 1),
		lock:        lock,
		hosted:      map[string]*hosted{},
	}, nil
}

// Load returns the named plugin, whose executable is called assignor-NAME. The
// lock file must list the plugin for this platform, and the executable must be
// in one of [Config.Folders]. Load starts no process. When the plugin is first
// used, the catalog checks its SHA-256 and starts it. The caller must close the
// assignor.
func (c *Catalog) Load(name string) (*Assignor, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, &Error{Plugin: name, Op: "load", Err: ErrClosed}
	}

	loaded := c.hosted[name]
	if loaded == nil {
		// The plugin may have been locked since the lock file was last read.
		entry, path, err := c.resolve(name)
		if errors.Is(err, ErrNotLocked) && c.reread(name) {
			entry, path, err = c.resolve(name)
		}
		if err != nil {
			return nil, &Error{Plugin: name, Op: "load", Err: err}
		}

		log := c.cfg.Logger.With(slog.String("plugin", name))
		loaded = &hosted{catalog: c, name: name, log: log, entry: entry, path: path}
		loaded.supervisor = supervisor.New(c.supervisors, path, entry, loaded.relock)
		c.hosted[name] = loaded
	}
	if loaded.gone != nil {
		return nil, &Error{Plugin: name, Op: "load", Err: loaded.gone}
	}

	loaded.users++
	return &Assignor{loaded.supervisor.NewAssignor(loaded.entry, loaded.release)}, nil
}

// resolve returns a plugin's lock file entry and the path of its executable.
func (c *Catalog) resolve(name string) (*pluginfile.Locked, string, error) {
	entry, err := c.lock.Entry(name, c.cfg.Lock)
	if err != nil {
		return nil, "", err
	}
	path, err := pluginfile.FindExecutable(c.cfg.Folders, name)
	if err != nil {
		return nil, "", err
	}
	return entry, path, nil
}

// release releases the plugin, and stops it if the caller was its last user.
func (h *hosted) release() error {
	catalog := h.catalog
	catalog.mu.Lock()
	h.users--
	last := h.users == 0
	if last {
		delete(catalog.hosted, h.name)
	}
	catalog.mu.Unlock()

	// Closing waits for the process to exit, so it happens outside the lock.
	if last {
		h.supervisor.Close()
	}
	return nil
}

// inUse returns the loaded plugins, sorted by name. The caller holds c.mu.
func (c *Catalog) inUse() []*hosted {
	return slices.SortedFunc(maps.Values(c.hosted), func(a, b *hosted) int { return cmp.Compare(a.name, b.name) })
}

// Stats returns the statistics of the plugins in use, sorted by name.
func (c *Catalog) Stats() []Stats {
	c.mu.Lock()
	inUse := c.inUse()
	c.mu.Unlock()

	out := make([]Stats, len(inUse))
	for i, h := range inUse {
		out[i] = statsOf(h.supervisor.Stats())
	}
	return out
}

// Close stops all plugins and removes the private copies of their executables.
// Assignors loaded from the catalog fail afterwards.
func (c *Catalog) Close() error {
	c.mu.Lock()
	c.closed = true
	inUse := c.hosted
	c.hosted = map[string]*hosted{}
	c.mu.Unlock()

	// Stop the plugins in parallel, before removing the copies that they run.
	var closing sync.WaitGroup
	for _, h := range inUse {
		closing.Go(h.supervisor.Close)
	}
	closing.Wait()
	return c.supervisors.Private.Remove()
}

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
	// NoticeTimeout limits each UserData and OnAssignment call, not counting
	// the time that the plugin needs to start. The default is 1 s.
	NoticeTimeout time.Duration
	// Memory limits the writable memory of a plugin process, in bytes. It is
	// enforced only on Linux. The process also gets GOMEMLIMIT, the soft limit
	// of Go's garbage collector, set to three quarters of this value. The
	// default is 2 GiB. A negative value means no limit.
	Memory int64
	// Private is the folder in which the application creates a private
	// subfolder. Executables are copied there, verified and run, so the file
	// system must allow execution. The plugins' sockets go there too, or to a
	// folder in /tmp if the path is too long for a socket. The default is
	// os.TempDir().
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
