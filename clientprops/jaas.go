package clientprops

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/internal/lazy"
)

// The syntax of sasl.jaas.config, as Java's StreamTokenizer reads it.
const (
	jaasComment = `//.*|/\*(?s:.*?)\*/`
	jaasSpace   = `(?:\s|` + jaasComment + `)*`
	jaasWord    = `[\w.$\x{a0}-\x{10ffff}-]+`
	jaasQuoted  = `"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'`
	jaasValue   = jaasQuoted + `|` + jaasWord
)

var (
	jaasModule = lazy.Regexp(`^` + jaasSpace + `(` + jaasWord + `)\s` + jaasSpace +
		`(?i:required|requisite|sufficient|optional)\b`)
	jaasOption = lazy.Regexp(`^` + jaasSpace + `(` + jaasValue + `)\s*=\s*(` + jaasValue + `)`)
	jaasEnd    = lazy.Regexp(`^` + jaasSpace + `;?` + jaasSpace + `$`)
	jaasEscape = lazy.Regexp(`\\([0-3][0-7]{2}|[0-7]{1,2}|.)`)

	// jaasLiteral matches a quoted value, a comment, or = and an unquoted value.
	jaasLiteral = lazy.Regexp(jaasQuoted + `|` + jaasComment + `|=[` + blanks + `]*[^"'/;=` + spaces + `]*`)
	jaasEquals  = lazy.Regexp(`^=[` + blanks + `]*`)

	jaasVariable = lazy.Regexp(`^([\w.]+\s*=\s*)?(\$[\w{(]|[{<])`)
	jaasSection  = lazy.Regexp(`^\w+\s*\{`)
)

const quotesHint = "it also has typographic quotes, which cannot enclose a value"

var errJAASQuotes = errors.New("sasl.jaas.config has typographic quotes; use straight ones")

// parseJAAS returns the class and the options of the one login module in text.
// Unlike Java, it accepts Unicode spaces and invisible characters between them.
func parseJAAS(text string) (module string, options Properties, err error) {
	cleaned := cleanJAAS(text)
	module, options, err = parseLoginModule(cleaned)
	if err != nil {
		// Java allows a Unicode space inside an unquoted value.
		if module, options, err := parseLoginModule(text); err == nil {
			return module, options, nil
		}
	}
	switch {
	case err == nil, errors.Is(err, errJAASQuotes):
	case typographicQuote().MatchString(text):
		err = fmt.Errorf("%w (%s)", err, quotesHint)
	case cleaned != text:
		err = fmt.Errorf("%w (it also has a no-break space or another invisible character outside quotes)", err)
	}
	return module, options, err
}

// cleanJAAS applies [asDisplayed] to all of text but its values and comments.
func cleanJAAS(text string) string {
	var cleaned strings.Builder
	end := 0
	for _, at := range jaasLiteral().FindAllStringIndex(text, -1) {
		cleaned.WriteString(asDisplayed(text[end:at[0]]))
		cleaned.WriteString(jaasEquals().ReplaceAllStringFunc(text[at[0]:at[1]], asDisplayed))
		end = at[1]
	}
	return cleaned.String() + asDisplayed(text[end:])
}

func parseLoginModule(text string) (module string, options Properties, err error) {
	whole := text
	if m := jaasModule().FindStringSubmatch(text); m != nil {
		module = m[1]
		options = Properties{}
		text = text[len(m[0]):]
		for m = jaasOption().FindStringSubmatch(text); m != nil; m = jaasOption().FindStringSubmatch(text) {
			if openingQuote().MatchString(m[2]) {
				return "", nil, errJAASQuotes
			}
			options[unquote(m[1])], text = unquote(m[2]), text[len(m[0]):]
		}
	}
	if module == "" || !jaasEnd().MatchString(text) {
		if strings.HasSuffix(whole, "$"+text) { // the $ of ${...} was read as a value
			text = "$" + text
		}
		return "", nil, explainJAAS(module, text)
	}
	return module, options, nil
}

// explainJAAS returns an error that says why the remaining text could not be
// parsed. The error never quotes the input: after a misplaced quote, any part
// of the input may belong to a password.
func explainJAAS(module, rest string) error {
	rest = strings.TrimSpace(rest)
	problem := `has a malformed option; write name="value", with straight quotes and no commas between options`
	switch at := placeholder().FindStringIndex(rest); {
	case at != nil && !strings.ContainsAny(rest[:at[0]], `"' `):
		return unsupported("the config provider in sasl.jaas.config", "write the value itself into the file")
	case jaasVariable().MatchString(rest):
		problem = "has a variable or template that was not filled in"
	case module == "" && strings.IndexAny(rest, `"'`) == 0:
		problem = "is in quotes; remove the outer ones"
	case module == "" && jaasSection().MatchString(rest):
		problem = "holds a section of a JAAS file; keep only the text between the braces"
	case module == "" && strings.Contains(rest, "/") && !strings.ContainsAny(rest, " ="):
		problem = "names a file; a separate JAAS file is not read, so copy its login module here"
	case module == "":
		problem = `must begin with a class and a flag, as in CLASS required; end continued lines with \`
	case strings.HasPrefix(rest, ";"):
		problem = "has text after the semicolon; it must hold one login module, and no # comment"
	case typographicQuote().MatchString(rest):
		return errJAASQuotes
	case strings.Count(rest, `"`)%2 == 1:
		problem = `has an unclosed quote; write a quote inside a value as \\"`
	}
	return errors.New("sasl.jaas.config " + problem)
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
