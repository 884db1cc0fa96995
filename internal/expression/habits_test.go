package expression_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/expr-lang/expr/builtin"

	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/strategies/rules"
)

func TestErrorNamesTheWayThatWorks(t *testing.T) {
	for _, c := range []struct{ wrong, says, mended string }{
		{wrong: `partition.topic matches "\ba\b"`, says: "is a backspace", mended: "partition.topic matches `\\ba\\b`"},
		{wrong: `partition.topic matches "^\w$"`, says: "double each", mended: `partition.topic matches "^\\w\\b"`},
		{wrong: `partition.topic matches "*a"`, says: ".* for any text", mended: `partition.topic matches ".*a"`},
		{wrong: `partition.topic matches "(?!b)"`, says: "not matches", mended: `partition.topic not matches "b"`},
		{wrong: `partition.topic ~ "a"`, says: "write text matches", mended: "partition.topic matches `a`"},
		{wrong: `"a" not in keys(member.labels)`, says: `"a" in mapping`, mended: `"a" not in member.labels`},
		{wrong: `get(member.labels, "a") == "b"`, says: `["a"] ??`, mended: `(member.labels["a"] ?? "b") == "b"`},
		{wrong: `partition.topic.startsWith("a")`, says: "no methods", mended: `partition.topic startsWith "a"`},
		{wrong: `contains(partition.topic, "a")`, says: "between its operands", mended: `partition.topic contains "a"`},
		{wrong: `partition.topic.lower() == "a"`, says: "lower(value)", mended: `lower(partition.topic) == "a"`},
		{wrong: `member.topics.length > 0`, says: "len(...)", mended: `len(member.topics) > 0`},
		{wrong: `lenn(member.topics) > 0`, says: `did you mean "len"`, mended: `len(member.topics) > 0`},
		{wrong: `any(member.topics, t => t == "a")`, says: "element is #", mended: `any(member.topics, # == "a")`},
		{wrong: `any(member.topics, t, t == "a")`, says: "element is #", mended: `any(member.topics, # == "a")`},
		{wrong: `take(member.topics, 1) == ["a"]`, says: "list[:2]", mended: `member.topics[:1] == ["a"]`},
		{wrong: `"é" != "e" AND true`, says: "lower case", mended: `"é" != "e" and true`},
		{wrong: `partition.topic <> "b"`, says: "use !=", mended: `partition.topic != "b"`},
		{wrong: `partition.topic in ("a", "b")`, says: "square brackets", mended: `partition.topic in ["a", "b"]`},
		{wrong: `partition.topic == a`, says: "quote it", mended: `partition.topic == "a"`},
		{wrong: `partition.topic == “a”`, says: "straight quotes", mended: `partition.topic == "a"`},
		{wrong: `partition.topic[0] == "a"`, says: "text[0:1]", mended: `partition.topic[0:1] == "a"`},
		{wrong: `partition.name == "a"`, says: "available names", mended: `partition.topic == "a"`},
		{wrong: `partition % 1 == 0`, says: "one of its fields", mended: `partition.number % 1 == 0`},
		{wrong: `member.labels.a == null`, says: "is nil", mended: `member.labels.a == nil`},
		{wrong: `member.uptime < 10m`, says: "in seconds", mended: `member.uptime < 600`},
		{wrong: `sqrt(4) == 2`, says: "x ** 0.5", mended: `4 ** 0.5 == 2`},
	} {
		if _, err := outcome(t, "eligible: |\n  "+c.wrong); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s gives %v, want an error with %q", c.wrong, err, c.says)
		}
		if got, err := outcome(t, "eligible: |\n  "+c.mended); got != "++++++" || err != nil {
			t.Errorf("%s gives %q, %v, want all partitions assigned", c.mended, got, err)
		}
	}
}

func TestBackslashInDoubleQuotesOfYAML(t *testing.T) {
	for _, pattern := range []string{`\ba`, `\d`} {
		text := "name: p\neligible: \"partition.topic matches `" + pattern + "`\""

		_, err := rules.Parse("rules.yaml", []byte(text))

		if err == nil || !strings.Contains(err.Error(), "double quotes") {
			t.Errorf("Parse(%q) = %v, want an error about double quotes", text, err)
		}
	}
}

func TestDisabledBuiltinIsNotCalledUnknown(t *testing.T) {
	for _, function := range builtin.Builtins {
		if function.Predicate || slices.Contains(expression.Builtins(), function.Name) {
			continue // every loop is enabled
		}

		_, err := compile(function.Name+"(big) == 1", expression.Bool)

		if err == nil || !strings.Contains(err.Error(), "is not available here; ") {
			t.Errorf("compile(%s) = %v, want an error that it is not available, with a hint", function.Name, err)
		}
	}
}
