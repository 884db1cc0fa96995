package simulation

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// TestParseIsBounded parses deep, wide and unterminated documents. Superlinear
// parsing or unbounded recursion would take minutes or crash.
func TestParseIsBounded(t *testing.T) {
	tune.NoRace(t, "it computes much, on one goroutine")
	const n = 100_000
	documents := map[string]string{
		"brackets":      strings.Repeat("[", n),
		"braces":        strings.Repeat("{a: ", n),
		"dashes":        strings.Repeat("- ", n),
		"question":      strings.Repeat("? ", n),
		"colons":        strings.Repeat("a: ", n),
		"quotes":        strings.Repeat(`"`, n),
		"open quote":    `"` + strings.Repeat("a", n),
		"tags":          strings.Repeat("! ", n),
		"anchors":       strings.Repeat("&a ", n),
		"documents":     strings.Repeat("---\n", n),
		"plain":         strings.Repeat("a\n", n),
		"pairs":         strings.Repeat("a: 1\n", n),
		"items":         strings.Repeat("- a\n", n),
		"flow items":    "[" + strings.Repeat("a, ", n) + "]",
		"literal":       "a: |\n" + strings.Repeat("  x\n", n),
		"folded":        "a: >\n" + strings.Repeat("  x\n", n),
		"closing":       strings.Repeat("]", n),
		"commas":        strings.Repeat(",", n),
		"spaces":        strings.Repeat(" ", n),
		"line ends":     strings.Repeat("\n", n),
		"comments":      strings.Repeat("# c\n", n),
		"indents":       indents(1000),
		"keys":          manyKeys(n),
		"carriage":      strings.Repeat("\r", n),
		"backslashes":   `"` + strings.Repeat(`\`, n) + `"`,
		"directives":    strings.Repeat("%a\n", n),
		"mixed nesting": strings.Repeat("- {a: [", n),
	}

	for name, text := range documents {
		src, err := load("x", strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}

		root, err := src.parse()
		if err == nil && root != nil && depth(root) > maxNesting {
			t.Errorf("%s: depth = %d, want at most %d", name, depth(root), maxNesting)
		}
	}
}

func depth(n *node) int {
	most := 0
	for _, item := range n.items() {
		most = max(most, depth(item))
	}
	return most + 1
}

func indents(n int) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(strings.Repeat(" ", i) + "a:\n")
	}
	return b.String()
}

func manyKeys(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "a%d: 1\n", i)
	}
	return b.String()
}

func TestParseAcceptsEveryKindOfScalar(t *testing.T) {
	scalars := []string{
		"a", "'a'", `"a"`, "|\n  a",
		"1", "-1", "0b11", "0o17", "017", "0x1F",
		"1.5", "1e3", ".inf", "-.Inf", ".nan",
		"true", "~", "null", "2001-01-01",
	}
	for _, scalar := range scalars {
		src := &source{text: "topics: " + scalar}

		root, err := src.parse()

		if err != nil || len(root.pairs()) != 1 {
			t.Errorf("parse(%q) = %+v, %v, want a mapping with one key", src.text, root, err)
			continue
		}
		if kind := root.pairs()[0].value.kind(); kind > null {
			t.Errorf("parse(%q): kind of the value = %v, want a scalar or null", src.text, kind)
		}
	}
}

// The bytes allocated are an upper bound of the memory in use.
func TestRefusingManyKeysAllocatesLittle(t *testing.T) {
	tune.NoRace(t, "the race detector allocates too")
	const keys, mostPerKey = 50_000, 850
	pairs := func(format string) string {
		var text strings.Builder
		for i := range keys {
			fmt.Fprintf(&text, format, i)
		}
		return text.String()
	}
	for name, text := range map[string]string{
		"block":               "topics: {t: 1}\n" + pairs("k%d: 1\n"),
		"flow":                "{topics: {t: 1}" + pairs(", k%d: 1") + "}",
		"JSON":                `{"topics":{"t":1}` + pairs(`,"k%d":1`) + "}",
		"flow after a marker": "# comment\n---\n\n  {topics: {t: 1}" + pairs(",\n  k%d: 1") + "}",
		"JSON list":           "[1" + pairs(",%d,1") + "]",
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)

		_, err := Read("x", strings.NewReader(text))

		runtime.ReadMemStats(&after)
		perKey := (after.TotalAlloc - before.TotalAlloc) / keys
		if err == nil || perKey > mostPerKey {
			t.Errorf("%s: Read() = %v with %d bytes per key, want an error and at most %d",
				name, err, perKey, mostPerKey)
		}
	}
}

func TestErrorsInFlowDocumentsHaveTheirPosition(t *testing.T) {
	for name, test := range map[string]struct{ text, want string }{
		"the root":       {text: "{members: 1}", want: "x:1:1: there are no topics"},
		"the first line": {text: "{topics: {t: x}}", want: "x:1:14: "},
		"a later line":   {text: "{\n topics: {t: x}}", want: "x:2:14: "},
		"after a marker": {text: "# a --- b\n---\n {topics: {t: x}}", want: "x:3:15: "},
		"bad syntax": {
			text: "{topics: {t: 1]}", want: "x:1:15: while parsing a flow mapping that begins in line 1, column 10",
		},
		"two documents": {text: "---\n---\n{topics: {t: 1}}", want: "x:2:1: unexpected second YAML document"},
	} {
		_, err := Read("x", strings.NewReader(test.text))

		if err == nil || !strings.HasPrefix(err.Error(), test.want) {
			t.Errorf("%s: Read(%q) = %v, want %s", name, test.text, err, test.want)
		}
	}
}
