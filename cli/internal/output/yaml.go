package output

import (
	"bytes"
	"errors"
	"slices"
	"strings"
)

// errJSON reports malformed JSON, which would be a bug in a command.
var errJSON = errors.New("not JSON")

// AppendYAML converts a JSON value to YAML, preserving the field order. Lists
// of numbers or booleans stay on one line. Commands derive all YAML from their
// JSON, so that the two formats cannot diverge.
//
// The writer is our own because go.yaml.in/yaml/v4 raised peak memory from 70 MB
// to 742 MB, for 3.4 MB of output. It also left "yes" and "no" unquoted, which
// YAML 1.1 reads as booleans.
func AppendYAML(dst, json []byte) ([]byte, error) {
	y := yamlWriter{in: json, out: dst}
	if err := y.document(); err != nil {
		return nil, err
	}
	return y.out, nil
}

type yamlWriter struct {
	in, out []byte
	// refill, if not nil, replaces an empty in, and reports whether it could. It
	// may write and empty out.
	refill func() bool
}

// document converts all the input, which must be one value.
func (y *yamlWriter) document() error {
	if err := y.value(0, true); err != nil {
		return err
	}
	if y.peek() != 0 || len(y.in) > 0 {
		return errJSON
	}
	return nil
}

func isSpace(c byte) bool { return c == ' ' || c == '\t' || c == '\r' || c == '\n' }

// peek returns the next non-whitespace byte, or 0 at the end of the input.
func (y *yamlWriter) peek() byte {
	for {
		switch {
		case len(y.in) > 0 && !isSpace(y.in[0]):
			return y.in[0]
		case len(y.in) > 0:
			y.in = y.in[1:]
		case y.refill == nil || !y.refill():
			return 0
		}
	}
}

func (y *yamlWriter) indent(n int) {
	for range n {
		y.out = append(y.out, ' ', ' ')
	}
}

// value converts one JSON value and writes it with a newline. The parameter
// first is true at the start of a line or after "- ", and false after "key:".
func (y *yamlWriter) value(depth int, first bool) error {
	switch y.peek() {
	case '{':
		return y.object(depth, first)
	case '[':
		return y.array(depth, first)
	}
	if !first {
		y.out = append(y.out, ' ')
	}
	if err := y.scalar(); err != nil {
		return err
	}
	y.out = append(y.out, '\n')
	return nil
}

// object converts the JSON object at the start of the input. Its parameters are
// those of [yamlWriter.value].
func (y *yamlWriter) object(depth int, first bool) error {
	y.in = y.in[1:]
	if y.peek() == '}' {
		y.in = y.in[1:]
		if !first {
			y.out = append(y.out, ' ')
		}
		y.out = append(y.out, "{}\n"...)
		return nil
	}

	// After "key:", the fields begin on a new line. Otherwise the first field
	// continues the current line, which is already indented.
	if !first {
		y.out = append(y.out, '\n')
	}
	for i := 0; ; i++ {
		if i > 0 || !first {
			y.indent(depth)
		}

		if y.peek() != '"' {
			return errJSON
		}
		if err := y.scalar(); err != nil {
			return err
		}
		if y.peek() != ':' {
			return errJSON
		}
		y.in = y.in[1:]
		y.out = append(y.out, ':')

		if err := y.value(depth+1, false); err != nil {
			return err
		}
		if more, err := y.more('}'); !more {
			return err
		}
	}
}

func (y *yamlWriter) array(depth int, first bool) error {
	if y.flow(first) {
		return nil
	}
	y.in = y.in[1:]
	if !first {
		y.out = append(y.out, '\n')
	}
	if !first && depth > 0 {
		depth-- // a list needs no indentation under its key
	}
	for i := 0; ; i++ {
		if i > 0 || !first {
			y.indent(depth)
		}
		y.out = append(y.out, '-', ' ')
		if err := y.value(depth+1, true); err != nil {
			return err
		}
		if more, err := y.more(']'); !more {
			return err
		}
	}
}

// flow converts a list of unquoted scalars to YAML's one-line form, such as
// [1, 2]. For any other list, it does nothing and returns false.
func (y *yamlWriter) flow(first bool) bool {
	end := 1 + slices.IndexFunc(y.in[1:], func(c byte) bool { return c == ']' || c == '{' || c == '[' || c == '"' })
	if y.in[end] != ']' {
		return false
	}

	if !first {
		y.out = append(y.out, ' ')
	}
	for _, c := range y.in[:end+1] {
		switch c {
		case ' ':
		case ',':
			y.out = append(y.out, ',', ' ')
		default:
			y.out = append(y.out, c)
		}
	}
	y.out = append(y.out, '\n')
	y.in = y.in[end+1:]
	return true
}

// more consumes a comma or the closing bracket, and reports whether elements
// follow.
func (y *yamlWriter) more(end byte) (bool, error) {
	switch y.peek() {
	case ',':
		y.in = y.in[1:]
		return true, nil
	case end:
		y.in = y.in[1:]
		return false, nil
	}
	return false, errJSON
}

// scalar copies a number, boolean, null or string. A JSON string is also a
// valid double-quoted YAML string, and scalar drops the quotes where that is
// safe.
func (y *yamlWriter) scalar() error {
	if y.peek() != '"' {
		n := bytes.IndexAny(y.in, ",]} \t\r\n")
		if n < 0 {
			n = len(y.in)
		}
		if n == 0 {
			return errJSON
		}
		y.out, y.in = append(y.out, y.in[:n]...), y.in[n:]
		return nil
	}
	for n := 1; n < len(y.in); n++ {
		switch y.in[n] {
		case '\\':
			n++
		case '"':
			text := y.in[:n+1]
			y.in = y.in[n+1:]
			if plain(text[1:n]) {
				text = text[1:n]
			}
			y.out = append(y.out, text...)
			return nil
		}
	}
	return errJSON
}

// plain reports whether every YAML parser reads the unquoted word as a string.
func plain(word []byte) bool {
	for i, c := range word {
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '_'
		if !letter && (i == 0 || (c < '0' || c > '9') && c != '-' && c != '.' && c != '/') {
			return false
		}
	}

	// Most words are told from those below without a copy.
	if len(word) > len("false") || len(word) > 0 && word[len(word)-1] <= '9' {
		return true
	}
	switch strings.ToLower(string(word)) {
	case "", "true", "false", "null", "yes", "no", "on", "off", "y", "n", "nan", "inf":
		return false
	}
	return true
}
