package simulation

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// TestBadInput checks the error message for each kind of invalid file.
func TestBadInput(t *testing.T) {
	tune.NoRace(t, "it computes much, on one goroutine")
	const two = "topics: {a: 3}\nmembers: [m-1, m-2]\n"
	for _, c := range []struct{ text, want string }{
		// not a scenario at all
		{"", "x: is empty: a scenario needs at least the field topics"},
		{"# nothing\n", "x: is empty: a scenario needs at least the field topics"},
		{"a\x00b", "x: is not a text file"},
		{"a\n\xffb", "x: is not a text file in UTF-8 or UTF-16 (line 2); save it as UTF-8"},
		{"just text",
			"x:1:1: a scenario must be a mapping of " +
				"assert, events, group, host_label, members, pods, strategy, topics, not just text"},
		{"- a", "x:1:1: a scenario must be a mapping of " +
			"assert, events, group, host_label, members, pods, strategy, topics, not a list"},
		{"members: 3", "x:1:1: there are no topics"},
		{"topics: {}", "x:1:9: there are no topics"},
		{"topics: {a: 1}\nmemers: 3", `x:2:1: a scenario has no field "memers"; did you mean "members"?`},
		{"topics: {a: 1}\nxyzzyplugh: 3", `x:2:1: a scenario has no field "xyzzyplugh"; choose from assert, ` +
			`events, group, host_label, members, pods, strategy, topics`},
		{"topics: {a: 1}\ntopics: {b: 1}", "x:2:1: duplicate key \"topics\", first defined in line 1"},
		// invalid or unsupported YAML
		{"a: [1, 2", "x:2:1: while parsing a flow sequence that begins in line 1, column 4: did not find expected ',' or ']'"},
		{"a: {b: 1", "x:2:1: while parsing a flow mapping that begins in line 1, column 4: did not find expected ',' or '}'"},
		{"a: b: c", "x:1:5: mapping values are not allowed in this context"},
		{"a: - b", "x:1:4: block sequence entries are not allowed in this context"},
		{"topics: {a: 1}\n members: 1", "x:2:2: while parsing a block mapping that begins in line 1, column 1: did not find expected key"},
		{"topics:\n\ta: 1", "x:2:1: tabs cannot be used for indentation; use spaces"},
		{`"abc`, "x:1:5: while scanning a quoted scalar that begins in line 1, column 1: found unexpected end of stream"},
		{"topics: {a: 1}\n---\ntopics: {a: 1}", "x:2:1: unexpected second YAML document"},
		{"a: &x 1", "x:1:4: anchors and aliases are not supported; quote a string that begins with * or &"},
		{"a: *x", "x:1:4: anchors and aliases are not supported; quote a string that begins with * or &"},
		{"<<: {a: 1}", "x:1:1: merge keys are not supported in scenarios"},
		{"a: !!int 1", "x:1:4: tags are not supported; quote a string that begins with !"},
		{"%YAML 1.2\n---\na: 1", "x:1:1: found incompatible YAML document"},
		{"[a]: 1", "x:1:1: a key must be a string, not a list"},
		{"{[a]: 1}", "x:1:2: a key must be a string, not a list"},
		{"[a b: c]",
			"x:1:1: a scenario must be a mapping of " +
				"assert, events, group, host_label, members, pods, strategy, topics, not a list"},
		{"[,]", "x:1:2: while parsing a flow node that begins in line 1, column 2: did not find expected node content"},
		{strings.Repeat("[", 100), "x:1:33: exceeded max depth of 32"},
		{strings.Repeat("- ", 100), "x:1:65: exceeded max depth of 32"},
		// topics
		{"topics: [a]", "x:1:9: topics must be a mapping of names to partition counts, " +
			"such as {orders: 12}, not a list"},
		{"topics: 3", "x:1:9: topics must be a mapping of names to partition counts, such as {orders: 12}, not 3"},
		{"topics: {a: -1}", "x:1:13: a number of partitions -1 is not within 0..33554432"},
		{"topics: {a: 1000000000}", "x:1:13: a number of partitions 1000000000 is not within 0..33554432"},
		{"topics: {a: 99999999999999999999}", "x:1:13: a number of partitions 99999999999999999999 is not within 0..33554432"},
		{"topics: {a: 1.5}", "x:1:13: a number of partitions must be an integer, not 1.5"},
		{"topics: {a: 0x10}", "x:1:13: a number of partitions must be an integer, not 0x10"},
		{"topics: {a: 012}", "x:1:13: a number of partitions must be an integer without leading zeros, not 012"},
		{"topics: {a: '3'}", `x:1:13: a number of partitions must be an integer, not "3"`},
		{"topics: {a: }", "x:1:13: a number of partitions must be an integer, not nothing"},
		{"topics: {'': 3}", "x:1:10: a topic's name is empty"},
		{"topics: {\"a\\nb\": 3}", `x:1:10: a topic's name "a\nb" contains control characters`},
		{"topics: {a: 3, a: 4}", "x:1:16: duplicate key \"a\", first defined in line 1"},
		{"topics: {a: 33554432, b: 1}", `x:1:23: topic "b": more than 33554432 partitions in all`},
		{"topics: {a: {racks: [[a]]}}", `x:1:13: topic "a" needs the field partitions`},
		{"topics: {a: {partitions: 1, wieghts: [1]}}", `x:1:29: a topic has no field "wieghts"; did you mean "weights"?`},
		{"topics: {a: {partitions: 1, racks: a}}",
			"x:1:36: racks must be a list with an item for each partition, not a"},
		{"topics: {a: {partitions: 1, racks: [a]}}", "x:1:37: the racks of a partition must be a list, not a"},
		{"topics: {a: {partitions: 1, weights: [-1]}}", "x:1:39: a weight must be a number within 0..1e+100, not -1"},
		{"topics: {a: {partitions: 1, weights: [.nan]}}",
			"x:1:39: a weight must be a number within 0..1e+100, not .nan"},
		{"topics: {a: {partitions: 1, weights: [.inf]}}",
			"x:1:39: a weight must be a number within 0..1e+100, not .inf"},
		{"topics: {a: {partitions: 1, weights: [1e101]}}",
			"x:1:39: a weight must be a number within 0..1e+100, not 1e101"},
		{"topics: {a: {partitions: 1, weights: [1, 2]}}", "x:1:38: weights has 2 items for 1 partitions"},
		{"topics: {a: {partitions: 33000000, weights: [1]}}", "x:1:45: racks, weights and signals of more than 4194304 partitions in all"},
		{"topics: {a: {partitions: 3000000, signals: {lag: [1], rate: [1]}}}", "x:1:61: racks, weights and signals of more than 4194304 partitions in all"},
		{"topics: {a: {partitions: 1, signals: [1]}}",
			"x:1:38: signals must be a mapping of names to values, not a list"},
		{"topics: {a: {partitions: 1, signals: {'': [1]}}}", "x:1:39: a signal's name is empty"},
		{"topics: {a: {partitions: 1, signals: {lag: 1}}}",
			"x:1:44: signal lag must be a list with an item for each partition, not 1"},
		{"topics: {a: {partitions: 1, signals: {lag: [1, 2]}}}", "x:1:44: signal lag has 2 items for 1 partitions"},
		{"topics: {a: {partitions: 1, signals: {lag: [-1e101]}}}",
			"x:1:45: a signal must be a number within ±1e+100, not -1e101"},
		{"topics: {a: {partitions: 1, signals: {lag: ['1']}}}",
			`x:1:45: a signal must be a number within ±1e+100, not "1"`},
		{"topics: {a: {partitions: 1, leader_racks: [a, b]}}", "x:1:43: leader_racks has 2 items for 1 partitions"},
		{"topics: {a: {partitions: 1, leader_racks: [[a]]}}", "x:1:44: a rack must be a string, not a list"},
		// members
		{"topics: {a: 3}\nmembers: -1", "x:2:10: a number of members -1 is not within 0..100000"},
		{"topics: {a: 3}\nmembers: 100001", "x:2:10: a number of members 100001 is not within 0..100000"},
		{"topics: {a: 3}\nmembers: m", "x:2:10: members must be a list or a number, not m"},
		{"topics: {a: 3}\nmembers: {m: 1}", "x:2:10: members must be a list or a number, not a mapping"},
		{"topics: {a: 3}\nmembers: [m, m]", `x:2:14: member "m" is in the group already`},
		{"topics: {a: 3}\nmembers: [[m]]",
			"x:2:11: a member must be a mapping of capacity, generation, host, id, instance, labels, owned, rack, " +
				"signals, topics, uptime, not a list"},
		{"topics: {a: 3}\nmembers: [{rack: a}]", "x:2:11: a member has no id"},
		{"topics: {a: 3}\nmembers: [{id: m, capcity: 1}]", `x:2:19: a member has no field "capcity"; did you mean "capacity"?`},
		{"topics: {a: 3}\nmembers: [{id: m, capacity: 1.5}]", "x:2:29: a capacity must be an integer, not 1.5"},
		{"topics: {a: 3}\nmembers: [{id: m, capacity: -1}]", "x:2:29: a capacity -1 is not within 0..1048575"},
		{"topics: {a: 3}\nmembers: [{id: m, topics: [b]}]", `x:2:28: no topic "b" at any step; did you mean "a"?`},
		{"topics: {a: 3}\nmembers: [{id: m, topics: }]",
			"x:2:27: topics has no value; omit it to subscribe to all topics, or write topics: [] for none"},
		{"topics: {a: 3}\nmembers: [{id: m, labels: [b]}]",
			"x:2:27: labels must be a mapping of names to strings, not a list"},
		{"topics: {a: 3}\nmembers: [{id: m, labels: {b: [c]}}]", "x:2:31: label b must be a string, not a list"},
		{"topics: {a: 3}\nmembers: [{id: m, owned: [0]}]",
			"x:2:26: owned must be a mapping of topics to lists of partitions, not a list"},
		{"topics: {a: 3}\nmembers: [{id: m, owned: {a: 0}}]", "x:2:30: owned partitions of a must be a list, not 0"},
		{"topics: {a: 3}\nmembers: [{id: m, owned: {a: [-1]}}]", "x:2:31: a partition -1 is not within 0..33554431"},
		{"topics: {a: 3}\nmembers: [{id: m, owned: {b: [0]}}]", `x:2:27: no topic "b" at any step; did you mean "a"?`},
		{"topics: {a: 3}\nmembers: [{id: m, generation: 99999999999}]", "x:2:31: a generation 99999999999 is not within -1..1073741824"},
		{"topics: {a: 3}\nmembers:\n- {id: m, instance: i}\n- {id: n, instance: i}", `x:4:8: member "n" has the instance id "i" of member "m"`},
		{"topics: {a: 3}\nmembers: [{id: m, uptime: -1}]",
			"x:2:27: uptime must be a duration such as 10m, or a number of seconds, not -1"},
		{"topics: {a: 3}\nmembers: [{id: m, uptime: -10m}]",
			"x:2:27: uptime must be a duration such as 10m, or a number of seconds, not -10m"},
		{"topics: {a: 3}\nmembers: [{id: m, uptime: 1e10}]",
			"x:2:27: uptime must be a duration such as 10m, or a number of seconds, not 1e10"},
		{"topics: {a: 3}\nmembers: [{id: m, uptime: [1]}]",
			"x:2:27: uptime must be a duration such as 10m, or a number of seconds, not a list"},
		{"topics: {a: 3}\nmembers: [{id: m, signals: {cpu: high}}]",
			"x:2:34: a signal must be a number within ±1e+100, not high"},
		// strategies
		{"topics: {a: 3}\nstrategy: {a: 1}", "x:2:11: a strategy must be a string, not a mapping"},
		{"topics: {a: 3}\nstrategy: [a, '']", "x:2:15: a strategy is empty"},
		// events
		{two + "events: join", "x:3:9: events must be a list, such as [join: 1], not join"},
		{two + "events: [join]", "x:3:10: an event must be one of create, delete, deploy, grow, join, leave, " +
			"measure, relocate, restart, set, followed by a value, not join"},
		{two + "events: [{join: a, leave: b}]",
			"x:3:20: an event must have exactly one of create, delete, deploy, grow, join, leave, measure, relocate, " +
				"restart, set; this has 2 fields"},
		{two + "events: [{jion: a}]", `x:3:11: no event "jion"; did you mean "join"?`},
		{two + "events:\n- join:", "x:4:8: join needs a value"},
		{two + "events: [{join: m-2}]", `x:3:17: member "m-2" is in the group already`},
		{two + "events: [{join: [n, m-2]}]", `x:3:21: member "m-2" is in the group already`},
		{two + "events: [{join: 0}]", "x:3:17: a number of members 0 is not within 1..100000"},
		{two + "events: [{join: 100000}]", `x:3:10: more than 100000 members`},
		{two + "events: [{join: []}]", "x:3:17: join names no members"},
		{two + "events: [{leave: m}]", `x:3:18: no member "m"; did you mean "m-*"?`},
		{two + "events: [{leave: m-3}]", `x:3:18: no member "m-3"; did you mean "m-1"? The group has m-1, m-2`},
		{two + "events: [{leave: [m-1, 'k*']}]", `x:3:24: no member "k*"; the group has m-1, m-2`},
		{two + "events: [{leave: 2}]",
			"x:3:18: leave takes member ids or patterns, not a number; quote an id that looks like a number"},
		{two + "events: [{leave: '[a'}]", `x:3:18: pattern "[a" is malformed`},
		{two + "events: [{leave: m-1}, {leave: m-1}]", `x:3:32: no member "m-1"; did you mean "m-2"?`},
		{two + "events: [{leave: '*'}, {restart: m-1}]", `x:3:34: no member "m-1": the group is empty`},
		{two + "events: [{deploy: {members: '*', surge: -1}}]", "x:3:41: surge -1 is not within 0..100000"},
		{two + "events: [{deploy: {members: '*', max_unavailable: 0}}]",
			"x:3:51: deploy with max_unavailable 0 and no surge would never replace a member"},
		{two + "events: [{deploy: {surge: 1}}]", "x:3:19: deploy needs the field members"},
		{two + "events: [{deploy: {members: '*', batch: 1}}]",
			`x:3:34: deploy has no field "batch"; choose from max_unavailable, members, surge`},
		{two + "events: [{grow: {a: 3}}]", `x:3:21: topic "a" has 3 partitions; the new count must be larger, not 3`},
		{two + "events: [{grow: {b: 4}}]", `x:3:21: no topic "b"; did you mean "a"?`},
		{two + "events: [{grow: a}]", "x:3:17: grow must be a mapping of topics to their new partition counts, not a"},
		{two + "events: [{grow: {a: 33554433}}]", "x:3:21: a number of partitions 33554433 is not within 0..33554432"},
		{two + "events: [{create: {a: 4}}]", `x:3:20: topic "a" already exists`},
		{two + "events: [{create: {}}]", "x:3:10: names no topics"},
		{two + "events: [{delete: b}]", `x:3:19: no topic "b"; did you mean "a"?`},
		{two + "events: [{delete: [a, a]}]", `x:3:23: topic "a" is named twice`},
		{two + "events: [{set: {member: m-1}}]",
			"x:3:10: sets nothing; choose from capacity, labels, rack, signals, topics, uptime"},
		{two + "events: [{set: {capacity: 1}}]", "x:3:16: set needs the field member"},
		{two + "events: [{set: {member: m-1, capacity: half}}]", "x:3:40: a capacity must be an integer, not half"},
		{two + "events: [{set: {member: m-1, uptime: soon}}]",
			"x:3:38: uptime must be a duration such as 10m, or a number of seconds, not soon"},
		{two + "events: [{measure: a}]",
			"x:3:20: measure must be a mapping of topics to their weights and signals, not a"},
		{two + "events: [{measure: {}}]",
			"x:3:20: measure must be a mapping of topics to their weights and signals, not an empty mapping"},
		{two + "events: [{measure: {a: 3}}]", "x:3:24: a measurement must be a mapping of signals, weights, not 3"},
		{two + "events: [{measure: {a: {}}}]", `x:3:21: topic "a": nothing to measure; set signals or weights`},
		{two + "events: [{measure: {b: {weights: [1]}}}]", `x:3:21: no topic "b"; did you mean "a"?`},
		{two + "events: [{measure: {a: {weights: 1}}}]",
			"x:3:34: weights must be a list with an item for each partition, or a mapping of partitions to " +
				"values, not 1"},
		{two + "events: [{measure: {a: {weights: [1, 2, 3, 4]}}}]", `x:3:21: topic "a": weights has 4 items for 3 partitions`},
		{two + "events: [{measure: {a: {weights: {3: 1}}}}]",
			`x:3:21: topic "a": cannot set weights of partition 3: the topic has 3 partitions`},
		{two + "events: [{measure: {a: {weights: {x: 1}}}}]", "x:3:35: a partition must be an integer, not x"},
		{two + "events: [{measure: {a: {weights: {0: -1}}}}]",
			"x:3:38: a weight must be a number within 0..1e+100, not -1"},
		{two + "events: [{measure: {a: {signals: {lag: {0: 1}}}}}]",
			`x:3:21: topic "a": signal "lag" has no values yet; list it for all partitions first`},
		{two + "events: [{measure: {a: {signals: {lag: [1, x]}}}}]",
			"x:3:44: a signal must be a number within ±1e+100, not x"},
		{"topics: {a: 1}\nmembers: 60000\nevents: [{deploy: '*'}]",
			"x:3:10: scenario too large: steps times members exceed 16777216 at this point; use fewer members, or " +
				"larger deploy batches"},
		{"topics: {a: 1}\nmembers: 40000\nevents: [{deploy: '*'}]",
			"x:3:10: scenario too large: steps times members exceed 16777216 at this point; use fewer members, or " +
				"larger deploy batches"},
		{"topics: {a: 20000000}\nmembers: 2\nevents: [{join: 1}, {join: 1}]",
			"x:3:21: scenario too large: steps times partitions exceed 40000000 at this point; use fewer steps " +
				"or partitions"},
		{"topics: {a: 1}\nmembers: 1\nevents: [" + strings.Repeat("{restart: '*'}, ", 100_000) + "]",
			"x:3:9: more than 100000 steps in all"},
		// assertions
		{two + "assert:", "x:3:8: an assertion must be an expression, not nothing"},
		{two + "assert: {skew: 1}",
			"x:3:9: an assertion must be an expression, not a mapping; quote it if it contains a colon"},
		{two + "assert: [[skew]]", "x:3:10: an assertion must be an expression, not a list"},
		{two + "assert: ['']", "x:3:11: assert: the expression is empty; expected true or false"},
		{two + "assert: skw <= 1", `x:3:9: assert: unknown name "skw"; did you mean "skew"?`},
		{two + "assert:\n  - skew <= 1\n  - skew <= memers", `x:5:13: assert: unknown name "memers"; did you mean "members"?`},
		{two + "assert: 'moved.volunary < 1'",
			`x:3:16: assert: moved has no field "volunary"; did you mean "voluntary"?`},
		{two + "assert:\n  - |\n    skew <= 1 and\n    all(members, .lod < 2)",
			`x:6:19: assert: members has no field "lod"; did you mean "load"?`},
		{two + "assert:\n  - \"owner('\\u0061', 0) == skw\"", `x:4:5: assert: unknown name "skw"; did you mean "skew"?`},
		{two + "assert:\n  - skew <= 1\n    and skw <= 1", `x:4:5: assert: unknown name "skw"; did you mean "skew"?`},
		{two + "assert: skew", "x:3:9: assert: expected true or false, got a number; did you mean (...) > 0?"},
		{two + "assert: step > 0", "x:3:14: assert: cannot apply > to an object and number; use " +
			"step.number for the step's number"},
		{two + "assert: members > 3",
			"x:3:17: assert: cannot apply > to a list and number; use len(members) or len(partitions) for a count"},
		{two + "assert: max(1, 2) > 1",
			"x:3:9: assert: number is not callable; max, min and mean are the step's metrics here, not functions"},
		{two + "assert: skew = 1", `x:3:14: assert: unexpected token Operator("="); use == to compare`},
		{two + "assert: moved < 1",
			"x:3:15: assert: cannot apply < to an object and number; use moved.total for a count"},
		{two + "assert: owner(0, 'a') == 'a'",
			`x:3:15: assert: invalid arguments to owner; usage: owner("topic", number)`},
		{two + "assert: owner(0) == 'a'", `x:3:9: assert: invalid arguments to owner; usage: owner("topic", number)`},
		{two + "assert: [" + strings.Repeat("true, ", 1001) + "]", "x:3:9: more than 1000 assertions"},
	} {
		_, err := Read("x", strings.NewReader(c.text))
		got := ""
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%.100q\n got %s\nwant %s", c.text, got, c.want)
		}
		var syntax *SyntaxError
		if err != nil && !errors.As(err, &syntax) {
			t.Errorf("%.100q: %T is not a *SyntaxError", c.text, err)
		}
	}
}

