package trace

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"regexp"

	"github.com/assignkit/assignkit/internal/format/jsonscan"
)

// maxLine is the longest line that is read.
const maxLine = 64 << 20

// An Error says where in a trace something is not as it should be.
type Error struct {
	File   string
	Line   int
	Column int // a byte, from 1; 0 is the line as a whole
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

// The causes of an [Error] that a caller may want to tell from others.
var (
	// ErrVersion is of a line of a version that is not known. Nothing else is made of it.
	ErrVersion = errors.New("unsupported trace version")
	// ErrCut is of a last line that is not whole: its writer ended while it wrote, or is writing it now. All lines before it have been read.
	ErrCut = errors.New("the last line is incomplete")
)

// Read returns the lines of a trace, one at a time; file is how errors name it. It ends with the first error, which is an [*Error].
// Empty lines and lines of another kind are passed over. How much is read in all is for the caller to bound.
func Read(file string, in io.Reader) iter.Seq2[*Rebalance, error] {
	return func(yield func(*Rebalance, error) bool) {
		lines := bufio.NewScanner(in)
		lines.Buffer(nil, maxLine)
		lines.Split(wholeLines)
		number := 0
		names := map[string]string{}
		for lines.Scan() {
			number++
			text := lines.Bytes()
			if number == 1 {
				text = bytes.TrimPrefix(text, []byte("\xef\xbb\xbf")) // a byte order mark
			}
			r, err := read(text, names)
			if err != nil && lines.Err() != nil && errors.Is(err, ErrCut) {
				number-- // the line is not whole because the reader failed
				break
			}
			if err != nil {
				err.File, err.Line = file, number
				yield(nil, err)
				return
			}
			if r != nil && !yield(r, nil) {
				return
			}
		}
		err := lines.Err()
		if errors.Is(err, bufio.ErrTooLong) {
			err = fmt.Errorf("the line is longer than %d bytes", maxLine)
		}
		if err != nil {
			yield(nil, &Error{File: file, Line: number + 1, Err: err})
		}
	}
}

// wholeLines is bufio.ScanLines with the line's end, whose absence tells a line that is cut.
func wholeLines(data []byte, atEOF bool) (advance int, token []byte, err error) {
	if i := bytes.IndexByte(data, '\n'); i >= 0 {
		return i + 1, data[:i+1], nil
	}
	if atEOF && len(data) > 0 {
		return len(data), data, nil
	}
	return 0, nil, nil
}

// read reads one line. It returns nil for one to be passed over.
func read(text []byte, names map[string]string) (*Rebalance, *Error) {
	text, ended := bytes.CutSuffix(text, []byte("\n"))
	if len(bytes.TrimSpace(text)) == 0 || bytes.HasPrefix(text, []byte("```")) { // or a Markdown fence
		return nil, nil
	}
	if !json.Valid(text) {
		return nil, invalid(text, ended)
	}
	if version, is, err := head(text, names); err != nil || version != Version || is != kind {
		if err == nil && version != Version {
			err = &Error{Err: wrongVersion(version)}
		}
		return nil, err
	}
	d := newDecoder(text, names)
	r, err := d.rebalance()
	if err != nil {
		return nil, withColumn(err)
	}
	return r, nil
}

// invalid says where a line stops being JSON.
func invalid(text []byte, ended bool) *Error {
	var value json.RawMessage
	err := json.Unmarshal(text, &value)
	var syntax *json.SyntaxError
	if !errors.As(err, &syntax) {
		return &Error{Err: fmt.Errorf("invalid trace line: %w", err)}
	}
	column := max(1, int(syntax.Offset))
	if !ended && column >= len(text) && bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) {
		return &Error{Column: column, Err: ErrCut}
	}
	return &Error{Column: column, Err: fmt.Errorf("invalid trace line: %w", syntax)}
}

// head looks for the version and the kind, before anything else is made of a line: those of other versions may have any other field.
func head(text []byte, names map[string]string) (version int32, is string, failed *Error) {
	d := newDecoder(text, names)
	var found jsonscan.KeySet
	err := d.Object(pathStep, func(key string) (err error) {
		switch key {
		case "v":
			version, err = d.int()
		case "kind":
			is, err = d.ReadString()
		default:
			return d.skip()
		}
		if found.Add(key); err == nil && found.Has("v") && found.Has("kind") {
			return errFound
		}
		return err
	})
	switch {
	case err != nil && !errors.Is(err, errFound):
		failed = withColumn(err)
		failed.Err = fmt.Errorf("invalid trace line: %w", failed.Err)
	case !found.Has("v") && is == kind: // written by hand or by another program
		version = Version
	case !found.Has("v"):
		failed = &Error{Err: errors.New(`invalid trace line: it has neither "v" nor "kind":"rebalance"`)}
	}
	return version, is, failed
}

// wrongVersion says what to do about a line of another version. There is no older one.
func wrongVersion(version int32) error {
	if version < Version {
		return fmt.Errorf("%w %d; versions start at 1", ErrVersion, version)
	}
	return fmt.Errorf("%w %d (the latest supported is %d); use the release that wrote it, or a later one",
		ErrVersion, version, Version)
}

// errFound ends a look at a line early.
var errFound = errors.New("found")

// Is says whether text begins with a line of a trace. It reads nothing away.
func Is(in *bufio.Reader) bool {
	start, _ := in.Peek(512)
	return bytes.HasPrefix(bytes.TrimLeft(start, "\ufeff \t\r\n"), []byte("{")) && kindField.Match(start)
}

var kindField = regexp.MustCompile(`"kind"\s*:\s*"` + kind + `"`)
