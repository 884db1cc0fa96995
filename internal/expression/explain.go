package expression

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/assignkit/assignkit/internal/suggest"
)

var (
	unknownName  = regexp.MustCompile(`^unknown (?:name|builtin) (\S+)$`)
	unknownField = regexp.MustCompile(`^type (\S+) has no (?:field|method) (\S+)$`)
	arguments    = regexp.MustCompile(`^(?:no matching overload for|.* to call) (\S+?)\s*$`)
	nilValue     = regexp.MustCompile(`<nil>|(?:is|convert) nil\b`)
	mismatch     = regexp.MustCompile(`^invalid operation: (\S+) \(mismatched types? (.+)\)$`)
)

// explain rewords a compiler message for the expression's author, and suggests
// a fix.
func explain(message string, opts Options) (problem, hint string) {
	// The expr library gives the cause only as text, so its messages are
	// matched.
	if match := unknownName.FindStringSubmatch(message); match != nil {
		names := fields(reflect.TypeOf(opts.Env))
		if slices.Contains(opts.Elsewhere, match[1]) {
			return fmt.Sprintf("%q cannot be used here", match[1]), "available names: " + strings.Join(names, ", ")
		}
		// The author may have written a field without its variable.
		path := qualified(match[1], reflect.TypeOf(opts.Env))
		if path != "" {
			return fmt.Sprintf("unknown name %q", match[1]), fmt.Sprintf("did you mean %q?", path)
		}
		title := "available names"
		if opts.Want == Bool {
			title = "if it is text, quote it; " + title
		}
		return fmt.Sprintf("unknown name %q", match[1]), meant(match[1], names, title)
	}

	if match := unknownField.FindStringSubmatch(message); match != nil {
		scalars := map[string]string{"float64": "a number", "int": "a number", "string": "text", "bool": "a boolean"}
		if plain := scalars[match[1]]; plain != "" {
			return fmt.Sprintf("cannot read field %q: %s has no fields", match[2], plain), ""
		}
		name, t := owner(reflect.TypeOf(opts.Env), "", match[1], 0)
		if t != nil {
			return fmt.Sprintf("%s has no field %q", name, match[2]), meant(match[2], fields(t), "available names")
		}
	}

	if match := arguments.FindStringSubmatch(message); match != nil {
		for _, f := range opts.Functions {
			if f.Name == match[1] {
				return "invalid arguments to " + f.Name, "usage: " + f.Usage
			}
		}
	}

	if match := mismatch.FindStringSubmatch(message); match != nil {
		types := plainTypes(match[2])
		return fmt.Sprintf("cannot apply %s to %s", match[1], types), conversion(match[1], types, opts.fromText())
	}

	switch {
	case strings.HasSuffix(message, "integer divide by zero"), message == errZeroDivisor.Error():
		return errZeroDivisor.Error(), "test the divisor first, or use max(divisor, 1)"
	case strings.HasPrefix(message, "reflect.Value.MapIndex"):
		return textKeys, "convert this key with string(...)"
	case strings.HasSuffix(message, "reflect.Value.Index on map Value"):
		return "expected a list, got a mapping", ""
	case nilValue.MatchString(message):
		return plainTypes(message), "a value is nil: give it a default with ??"
	case strings.HasPrefix(message, "cannot use "), strings.HasPrefix(message, "invalid operation: "):
		operator := ""
		if strings.Contains(message, " % ") {
			operator = "%"
		}
		return plainTypes(message), conversion(operator, plainTypes(message), opts.fromText())
	}

	if message == "unexpected token EOF" {
		return "unexpected end of expression", "a bracket or an operand is missing"
	}
	return strings.ReplaceAll(plainTypes(message), "compilation failed: ", ""), ""
}

// dottedKey matches a key such as app.tier, node-pool or kubernetes.io/os after
// a dot.
var dottedKey = regexp.MustCompile(`\b(labels|signals)\??\.([\w./-]+[-/.][A-Za-z]\w*)(?:$|[^\w.(])`)