// A strategy's error includes its position in the file.
func TestStrategyError(t *testing.T) {
	cause := errors.New("unknown")
	for text, want := range map[string][]string{
		"topics: {a: 3}\nmembers: 2\nstrategy: x\n":             {"f:3:11: unknown", "unknown"},
		"topics: {a: 3}\nmembers: 2\nstrategy:\n  - x\n  - y\n": {"f:4:5: unknown", "f:5:5: unknown", "unknown"},
		"topics: {a: 3}\nmembers: 2\n":                          {"unknown"},
	} {
		s, err := Read("f", strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		for i := range want {
			if err := s.StrategyError(i, cause); err.Error() != want[i] || !errors.Is(err, cause) {
				t.Errorf("%q: strategy %d: %v, not %s", text, i, err, want[i])
			}
		}
	}
}

func TestExcerpt(t *testing.T) {
	_, err := Read("x", strings.NewReader("topics: {a: 1}\r\nmemers: 1\r\n"))
	var e *SyntaxError
	if !errors.As(err, &e) || e.Excerpt != "memers: 1" || e.Line != 2 || e.Column != 1 {
		t.Errorf("got %+v", e)
	}
}

// The errors of strconv quote their input, and say "out of range".
func TestNamesWithRangeAreNoNumbers(t *testing.T) {
	const text = "topics: {a: 1}\nmembers: [orange]\nevents:\n  - join: ranger-2\n  - leave: orange\n"
	if _, err := Read("x", strings.NewReader(text)); err != nil {
		t.Errorf("Read = %v, want no error", err)
	}
}

func TestByteOrderMark(t *testing.T) {
	if _, err := Read("x", strings.NewReader("\uFEFFtopics: {a: 1}\r\nmembers: 2\r\n")); err != nil {
		t.Error(err)
	}
}

// TestTooLarge reads from an endless input.
func TestTooLarge(t *testing.T) {
	_, err := Read("x", endless{})
	if err == nil || err.Error() != "x: is larger than 16 MiB" {
		t.Errorf("got %v", err)
	}
	_, err = Read("x", strings.NewReader(strings.Repeat(",", maxDelimiters+1)))
	if err == nil || err.Error() != "x: has more than 2000000 lines, commas, colons, quotes and brackets" {
		t.Errorf("got %v", err)
	}
}

type endless struct{}

func (endless) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = '#'
	}
	return len(p), nil
}

