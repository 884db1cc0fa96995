package plugin

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// Definition returns the definition of the "plugin:NAME" specification, for a
// host to register:
//
//	strategy.Register("plugin", plugin.Definition(plugin.Config{}))
//
// NAME is a plugin in the lock file. The parameters lock, folder and timeout
// override cfg. The parameter fallback is the specification of an assignor to
// use if the plugin fails. Percent-encode any "&" in it.
//
//	plugin:pinned?lock=plugins/assignors.lock&fallback=sticky
//
// Assignors that use the same lock file and folder share a catalog, and so
// share one process per plugin. The process stops when [strategy.Close] closes
// the last assignor that uses it. [strategy.Parse] fails if the plugin is
// missing or not locked. Plugins start with a group member or on first use, and
// [ReloadAll] upgrades them.
func Definition(cfg Config) strategy.Definition {
	opened := &sharing{cfg: cfg}
	return strategy.Definition{
		Summary:  "runs a plugin listed in a lock file, in a separate process",
		Argument: "NAME",
		Parameters: []strategy.Parameter{
			{Name: "fallback", Summary: "the SPEC to use if the plugin fails"},
			{Name: "folder", Summary: "the folder with the executable", Default: "the lock file's folder"},
			{Name: "lock", Summary: "the lock file", Default: filepath.ToSlash(cfg.withDefaults().Lock)},
			{Name: "timeout", Summary: "time limit for a call, in milliseconds",
				Kind: strategy.KindInt, Default: strconv.FormatInt(cfg.withDefaults().CallTimeout.Milliseconds(), 10)},
		},
		New: opened.parsed,
	}
}

// sharing creates the assignors of one [Definition]. Assignors with the same
// lock file and folder share a catalog.
type sharing struct{ cfg Config }

// parsed creates the assignor for a specification.
func (s *sharing) parsed(spec strategy.Spec) (strategy.Assignor, error) {
	a, err := s.load(spec)
	if err != nil {
		return nil, err
	}
	next := spec.Value("fallback", "")
	if next == "" {
		return a, nil
	}
	behind, err := strategy.Parse(next)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("fallback: %w", err), a.Close())
	}
	f := strategy.Fallback(a, behind)
	f.Logger = s.cfg.Logger
	return f, nil
}

// load loads a specification's plugin from the shared catalog for its lock file
// and folder.
func (s *sharing) load(spec strategy.Spec) (*Assignor, error) {
	ms := spec.Int("timeout", 1)
	if ms <= 0 || ms > math.MaxInt32 {
		return nil, fmt.Errorf("%w: timeout=%d is not within 1..%d milliseconds; omit it to use the host's default",
			strategy.ErrSpec, ms, math.MaxInt32)
	}
	cfg := s.cfg
	cfg.Lock = spec.Value("lock", cfg.Lock)
	if folder := spec.Value("folder", ""); folder != "" {
		cfg.Folders = []string{folder}
	}
	shared, err := catalogs.open(s, cfg)
	if err != nil {
		return nil, err
	}
	a, err := shared.catalog.Load(spec.Argument)
	if err != nil {
		return nil, errors.Join(err, catalogs.leave(shared))
	}
	if spec.Value("timeout", "") != "" {
		a.timeouts.call = time.Duration(ms) * time.Millisecond
		longest := &a.supervisor.longestCall
		longest.Store(max(longest.Load(), int64(a.timeouts.call)))
	}
	release := a.release
	a.release = func() error { return errors.Join(release(), catalogs.leave(shared)) }
	return a, nil
}

// A sharedCatalog is a catalog with a count of the assignors that use it.
type sharedCatalog struct {
	by      *sharing
	lock    string // the paths of the lock file and the folders are absolute
	folders []string
	catalog *Catalog
	users   int
}

// catalogs holds the catalogs opened through specifications.
var catalogs openCatalogs

type openCatalogs struct {
	mu   sync.Mutex
	list []*sharedCatalog // in the order in which they were opened
}

// open returns the shared catalog for cfg. The caller must release it with
// [openCatalogs.leave].
func (o *openCatalogs) open(by *sharing, cfg Config) (*sharedCatalog, error) {
	lock, err := filepath.Abs(cfg.withDefaults().Lock)
	if err != nil {
		return nil, err
	}
	var folders []string
	for _, folder := range cfg.Folders {
		folder, err = filepath.Abs(folder)
		if err != nil {
			return nil, err
		}
		folders = append(folders, folder)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, c := range o.list {
		if c.by == by && c.lock == lock && slices.Equal(c.folders, folders) {
			c.users++
			return c, nil
		}
	}
	catalog, err := Open(cfg)
	if err != nil {
		return nil, err
	}
	c := &sharedCatalog{by: by, lock: lock, folders: folders, catalog: catalog, users: 1}
	o.list = append(o.list, c)
	return c, nil
}

// leave releases a catalog, and closes it if the caller was its last user.
func (o *openCatalogs) leave(c *sharedCatalog) error {
	o.mu.Lock()
	c.users--
	last := c.users == 0
	if last {
		o.list = slices.DeleteFunc(o.list, func(other *sharedCatalog) bool { return other == c })
	}
	o.mu.Unlock()
	if !last {
		return nil
	}
	return c.catalog.Close()
}

// ReloadAll calls [Catalog.Reload] on every catalog that was opened through a
// specification, and joins the errors. A plugin that cannot be upgraded keeps
// running its old version.
func ReloadAll(ctx context.Context) error {
	catalogs.mu.Lock()
	list := slices.Clone(catalogs.list)
	for _, c := range list {
		c.users++ // keep the catalog open during the reload
	}
	catalogs.mu.Unlock()
	var errs []error
	for _, c := range list {
		errs = append(errs, c.catalog.Reload(ctx), catalogs.leave(c))
	}
	return errors.Join(errs...)
}
