package topics

import (
	"strings"
	"testing"
)

// expressions are the arguments of compilePattern.
type expressions struct{ Match, Exclude []string }

func (e expressions) compile() (*pattern, error) { return compilePattern(e.Match, e.Exclude) }

func TestPatternMatches(t *testing.T) {
	for _, test := range []struct {
		name     string
		pattern  expressions
		yes, no  []string
		internal bool
	}{
		{name: "the whole name", pattern: expressions{Match: []string{"orders"}}, yes: []string{"orders"},
			no: []string{"orders2", "my-orders", "", "Orders"}},
		{name: "alternatives are bounded, too", pattern: expressions{Match: []string{"a|b"}}, yes: []string{"a", "b"},
			no: []string{"ab", "xb", "ax"}},
		{name: "a dot is any character", pattern: expressions{Match: []string{`a.b`, `c\.d`}},
			yes: []string{"a.b", "a-b", "c.d"}, no: []string{"c-d", "ab"}},
		{name: "anchors of one's own", pattern: expressions{Match: []string{"^tenant-.*$"}},
			yes: []string{"tenant-", "tenant-1"}, no: []string{"a-tenant-1"}},
		{name: "flags", pattern: expressions{Match: []string{"(?i)orders", "b"}}, yes: []string{"ORDERS", "b"},
			no: []string{"B"}},
		{name: "exclusions go first",
			pattern: expressions{Match: []string{"tenant-.*", "audit"}, Exclude: []string{".*-dead", "audit"}},
			yes:     []string{"tenant-1", "tenant-dead-1"}, no: []string{"tenant-1-dead", "audit"}},
		{name: "Kafka's own", pattern: expressions{Match: []string{".*"}}, yes: []string{"_schemas", "a__b"},
			no: []string{"__consumer_offsets", "__mine"}},
		{name: "internal ones by whatever name", pattern: expressions{Match: []string{".*"}}, internal: true,
			no: []string{"orders"}},
		{name: "lines", pattern: expressions{Match: []string{"(?m)^a$"}}, yes: []string{"a"}, no: []string{"a\nb"}},
		{name: "a literal to the end", pattern: expressions{Match: []string{`\Qa.b`, `c|\Qd|`},
			Exclude: []string{`\Qno(`}}, yes: []string{"a.b", "c", "d|"}, no: []string{"a-b", "a.b)", "d"}},
		{name: "none", no: []string{"", "orders"}},
	} {
		p, err := test.pattern.compile()
		if err != nil {
			t.Fatal(test.name, err)
		}
		for _, n := range test.yes {
			if !p.matches(n, test.internal) {
				t.Errorf("%s: %q is not picked", test.name, n)
			}
		}
		for _, n := range test.no {
			if p.matches(n, test.internal) {
				t.Errorf("%s: %q is picked", test.name, n)
			}
		}
	}
}

// Every error in a pattern is reported, with its location.
func TestPatternCompile(t *testing.T) {
	for _, test := range []struct {
		pattern expressions
		want    []string
	}{
		{expressions{Match: []string{"a", "b(c"}},
			[]string{`Pattern.Match[1] is "b(c", an invalid regular expression: missing closing )`}},
		{expressions{Match: []string{"tenant-[a", ""}, Exclude: []string{"x**"}}, []string{
			`Pattern.Match[0] is "tenant-[a", an invalid regular expression at byte 7, "[a": missing closing ]`,
			`Pattern.Match[1] is empty`,
			`Pattern.Exclude[0] is "x**", an invalid regular expression at byte 1, "**": ` +
				`invalid nested repetition operator`,
		}},
		{expressions{Match: []string{"(?!dead).*"}},
			[]string{`at byte 0, "(?!"`, "RE2 has no lookahead or lookbehind, so use Exclude"}},
		{expressions{Match: []string{"a)(b"}}, []string{"Pattern.Match[0]", "unexpected )"}},
		{expressions{Match: []string{"a{1001}"}}, []string{"invalid repeat count"}},
		{expressions{Match: []string{"\xff"}}, []string{"invalid UTF-8"}},
		{expressions{Exclude: []string{"a"}}, []string{"Pattern.Exclude without Pattern.Match"}},
		{expressions{Match: []string{strings.Repeat("((a{100}){100}){100}", 10)}}, []string{"Pattern.Match[0]"}},
	} {
		_, err := test.pattern.compile()
		for _, want := range test.want {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q is not in: %v", want, err)
			}
		}
	}
	if p, err := (expressions{}).compile(); p != nil || err != nil {
		t.Errorf("no pattern is %v, %v", p, err)
	}
}
