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

// Definition returns the definition of the "plugin:NAME" specification, for an
// application to register:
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
	loader := &specLoader{cfg: cfg}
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
		New: loader.newAssignor,
	}
}

// specLoader creates the assignors of one [Definition]. Assignors with the same
// lock file and folder share a catalog.
type specLoader struct{ cfg Config }

// newAssignor creates the assignor for a specification.
func (s *specLoader) newAssignor(spec strategy.Spec) (strategy.Assignor, error) {
	assignor, err := s.load(spec)
	if err != nil {
		return nil, err
	}

	fallbackSpec := spec.Value("fallback", "")
	if fallbackSpec == "" {
		return assignor, nil
	}
	fallback, err := strategy.Parse(fallbackSpec)
	if err != nil {
		closeErr := assignor.Close()
		return nil, errors.Join(fmt.Errorf("fallback: %w", err), closeErr)
	}

	chain := strategy.Fallback(assignor, fallback)
	chain.Logger = s.cfg.Logger
	return chain, nil
}

// load loads a specification's plugin from the shared catalog for its lock file
// and folder.
func (s *specLoader) load(spec strategy.Spec) (*Assignor, error) {
	// The default of 1 only passes this check. An absent timeout is not
	// applied.
	millis := spec.Int("timeout", 1)
	if millis <= 0 || millis > math.MaxInt32 {
		return nil, fmt.Errorf("%w: timeout=%d is not within 1..%d milliseconds; omit it to use the "+
			"application's default", strategy.ErrSpec, millis, math.MaxInt32)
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
	assignor, err := shared.catalog.Load(spec.Argument)
	if err != nil {
		releaseErr := catalogs.release(shared)
		return nil, errors.Join(err, releaseErr)
	}

	if spec.Value("timeout", "") != "" {
		assignor.inner.Timeouts.Call = time.Duration(millis) * time.Millisecond
		assignor.inner.Supervisor.ExtendStartTimeout(assignor.inner.Timeouts.Call)
	}

	// Closing the assignor also gives up its share of the catalog.
	releasePlugin := assignor.inner.Release
	assignor.inner.Release = func() error {
		pluginErr := releasePlugin()
		catalogErr := catalogs.release(shared)
		return errors.Join(pluginErr, catalogErr)
	}
	return assignor, nil
}

// A sharedCatalog is a catalog with a count of the assignors that use it.
type sharedCatalog struct {
	loader  *specLoader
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
// [openCatalogs.release].
func (o *openCatalogs) open(loader *specLoader, cfg Config) (*sharedCatalog, error) {
	// Compare absolute paths, so that a relative path finds the same catalog.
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
	for _, shared := range o.list {
		if shared.loader == loader && shared.lock == lock && slices.Equal(shared.folders, folders) {
			shared.users++
			return shared, nil
		}
	}

	catalog, err := Open(cfg)
	if err != nil {
		return nil, err
	}
	shared := &sharedCatalog{loader: loader, lock: lock, folders: folders, catalog: catalog, users: 1}
	o.list = append(o.list, shared)
	return shared, nil
}

// release releases a catalog, and closes it if the caller was its last user.
func (o *openCatalogs) release(shared *sharedCatalog) error {
	o.mu.Lock()
	shared.users--
	last := shared.users == 0
	if last {
		o.list = slices.DeleteFunc(o.list, func(other *sharedCatalog) bool { return other == shared })
	}
	o.mu.Unlock()

	if !last {
		return nil
	}
	return shared.catalog.Close()
}

// ReloadAll calls [Catalog.Reload] on every catalog that was opened through a
// specification, and joins the errors. A plugin that cannot be upgraded keeps
// running its old version.
func ReloadAll(ctx context.Context) error {
	catalogs.mu.Lock()
	list := slices.Clone(catalogs.list)
	for _, shared := range list {
		shared.users++ // keep the catalog open during the reload
	}
	catalogs.mu.Unlock()

	var errs []error
	for _, shared := range list {
		reloadErr := shared.catalog.Reload(ctx)
		releaseErr := catalogs.release(shared)
		errs = append(errs, reloadErr, releaseErr)
	}
	return errors.Join(errs...)
}
