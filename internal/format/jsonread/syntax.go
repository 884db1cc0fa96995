package jsonread

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"

	"github.com/assignkit/assignkit/internal/lazy"
)

// lenient leaves duplicate keys and invalid UTF-8 to the [Reader], because they
// are errors only in the values that a format decodes.
var lenient = json.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))

// ErrTruncated means that text is only the beginning of a JSON value.
var ErrTruncated = errors.New("unexpected end of JSON input")

// Check returns an error unless text is one JSON value. The column counts bytes
// from 1. It is that of the invalid text, or of the last byte for
// [ErrTruncated].
func Check(text []byte) (column int, err error) {
	if jsontext.Value(text).IsValid(lenient) {
		return 0, nil
	}
	err = json.Unmarshal(text, new(jsontext.Value), lenient)
	syntax, ok := errors.AsType[*jsontext.SyntacticError](err)
	if !ok || errors.Is(err, io.ErrUnexpectedEOF) {
		return len(text), ErrTruncated
	}
	return int(syntax.ByteOffset) + 1, Unquoted(syntax.Err)
}

var quotedText = lazy.Regexp(`^(invalid character) '(?:[^{}\[\],:"\\]|\\.[^']*)'|` +
	`^(invalid escape sequence) .*( in string)$`)

// Unquoted returns a JSON syntax error without the text that it quotes, unless
// that is JSON's punctuation. Text that is not JSON may be a secret, and each
// of its lines would give some characters away.
func Unquoted(err error) error {
	return errors.New(quotedText().ReplaceAllString(err.Error(), "$1$2$3"))
}
