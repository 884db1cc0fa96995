package clientprops

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/lazy"
)

// Characters that come with text pasted from a web page or a word processor,
// for use in character classes. Those from 0x82 to 0x97 are what ISO 8859-1
// makes of Windows-1252.
const (
	unicodeSpaces     = `\x{85}\x{a0}\x{1680}\x{2000}-\x{200a}\x{2028}\x{2029}\x{202f}\x{205f}\x{3000}`
	invisibles        = `\p{Cf}\x{34f}\x{115f}\x{1160}\x{3164}\x{fe00}-\x{fe0f}\x{ffa0}`
	typographicQuotes = `‘-‟«»‹›′″＂＇\x{82}\x{84}\x{91}-\x{94}`
	typographicDashes = `\x{2010}-\x{2015}\x{2212}\x{96}\x{97}`

	spaces = `\s` + unicodeSpaces
	blanks = spaces + invisibles
)

var (
	unicodeSpace     = lazy.Regexp(`[` + unicodeSpaces + `]`)
	invisible        = lazy.Regexp(`[` + invisibles + `]`)
	typographicQuote = lazy.Regexp(`[` + typographicQuotes + `]`)
	typographicDash  = lazy.Regexp(`[` + typographicDashes + `]`)
	nonASCII         = lazy.Regexp(`[[:^ascii:]]`)
	openingQuote     = lazy.Regexp(`^[` + typographicQuotes + `]`)
	outerBlanks      = lazy.Regexp(`^[` + blanks + `]+|[` + blanks + `]+$`)

	// lineHead matches a line's indentation, key and separator.
	lineHead    = lazy.Regexp(`^[` + blanks + `]*[^=:\\` + spaces + `]*([` + blanks + `]*[=:]|[` + spaces + `]*)`)
	commentLine = lazy.Regexp(`^\s*[#!]`)
	// continuedLine captures a line up to a last, unescaped backslash.
	continuedLine = lazy.Regexp(`^((?:[^\\]|\\.)*\\)[` + blanks + `]*$`)

	// keywordSetting matches the settings that hold keywords or addresses.
	keywordSetting = lazy.Regexp(`\.(servers|broker\.list|protocols?|mechanisms?|type|suites|algorithm|class|` +
		`method|urlencode|verification|service\.name)$`)
	asciiSetting = lazy.Regexp(`^(security\.protocol|sasl\.mechanism)$`)
	pemSetting   = lazy.Regexp(`^ssl\..*\.(pem|certificates|chain|key)$`)
	// commentMark matches what begins a comment in some format, and is in no
	// keyword.
	commentMark = lazy.Regexp(`[#!;]|//`)
	// nameSetting matches the settings that may have any character inside.
	nameSetting = lazy.Regexp(`^client\.id$|\.(location|keytab|url)$`)
)

// asDisplayed replaces Unicode spaces with ASCII ones, and removes invisible
// characters. Never store its result for a credential.
func asDisplayed(text string) string {
	text = unicodeSpace().ReplaceAllString(text, " ")
	return invisible().ReplaceAllString(text, "")
}

// cleanSyntax applies [asDisplayed] to the parts of a properties file that are
// not values.
func cleanSyntax(text []byte) []byte {
	lines := strings.Split(string(text), "\n")
	continued := false
	for i, line := range lines {
		if !continued {
			lines[i] = lineHead().ReplaceAllStringFunc(line, asDisplayed)
			if commentLine().MatchString(lines[i]) {
				continue
			}
		}
		match := continuedLine().FindStringSubmatch(lines[i])
		continued = match != nil
		if continued {
			lines[i] = match[1]
		}
	}
	return []byte(strings.Join(lines, "\n"))
}

// cleanValue trims a value, and removes the pasted characters that cannot be
// part of it.
func cleanValue(key, value string) string {
	switch {
	case keywordSetting().MatchString(key), pemSetting().MatchString(key):
		value = asDisplayed(value)
	case nameSetting().MatchString(key), key == "sasl.jaas.config":
		value = outerBlanks().ReplaceAllString(value, "")
	}
	return strings.TrimSpace(value)
}

// checkTypography rejects look-alike characters in the keywords of security
// settings.
func (p Properties) checkTypography() error {
	for _, key := range slices.Sorted(maps.Keys(p)) {
		switch {
		case !p.secures(key) || !keywordSetting().MatchString(key):
		case typographicQuote().MatchString(p[key]):
			return fmt.Errorf("%s has typographic quotes; remove them", word(key))
		case typographicDash().MatchString(p[key]):
			return fmt.Errorf("%s has a typographic dash; use a hyphen", word(key))
		case asciiSetting().MatchString(key) && nonASCII().MatchString(p[key]):
			return fmt.Errorf("%s has a character that is not ASCII; retype the value", word(key))
		}
	}
	return nil
}

// checkTrailingText rejects a keyword that more text follows. That is usually
// meant as a comment, but Java reads it as part of the value.
func (p Properties) checkTrailingText() error {
	for _, key := range slices.Sorted(maps.Keys(p)) {
		if key != "isolation.level" && (!p.secures(key) || !keywordSetting().MatchString(key)) {
			continue
		}
		isList := strings.HasSuffix(key, ".protocols") || strings.HasSuffix(key, ".suites") ||
			strings.HasSuffix(key, ".mechanisms")
		if commentMark().MatchString(p[key]) || !isList && len(strings.Fields(p[key])) > 1 {
			return fmt.Errorf("more text follows the value of %s; a comment needs a line of its own", word(key))
		}
	}
	return nil
}

// pastedWarnings reports the pasted characters that remain in values. It names
// only their kind, because the value may be a password.
func (p Properties) pastedWarnings() []string {
	var warnings []string
	check := func(name, value string) {
		var kind string
		switch {
		case unicodeSpace().MatchString(value):
			kind = "a no-break or other Unicode space"
		case invisible().MatchString(value):
			kind = "an invisible character"
		case openingQuote().MatchString(value):
			kind = "a typographic quote"
		default:
			return
		}
		warnings = append(warnings, name+" has "+kind+", which is read literally; retype it if it was pasted")
	}
	for _, key := range slices.Sorted(maps.Keys(p)) {
		switch {
		case key == "sasl.jaas.config" && p.secures(key):
			_, options, _ := parseJAAS(p[key]) // Config reports the error
			for _, option := range slices.Sorted(maps.Keys(options)) {
				check("the option "+word(option)+" in "+key, options[option])
			}
		case key == "bootstrap.servers", p.secures(key) && !keywordSetting().MatchString(key):
			check(word(key), p[key])
		}
	}
	return warnings
}
