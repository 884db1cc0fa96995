package groupjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/assignkit/assignkit/internal/format/jsonscan"
)

// An Error says where in a line something is not as it should be.
type Error struct {
	Path    string // such as members[2].owned["orders"][0]; "" is the whole line
	Problem string
}

func (e *Error) Error() string {
	if e.Path == "" {
		return e.Problem
	}
	return e.Path + ": " + e.Problem
}

func problem(format string, args ...any) error {
	return &Error{Problem: fmt.Sprintf(format, args...)}
}

// within puts a step in front of the path of err.
func within(step string, err error) error {
	var e *Error
	if !errors.As(err, &e) {
		return err
	}
	return &Error{Path: jsonscan.Prepend(step, e.Path), Problem: e.Problem}
}

// A reader decodes JSON values, and checks their types and ranges.
type reader struct {
	jsonscan.Scanner
	names map[string]string // strings read so far: a group has few different ones, many times over
}

// newReader checks the syntax, and with it how deep values nest.
func newReader(text []byte) (*reader, error) {
	if !json.Valid(text) {
		var raw json.RawMessage
		err := json.Unmarshal(text, &raw)
		var syntax *json.SyntaxError
		if errors.As(err, &syntax) {
			return nil, problem("not JSON: %s (byte %d)", syntax.Error(), syntax.Offset)
		}
		return nil, problem("not JSON")
	}
	return &reader{Scanner: jsonscan.Scanner{Text: text}, names: map[string]string{}}, nil
}

// object calls f with each key of an object; f has to read or skip the value. null is an object without keys.
func (r *reader) object(f func(key string) error) error {
	if r.Null() {
		return nil
	}
	if !r.Bracket('{') {
		return problem("expected an object, not %s", r.Kind())
	}
	for !r.Bracket('}') {
		key, err := r.string()
		if err != nil {
			return err
		}
		if err := f(key); err != nil {
			return err
		}
	}
	return nil
}

// list calls f with the index of each entry of a list; f has to read or skip the entry. null is a list without entries.
func (r *reader) list(f func(i int) error) error {
	if r.Null() {
		return nil
	}
	if !r.Bracket('[') {
		return problem("expected a list, not %s", r.Kind())
	}
	for i := 0; !r.Bracket(']'); i++ {
		if err := f(i); err != nil {
			return within(jsonscan.Index(i), err)
		}
	}
	return nil
}

// string reads a string.
func (r *reader) string() (string, error) {
	if r.Peek() != '"' {
		return "", problem("expected a string, not %s", r.Kind())
	}
	token := r.Token()
	raw := token[1 : len(token)-1]
	if bytes.IndexByte(raw, '\\') < 0 {
		if s, ok := r.names[string(raw)]; ok {
			return s, nil
		}
		if !utf8.Valid(raw) {
			return "", problem("%q is not UTF-8", raw)
		}
		s := string(raw)
		r.names[s] = s
		return s, nil
	}
	if !utf8.Valid(raw) {
		return "", problem("%q is not UTF-8", raw)
	}
	var s string
	if err := json.Unmarshal(token, &s); err != nil {
		return "", problem("%s is not a valid string: %s", token, err)
	}
	return s, nil
}

// optional is string with null for "".
func (r *reader) optional() (string, error) {
	if r.Null() {
		return "", nil
	}
	return r.string()
}

// int reads a whole number that fits into 32 bits.
func (r *reader) int() (int32, error) {
	if r.Kind() != jsonscan.Number {
		return 0, problem("expected a whole number, not %s", r.Kind())
	}
	token := r.Token()
	if bytes.ContainsAny(token, ".eE") {
		return 0, problem("expected a whole number without fraction or exponent, not %s", clipped(token))
	}
	n, err := strconv.ParseInt(string(token), 10, 32)
	if err != nil {
		return 0, problem("%s is not within %d..%d", clipped(token), math.MinInt32, math.MaxInt32)
	}
	return int32(n), nil
}

// float reads a number.
func (r *reader) float() (float64, error) {
	if r.Kind() != jsonscan.Number {
		return 0, problem("expected a number, not %s", r.Kind())
	}
	token := r.Token()
	f, err := strconv.ParseFloat(string(token), 64)
	if err != nil {
		return 0, problem("%s is out of range for a number", clipped(token))
	}
	return f, nil
}

// clipped keeps errors short whatever the line has.
func clipped(token []byte) string {
	if len(token) > 40 {
		return string(token[:40]) + "..."
	}
	return string(token)
}
