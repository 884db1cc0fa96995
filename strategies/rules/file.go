package rules

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// File is an assignor that reads its rules from a file, and reloads them when
// the file changes. The specification "rules:FILE" creates one. It is safe for
// concurrent use.
//
// Assign and Signals check the file for changes. If the file is unreadable, is
// invalid, or changes the protocol name, the old rules stay in effect and the
// problem is logged once. An unreadable file is retried on every call. A file
// that is not regular, such as a pipe, is read only once, by [Open].
//
// Members of a group may briefly have different versions of the rules. The
// leader's version decides, and a consumer that leads applies an edit by itself.
type File struct {
	path   string
	logger *slog.Logger
	piped  bool // the path is not a regular file, so it is read only once

	mu    sync.Mutex
	rules edition // the latest valid ones
	// kept applies again if the file becomes invalid. It is never the beginning
	// of a file that was still being written, unless Assign has used that.
	kept     edition
	used     *Assignor   // the rules that the last Assign used
	complete time.Time   // when the file, as it was last read, counts as complete
	refused  error       // why the file's content is not in use
	seen     os.FileInfo // the file's metadata when it was last read, even if its rules were invalid
	unread   string      // last read error, so that it is logged only once
}

// writeTime is how long a file must stay unchanged to count as complete. The
// beginning of a rules file is often valid too.
const writeTime = 5 * time.Second

// An edition holds the rules of one text.
type edition struct {
	*Assignor
	version string
}

func parseEdition(path string, text []byte) (edition, error) {
	a, err := Parse(path, text)
	sum := sha256.Sum256(text)
	return edition{a, hex.EncodeToString(sum[:6])}, err
}

// same reports whether a file is neither modified nor replaced.
func same(a, b os.FileInfo) bool {
	return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size()
}

// Open reads rules from a file. The logger receives reload errors and the
// warnings described at [Config.Logger]. A nil logger means slog.Default().
func Open(path string, logger *slog.Logger) (*File, error) {
	seen, err := stat(path)
	f := &File{path: path, logger: logger, piped: err != nil, seen: seen}
	text, err := read(path)
	if err != nil {
		return nil, err
	}
	f.rules, err = parseEdition(path, text)
	if err != nil {
		return nil, err
	}
	f.rules.reports.logger = logger
	f.kept, f.used = f.rules, f.rules.Assignor
	return f, nil
}

// stat is like os.Stat, but accepts only regular files. Reading another kind of
// file, such as a pipe, may block.
func stat(path string) (os.FileInfo, error) {
	info, err := os.Stat(path)
	if err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	return info, err
}

// LogTo replaces the logger; nil means slog.Default(). Use it for a File
// created from a "rules:FILE" specification, which cannot name a logger.
func (f *File) LogTo(logger *slog.Logger) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.logger = logger
	for _, a := range []*Assignor{f.rules.Assignor, f.kept.Assignor, f.used} {
		a.reports.logTo(logger)
	}
}

// Name returns the protocol name, which is fixed when the file is opened.
func (f *File) Name() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.rules.Name()
}

// Assign reloads the file if it has changed, and calls [Assignor.Assign].
func (f *File) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	f.mu.Lock()
	f.renew()
	a := f.rules.Assignor
	f.kept, f.used = f.rules, a
	f.mu.Unlock()
	return a.Assign(ctx, g)
}

// Unit calls [Assignor.Unit] with the rules that the last Assign used.
func (f *File) Unit(g *strategy.Group, t *strategy.Topic, partition int32) string {
	f.mu.Lock()
	a := f.used
	f.mu.Unlock()
	return a.Unit(g, t, partition)
}

// latest reloads the file if it has changed, and returns the rules.
func (f *File) latest() *Assignor {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.renew()
	return f.rules.Assignor
}

// PolicyVersion reloads the file if it has changed, and returns the first 12
// digits of the SHA-256 of the rules in effect. Consumers call it to notice an
// edit. Until the time complete, the file may be half written. The error says why
// the file's present content is not in effect.
func (f *File) PolicyVersion() (version string, complete time.Time, refused error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.renew()
	return f.rules.version, f.complete, f.refused
}

// renew reads the file again if it has changed. It is called with f.mu held.
func (f *File) renew() {
	if f.piped {
		return
	}
	if !time.Now().Before(f.complete) {
		f.kept = f.rules
	}
	now, err := stat(f.path)
	if err == nil && f.unread == "" && same(now, f.seen) {
		return
	}
	var text []byte
	if err == nil {
		text, err = read(f.path)
	}
	if err != nil {
		if err.Error() != f.unread {
			f.complete = time.Now().Add(writeTime)
			f.refuse(err)
		}
		f.unread = err.Error()
		return
	}
	f.seen, f.unread = now, ""
	f.complete = time.Now().Add(writeTime)
	next, err := parseEdition(f.path, text)
	if err == nil && next.Name() != f.rules.Name() {
		err = fmt.Errorf("%s: the wire name is now %q but was %q; restart the members to change it",
			f.path, next.Name(), f.rules.Name())
	}
	if err != nil {
		f.refuse(err)
		return
	}
	f.refused = nil
	if next.version == f.rules.version {
		return
	}
	next.reports.logger = f.logger
	f.rules = next
	f.log().Info("rules reloaded",
		slog.String("rules", next.config.Name), slog.String("file", f.path), slog.String("policy", next.version))
}

func (f *File) refuse(err error) {
	f.rules, f.refused = f.kept, err
	f.log().Warn("reloading rules failed; keeping the old rules",
		slog.String("rules", f.rules.config.Name), slog.Any("error", err))
}

func (f *File) log() *slog.Logger {
	if f.logger == nil {
		return slog.Default()
	}
	return f.logger
}
