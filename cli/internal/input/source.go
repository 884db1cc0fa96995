// Package input opens the files that a command line names, with "-" for
// standard input. It splits them into lines and enforces size limits, but does
// not interpret them.
package input

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
)

// Stdin is the file name that selects standard input on the command line.
const Stdin = "-"

// A Source is a file, or standard input, open for reading.
type Source struct {
	Name string // the name to use in messages
	Size int64  // size in bytes, or -1 if unknown

	raw      io.Reader
	text     io.Reader // provides the decoded text of the input; nil before the first Read
	limit    *limited  // enforces the size limit; nil if there is no limit
	closer   io.Closer
	consumed atomic.Int64 // bytes read from the raw reader
}

// Open opens a file, or standard input for "-". The caller closes it.
func Open(name string, stdin io.Reader) (*Source, error) {
	if name == Stdin {
		return &Source{Name: "standard input", Size: -1, raw: stdin}, nil
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, unreadable(name, err)
	}
	info, err := f.Stat()
	if err == nil && info.IsDir() {
		err = errDirectory
	}
	if err != nil {
		_ = f.Close()
		return nil, unreadable(name, err)
	}
	s := &Source{Name: name, Size: -1, raw: f, closer: f}
	if info.Mode().IsRegular() {
		s.Size = info.Size()
	}
	return s, nil
}

var errDirectory = errors.New("it is a directory")

// unreadable formats a file error without the name of the failed system call.
func unreadable(name string, err error) error {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		err = path.Err
	}
	return fmt.Errorf("cannot read %s: %w", name, err)
}

// Limit returns a reader that fails, rather than truncates, once the input
// exceeds the given number of bytes after decompression. Limit fails at once if
// the file is already known to be too large. Call it before Read.
func (s *Source) Limit(most int64) (io.Reader, error) {
	tooLarge := fmt.Errorf("%s is larger than %d MiB", s.Name, most>>20)
	if s.Size > most {
		return nil, tooLarge
	}
	s.limit = &limited{left: most, tooLarge: tooLarge}
	return s, nil
}

type limited struct {
	in       io.Reader
	left     int64
	tooLarge error
}

func (l *limited) Read(p []byte) (int, error) {
	n, err := l.in.Read(p)
	l.left -= int64(n)
	if l.left < 0 {
		return 0, l.tooLarge
	}
	return n, err
}

// Close closes the file. Standard input stays open.
func (s *Source) Close() error {
	if s.closer == nil {
		return nil
	}
	return s.closer.Close()
}

// CheckFiles checks that all files exist and that standard input is named at
// most once, so that a command can fail before doing any work.
func CheckFiles(names []string) error {
	stdin := false
	for _, name := range names {
		if name == Stdin {
			if stdin {
				return cmdutil.Usage("standard input is given twice")
			}
			stdin = true
			continue
		}
		info, err := os.Stat(name)
		if err == nil && info.IsDir() {
			err = errDirectory
		}
		if err != nil {
			return unreadable(name, err)
		}
	}
	return nil
}

// CheckOutputs rejects output files that would overwrite an input or each
// other. It ignores empty names.
func CheckOutputs(read []string, written ...string) error {
	for i, name := range written {
		same := func(other string) bool { return other != "" && other != Stdin && sameFile(name, other) }
		switch {
		case name == "":
		case slices.ContainsFunc(read, same):
			return cmdutil.Usage("%s is an input and would be overwritten; choose another output file", name)
		case slices.ContainsFunc(written[:i], same):
			return cmdutil.Usage("%s is given for two outputs; use a separate file for each", name)
		}
	}
	return nil
}

// sameFile reports whether two paths refer to the same file, which need not
// exist yet.
func sameFile(a, b string) bool {
	identical := func(a, b string) bool {
		x, errA := os.Stat(a)
		y, errB := os.Stat(b)
		return errA == nil && errB == nil && os.SameFile(x, y)
	}
	return identical(a, b) || filepath.Base(a) == filepath.Base(b) && identical(filepath.Dir(a), filepath.Dir(b))
}

// ShowProgress reports to w how much has been read, until the returned function
// is called. On a terminal, it rewrites one line and erases it at the end. It
// prints nothing if reading finishes quickly.
func (s *Source) ShowProgress(w io.Writer, terminal bool) (stop func()) {
	interval := 10 * time.Second
	erase := ""
	end := "\n"
	if terminal {
		interval = time.Second
		erase = "\r\x1b[K"
		end = ""
	}
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for shown := ""; ; shown = erase {
			select {
			case <-time.After(interval):
				fmt.Fprint(w, erase, s.progress(), end)
			case <-stopping:
				fmt.Fprint(w, shown)
				return
			}
		}
	}()
	return func() {
		close(stopping)
		<-stopped
	}
}

func (s *Source) progress() string {
	name, n := filepath.Base(s.Name), s.consumed.Load()
	if s.Size > 0 {
		return fmt.Sprintf("reading %.60s: %d%%", name, min(100, 100*n/s.Size))
	}
	return fmt.Sprintf("reading %.30s until it ends: %d MiB so far", name, n>>20)
}

// Until returns a reader whose Read fails as soon as ctx ends. A blocked read
// of r cannot be cancelled, so it is abandoned and its data is lost.
func Until(ctx context.Context, r io.Reader) io.Reader {
	return &interruptible{ctx: ctx, in: r, result: make(chan read, 1)}
}

type interruptible struct {
	ctx    context.Context //nolint:containedctx // io.Reader has no place for it
	in     io.Reader
	buf    []byte // buffer for the background read; must not be used while that read is pending
	result chan read
}

// A read is the result of one Read call.
type read struct {
	n   int
	err error
}

func (i *interruptible) Read(p []byte) (int, error) {
	if err := i.ctx.Err(); err != nil {
		return 0, err
	}
	if len(i.buf) < len(p) {
		i.buf = make([]byte, len(p))
	}
	buf := i.buf[:len(p)]
	go func() {
		n, err := i.in.Read(buf)
		i.result <- read{n, err}
	}()
	select {
	case r := <-i.result:
		copy(p, buf[:r.n])
		return r.n, r.err
	case <-i.ctx.Done():
		return 0, i.ctx.Err()
	}
}