// keyHint suggests brackets if the error at a character offset is in a map's
// key that expr reads as fields or arithmetic. Otherwise it returns "".
func keyHint(source string, offset int, variables []string) string {
	for _, m := range dottedKey.FindAllStringSubmatchIndex(source, -1) {
		// In labels.cpu/group.members, the arithmetic is meant.
		key := source[m[4]:m[5]]
		for _, name := range variables {
			key, _, _ = strings.Cut(key, "/"+name+".")
			key, _, _ = strings.Cut(key, "-"+name+".")
		}

		from := utf8.RuneCountInString(source[:m[4]])
		if offset >= from && offset < from+len(key) && strings.ContainsAny(key, "-/.") {
			return fmt.Sprintf("did you mean %s[%q]?", source[m[2]:m[3]], key)
		}
	}
	return ""
}

// conversion suggests a fix for an operator whose operands have the wrong
// types. The types argument lists those types, as plainTypes formats them.
func conversion(operator, types, fromText string) string {
	text, number := strings.Contains(types, "text"), strings.Contains(types, "number")
	switch {
	case strings.Contains(types, "object"):
		return "read one of its fields with a dot"
	case text && number:
		return "convert text to a number with " + fromText + ", or a number to text with string(...)"
	case text && strings.Contains(types, "boolean"):
		return `compare text with text, as in (...) == "true"`
	case operator == "%":
		return "% takes whole numbers; use int(...)"
	case text && (operator == "in" || operator == "contains"):
		return "use \"x in list\" to find an element, or \"text contains x\" to find a substring"
	}
	return ""
}

var (
	goType     = regexp.MustCompile(`\b(?:float64|int|string|bool|interface \{\}|unknown)(?:\b|$)`)
	structType = regexp.MustCompile(`\*?\b\w+\.\w+Variables\b`)
	plainNames = map[string]string{
		"float64": "number", "int": "number", "string": "text", "bool": "boolean",
		"interface {}": "anything", "unknown": "anything",
	}
)

// plainTypes replaces Go type names with the terms of the rules language.
func plainTypes(text string) string {
	text = structType.ReplaceAllString(text, "object")
	text = strings.ReplaceAll(text, "[]string", "list")
	return goType.ReplaceAllStringFunc(text, func(name string) string { return plainNames[name] })
}

// meant returns a hint for a misspelled name. A name that differs by more than
// a typo, as "rate" from "name", would mislead, so it then lists them all.
func meant(written string, names []string, title string) string {
	if best := suggest.Nearest(written, names); best != "" && suggest.IsTypo(written, best) {
		return fmt.Sprintf("did you mean %q?", best)
	}
	return title + ": " + strings.Join(names, ", ")
}

// qualified returns "variable.name" for the first variable of env that has a
// field of that name, or "".
func qualified(name string, env reflect.Type) string {
	for env.Kind() == reflect.Pointer {
		env = env.Elem()
	}
	if env.Kind() != reflect.Struct {
		return ""
	}
	for f := range env.Fields() {
		if f.IsExported() && !f.Anonymous && f.Type.Kind() != reflect.Slice && slices.Contains(fields(f.Type), name) {
			return nameOf(f) + "." + name
		}
	}
	return ""
}

// fields returns the sorted names of a struct's fields, as used in expressions.
func fields(t reflect.Type) (names []string) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	for f := range t.Fields() {
		if f.IsExported() && !f.Anonymous {
			names = append(names, nameOf(f))
		}
	}
	slices.Sort(names)
	return names
}

func nameOf(f reflect.StructField) string {
	if tag := f.Tag.Get("expr"); tag != "" {
		return tag
	}
	return f.Name
}

// owner searches t for the Go type with the wanted name. It returns that type
// and the name of the variable that has it.
func owner(t reflect.Type, name, wanted string, depth int) (string, reflect.Type) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t.String() == wanted {
		return name, t
	}
	if t.Kind() != reflect.Struct || depth > 4 {
		return "", nil
	}
	for f := range t.Fields() {
		if f.IsExported() && !f.Anonymous {
			if found, at := owner(f.Type, nameOf(f), wanted, depth+1); at != nil {
				return found, at
			}
		}
	}
	return "", nil
}
