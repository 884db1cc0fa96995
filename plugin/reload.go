package plugin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/assignkit/assignkit/internal/pluginfile"
)

// Reload reads the lock file again, and upgrades each plugin in use whose entry
// has changed. It starts the new executable, which must match its entry and
// pass a self-test on a few small groups. The new process then replaces the old
// process, which finishes its calls and exits.
//
// A consumer keeps the old process running until the new version has passed a
// dry run, which is a trial Assign on the consumer's own group. Reload does not
// wait for the dry run. The private copy of the old executable is removed when
// the old process exits.
//
// The old version stays in use if the new executable fails or is not locked, or
// if ctx is done first.
//
// A plugin's protocol name and rebalance protocol cannot change while it is in
// use. A plugin that was removed from the lock file is stopped, and fails with
// [ErrNotLocked] until it is locked again.
//
// The catalog also reads the lock file again in two cases without a call of
// Reload. One is when it starts a plugin and finds a different executable. The
// other is when Load asks for a plugin that was locked after Open.
//
// The returned error joins one [*Error] for each plugin that was stopped or
// could not be upgraded. If the lock file cannot be read, nothing changes.
func (c *Catalog) Reload(ctx context.Context) error {
	select {
	case c.reloading <- struct{}{}:
		defer func() { <-c.reloading }()
	case <-ctx.Done():
		return ctx.Err()
	}

	lock, err := pluginfile.ReadLock(c.cfg.Lock)
	if err != nil {
		return err
	}

	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return ErrClosed
	}
	c.lock = lock
	inUse := c.inUse()
	c.mu.Unlock()

	// One plugin's failure does not keep the others from upgrading.
	var errs []error
	for _, h := range inUse {
		errs = append(errs, h.reload(ctx))
	}
	return errors.Join(errs...)
}

// reread reloads one plugin's entry from the lock file, and reports whether the
// entry exists. The caller holds c.mu.
func (c *Catalog) reread(name string) bool {
	lock, err := pluginfile.ReadLock(c.cfg.Lock)
	if err != nil {
		return false
	}

	entry, ok := lock.Find(name)
	if ok {
		// Remove the old entry first, or Add could keep its checksums for other
		// platforms.
		isOld := func(p pluginfile.Locked) bool { return p.Name == name }
		others := slices.DeleteFunc(slices.Clone(c.lock.Plugins), isOld)
		c.lock = &pluginfile.Lock{Plugins: others}
		c.lock.Add(entry)
	}
	return ok
}

// relock reloads a plugin whose executable does not match its lock file entry.
// A deployment may have replaced both files since the lock file was read.
func (h *hosted) relock(ctx context.Context) error {
	catalog := h.catalog
	select {
	case catalog.reloading <- struct{}{}:
		defer func() { <-catalog.reloading }()
	case <-ctx.Done():
		return nil
	}

	catalog.mu.Lock()
	locked := catalog.reread(h.name)
	catalog.mu.Unlock()
	if !locked {
		return nil
	}
	return h.upgrade(ctx)
}

// reload updates one plugin to its current lock file entry, and records the
// outcome.
func (h *hosted) reload(ctx context.Context) error {
	err := h.upgrade(ctx)
	if err == nil {
		err = h.verify()
	}

	// A reload that was cut short says nothing about the new executable.
	if ctx.Err() == nil {
		h.supervisor.RecordReload(err)
	}
	return err
}

// upgrade switches the plugin to the version in the catalog's lock, or stops it
// if it is no longer locked. The caller holds the reloading semaphore.
func (h *hosted) upgrade(ctx context.Context) error {
	catalog := h.catalog
	catalog.mu.Lock()
	entry, path, err := catalog.resolve(h.name)
	old := h.entry
	oldPath := h.path
	gone := h.gone
	if errors.Is(err, ErrNotLocked) {
		h.gone = err
	}
	catalog.mu.Unlock()

	switch {
	case errors.Is(err, ErrNotLocked):
		h.supervisor.Dismiss(err)
		if gone == nil {
			h.log.Warn("plugin is no longer in the lock file; stopped it")
		}
	case err == nil && (entry.Assignor != old.Assignor || entry.Rebalance != old.Rebalance):
		// Open assignors keep reporting the name and protocol that they were
		// loaded with.
		err = fmt.Errorf("%w: its assignor was %q (%s) and is now %q (%s), but the name and rebalance protocol "+
			"cannot change while the plugin is in use: give the plugin another name",
			ErrChanged, old.Assignor, old.Rebalance, entry.Assignor, entry.Rebalance)
	}
	if err != nil {
		return &Error{Plugin: h.name, Op: "upgrade", Err: err}
	}

	// A plugin that was stopped must start again, even from the same file.
	if gone == nil && path == oldPath && pluginfile.SameFile(entry, old) {
		return nil
	}

	if err := h.supervisor.Upgrade(ctx, path, entry); err != nil {
		if errors.Is(err, ErrClosed) && h.unused() {
			return nil // its last assignor was closed during the upgrade
		}
		return err
	}

	h.log.Info("plugin upgraded", "from", old.PolicyVersion(), "to", entry.PolicyVersion())
	h.verified = nil

	catalog.mu.Lock()
	defer catalog.mu.Unlock()
	h.entry = entry
	h.path = path
	h.gone = nil
	return nil
}

// unused reports whether all of the plugin's assignors have been closed while
// the catalog is still open.
func (h *hosted) unused() bool {
	h.catalog.mu.Lock()
	defer h.catalog.mu.Unlock()
	return !h.catalog.closed && h.users == 0
}

// verify returns an error if the executable was replaced without being locked.
// Without this check, the problem would show only when an application next
// starts the plugin.
func (h *hosted) verify() error {
	h.catalog.mu.Lock()
	entry := h.entry
	path := h.path
	h.catalog.mu.Unlock()

	// Hashing reads the whole executable, so trust an earlier check while the
	// file and its modification time are the same.
	info, err := os.Stat(path)
	if err == nil && !h.wasVerified(info) {
		err = entry.CompareFile(path)
	}
	if err != nil {
		return &Error{Plugin: h.name, Op: "upgrade", Err: err}
	}

	h.verified = info
	return nil
}

func (h *hosted) wasVerified(info os.FileInfo) bool {
	return h.verified != nil && os.SameFile(h.verified, info) && h.verified.ModTime().Equal(info.ModTime())
}
