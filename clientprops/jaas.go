package clientprops

import (
	"errors"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/internal/lazy"
)

// The syntax of sasl.jaas.config, as Java's StreamTokenizer reads it.
const (
	jaasSpace = `(?:\s|//.*|/\*(?s:.*?)\*/)*`
	jaasWord  = `[\w.$\x{a0}-\x{10ffff}-]+`
	jaasValue = `"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|` + jaasWord
)

var (
	jaasModule = lazy.Regexp(`^` + jaasSpace + `(` + jaasWord + `)\s` + jaasSpace +
		`(?i:required|requisite|sufficient|optional)\b`)
	jaasOption = lazy.Regexp(`^` + jaasSpace + `(` + jaasValue + `)\s*=\s*(` + jaasValue + `)`)
	jaasEnd    = lazy.Regexp(`^` + jaasSpace + `;?` + jaasSpace + `$`)
	jaasEscape = lazy.Regexp(`\\([0-3][0-7]{2}|[0-7]{1,2}|.)`)
)

// parseJAAS returns the class and the options of the one login module in text.
func parseJAAS(text string) (module string, options Properties, err error) {
	if m := jaasModule().FindStringSubmatch(text); m != nil {
		module, options, text = m[1], Properties{}, text[len(m[0]):]
		for m = jaasOption().FindStringSubmatch(text); m != nil; m = jaasOption().FindStringSubmatch(text) {
			options[unquote(m[1])], text = unquote(m[2]), text[len(m[0]):]
		}
	}
	if module == "" || !jaasEnd().MatchString(text) {
		return "", nil, errors.New(`sasl.jaas.config must hold one login module, as in CLASS required name="value"; ` +
			`use straight quotes, and end continued lines with \ (a separate JAAS file is not read)`)
	}
	return module, options, nil
}

func unquote(value string) string {
	if value[0] != '"' && value[0] != '\'' {
		return value
	}
	return jaasEscape().ReplaceAllStringFunc(value[1:len(value)-1], func(escape string) string {
		if code, err := strconv.ParseUint(escape[1:], 8, 8); err == nil {
			return string(rune(code))
		}
		if i := strings.Index("abfnrtv", escape[1:]); i >= 0 {
			return "\a\b\f\n\r\t\v"[i : i+1]
		}
		return escape[1:]
	})
}
