package rules_test

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/golden"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

const everyRule = `
name: gold-first
wire: gold.v1
eligible: member.labels.tier == "gold" || partition.topic != "payments"
weight: |
  partition.lag
    + 1
capacity: number(member.labels, "cpu", 1)
prefer: "member.rack in partition.racks ? 1 : 0"
together: partition.number
limit: 20
options: {tolerance: 0.05, hysteresis: 0, max_moves: 0, locality: FALSE}
`

func TestParseSuggestsOptionsForTopLevelOption(t *testing.T) {
	_, err := rules.Parse("r.yaml", []byte("name: x\nper_topic: true"))
	const want = "options: {per_topic: ...}"
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error = %v, want it to suggest %s", err, want)
	}
}

func TestParseRefusesUnknownWords(t *testing.T) {
	for line, want := range map[string]string{
		"balance: lag":             `"lag" is not load or weight`,
		"options: {locality: yes}": `"yes" is not true or false`,
		"options: {racks: all}":    `"all" is not leader or replicas`,
	} {
		if _, err := rules.Parse("r.yaml", []byte("name: x\n"+line)); !says(err, want) {
			t.Errorf("%s: error = %v, want it to contain %q", line, err, want)
		}
	}
}

func TestErrorInBlockHasSamePositionWithoutFinalNewline(t *testing.T) {
	const text = "name: x\nweight: |\n    partitoin.lag"
	for _, ending := range []string{"", "\n"} {
		if _, err := rules.Parse("r.yaml", []byte(text+ending)); !says(err, "r.yaml:3:5:") {
			t.Errorf("Parse(%q) = %v, want an error at 3:5", text+ending, err)
		}
	}
}

