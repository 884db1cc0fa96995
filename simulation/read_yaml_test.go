package simulation

import (
	"fmt"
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
	for _, item := range n.items {
		most = max(most, depth(item))
	}
	for _, p := range n.pairs {
		most = max(most, depth(p.value))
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

		if err != nil || len(root.pairs) != 1 {
			t.Errorf("parse(%q) = %+v, %v, want a mapping with one key", src.text, root, err)
			continue
		}
		if kind := root.pairs[0].value.kind; kind > null {
			t.Errorf("parse(%q): kind of the value = %v, want a scalar or null", src.text, kind)
		}
	}
}
