package rules

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/limited"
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
// Members of a group may briefly have different versions of the rules. Only the
// group leader assigns, so its version decides. When the leader is a consumer,
// it notices an edit, tries the new rules on the group, and starts a rebalance
// if they move a partition. If the consumer rejects the edit, it keeps using
// the rules that it last accepted.
type File struct {
	path   string
	logger *slog.Logger
	piped  bool // the path is not a regular file, so it is read only once

	mu    sync.Mutex
	rules edition // in effect
	// kept is the last edition that was complete or that Assign has used. It applies
	// again if the file turns out to be half written.
	kept    edition
	used    *Assignor // the rules that the last Assign used
	pending *edition  // takes effect once the file is complete
	// watched is true if PolicyVersion has seen the file before it was complete. A
	// further change then shows that it is being written.
	watched  bool
	complete time.Time // when the file, as it was last read, counts as complete
	refused  error     // why the file's content is not in use
	seen     string    // the text that was last read, even if it was invalid
	readErr  string    // last read error, so that it is logged only once
}

// writeTime is how long a file must stay unchanged to count as complete. The
// beginning of a rules file is often valid too.
const writeTime = 5 * time.Second

// An edition holds the compiled rules of one version of the file.
type edition struct {
	*Assignor
	version string
}

// parseEdition compiles a file's text. It sets the version even if that fails,
// so that the log can name the refused text.
func parseEdition(path string, text []byte) (edition, error) {
	a, err := Parse(path, text)
	sum := sha256.Sum256(text)
	return edition{a, hex.EncodeToString(sum[:6])}, err
}

// Open reads rules from a file. The logger receives reload errors and the
// warnings described at [Config.Logger]. A nil logger means slog.Default().
func Open(path string, logger *slog.Logger) (*File, error) {
	piped := checkRegular(path) != nil
	text, err := limited.ReadFile(path, MaxFile)
	if err != nil {
		return nil, err
	}

	file := &File{path: path, logger: logger, piped: piped, seen: string(text)}
	file.rules, err = parseEdition(path, text)
	if err != nil {
		return nil, err
	}
	file.rules.reports.logger = logger
	file.kept = file.rules
	file.used = file.rules.Assignor
	return file, nil
}

// checkRegular returns an error unless path is a regular file. Reading another
// kind of file, such as a pipe, may block.
func checkRegular(path string) error {
	info, err := os.Stat(path)
	if err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", path)
	}
	return err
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
	// An abandoned call must not change f.used, which Unit reads.
	if err := ctx.Err(); err != nil {
		return strategy.Assignment{}, err
	}

	f.mu.Lock()
	assignor, pinned := call.Pinned(ctx, f).(*Assignor)
	if !pinned {
		f.reload()
		assignor = f.rules.Assignor

		// The group is about to follow these rules, so a later change of the
		// file must not fall back to older ones. Pending rules keep waiting.
		f.kept = f.rules
		f.watched = f.pending != nil
	}
	f.used = assignor
	f.mu.Unlock()

	return assignor.Assign(ctx, g)
}

// rulesFor returns the rules that ctx pins, or else the latest.
func (f *File) rulesFor(ctx context.Context) *Assignor {
	if a, pinned := call.Pinned(ctx, f).(*Assignor); pinned {
		return a
	}
	return f.latest()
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
	f.reload()
	return f.rules.Assignor
}

// PolicyVersion implements [strategy.Versioned]. It reloads the file if it has
// changed. The version is the first 12 digits of the SHA-256 of the text whose
// rules are in effect.
func (f *File) PolicyVersion() (version string, complete time.Time, refused error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reload()
	f.watched = time.Now().Before(f.complete)
	return f.rules.version, f.complete, f.refused
}

// reload reads the file again. It compares texts, because builds may give every
// file the same modification time. It is called with f.mu held.
func (f *File) reload() {
	if f.piped {
		return
	}

	err := checkRegular(f.path)
	var text []byte
	if err == nil {
		text, err = limited.ReadFile(f.path, MaxFile)
	}

	// Act only on a change, so that each problem is logged once.
	switch {
	case err != nil && err.Error() != f.readErr:
		f.noteChange()
		f.readErr = err.Error()
		f.refuse(err)
	case err == nil && (f.readErr != "" || string(text) != f.seen):
		f.noteChange()
		f.seen = string(text)
		f.readErr = ""
		f.load(text)
	}

	// New rules apply at once, unless the file is being written. Then they wait
	// until it has been unchanged for writeTime.
	if f.pending != nil && (!f.watched || !time.Now().Before(f.complete)) {
		f.adopt()
	}
}

// noteChange restarts the wait for the file to be complete. If the previous
// text turns out to have been half written, it drops that text's rules. It is
// called with f.mu held.
func (f *File) noteChange() {
	if !time.Now().Before(f.complete) {
		// The previous text lasted for writeTime, so it was complete.
		f.kept = f.rules
		f.watched = false
	}
	if f.watched {
		f.rules = f.kept
	}

	f.pending = nil
	f.complete = time.Now().Add(writeTime)
}

// load compiles a changed text, and either refuses it or makes its rules
// pending. It is called with f.mu held.
func (f *File) load(text []byte) {
	next, err := parseEdition(f.path, text)
	if err == nil && next.Name() != f.rules.Name() {
		err = fmt.Errorf("%s: the protocol name changed from %q to %q, which takes two deploys in a running "+
			"group; to keep the old name, write \"wire: %[2]s\"", f.path, f.rules.Name(), next.Name())
	}
	if err != nil {
		f.refuse(err, slog.String("policy", next.version))
		return
	}

	f.refused = nil
	if next.version != f.rules.version {
		f.pending = &next
	}
}

// adopt puts the pending rules into effect. It is called with f.mu held.
func (f *File) adopt() {
	f.rules = *f.pending
	f.pending = nil
	f.rules.reports.logTo(f.logger)
	f.log().Info("rules reloaded",
		slog.String("rules", f.rules.config.Name), slog.String("file", f.path), slog.String("policy", f.rules.version))
}

// refuse records and logs why the file's content is not in use. It is called
// with f.mu held.
func (f *File) refuse(err error, attrs ...any) {
	f.refused = err
	f.log().With(attrs...).Warn("reloading rules failed; keeping the old rules",
		slog.String("rules", f.rules.config.Name), slog.Any("error", err))
}

func (f *File) log() *slog.Logger { return cmp.Or(f.logger, slog.Default()) }
