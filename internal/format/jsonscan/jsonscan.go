// Package jsonscan reads values from text that is known to be valid JSON.
//
// It replaces decoding into structs, which is several times slower, accepts
// duplicate keys, ignores the case of keys and does not locate invalid values.
package jsonscan

import (
	"strconv"
	"strings"
)

// number is the text that [Scanner.Kind] returns for a JSON number.
const number = "a number"

// A Scanner is a position in JSON text. It checks no syntax, and panics on text
// that json.Valid rejects.
type Scanner struct {
	Text []byte
	Pos  int
}

// Peek moves to the next value or closing bracket, and returns its first byte.
func (s *Scanner) Peek() byte {
	for {
		switch c := s.Text[s.Pos]; c {
		case ' ', '\t', '\r', '\n', ',', ':':
			s.Pos++
		default:
			return c
		}
	}
}

// Start moves to the next value or closing bracket, and returns its offset.
func (s *Scanner) Start() int {
	s.Peek()
	return s.Pos
}

// Kind names the type of the next value, for error messages.
func (s *Scanner) Kind() string {
	switch s.Peek() {
	case '{':
		return "an object"
	case '[':
		return "a list"
	case '"':
		return "a string"
	case 't', 'f':
		return "a bool"
	case 'n':
		return "null"
	}
	return number
}

// Null consumes the next value if it is null, and reports whether it was.
func (s *Scanner) Null() bool {
	if s.Peek() != 'n' {
		return false
	}
	s.Pos += len("null")
	return true
}

// Bracket consumes the bracket if it comes next, and reports whether it did.
func (s *Scanner) Bracket(bracket byte) bool {
	if s.Peek() != bracket {
		return false
	}
	s.Pos++
	return true
}

// Token consumes a string, number, bool or null, and returns it as written.
func (s *Scanner) Token() []byte {
	from := s.Start()
	if s.Text[from] != '"' {
		for s.Pos < len(s.Text) && strings.IndexByte(" \t\r\n,:]}", s.Text[s.Pos]) < 0 {
			s.Pos++
		}
		return s.Text[from:s.Pos]
	}
	for s.Pos++; s.Text[s.Pos] != '"'; s.Pos++ {
		if s.Text[s.Pos] == '\\' {
			s.Pos++
		}
	}
	s.Pos++
	return s.Text[from:s.Pos]
}

// Skip consumes a value of any type.
func (s *Scanner) Skip() {
	depth := 0
	for {
		switch s.Peek() {
		case '{', '[':
			depth++
			s.Pos++
		case '}', ']':
			depth--
			s.Pos++
		default:
			s.Token()
		}
		if depth == 0 {
			return
		}
	}
}

// Key formats a map key as a segment of an error path, such as ["orders"].
func Key(key string) string { return "[" + strconv.Quote(key) + "]" }

// Index formats a list index as a segment of an error path, such as [2].
func Index(i int) string { return "[" + strconv.Itoa(i) + "]" }
