package trace

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/assignkit/assignkit/internal/format/jsonscan"
)

// A decoder decodes the JSON values of one line, and rejects duplicate keys.
type decoder struct {
	jsonscan.Scanner
	names *names
	spare [][]string // room for the keys of objects
}

func newDecoder(line []byte, names *names) *decoder {
	return &decoder{Scanner: jsonscan.Scanner{Text: line}, names: names}
}

// room returns a list for the keys of an object. It is to be given back.
func (d *decoder) room() []string {
	n := len(d.spare)
	if n == 0 {
		return nil
	}
	list := d.spare[n-1]
	d.spare = d.spare[:n-1]
	return list[:0]
}

// names are strings that have been read: the same few stand in every line, and share their memory.
type names map[string]string

// Bounds of what is kept, so that no lines fill the memory.
const (
	maxNames = 1 << 14
	maxName  = 256 // bytes
)

func (n *names) of(text []byte) string {
	if len(text) > maxName {
		return string(text)
	}
	if s, ok := (*n)[string(text)]; ok {
		return s
	}
	if *n == nil || len(*n) >= maxNames {
		*n = names{}
	}
	s := string(text)
	(*n)[s] = s
	return s
}

// fields are the keys of an object that have been seen. Most objects have a few.
type fields struct {
	few  []string
	many map[string]bool
}

func (f *fields) has(key string) bool {
	if f.many != nil {
		return f.many[key]
	}
	return slices.Contains(f.few, key)
}

func (f *fields) add(key string) {
	const few = 32
	switch {
	case f.many != nil:
		f.many[key] = true
	case len(f.few) < few:
		f.few = append(f.few, key)
	default:
		f.many = map[string]bool{key: true}
		for _, key := range f.few {
			f.many[key] = true
		}
	}
}

// A valueError describes an invalid JSON value and its position.
type valueError struct {
	at      int // bytes before it
	path    string
	problem string
}

func (f *valueError) Error() string {
	if f.path == "" {
		return f.problem
	}
	return f.path + ": " + f.problem
}

func problem(at int, format string, args ...any) error {
	return &valueError{at: at, problem: fmt.Sprintf(format, args...)}
}

// within puts a step in front of the path of err.
func within(step string, err error) error {
	var f *valueError
	if errors.As(err, &f) {
		f.path = jsonscan.Prepend(step, f.path)
	}
	return err
}

// located is an error of this decoder as callers see it, but for the file and the line.
func (d *decoder) located(err error) *Error {
	var f *valueError
	if errors.As(err, &f) {
		return &Error{Column: f.at + 1, Err: f}
	}
	return &Error{Err: err}
}

// object calls f with each key of an object; f has to read or skip the value. null is an object without keys.
func (d *decoder) object(f func(key string) error) error {
	some, err := d.begin('{', "an object")
	if !some {
		return err
	}
	seen := fields{few: d.room()}
	defer func() { d.spare = append(d.spare, seen.few) }()
	for !d.Bracket('}') {
		at := d.Start()
		key, err := d.text()
		if err != nil {
			return err
		}
		if seen.has(key) {
			return within(step(key), problem(at, "appears twice"))
		}
		seen.add(key)
		if err := f(key); err != nil {
			return within(step(key), err)
		}
	}
	return nil
}

// step is a key as it stands in a path.
func step(key string) string {
	for _, c := range key {
		if (c < 'a' || c > 'z') && c != '_' {
			return jsonscan.Key(key)
		}
	}
	return key
}

// list reads each entry of a list. null is a list without entries.
func list[T any](d *decoder, to *[]T, read func() (T, error)) error {
	some, err := d.begin('[', "a list")
	if !some {
		return err
	}
	for i := 0; !d.Bracket(']'); i++ {
		v, err := read()
		if err != nil {
			return within(jsonscan.Index(i), err)
		}
		*to = append(*to, v)
	}
	return nil
}

// begin passes over the bracket that begins an object or a list; there is none of a null.
func (d *decoder) begin(bracket byte, what string) (some bool, err error) {
	switch {
	case d.Bracket(bracket):
		return true, nil
	case d.Null():
		return false, nil
	}
	return false, d.wants(what)
}

// wants is the error about the next value, which is of another kind.
func (d *decoder) wants(what string) error {
	return problem(d.Start(), "expected %s, not %s", what, d.Kind())
}

// skip ignores a value. It returns an error to fit beside the other readers.
func (d *decoder) skip() error {
	d.Skip()
	return nil
}

func (d *decoder) text() (string, error) {
	at := d.Start()
	if d.Text[at] != '"' {
		return "", d.wants("a string")
	}
	text := d.Token()
	if plain := text[1 : len(text)-1]; bytes.IndexByte(plain, '\\') < 0 && utf8.Valid(plain) {
		return d.names.of(plain), nil
	}
	var s string
	if err := json.Unmarshal(text, &s); err != nil {
		return "", problem(at, "%v", err)
	}
	return s, nil
}

func (d *decoder) truth() (bool, error) {
	switch d.Peek() {
	case 't', 'f':
		return d.Token()[0] == 't', nil
	}
	return false, d.wants("true or false")
}

// digits returns a number as it stands there.
func (d *decoder) digits(wants string) (text string, at int, err error) {
	at = d.Start()
	if d.Kind() != jsonscan.Number {
		return "", at, d.wants(wants)
	}
	return string(d.Token()), at, nil
}

func (d *decoder) number() (float64, error) {
	n, at, err := d.digits("a number")
	if err != nil {
		return 0, err
	}
	f, err := strconv.ParseFloat(n, 64)
	if err != nil {
		return 0, problem(at, "%.40s is out of range for a number", n)
	}
	return f, nil
}

// whole reads a whole number that fits into 32 bits.
func (d *decoder) whole() (int32, error) {
	n, at, err := d.digits("a whole number")
	if err != nil {
		return 0, err
	}
	i, err := strconv.ParseInt(n, 10, 32)
	if err != nil {
		return 0, problem(at, "%.40s is not a whole number within %d..%d", n, math.MinInt32, math.MaxInt32)
	}
	return int32(i), nil
}

func (d *decoder) time() (time.Time, error) {
	at := d.Start()
	if d.Text[at] != '"' {
		return time.Time{}, d.wants("a time")
	}
	s := strings.Trim(string(d.Token()), `"`) // a time needs no escapes
	t, err := time.Parse(time.RFC3339Nano, s)
	if err != nil {
		return t, problem(at, "%.40q is not a time such as 2026-01-02T15:04:05.6Z", s)
	}
	return t.UTC(), nil
}
