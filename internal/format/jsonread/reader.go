// Package jsonread reads typed values from a [jsontext.Decoder], and gives each
// error the path and the offset of the invalid value.
package jsonread

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"
)

// An Error describes an invalid value and its position.
type Error struct {
	Offset  int    // in bytes; 0 if unknown
	Path    string // such as members[2].owned["orders"][0]; "" is the whole text
	Problem string
}

func (e *Error) Error() string {
	if e.Path == "" {
		return e.Problem
	}
	return e.Path + ": " + e.Problem
}

// Errorf returns an [*Error] for the value at a byte offset.
func Errorf(offset int, format string, args ...any) error {
	return &Error{Offset: offset, Problem: fmt.Sprintf(format, args...)}
}

// Within prepends a segment to the path of err if err is an [*Error]. It
// returns err.
func Within(step string, err error) error {
	if e, ok := errors.AsType[*Error](err); ok {
		if e.Path != "" && e.Path[0] != '[' {
			step += "."
		}
		e.Path = step + e.Path
	}
	return err
}

// Key formats a map key as a segment of an error path, such as ["orders"].
func Key(key string) string { return "[" + strconv.Quote(key) + "]" }

// Index formats a list index as a segment of an error path, such as [2].
func Index(i int) string { return "[" + strconv.Itoa(i) + "]" }

// A Reader decodes values and checks their types. It reads null as an empty
// object or list. After an error, its position is undefined.
type Reader struct {
	// Names interns short strings, because topics and member ids repeat often.
	// It must not be nil.
	Names map[string]string

	text    []byte
	decoder jsontext.Decoder
	last    int // offset of the latest result of Value
}

// Reset starts reading text, which must have passed [Check].
func (r *Reader) Reset(text []byte) {
	r.text = text
	r.decoder.Reset(bytes.NewBuffer(text), lenient) // the decoder does not copy a Buffer
}

// Peek returns the kind of the next value or closing bracket.
func (r *Reader) Peek() jsontext.Kind { return r.decoder.PeekKind() }

// Offset returns the position of the next value, in bytes.
func (r *Reader) Offset() int {
	rest := r.text[r.decoder.InputOffset():]
	return len(r.text) - len(bytes.TrimLeft(rest, ",: \t\r\n"))
}

// Value consumes a value of any type, and returns it as a part of the text.
func (r *Reader) Value() []byte {
	value, _ := r.decoder.ReadValue() // the text has passed Check
	r.last = int(r.decoder.InputOffset()) - len(value)
	return r.text[r.last:][:len(value)] // value expires at the next read
}

// consume reads the next token if it has the kind, and reports whether it did.
func (r *Reader) consume(kind jsontext.Kind) bool {
	if r.Peek() != kind {
		return false
	}
	_, _ = r.decoder.ReadToken() // the text has passed Check
	return true
}

// Null consumes the next value if it is null, and reports whether it was.
func (r *Reader) Null() bool { return r.consume('n') }

// Invalid returns an [*Error] for the latest string, number or [Reader.Value].
func (r *Reader) Invalid(format string, args ...any) error { return Errorf(r.last, format, args...) }

var kindNames = map[jsontext.Kind]string{
	'{': "an object", '[': "a list", '"': "a string", '0': "a number", 't': "a bool", 'f': "a bool", 'n': "null",
}

// maxName is the length in bytes of the longest string that is interned.
const maxName = 256

// Expected returns an error that reports that the next value has the wrong
// type.
func (r *Reader) Expected(want string) error {
	kind := jsontext.Value(r.Value()).Kind()
	return r.Invalid("expected %s, not %s", want, kindNames[kind])
}

// Entries calls f with each key of an object, including duplicates. f must
// read the value.
func (r *Reader) Entries(f func(key string) error) error {
	if r.Null() {
		return nil
	}
	if !r.consume('{') {
		return r.Expected("an object")
	}
	for !r.consume('}') {
		key, err := r.ReadString()
		if err != nil {
			return err
		}
		if err := f(key); err != nil {
			return err
		}
	}
	return nil
}

// Object is like Entries, but rejects duplicate keys, and prepends step(key) to
// the path of an error.
func (r *Reader) Object(step func(key string) string, f func(key string) error) error {
	var seen KeySet
	return r.Entries(func(key string) error {
		if !seen.Add(key) {
			return Within(step(key), r.Invalid("appears twice"))
		}
		if err := f(key); err != nil {
			return Within(step(key), err)
		}
		return nil
	})
}

// List reads a list, calling read for each entry. An empty list gives nil.
func (r *Reader) List[T any](read func() (T, error)) (list []T, err error) {
	if r.Null() {
		return nil, nil
	}
	if !r.consume('[') {
		return nil, r.Expected("a list")
	}
	for !r.consume(']') {
		v, err := read()
		if err != nil {
			return nil, Within(Index(len(list)), err)
		}
		list = append(list, v)
	}
	return list, nil
}

// ReadString reads a string, which must be UTF-8.
func (r *Reader) ReadString() (string, error) {
	if r.Peek() != '"' {
		return "", r.Expected("a string")
	}
	token := r.Value()
	raw := token[1 : len(token)-1]
	if s, ok := r.Names[string(raw)]; ok { // Names holds only valid, unescaped text
		return s, nil
	}
	switch valid := utf8.Valid(raw); {
	case valid && bytes.IndexByte(raw, '\\') < 0:
		s := string(raw)
		if len(s) <= maxName {
			r.Names[s] = s
		}
		return s, nil
	case !valid:
		return "", r.Invalid("a string is not UTF-8")
	}
	unquoted, _ := jsontext.AppendUnquote(nil, token) // an unpaired surrogate becomes U+FFFD
	return string(unquoted), nil
}

// Numeral reads a number and returns it as written. Error messages use the want
// argument as the name of the expected type.
func (r *Reader) Numeral(want string) ([]byte, error) {
	if r.Peek() != '0' {
		return nil, r.Expected(want)
	}
	return r.Value(), nil
}

// A KeySet holds the keys of one object. It allocates only for large objects.
type KeySet struct {
	first [24]string
	n     int
	rest  map[string]bool
}

// Has reports whether key is in the set.
func (s *KeySet) Has(key string) bool { return slices.Contains(s.first[:s.n], key) || s.rest[key] }

// Add adds key to the set, and reports whether it is new.
func (s *KeySet) Add(key string) bool {
	switch {
	case s.Has(key):
		return false
	case s.n < len(s.first):
		s.first[s.n] = key
		s.n++
	case s.rest == nil:
		s.rest = map[string]bool{key: true}
	default:
		s.rest[key] = true
	}
	return true
}