func TestReaderFails(t *testing.T) {
	if _, err := Read("x", iotest.ErrReader(io.ErrClosedPipe)); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v", err)
	}
}

func FuzzRead(f *testing.F) {
	for _, text := range []string{
		"a: 1\nb:\n- x\n- y: 2\n  z: 'q'\nc:\n  d: |\n    abc\n", "- - a\n  - b\n-\n- e: f\n", "--- \na: b\n...\n", "a: &x [*x]", "<<: {a: 1}", "? [a]\n: b", "a: !!int 1",
	} {
		f.Add(text)
	}
	for _, text := range []string{"skew <= 1", "'owner(\"a\", 0) == \"m\"'", "|\n  all(members,\n    .lod < 3)\n", "\"\\u0061ll(\"", "[a, >-\n  b == \n\n  c]"} {
		f.Add("topics: {a: 1}\nmembers: 2\nassert: " + text)
	}
	for i := range 8 {
		f.Add(fmt.Sprintf("topics: {a: %d}\nmembers: [m-1, {id: m-2, instance: i}]\nevents: [{deploy: {members: '*', surge: 1}}, {join: 2}, {grow: {a: 9}}, {leave: 'm-*'}]\n", i))
	}
	f.Fuzz(func(t *testing.T, text string) {
		s, err := Read("x", strings.NewReader(text))
		if (s == nil) == (err == nil) {
			t.Errorf("%q: %v and %v", text, s, err)
		}
		if err != nil && strings.ContainsAny(err.Error(), "\n\r") {
			t.Errorf("%q: the error has several lines: %q", text, err)
		}
	})
}

func TestReadWindowsFile(t *testing.T) {
	text := []byte("\xff\xfe")
	for _, b := range []byte("topics:\r\n\xa0\xa0a: 3\r\nmembers: 2\r\n") {
		text = append(text, b, 0)
	}
	s, err := Read("x", strings.NewReader(string(text)))
	if err != nil || s.Group.Topics[0].Name != "a" || s.Group.Topics[0].Partitions != 3 || len(s.Group.Members) != 2 {
		t.Errorf("got %+v, %v", s, err)
	}
}
