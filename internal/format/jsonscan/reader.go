package jsonscan

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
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

// A Reader decodes values and checks their types. It reads null as an empty
// object or list. After an error, its position is undefined.
type Reader struct {
	Scanner
	// Names interns short strings, because topics and member ids repeat often.
	// It must not be nil.
	Names map[string]string
}

// maxName is the length in bytes of the longest string that is interned.
const maxName = 256

// Expected returns an error that reports that the next value has the wrong
// type.
func (r *Reader) Expected(want string) error {
	return Errorf(r.Start(), "expected %s, not %s", want, r.Kind())
}

// Entries calls f with each key of an object, including duplicates, and with
// the key's offset. f must read or skip the value.
func (r *Reader) Entries(f func(key string, offset int) error) error {
	if r.Null() {
		return nil
	}
	if !r.Bracket('{') {
		return r.Expected("an object")
	}
	for !r.Bracket('}') {
		offset := r.Start()
		key, err := r.ReadString()
		if err != nil {
			return err
		}
		if err := f(key, offset); err != nil {
			return err
		}
	}
	return nil
}

// Object is like Entries, but rejects duplicate keys, and prepends step(key) to
// the path of an error.
func (r *Reader) Object(step func(key string) string, f func(key string) error) error {
	var seen KeySet
	return r.Entries(func(key string, offset int) error {
		if !seen.Add(key) {
			return Within(step(key), Errorf(offset, "appears twice"))
		}
		if err := f(key); err != nil {
			return Within(step(key), err)
		}
		return nil
	})
}

// List reads a list, calling read for each entry. An empty list gives nil.
func List[T any](r *Reader, read func() (T, error)) (list []T, err error) {
	if r.Null() {
		return nil, nil
	}
	if !r.Bracket('[') {
		return nil, r.Expected("a list")
	}
	for !r.Bracket(']') {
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
	offset := r.Start()
	if r.Text[offset] != '"' {
		return "", r.Expected("a string")
	}
	token := r.Token()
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
		return "", Errorf(offset, "a string is not UTF-8")
	}
	var s string
	if err := json.Unmarshal(token, &s); err != nil {
		return "", Errorf(offset, "%v", err)
	}
	return s, nil
}

// Numeral reads a number and returns it as written. Error messages use the want
// argument as the name of the expected type.
func (r *Reader) Numeral(want string) ([]byte, error) {
	if r.Kind() != number {
		return nil, r.Expected(want)
	}
	return r.Token(), nil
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
