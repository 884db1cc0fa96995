package rules

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/internal/testkit/golden"
)

// The variables, functions and errors in docs/reference/rules.md match the
// code, and its examples are valid.
func TestDocs(t *testing.T) {
	file := filepath.Join("..", "..", "docs", "reference", "rules.md")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	page := string(text)

	generated := map[string]string{
		"variables": variablesTable(),
		"functions": functionsList(),
		"errors":    errorsShown(t),
	}
	for name, content := range generated {
		part := regexp.MustCompile(`(?s)(<!-- ` + name + `[^>]*-->\n).*?(<!-- end -->)`)
		if n := len(part.FindAllString(page, -1)); n != 1 {
			t.Fatalf("%s has %d markers for %s, want 1", file, n, name)
		}
		page = part.ReplaceAllStringFunc(page, func(old string) string {
			m := part.FindStringSubmatch(old)
			return m[1] + "\n" + content + "\n" + m[2]
		})
	}
	golden.Check(t, file, page)

	blocks := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(page, -1)
	for _, b := range blocks {
		if _, err := Parse("docs/reference/rules.md", []byte(b[1])); err != nil {
			t.Errorf("Parse of an example = %v, want no error", err)
		}
	}
	if len(blocks) < 2 {
		t.Errorf("the page has %d examples, want at least 2", len(blocks))
	}
}

func variablesTable() string {
	var b strings.Builder
	b.WriteString("| Variable | Type | Meaning |\n|---|---|---|\n")

	env := reflect.TypeFor[onPair]()
	for variable := range env.Fields() {
		if variable.Anonymous {
			continue
		}

		of := variable.Type.Elem()
		for f := range of.Fields() {
			fmt.Fprintf(&b, "| `%s.%s` | %s | %s |\n",
				variable.Tag.Get("expr"), f.Tag.Get("expr"), kindName(f.Type), f.Tag.Get("doc"))
		}
	}
	return b.String()
}

func kindName(t reflect.Type) string {
	switch t.Kind() {
	case reflect.String:
		return "string"
	case reflect.Int:
		return "integer"
	case reflect.Float64:
		return "number"
	case reflect.Slice:
		return "list of strings"
	case reflect.Bool:
		return "boolean"
	case reflect.Map:
		if t.Elem().Kind() == reflect.Slice {
			return "map of string lists"
		}
		return "map of " + kindName(t.Elem()) + "s"
	}
	return t.String()
}

func functionsList() string {
	names := append([]string{number.Name, hash.Name}, expression.Builtins()...)
	slices.Sort(names)
	return "`" + strings.Join(names, "`, `") + "`.\n"
}

func errorsShown(t *testing.T) string {
	const text = `name: gold-first
eligible: membr.rack == "a"
weight: partition.log + 1
capacity: member.labels.cpu
`
	_, err := Parse("gold.yaml", []byte(text))
	if err == nil {
		t.Fatal("Parse = nil, want an error for each rule")
	}
	return "```text\n" + err.Error() + "\n```\n"
}

// Every rule variable has a name and documentation in its struct tags.
func TestVariablesAreExplained(t *testing.T) {
	for _, of := range []reflect.Type{
		reflect.TypeFor[memberVariables](), reflect.TypeFor[partitionVariables](), reflect.TypeFor[groupVariables](),
	} {
		for f := range of.Fields() {
			if f.Tag.Get("expr") == "" || f.Tag.Get("doc") == "" {
				t.Errorf("%s.%s has the tag %q, want both expr and doc", of, f.Name, f.Tag)
			}
		}
	}
}