func TestParseRefusesConflictingOptions(t *testing.T) {
	for options, want := range map[string]string{
		"locality_moves: 1":               "needs locality: true",
		"locality: true, per_topic: true": "cannot be combined with locality",
		"locality: true, tolerance: 0.1":  "cannot be combined with locality",
		"per_topic: true, max_moves: 1":   "cannot be combined with per_topic",
	} {
		_, err := rules.Parse("r.yaml", []byte("name: x\noptions: {"+options+"}"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error = %v, want it to contain %q", options, err, want)
		}
	}
}

func TestNameIsTheWireNameIfThereIsOne(t *testing.T) {
	for text, want := range map[string]string{
		everyRule:                            "gold.v1",
		"name: x\nweight: 2\neligible: true": "x",
	} {
		a, err := rules.Parse("r.yaml", []byte(text))
		if err != nil {
			t.Fatalf("Parse(%q) = %v, want no error", text, err)
		}
		if a.Name() != want {
			t.Errorf("Parse(%q).Name() = %q, want %q", text, a.Name(), want)
		}
	}
}

// The error messages are kept in testdata, so that changes show up in review.
func TestParseErrors(t *testing.T) {
	invalid := []string{
		"",
		"name: x\n---\nname: y\n",
		"- a",
		"a",
		"name: Gold First",
		"name: x\nwire: \"\\n\"",
		"weight: 1",
		"nam: x",
		"name: x\nnothing_near: 1",
		"name: x\nname: y",
		"name: [x]",
		"name: x\nlimit: member.cpu",
		"name: x\nlimit: many",
		"name: x\noptions: {tolerence: 1}",
		"name: x\noptions: {tolerance: -1}",
		"name: x\noptions: {hysteresis: .nan}",
		"name: x\noptions: {max_moves: 1.5}",
		"name: x\noptions: 3",
		"name: x\neligible: membr.rack == \"a\"",
		"name: x\neligible: 'member.rak == \"a\"'",
		"name: x\nweight: |\n    partition.lag +\n      partition.log\n",
		"name: x\nweight: >-\n    partition.lag\n    + partition.lug\n",
		"name: x\neligible:",
		"name: x\neligible: ''",
		"name: x\nprefer: member.rack in partition.racks ? 1 : 0",
		"name: x\nprefer: member.rack == \"a\" #b",
		"name: x\neligible: \"a\" == member.rack",
		"name: x\neligible: !member.draining",
		"name: x\neligible: *a",
		"name: x\neligible: [1]",
		"name: x\ntogether: split(partition.topic, \".\")",
		"name: x\nweight: member.capacity",
		"name: x\ncapacity: partition.lag",
		"name: x\ncapacity: number(member.labels)",
		"name: x\ncapacity: number(\"cpu\", 1)",
		"name: x\ncapacity: member.labels.cpu",
		"name: x\nweight: a\ncapacity: b",
		"name: x\n\tweight: a",
		"name: x\nweight: " + strings.Repeat("1+", 2050) + "1",
		"name: " + strings.Repeat("x", rules.MaxFile),
		"a: &a {b: [[[[[[[[[[[[]]]]]]]]]]]]}",
		"name: \xff",
	}

	var messages strings.Builder
	for _, text := range invalid {
		_, err := rules.Parse("r.yaml", []byte(text))
		if err == nil {
			t.Errorf("Parse(%q) = nil, want an error", text)
			continue
		}
		fmt.Fprintf(&messages, "%.100q\n%v\n\n", text, err)
	}

	golden.Check(t, filepath.Join("testdata", "errors.txt"), []byte(messages.String()))
}

func TestSpecLoadsFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "r.yaml")

	if _, err := strategy.Parse("rules:" + file); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Parse without the file = %v, want fs.ErrNotExist", err)
	}

	if err := os.WriteFile(file, []byte("name: mine\nlimit: 3\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	a, err := strategy.Parse("rules:" + file + "?cooperative")
	if err != nil || a.Name() != "cooperative-mine" {
		t.Errorf("Parse = %v, %v, want an assignor named cooperative-mine", a, err)
	}
}

func TestSpecHintsAtWorkingDirectoryOnlyForMissingRelativePath(t *testing.T) {
	for path, wantHint := range map[string]bool{
		"missing.yaml": true,
		filepath.Join(t.TempDir(), "missing.yaml"): false,
		"testdata/errors.txt":                      false, // exists, but holds no rules
	} {
		_, err := strategy.Parse("rules:" + path)
		if err == nil || strings.Contains(err.Error(), "relative to the working directory") != wantHint {
			t.Errorf("Parse of %s = %v, want an error, with the hint: %t", path, err, wantHint)
		}
	}
}

func TestLoadRefusesDirectory(t *testing.T) {
	if _, err := rules.Load(t.TempDir()); err == nil {
		t.Error("Load = nil, want an error")
	}
}

// For any input, Parse and Assign either succeed or return an error.
func FuzzParse(f *testing.F) {
	f.Add([]byte(everyRule))
	for _, rule := range []string{
		"eligible: partition.racks[0] == member.host",
		"weight: 1 / partition.number",
		"capacity: group.members - 2",
		"prefer: len(member.topics) ^ 99",
		"together: partition.topic + string(partition.number)",
		"limit: 1",
		"options: {max_moves: 1}",
	} {
		f.Add([]byte("name: x\n" + rule))
	}
	slog.SetDefault(quiet)

	f.Fuzz(func(t *testing.T, text []byte) {
		a, err := rules.Parse("r.yaml", text)
		if err != nil {
			return
		}

		g := group(map[string]string{"a": "1", "b": "2"}, 4, 3, 2, 1)
		answer, err := a.Assign(t.Context(), g)
		if err != nil {
			return
		}
		if err := strategy.Validate(g, &answer, strategy.ProtocolEager); err != nil {
			t.Fatal(err)
		}
	})
}

// The file is UTF-16 with CRLF. It has a Markdown fence and no-break spaces, as
// if pasted from a web page.
func TestParseWindowsFile(t *testing.T) {
	text := []byte("\xff\xfe")
	for _, b := range []byte("```yaml\r\nname:\xa0mine\r\ncapacity: 1\xa0+\xa01\r\n```") {
		text = append(text, b, 0)
	}

	if a, err := rules.Parse("x", text); err != nil || a.Name() != "mine" {
		t.Errorf("Parse = %v, %v, want an assignor named mine", a, err)
	}
}
