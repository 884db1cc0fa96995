package simulation

import (
	"errors"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// twoMembers is a valid start for a file, and takes two lines.
const twoMembers = "topics: {a: 3}\nmembers: [m-1, m-2]\n"

// An invalidFile is the text of a file named x, and the error that it causes.
type invalidFile struct{ text, want string }

// checkRefused checks that Read returns each file's error as a SyntaxError.
func checkRefused(t *testing.T, files []invalidFile) {
	t.Helper()
	for _, file := range files {
		_, err := Read("x", strings.NewReader(file.text))

		if err == nil || err.Error() != file.want {
			t.Errorf("Read(%.100q)\n   = %v\nwant %s", file.text, err, file.want)
		}
		if _, ok := errors.AsType[*SyntaxError](err); !ok {
			t.Errorf("Read(%.100q) = %T, want a *SyntaxError", file.text, err)
		}
	}
}

const expectedFields = ", and expected the fields assert, events, group, host_label, members, pods, strategy, topics"

func TestReadRefusesWhatIsNoScenario(t *testing.T) {
	checkRefused(t, []invalidFile{
		{text: "", want: "x: is empty: a scenario needs at least the field topics"},
		{text: "# nothing\n", want: "x: is empty: a scenario needs at least the field topics"},
		{text: "ab\x00c", want: "x: is not a text file"},
		{text: "a\x00:\x00", want: "x: is not a text file, or is UTF-16 without a byte order mark; save it as UTF-8"},
		{text: "a\n\xffb", want: "x: is not a text file in UTF-8 or UTF-16 (line 2); save it as UTF-8"},
		{text: "just text", want: "x:1:1: not a scenario: found a text" + expectedFields},
		{text: "- a", want: "x:1:1: not a scenario: found a list" + expectedFields},
		{text: "group: g\nkey: 1", want: "x:2:1: not a scenario: found an unknown field" + expectedFields},
		{text: "topic: {a: 1}", want: `x:1:1: a scenario has no field "topic"; did you mean "topics"?`},
		{text: "members: 3", want: "x:1:1: there are no topics"},
		{text: "topics: {}", want: "x:1:9: there are no topics"},
		{text: "topics: {a: 1}\nmemers: 3", want: `x:2:1: a scenario has no field "memers"; did you mean "members"?`},
		{
			text: "topics: {a: 1}\nxyzzyplugh: 3",
			want: `x:2:1: a scenario has no field "xyzzyplugh"; choose from assert, events, group, ` +
				`host_label, members, pods, strategy, topics`,
		},
		{text: "topics: {a: 1}\ntopics: {b: 1}", want: "x:2:1: duplicate key \"topics\", first defined in line 1"},
		{
			text: "name: tiers",
			want: "x:1:1: not a scenario: found an unknown field" + expectedFields +
				"; if this is a rules file, give it as the strategy rules:x",
		},
	})
}

func TestReadRefusesInvalidOrUnsupportedYAML(t *testing.T) {
	checkRefused(t, []invalidFile{
		{
			text: "a: [1, 2",
			want: "x:2:1: while parsing a flow sequence that begins in line 1, column 4: " +
				"did not find expected ',' or ']'",
		},
		{
			text: "a: {b: 1",
			want: "x:2:1: while parsing a flow mapping that begins in line 1, column 4: " +
				"did not find expected ',' or '}'",
		},
		{text: "a: b: c", want: "x:1:5: mapping values are not allowed in this context"},
		{text: "a: - b", want: "x:1:4: block sequence entries are not allowed in this context"},
		{
			text: "topics: {a: 1}\n members: 1",
			want: "x:2:2: while parsing a block mapping that begins in line 1, column 1: did not find expected key",
		},
		{text: "topics:\n\ta: 1", want: "x:2:1: tabs cannot be used for indentation; use spaces"},
		{
			text: `"abc`,
			want: "x:1:5: while scanning a quoted scalar that begins in line 1, column 1: " +
				"found unexpected end of stream",
		},
		{text: "topics: {a: 1}\n---\ntopics: {a: 1}", want: "x:2:1: unexpected second YAML document"},
		{
			text: "a: &x 1\ntopics: 1",
			want: "x:1:4: anchors and aliases are not supported; quote a string that begins with * or &",
		},
		{text: "a: *x", want: "x:1:4: anchors and aliases are not supported; quote a string that begins with * or &"},
		{text: "<<: {a: 1}\ntopics: 1", want: "x:1:1: merge keys are not supported in scenarios"},
		{text: "a: !!int 1\ntopics: 1", want: "x:1:4: tags are not supported; quote a string that begins with !"},
		{text: "%YAML 1.2\n---\na: 1", want: "x:1:1: found incompatible YAML document"},
		{text: "topics: 1\n[a]: 1", want: "x:2:1: a key must be a string, not a list"},
		{text: "{[a]: 1, topics: 1}", want: "x:1:2: a key must be a string, not a list"},
		{text: "[a b: c]", want: "x:1:1: not a scenario: found a list" + expectedFields},
		{
			text: "[,]",
			want: "x:1:2: while parsing a flow node that begins in line 1, column 2: " +
				"did not find expected node content",
		},
		{text: strings.Repeat("[", 100), want: "x:1:33: exceeded max depth of 32"},
		{text: strings.Repeat("- ", 100), want: "x:1:65: exceeded max depth of 32"},
	})
}

func TestReadRefusesInvalidTopics(t *testing.T) {
	tune.NoRace(t, "it computes much, on one goroutine")
	checkRefused(t, []invalidFile{
		{
			text: "topics: [a]",
			want: "x:1:9: topics must be a mapping of names to partition counts, such as {orders: 12}, not a list",
		},
		{
			text: "topics: 3",
			want: "x:1:9: topics must be a mapping of names to partition counts, such as {orders: 12}, not 3",
		},
		{text: "topics: {a: -1}", want: "x:1:13: a number of partitions -1 is not within 0..33554432"},
		{text: "topics: {a: 1000000000}", want: "x:1:13: a number of partitions 1000000000 is not within 0..33554432"},
		{
			text: "topics: {a: 99999999999999999999}",
			want: "x:1:13: a number of partitions 99999999999999999999 is not within 0..33554432",
		},
		{text: "topics: {a: 1.5}", want: "x:1:13: a number of partitions must be an integer, not 1.5"},
		{text: "topics: {a: 0x10}", want: "x:1:13: a number of partitions must be an integer, not 0x10"},
		{
			text: "topics: {a: 012}",
			want: "x:1:13: a number of partitions must be an integer without leading zeros, not 012",
		},
		{text: "topics: {a: '3'}", want: `x:1:13: a number of partitions must be an integer, not "3"`},
		{text: "topics: {a: }", want: "x:1:13: a number of partitions must be an integer, not nothing"},
		{text: "topics: {'': 3}", want: "x:1:10: a topic's name is empty"},
		{text: "topics: {\"a\\nb\": 3}", want: `x:1:10: a topic's name "a\nb" contains control characters`},
		{text: "topics: {a: 3, a: 4}", want: "x:1:16: duplicate key \"a\", first defined in line 1"},
		{text: "topics: {a: 33554432, b: 1}", want: `x:1:23: topic "b": more than 33554432 partitions in all`},
		{text: "topics: {a: {racks: [[a]]}}", want: `x:1:13: topic "a" needs the field partitions`},
		{
			text: "topics: {a: {partitions: 1, wieghts: [1]}}",
			want: `x:1:29: a topic has no field "wieghts"; did you mean "weights"?`,
		},
		{
			text: "topics: {a: {partitions: 1, racks: a}}",
			want: "x:1:36: racks must be a list with an item for each partition, not a",
		},
		{
			text: "topics: {a: {partitions: 1, racks: [a]}}",
			want: "x:1:37: the racks of a partition must be a list, not a",
		},
		{
			text: "topics: {a: {partitions: 1, weights: [-1]}}",
			want: "x:1:39: a weight must be a number within 0..1e+100, not -1",
		},
		{
			text: "topics: {a: {partitions: 1, weights: [.nan]}}",
			want: "x:1:39: a weight must be a number within 0..1e+100, not .nan",
		},
		{
			text: "topics: {a: {partitions: 1, weights: [.inf]}}",
			want: "x:1:39: a weight must be a number within 0..1e+100, not .inf",
		},
		{
			text: "topics: {a: {partitions: 1, weights: [1e101]}}",
			want: "x:1:39: a weight must be a number within 0..1e+100, not 1e101",
		},
		{text: "topics: {a: {partitions: 1, weights: [1, 2]}}", want: "x:1:38: weights has 2 items for 1 partitions"},
		{
			text: "topics: {a: {partitions: 33000000, weights: [1]}}",
			want: "x:1:45: racks, weights and signals of more than 4194304 partitions in all",
		},
		{
			text: "topics: {a: {partitions: 3000000, signals: {lag: [1], rate: [1]}}}",
			want: "x:1:61: racks, weights and signals of more than 4194304 partitions in all",
		},
		{
			text: "topics: {a: {partitions: 1, signals: [1]}}",
			want: "x:1:38: signals must be a mapping of names to values, not a list",
		},
		{text: "topics: {a: {partitions: 1, signals: {'': [1]}}}", want: "x:1:39: a signal's name is empty"},
		{
			text: "topics: {a: {partitions: 1, signals: {lag: 1}}}",
			want: "x:1:44: signal lag must be a list with an item for each partition, not 1",
		},
		{
			text: "topics: {a: {partitions: 1, signals: {lag: [1, 2]}}}",
			want: "x:1:44: signal lag has 2 items for 1 partitions",
		},
		{
			text: "topics: {a: {partitions: 1, signals: {lag: [-1e101]}}}",
			want: "x:1:45: a signal must be a number within ±1e+100, not -1e101",
		},
		{
			text: "topics: {a: {partitions: 1, signals: {lag: ['1']}}}",
			want: `x:1:45: a signal must be a number within ±1e+100, not "1"`,
		},
		{
			text: "topics: {a: {partitions: 1, leader_racks: [a, b]}}",
			want: "x:1:43: leader_racks has 2 items for 1 partitions",
		},
		{
			text: "topics: {a: {partitions: 1, leader_racks: [[a]]}}",
			want: "x:1:44: a rack must be a string, not a list",
		},
		{
			text: "topics:\n  ? " + strings.Repeat("a", 1025) + "\n  : 1",
			want: "x:2:5: a topic's name is longer than 1024 bytes",
		},
	})
}

func TestReadRefusesInvalidMembers(t *testing.T) {
	checkRefused(t, []invalidFile{
		{text: "topics: {a: 3}\nmembers: -1", want: "x:2:10: a number of members -1 is not within 0..100000"},
		{text: "topics: {a: 3}\nmembers: 100001", want: "x:2:10: a number of members 100001 is not within 0..100000"},
		{text: "topics: {a: 3}\nmembers: m", want: "x:2:10: members must be a list or a number, not m"},
		{text: "topics: {a: 3}\nmembers: {m: 1}", want: "x:2:10: members must be a list or a number, not a mapping"},
		{text: "topics: {a: 3}\nmembers: [m, m]", want: `x:2:14: member "m" is in the group already`},
		{
			text: "topics: {a: 3}\nmembers: [[m]]",
			want: "x:2:11: a member must be a mapping of capacity, generation, host, id, instance, " +
				"labels, owned, rack, signals, topics, uptime, not a list",
		},
		{text: "topics: {a: 3}\nmembers: [{rack: a}]", want: "x:2:11: a member has no id"},
		{
			text: "topics: {a: 3}\nmembers: [{id: m, capcity: 1}]",
			want: `x:2:19: a member has no field "capcity"; did you mean "capacity"?`,
		},
		{
			text: "topics: {a: 3}\nmembers: [{id: m, capacity: 1.5}]",
			want: "x:2:29: a capacity must be an integer, not 1.5",
		},
		{
			text: "topics: {a: 3}\nmembers: [{id: m, capacity: -1}]",
			want: "x:2:29: a capacity -1 is not within 0..1048575",
		},
		{
			text: "topics: {a: 3}\nmembers: [{id: m, topics: [b]}]",
			want: `x:2:28: no topic "b" at any step; did you mean "a"?`,
		},
		{
			text: "topics: {a: 3}\nmembers: [{id: m, topics: }]",
			want: "x:2:27: topics has no value; omit it to subscribe to all topics, or write topics: [] for none",
		},
		{
			text: "topics: {a: 3}\nmembers: [{id: m, labels: [b]}]",
			want: "x:2:27: labels must be a mapping of names to strings, not a list",
		},
		{
			text: "topics: {a: 3}\nmembers: [{id: m, labels: {b: [c]}}]",
			want: "x:2:31: label b must be a string, not a list",
		},
		{
			text: "topics: {a: 3}\nmembers: [{id: m, owned: [0]}]",
			want: "x:2:26: owned must be a mapping of topics to lists of partitions, not a list",
		},
		{
			text: "topics: {a: 3}\nmembers: [{id: m, owned: {a: 0}}]",
			want: "x:2:30: owned partitions of a must be a list, not 0",
		},
		{
			text: "topics: {a: 3}\nmembers: [{id: m, owned: {a: [-1]}}]",
			want: "x:2:31: a partition -1 is not within 0..33554431",
		},
		{
			text: "topics: {a: 3}\nmembers: [{id: m, owned: {b: [0]}}]",
			want: `x:2:27: no topic "b" at any step; did you mean "a"?`,
		},
		{
			text: "topics: {a: 3}\nmembers: [{id: m, generation: 99999999999}]",
			want: "x:2:31: a generation 99999999999 is not within -1..1073741824",
		},
		{
			text: "topics: {a: 3}\nmembers:\n- {id: m, instance: i}\n- {id: n, instance: i}",
			want: `x:4:8: member "n" has the instance id "i" of member "m"`,
		},
		{
			text: "topics: {a: 3}\nmembers: [{id: m, uptime: -1}]",
			want: "x:2:27: uptime must be a duration such as 10m, or a number of seconds, not -1",
		},
		{
			text: "topics: {a: 3}\nmembers: [{id: m, uptime: -10m}]",
			want: "x:2:27: uptime must be a duration such as 10m, or a number of seconds, not -10m",
		},
		{
			text: "topics: {a: 3}\nmembers: [{id: m, uptime: 1e10}]",
			want: "x:2:27: uptime must be a duration such as 10m, or a number of seconds, not 1e10",
		},
		{
			text: "topics: {a: 3}\nmembers: [{id: m, uptime: [1]}]",
			want: "x:2:27: uptime must be a duration such as 10m, or a number of seconds, not a list",
		},
		{
			text: "topics: {a: 3}\nmembers: [{id: m, signals: {cpu: high}}]",
			want: "x:2:34: a signal must be a number within ±1e+100, not high",
		},
	})
}

func TestReadRefusesInvalidStrategies(t *testing.T) {
	checkRefused(t, []invalidFile{
		{text: "topics: {a: 3}\nstrategy: {a: 1}", want: "x:2:11: a strategy must be a string, not a mapping"},
		{text: "topics: {a: 3}\nstrategy: [a, '']", want: "x:2:15: a strategy is empty"},
	})
}

func TestReadRefusesInvalidEvents(t *testing.T) {
	tune.NoRace(t, "it computes much, on one goroutine")
	checkRefused(t, []invalidFile{
		{text: twoMembers + "events: join", want: "x:3:9: events must be a list, such as [join: 1], not join"},
		{
			text: twoMembers + "events: [join]",
			want: "x:3:10: an event must be one of create, delete, deploy, grow, join, leave, measure, " +
				"relocate, restart, set, followed by a value, not join",
		},
		{
			text: twoMembers + "events: [{join: a, leave: b}]",
			want: "x:3:20: an event must have exactly one of create, delete, deploy, grow, join, leave, " +
				"measure, relocate, restart, set; this has 2 fields",
		},
		{text: twoMembers + "events: [{jion: a}]", want: `x:3:11: no event "jion"; did you mean "join"?`},
		{text: twoMembers + "events:\n- join:", want: "x:4:8: join needs a value"},
		{text: twoMembers + "events: [{join: m-2}]", want: `x:3:17: member "m-2" is in the group already`},
		{text: twoMembers + "events: [{join: [n, m-2]}]", want: `x:3:21: member "m-2" is in the group already`},
		{text: twoMembers + "events: [{join: 0}]", want: "x:3:17: a number of members 0 is not within 1..100000"},
		{text: twoMembers + "events: [{join: 100000}]", want: `x:3:10: more than 100000 members`},
		{text: twoMembers + "events: [{join: []}]", want: "x:3:17: join names no members"},
		{text: twoMembers + "events: [{leave: m}]", want: `x:3:18: no member "m"; did you mean "m-*"?`},
		{
			text: twoMembers + "events: [{leave: m-3}]",
			want: `x:3:18: no member "m-3"; did you mean "m-1"? The group has m-1, m-2`,
		},
		{text: twoMembers + "events: [{leave: [m-1, 'k*']}]", want: `x:3:24: no member "k*"; the group has m-1, m-2`},
		{
			text: twoMembers + "events: [{leave: 2}]",
			want: "x:3:18: leave takes member ids or patterns, not a number; quote an id that looks like a number",
		},
		{text: twoMembers + "events: [{leave: '[a'}]", want: `x:3:18: pattern "[a" is malformed`},
		{
			text: twoMembers + "events: [{leave: m-1}, {leave: m-1}]",
			want: `x:3:32: no member "m-1"; did you mean "m-2"?`,
		},
		{
			text: twoMembers + "events: [{leave: '*'}, {restart: m-1}]",
			want: `x:3:34: no member "m-1": the group is empty`,
		},
		{
			text: twoMembers + "events: [{deploy: {members: '*', surge: -1}}]",
			want: "x:3:41: surge -1 is not within 0..100000",
		},
		{
			text: twoMembers + "events: [{deploy: {members: '*', max_unavailable: 0}}]",
			want: "x:3:51: deploy with max_unavailable 0 and no surge would never replace a member",
		},
		{text: twoMembers + "events: [{deploy: {surge: 1}}]", want: "x:3:19: deploy needs the field members"},
		{
			text: twoMembers + "events: [{deploy: {members: '*', batch: 1}}]",
			want: `x:3:34: deploy has no field "batch"; choose from max_unavailable, members, surge`,
		},
		{
			text: twoMembers + "events: [{grow: {a: 3}}]",
			want: `x:3:21: topic "a" has 3 partitions; the new count must be larger, not 3`,
		},
		{text: twoMembers + "events: [{grow: {b: 4}}]", want: `x:3:21: no topic "b"; did you mean "a"?`},
		{
			text: twoMembers + "events: [{grow: a}]",
			want: "x:3:17: grow must be a mapping of topics to their new partition counts, not a",
		},
		{
			text: twoMembers + "events: [{grow: {a: 33554433}}]",
			want: "x:3:21: a number of partitions 33554433 is not within 0..33554432",
		},
		{text: twoMembers + "events: [{create: {a: 4}}]", want: `x:3:20: topic "a" already exists`},
		{text: twoMembers + "events: [{create: {}}]", want: "x:3:10: names no topics"},
		{text: twoMembers + "events: [{delete: b}]", want: `x:3:19: no topic "b"; did you mean "a"?`},
		{text: twoMembers + "events: [{delete: [a, a]}]", want: `x:3:23: topic "a" is named twice`},
		{
			text: twoMembers + "events: [{set: {member: m-1}}]",
			want: "x:3:10: sets nothing; choose from capacity, labels, rack, signals, topics, uptime",
		},
		{text: twoMembers + "events: [{set: {capacity: 1}}]", want: "x:3:16: set needs the field member"},
		{
			text: twoMembers + "events: [{set: {member: m-1, capacity: half}}]",
			want: "x:3:40: a capacity must be an integer, not half",
		},
		{
			text: twoMembers + "events: [{set: {member: m-1, uptime: soon}}]",
			want: "x:3:38: uptime must be a duration such as 10m, or a number of seconds, not soon",
		},
		{text: twoMembers + "events: [{join: 99999}]", want: "x:3:10: more than 100000 members"},
		{
			text: twoMembers + "events: [{grow: {}}]",
			want: "x:3:17: grow must be a mapping of topics to their new partition counts, not an empty mapping",
		},
		{
			text: "topics: {a: 3, b: 3}\nmembers: 2\nevents: [{grow: {a: 33554430}}]",
			want: `x:3:21: topic "a": more than 33554432 partitions in all`,
		},
		{text: twoMembers + "events: [{grow: {b: +1}}]", want: `x:3:21: no topic "b"; did you mean "a"?`},
		{text: twoMembers + "events: [{delete: a}, {delete: a}]", want: `x:3:32: no topic "a"; the group has none`},
		{
			text: "topics: {a: 3}\nmembers: [a, b, c, d, e, f]\nevents: [{leave: 'unknown*'}]",
			want: `x:3:18: no member "unknown*"; the group has a, b, c, d, e and 1 more`,
		},
		{text: twoMembers + "events: [{delete: []}]", want: "x:3:19: delete names no topics"},
	})
}

func TestReadRefusesInvalidMeasurements(t *testing.T) {
	checkRefused(t, []invalidFile{
		{
			text: twoMembers + "events: [{measure: a}]",
			want: "x:3:20: measure must be a mapping of topics to their weights and signals, not a",
		},
		{
			text: twoMembers + "events: [{measure: {}}]",
			want: "x:3:20: measure must be a mapping of topics to their weights and signals, not an empty mapping",
		},
		{
			text: twoMembers + "events: [{measure: {a: 3}}]",
			want: "x:3:24: a measurement must be a mapping of signals, weights, not 3",
		},
		{
			text: twoMembers + "events: [{measure: {a: {}}}]",
			want: `x:3:21: topic "a": nothing to measure; set signals or weights`,
		},
		{
			text: twoMembers + "events: [{measure: {b: {weights: [1]}}}]",
			want: `x:3:21: no topic "b"; did you mean "a"?`,
		},
		{
			text: twoMembers + "events: [{measure: {a: {weights: 1}}}]",
			want: "x:3:34: weights must be a list with an item for each partition, or a mapping of " +
				"partitions to values, not 1",
		},
		{
			text: twoMembers + "events: [{measure: {a: {weights: [1, 2, 3, 4]}}}]",
			want: `x:3:21: topic "a": weights has 4 items for 3 partitions`,
		},
		{
			text: twoMembers + "events: [{measure: {a: {weights: {3: 1}}}}]",
			want: `x:3:21: topic "a": cannot set weights of partition 3: the topic has 3 partitions`,
		},
		{
			text: twoMembers + "events: [{measure: {a: {weights: {x: 1}}}}]",
			want: "x:3:35: a partition must be an integer, not x",
		},
		{
			text: twoMembers + "events: [{measure: {a: {weights: {0: -1}}}}]",
			want: "x:3:38: a weight must be a number within 0..1e+100, not -1",
		},
		{
			text: twoMembers + "events: [{measure: {a: {signals: {lag: {0: 1}}}}}]",
			want: `x:3:21: topic "a": signal "lag" has no values yet; list it for all partitions first`,
		},
		{
			text: twoMembers + "events: [{measure: {a: {signals: {lag: [1, x]}}}}]",
			want: "x:3:44: a signal must be a number within ±1e+100, not x",
		},
	})
}

func TestReadRefusesOversizedScenarios(t *testing.T) {
	tune.NoRace(t, "it computes much, on one goroutine")
	checkRefused(t, []invalidFile{
		{
			text: "topics: {a: 1}\nmembers: 60000\nevents: [{deploy: '*'}]",
			want: "x:3:10: scenario too large: steps times members exceed 16777216 at this point; " +
				"use fewer members, or larger deploy batches",
		},
		{
			text: "topics: {a: 1}\nmembers: 40000\nevents: [{deploy: '*'}]",
			want: "x:3:10: scenario too large: steps times members exceed 16777216 at this point; " +
				"use fewer members, or larger deploy batches",
		},
		{
			text: "topics: {a: 20000000}\nmembers: 2\nevents: [{join: 1}, {join: 1}]",
			want: "x:3:21: scenario too large: steps times partitions exceed 40000000 at this point; " +
				"use fewer steps or partitions",
		},
		{
			text: "topics: {a: 1}\nmembers: 1\nevents: [" + strings.Repeat("{restart: '*'}, ", 100_000) + "]",
			want: "x:3:9: more than 100000 steps in all",
		},
	})
}

func TestReadRefusesInvalidAssertions(t *testing.T) {
	checkRefused(t, []invalidFile{
		{text: twoMembers + "assert:", want: "x:3:8: an assertion must be an expression, not nothing"},
		{
			text: twoMembers + "assert: {skew: 1}",
			want: "x:3:9: an assertion must be an expression, not a mapping; quote it if it contains a colon",
		},
		{text: twoMembers + "assert: [[skew]]", want: "x:3:10: an assertion must be an expression, not a list"},
		{text: twoMembers + "assert: ['']", want: "x:3:11: assert: the expression is empty; expected true or false"},
		{text: twoMembers + "assert: skw <= 1", want: `x:3:9: assert: unknown name "skw"; did you mean "skew"?`},
		{
			text: twoMembers + "assert:\n  - skew <= 1\n  - skew <= memers",
			want: `x:5:13: assert: unknown name "memers"; did you mean "members"?`,
		},
		{
			text: twoMembers + "assert: 'moved.volunary < 1'",
			want: `x:3:16: assert: moved has no field "volunary"; did you mean "voluntary"?`,
		},
		{
			text: twoMembers + "assert:\n  - |\n    skew <= 1 and\n    all(members, .lod < 2)",
			want: `x:6:19: assert: members has no field "lod"; did you mean "load"?`,
		},
		{
			text: twoMembers + "assert:\n  - \"owner('\\u0061', 0) == skw\"",
			want: `x:4:5: assert: unknown name "skw"; did you mean "skew"?`,
		},
		{
			text: twoMembers + "assert:\n  - skew <= 1\n    and skw <= 1",
			want: `x:4:5: assert: unknown name "skw"; did you mean "skew"?`,
		},
		{
			text: twoMembers + "assert: skew",
			want: "x:3:9: assert: expected true or false, got a number; did you mean (...) > 0?",
		},
		{
			text: twoMembers + "assert: step > 0",
			want: "x:3:14: assert: cannot apply > to an object and number; use step.number for the step's number",
		},
		{
			text: twoMembers + "assert: members > 3",
			want: "x:3:17: assert: cannot apply > to a list and number; " +
				"use len(members) or len(partitions) for a count",
		},
		{
			text: twoMembers + "assert: max(1, 2) > 1",
			want: "x:3:9: assert: number is not callable; max, min and mean are the step's metrics " +
				"here, not functions",
		},
		{
			text: twoMembers + "assert: skew = 1",
			want: `x:3:14: assert: unexpected token Operator("="); use == to compare`,
		},
		{
			text: twoMembers + "assert: moved < 1",
			want: "x:3:15: assert: cannot apply < to an object and number; use moved.total for a count",
		},
		{
			text: twoMembers + "assert: owner(0, 'a') == 'a'",
			want: `x:3:15: assert: invalid arguments to owner; usage: owner("topic", number)`,
		},
		{
			text: twoMembers + "assert: owner(0) == 'a'",
			want: `x:3:9: assert: invalid arguments to owner; usage: owner("topic", number)`,
		},
		{
			text: twoMembers + "assert: [" + strings.Repeat("true, ", 1001) + "]",
			want: "x:3:9: more than 1000 assertions",
		},
	})
}

func TestErrorsShowAtMostSixtyCharactersOfAValue(t *testing.T) {
	const problem = "x:1:13: a number of partitions must be an integer, not "
	letters := strings.Repeat("v", 59)

	checkRefused(t, []invalidFile{
		{text: "topics: {a: " + letters + "w}", want: problem + letters + "w"},
		{text: "topics: {a: " + letters + "wx}", want: problem + letters + "w..."},
		// The two bytes of ä count as one character.
		{text: "topics: {a: " + letters + "äx}", want: problem + letters + "ä..."},
	})
}
