package trace

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"regexp"

	"github.com/assignkit/assignkit/internal/format/jsonread"
	"github.com/assignkit/assignkit/internal/limited"
)

// maxLine is the maximum length of a line, in bytes.
const maxLine = 64 << 20

// An Error gives the position of a problem in a trace.
type Error struct {
	File   string
	Line   int
	Column int // in bytes, from 1; 0 means the whole line
	Err    error
}

func (e *Error) Error() string {
	if e.Column == 0 {
		return fmt.Sprintf("%s:%d: %v", e.File, e.Line, e.Err)
	}
	return fmt.Sprintf("%s:%d:%d: %v", e.File, e.Line, e.Column, e.Err)
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Causes of an [Error] that callers can test for with errors.Is.
var (
	// ErrVersion means that a line has an unknown version and was not decoded.
	ErrVersion = errors.New("unsupported trace version")
	// ErrCut means that the last line is truncated, because its writer died or
	// is still writing. All earlier lines have been read.
	ErrCut = errors.New("the last line is incomplete")
)

// Read iterates over the lines of a trace. The file name is used only in
// errors. Read skips empty lines and lines whose kind is not "rebalance". It
// stops at the first error, which is an [*Error]. The input must be UTF-8
// without a byte order mark, and the caller must limit its total size.
func Read(file string, in io.Reader) iter.Seq2[*Rebalance, error] {
	return func(yield func(*Rebalance, error) bool) {
		lines := limited.Lines(in, maxLine)
		lineNumber := 0
		d := &decoder{jsonread.Reader{Names: map[string]string{}}}
		for lines.Scan() {
			lineNumber++
			rebalance, err := d.read(lines.Bytes())
			if err != nil && lines.Err() != nil && errors.Is(err, ErrCut) {
				lineNumber-- // report the I/O error that truncated the line
				break
			}
			if err != nil {
				err.File = file
				err.Line = lineNumber
				yield(nil, err)
				return
			}
			if rebalance != nil && !yield(rebalance, nil) {
				return
			}
		}

		// A scanner's error concerns the line after the last complete one.
		err := lines.Err()
		if errors.Is(err, bufio.ErrTooLong) {
			err = fmt.Errorf("the line is longer than %d bytes", maxLine)
		}
		if err != nil {
			yield(nil, &Error{File: file, Line: lineNumber + 1, Err: err})
		}
	}
}

// read decodes one line. It returns nil for a line that should be skipped.
func (d *decoder) read(text []byte) (*Rebalance, *Error) {
	text, ended := bytes.CutSuffix(text, []byte("\n"))
	if len(bytes.TrimSpace(text)) == 0 || bytes.HasPrefix(text, []byte("```")) { // skip blank lines and Markdown fences
		return nil, nil
	}
	if err := checkSyntax(text, ended); err != nil {
		return nil, err
	}
	if version, is, err := d.readHeader(text); err != nil || version != Version || is != kind {
		if err == nil && version != Version {
			err = &Error{Err: wrongVersion(version)}
		}
		return nil, err
	}
	d.start(text)
	r, err := d.rebalance()
	if err != nil {
		return nil, withColumn(err)
	}
	return r, nil
}

// checkSyntax returns an error if a line is not JSON. The ended argument says
// whether a newline follows it.
func checkSyntax(text []byte, ended bool) *Error {
	column, err := jsonread.Check(text)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, jsonread.ErrTruncated) && !ended && bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")):
		return &Error{Column: column, Err: ErrCut}
	}
	return &Error{Column: column, Err: fmt.Errorf("invalid trace line: %w", err)}
}

// readHeader reads only a line's version and kind. They must be checked first,
// because another version may define the other fields differently.
func (d *decoder) readHeader(text []byte) (version int32, is string, failed *Error) {
	d.start(text)
	var found jsonread.KeySet
	err := d.Object(pathStep, func(key string) (err error) {
		switch key {
		case "v":
			version, err = d.int()
		case "kind":
			is, err = d.ReadString()
		default:
			return d.skip()
		}
		found.Add(key)
		if err == nil && found.Has("v") && found.Has("kind") {
			return errFound
		}
		return err
	})
	switch {
	case err != nil && !errors.Is(err, errFound) && lacksHeader(text):
		failed = &Error{Err: errNoHeader} // err may quote a key, and the file may be of another kind
	case err != nil && !errors.Is(err, errFound):
		failed = withColumn(err)
		failed.Err = fmt.Errorf("invalid trace line: %w", failed.Err)
	case !found.Has("v") && is == kind: // a line written by hand or by another program may omit the version
		version = Version
	case !found.Has("v"):
		failed = &Error{Err: errNoHeader}
	}
	return version, is, failed
}

// lacksHeader reports whether a line is an object that cannot be of a trace.
func lacksHeader(text []byte) bool {
	isObject := bytes.HasPrefix(bytes.TrimSpace(text), []byte("{"))
	return isObject && !bytes.Contains(text, []byte(`"v"`)) && !bytes.Contains(text, []byte(`"kind"`))
}

// wrongVersion returns an ErrVersion with advice for the user.
func wrongVersion(version int32) error {
	if version < Version {
		return fmt.Errorf("%w %d; versions start at 1", ErrVersion, version)
	}
	return fmt.Errorf("%w %d (the latest supported is %d); use the release that wrote it, or a later one",
		ErrVersion, version, Version)
}

var errNoHeader = errors.New(`invalid trace line: it has neither "v" nor "kind":"rebalance"`)

// errFound stops readHeader once it has both fields.
var errFound = errors.New("found")

// Is reports whether the input starts with a trace line. It consumes nothing.
func Is(in *bufio.Reader) bool {
	start, _ := in.Peek(512)
	return bytes.HasPrefix(bytes.TrimLeft(start, " \t\r\n"), []byte("{")) && kindField.Match(start)
}

var kindField = regexp.MustCompile(`"kind"\s*:\s*"` + kind + `"`)
