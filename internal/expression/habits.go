package expression

// This file explains the errors that come from the habits of other languages.

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/expr-lang/expr/builtin"
	"github.com/expr-lang/expr/file"
)

const (
	backslashHint = "put a pattern in backquotes, or double each backslash"
	elementHint   = `a loop's element is #, as in any(list, # == "a")`
	operatorHint  = `write it between its operands, as in text startsWith "a"; for a list, write "a" in list`
)

// habits has the fix for source that does not parse. The first entry that
// matches at the error applies.
var habits = []struct {
	written *regexp.Regexp
	hint    string
}{
	{regexp.MustCompile(`[=!]?~|(?i:\blike\b)|matches\s*/`), "write text matches `pattern`"},
	{regexp.MustCompile(`[=-]>|\b(all|any|filter|map)\([\w.]+, *\w+, *\w|\blambda \w+|\bfor\b`), elementHint},
	{regexp.MustCompile(`<>|!==|\bis not\b`), "use != to compare"},
	{regexp.MustCompile(`=|\bis\b`), "use == to compare"},
	{regexp.MustCompile(`(?i)\b((starts|ends)[ _]?with|contains|matches)\b`), operatorHint},
	{regexp.MustCompile(`\b(AND|And|OR|Or|NOT|Not|IN)\b|!in\b`),
		`write the operators "and", "or", "not", "in" and "not in" in lower case`},
	{regexp.MustCompile(`\bmod\b|<<|>>|\s&\s|\s\|\s+\w+.`), "join conditions with && or ||, and use % for a remainder"},
	{regexp.MustCompile(`\b(if|then|else)\b`), "write condition ? a : b"},
	{regexp.MustCompile(`\bin\s*\([^)]*,`), `a list has square brackets, as in ["a", "b"]`},
	{regexp.MustCompile(`(?i)\bbetween\b`), "write x >= 1 && x <= 3"},
	{regexp.MustCompile(`[“”‘’]`), "use straight quotes"},
	{regexp.MustCompile(`#\s`), "# is a loop's element, and a comment begins with //"},
	{regexp.MustCompile(`\b\d+[A-Za-z]+`), "a number has no unit, and times are in seconds"},
}

// replacements has the way that works, for names that do not. A key lists the
// names.
var replacements = map[string]string{
	"keys values toPairs has get exists": `read one entry, as in mapping["a"] ?? "default", or test "a" in mapping`,
	"size length":                        "use len(...)",
	"str toString":                       "use string(...)",
	"pow sqrt":                           "use **, as in x ** 0.5",
	"now date timezone":                  "a result must not depend on the clock",
	"duration":                           "times are numbers of seconds",
	"take reverse":                       "use an index or a slice, as in list[-1] and list[:2]",
	"replace splitAfter":                 "use split, trimPrefix or trimSuffix",
	"join repeat":                        "use + to join text",
	"concat":                             "test each list, as in x in a || x in b",

	"bitand bitor bitxor bitnand bitnot bitshl bitshr bitushr": "use n % 2, n * 2 and int(n / 2)",
}

func replacement(name string) string {
	for names, hint := range replacements {
		if slices.Contains(strings.Fields(names), name) {
			return hint
		}
	}
	return ""
}

var (
	syntaxError = regexp.MustCompile(`^(unexpected token [^E]|unrecognized character|bad number)`)
	nameOrCall  = regexp.MustCompile(`^(\w*)\s*(\(?)`)
)

// explainAt is like [explain] for a compiler's error, and also reads the source
// at its position.
func explainAt(source string, err *file.Error, opts Options) (problem, hint string) {
	problem, hint = explain(err.Message, opts)
	runes := []rune(source)
	offset := len(string(runes[:min(max(err.From, 0), len(runes))]))

	switch {
	case err.Message == "invalid char escape":
		return problem, backslashHint
	case err.Message == "type string[int] is undefined":
		return "text has no elements", "use a slice, as in text[0:1]"
	case syntaxError.MatchString(err.Message):
		return problem, habitAt(source, offset)
	}

	match := nameOrCall.FindStringSubmatch(source[offset:])
	name, isCall := match[1], match[2] != ""
	isField := strings.HasSuffix(source[:offset], ".")
	isUnknown := isCall && unknownName.MatchString(err.Message)
	switch {
	case isField && isCall:
		return "values have no methods", opts.functionHint(name)
	case isUnknown && slices.Contains(builtin.Names, name):
		return fmt.Sprintf("expr's function %q is not available here", name), opts.functionHint(name)
	case isUnknown:
		return fmt.Sprintf("unknown function %q", name), opts.functionHint(name)
	case isField && name == "length":
		return problem, replacement(name)
	case !isField && slices.Contains([]string{"null", "NULL", "None", "undefined"}, name):
		return problem, "a missing value is nil"
	}
	return problem, hint
}

// habitAt returns the fix for the syntax at an offset in bytes, or "".
func habitAt(source string, offset int) string {
	for _, habit := range habits {
		for _, span := range habit.written.FindAllStringIndex(source, -1) {
			if span[0] <= offset && offset < span[1] {
				return habit.hint
			}
		}
	}
	return ""
}

// functionHint returns what to write for a call that does not work.
func (o Options) functionHint(name string) string {
	names := Builtins()
	for _, f := range o.Functions {
		names = append(names, f.Name)
	}
	slices.Sort(names)

	// A variable hides a function of its name, as max does in assertions.
	variables := fields(reflect.TypeOf(o.Env))
	names = slices.DeleteFunc(names, func(function string) bool { return slices.Contains(variables, function) })

	switch {
	case slices.Contains(names, name):
		return "write " + name + "(value)"
	case slices.Contains([]string{"startswith", "endswith", "contains", "matches"}, strings.ToLower(name)):
		return operatorHint
	}
	return cmp.Or(replacement(name), meant(name, names, "available functions"))
}
