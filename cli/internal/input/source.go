// Package input opens the files that a command line names, with "-" for
// standard input. It splits them into lines and enforces size limits, but does
// not interpret them.
package input

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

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
