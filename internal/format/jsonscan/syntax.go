package jsonscan

import (
	"encoding/json"
	"errors"

	"github.com/assignkit/assignkit/internal/lazy"
)

var quotedCharacter = lazy.Regexp(`^invalid character '([^{}\[\],:"]|\\[^']+)' `)

// Unquoted returns an error of package json without the character that it
// quotes, unless that is JSON's punctuation. Text that is not JSON may be a
// secret, and each of its lines would give a character away.
func Unquoted(err error) error {
	syntax, ok := errors.AsType[*json.SyntaxError](err)
	if !ok {
		return err
	}
	return errors.New(quotedCharacter().ReplaceAllString(syntax.Error(), "invalid character "))
}
