package expression_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/rules"
)

const quiet, fails = "", "does not hold"

// misreadings has fields of rules files and of scenarios, each with a part of its
// only failure or error. Assertions see one unassigned partition, a-0.
var misreadings = []struct{ field, want string }{
	{`assert: unassigned == 0; rounds < 9`, fails},
	{`assert: let n = 0; unassigned == n; let m = 9; rounds < m`, fails},
	{`assert: all(partitions, {.owner != ""; .number < 9})`, fails},
	{`assert: unassigned == 1; rounds < 9;`, quiet},
	{`assert: unassigned; rounds < 9`, "with &&"},
	{`eligible: member.rack == "9m"; partition.number < 9`, "with &&"},
	{`eligible: let r = member.rack; r != "a;b";`, quiet},

	{`assert: all(partitions, .owner != nil)`, fails},
	{`assert: all(partitions, let o = .owner; o != nil)`, fails},
	{`assert: 'all(map(partitions, .owner), # != nil)'`, fails},
	{`assert: nil not in map(partitions, .owner)`, fails},
	{`assert: owner("a", 0) != nil`, fails},
	{`assert: all(members, .instance != nil)`, fails},
	{`assert: owner("a", 1) != nil && owner("a", 0) == "" && (owner("a", 0) ?? "") == ""`, quiet},
	{`assert: 'all(map(members, .labels.empty), # != nil)'`, quiet},
	{`assert: 'all(map(partitions, owner(.topic, .number)), # != nil)'`, fails},
	{`assert: 'all(map(partitions, lower(.owner)), # != nil)'`, fails},
	{`assert: 'let ids = map(partitions, let t = .topic; owner(t, 0)); nil not in ids'`, fails},
	{`assert: 'all(map(members, lower(.labels.empty)), # != nil)'`, "never nil"},
	{`assert: all(members, .rack != nil && .labels.empty != nil)`, quiet},

	{`assert: ! (unassigned == 1)`, fails},
	{`assert: [strategy != "é", ! (unassigned == 1)]`, fails},
	{"assert:\n- !\n  (unassigned == 1)", fails},
	{`assert: ! (unassigned == 1) || rounds < 9`, quiet},
	{`assert: ! 'unassigned == 1'`, quiet},
	{`assert: ! unassigned == 1`, "not (a == b)"},
	{`eligible: ! (member.rack == "9m")`, `write not (member.rack == "9m")`},
	{`eligible: ! member.rack == "9m"`, `write not (member.rack == "9m")`},
	{`allow_unread: ! partition.active`, `write not partition.active`},
	{`limit: ! 9`, quiet},
	{`limit: ! member.rack == "9m"?9 :8`, "not (...)"},
	{`eligible: '! (member.rack == "y")'`, quiet},
	{"eligible: |\n  ! (member.rack == \"y\")", quiet},

	{`assert: max <= len(partitions) // 2`, "int(a / b)"},
	{`limit: 100 // group.members`, "int(a / b)"},
	{`together: partition.number // 2 % 3 // pairs`, "int(a / b)"},
	{`limit: let n = group.members; 12 // n`, "int(a / b)"},
	{`assert: let n = 2; max <= 16 // n`, "int(a / b)"},
	{`limit: 100 // 2 * group.members`, "int(a / b)"},
	{`limit: 12 // partitions`, quiet},
	{`limit: 12 // 8 + 4`, quiet},
	{`limit: group.partitions // 2025-01-31`, quiet},
	{`limit: group.partitions // 2025/01/31`, quiet},
	{`limit: group.partitions // 1/31/2025`, quiet},
	{`limit: group.partitions // 2025-01`, quiet},
	{"limit: |\n  group.partitions //\n  + 1", quiet},
	{`limit: group.partitions // 2 would be too few`, quiet},
	{`assert: rounds <= 9 // max`, quiet},
	{`limit: 64 // 8 * 8`, quiet},
	{`limit: 64 // 2025-01-31`, quiet},
	{`limit: 64 /* // 2 */`, quiet},
	{"limit: |\n  group.partitions\n  // 2", quiet},
	{`eligible: member.rack != "é // 2" // 2`, quiet},
	{"eligible: >\n  member.rack == \"x\" // near\n  && partition.active", "| block"},
	{"eligible: true // near\n  // and busy\n  && partition.active # both", "| block"},
	{"assert:\n- '\n  rounds < 9 // it''s fast\n  && unassigned == 0'", "| block"},
	{"eligible: |\n  true // near\n  && partition.active", quiet},
	{"eligible: >\n  true // near\n    && partition.active", quiet},
	{"eligible: >\n  true\n  && true // && partition.active\n  // no more", quiet},
	{"eligible: true // a comment that\n  an editor has wrapped", quiet},

	{`together: partition.number / 2`, "int(partition.number / 2)"},
	{`together: let n = partition.number / 2; partition.topic + string(n)`, "int(partition.number / 2)"},
	{`eligible: partition.number / 2 == 0`, "int(partition.number / 2)"},
	{`eligible: 0 != partition.number / 2`, "int(partition.number / 2)"},
	{`together: let n = partition.number; n / 2`, "int(n / 2)"},
	{`eligible: partition.number / 2 == int(partition.number / 2) || true`, quiet},
	{`eligible: partition.number / 2 not in [7.5, 8]`, quiet},
	{`together: partition.number / 1`, quiet},
	{`together: partition.number / 2.0`, quiet},
	{`together: let n = partition.number; max(n, 2) - partition.count / 2`, quiet},
	{`together: floor(partition.number / 2)`, quiet},
	{`together: (partition.number - partition.number % 2) / 2`, quiet},
	{`together: partition.number / partition.count`, quiet},
	{`weight: partition.number / 2`, quiet},
	{`assert: len(partitions) / 2 == 4`, quiet},

	{`together: partition.topic in ["a", "b"]`, `? "unit" : partition.topic`},
	{`together: 'partition.topic == "a" ? "unit" : partition.topic + "/" + string(partition.number)'`, quiet},
	{`together: partition.number < 2`, "? 1 : 0"},
	{`together: partition.number % 2 == 0`, quiet},
	{`together: partition.number < partition.count / 2`, quiet},
	{`together: partition.active`, quiet},
	{`together: 0 * partition.number`, quiet},

	{`together: false`, "one member gets them all"},
	{`together: 2`, "one member gets them all"},
	{`together: '"partition.number"'`, "one member gets them all"},
	{`together: let n = 1; n > 2`, "one member gets them all"},
	{`together: group.members`, "one member gets them all"},
	{`together: True`, quiet},
	{`together: 1`, quiet},
	{`together: '"all"'`, quiet},
	{`together: group.name`, quiet},

	{`eligible: number(member.labels, "cpu", 1) in 1..2 || partition.number < 9`, quiet},
	{`eligible: number(member.labels, "cpu", 1) in 1..2 || partition.number < 2`, "1.9 is not in it"},
	{`eligible: float(member.labels.cpu) not in 1..2`, "x >= 1 && x <= 2"},
	{`weight: 'max(partition.number, 0.5) in 0..9 ? 2 : 1'`, "0.5 is not in it"},
	{`limit: 'let n = group.partitions / 16; n in 0..1 ? 8 : 9'`, "0.5 is not in it"},
	{"eligible: partition.number > 0\nallow_unread: partition.number + 0.5 not in 0..1", "0.5 is not in it"},
	{`assert: all(members, .load / 2 not in 3..4)`, "3.5 is not in it"},
	{`assert: 'all([0.5, 2.5], # not in 1..2)'`, quiet},
	{`assert: 'all([1, 2.0], # in 1..2) && all([0, 3.0], # not in 1..2)'`, quiet},
	{`assert: unassigned + 1 in 2..2 && unassigned in 0..1 && first([]) not in 0..1`, quiet},
	{`eligible: number(member.labels, "cpu", 1) * 10 in 18..20`, quiet},

	{`eligible: 'let m = {a: {0: 1}, b: {}}; m[partition.topic][partition.number] == 1'`, "string(partition.number)"},
	{`eligible: 'let m = {a: {0: [1]}}; let t = m[partition.topic]; 1 in t[partition.number]'`, "with string(...)"},
	{`weight: 'let m = {a: {0: 1}}; m[partition.topic]?.[partition.number] ?? 1'`, "string(partition.number)"},
	{`weight: 'let m = {a: {0: 1}}; (m[partition.topic] ?? {})[partition.number] ?? 1'`, "string(partition.number)"},
	{`eligible: 'let m = {a: [{0: 1}]}; partition.number in m.a[0]'`, "with string(...)"},
	{`eligible: 'let m = {a: {true: 1}}; m.a[partition.number > 0] == 1'`, "string(partition.number > 0)"},
	{`eligible: 'let m = {a: 1}; member.labels[m.a] == ""'`, "keys of a mapping are text"},
	{`eligible: 'let m = {a: {0: 1}, n: 0}; m.n in m.a'`, "keys of a mapping are text"},
	{`weight: 'let m = {a: {0: 2}}; sum(m.a)'`, "expected a list, got a mapping"},
	{`weight: 'let m = {a: {0: 2}}; m[partition.topic]?.[string(partition.number)] ?? 1'`, quiet},
	{`weight: 'let m = {a: [2], b: [3]}; m[partition.topic]?.[partition.number] ?? 1'`, quiet},
	{`weight: 'let m = {list: [2], map: {x: 3}}; m.list[0] + m.map.x'`, quiet},

	{`eligible: partition.number not in [3-5]`, "3..5"},
	{`assert: none(partitions, .number in [9, 1-2])`, "1..2"},
	{`eligible: partition.number not in [4-1, -2, partition.count-5]`, quiet},

	{`together: partition.number ^ 1`, "power"},
	{`weight: partition.number ^ 2`, quiet},
	{`weight: partition.count ^ 1`, quiet},
	{`assert: max ^ 1 < 9`, quiet},

	{`eligible: member.labels.memory >= "16Gi"`, "trimSuffix"},
	{`eligible: member.labels.memory >= "1Ti"`, "trimSuffix"},
	{`eligible: member.labels.cpu >= "500m"`, "trimSuffix"},
	{`assert: all(members, .labels.memory >= "16Gi")`, "trimSuffix"},
	{`eligible: ("512m" > "2g")`, "trimSuffix"},
	{`eligible: ("8g" > "16384m")`, "trimSuffix"},
	{`eligible: ("4096m" > "2g" && "4096m" > "2Gi" && "2g" > "2040m" && "2m" > "1024k" && "2" > "1500m")`, quiet},
	{`eligible: ("1Gi" <= "1024Mi")`, "trimSuffix"},
	{`eligible: ("8gb" >= "16gb")`, `trimSuffix(x, "gb")`},
	{`eligible: ("5%" > "10%")`, `trimSuffix(x, "%")`},
	{`eligible: true || "2m" <= "30s"`, `trimSuffix(x, "s")`},
	{`assert: true || "8Gi" >= "16Gi"`, `trimSuffix(x, "Gi")`},
	{`eligible: member.labels.delay <= "30s"`, `"2m" <= "30s" would be true`},
	{`assert: all(members, .labels.delay < "1h30m")`, `"2m" < "1h30m" would be false`},
	{`eligible: ("1d" > "12h" && "7d" > "30d")`, "trimSuffix"},
	{`eligible: ("1Gi" >= "1024Mi" && "1000m" >= "1" && "5m" > "30s" && member.labels.delay > "10s")`, quiet},
	{`eligible: member.labels.none < "16Gi" && (member.labels.none ?? "0") < "16Gi"`, quiet},
	{`eligible: ("1a" < "1b" && "9b" > "10b" && "eu-west-1d" < "eu-west-1h" && member.rack > "10m")`, quiet},
	{`eligible: let v = member.labels.version; v >= "1.10"`, "[1]"},
	{`eligible: let app_ver = member.labels.cpu; app_ver >= "1.10"`, "[1]"},
	{`eligible: let conversion = member.labels.cpu; conversion >= "1.10"`, quiet},
	{`assert: 'all(map(members, .labels.version), # >= "1.10")'`, "[1]"},
	{`eligible: ("10.1.2" >= "9")`, "[0]"},
	{`eligible: member.labels.cpu >= "1.10" && member.labels.cpu >= "1.50" && member.labels.version < "2"`, quiet},
	{`eligible: ("v1.2.3" < "v1.3.0" && "1.2.3-rc1" < "1.2.4" && "2025.01.31" < "2025.10.01")`, quiet},
	{`eligible: member.labels.version >= "1.12"`, "split"},
	{`eligible: ("v1.9.2" >= "v1.11.0")`, "split"},
	{`eligible: member.labels.memory >= "4Gi" && member.labels.version >= "1.8"`, quiet},
	{`eligible: member.labels.cpu >= "1.25" && member.labels.cpu < "16"`, quiet},
	{`eligible: ("m-9" > "m-10" && "2025-01-31" < "2025-10-01" && "" < "8Gi" && "9a" > "10a")`, quiet},
	{`eligible: ("10.0.0.9" > "10.0.0.10" && "0.5" > "0.20")`, quiet},
	{`eligible: float(trimSuffix(member.labels.memory, "Gi")) >= 4`, quiet},

	{`eligible: member.labels.node-pool == "a"`, `labels["node-pool"]`},
	{`eligible: member.labels.node-group == "a"`, `labels["node-group"]`},
	{`assert: all(members, .labels.kubernetes.io/os == "a")`, `labels["kubernetes.io/os"]`},
	{`weight: partition.signals.queue-depth`, `signals["queue-depth"]`},
	{`eligible: member.labels.app.tier == "a"`, `labels["app.tier"]`},
	{`eligible: (member.labels.my-app.tier ?? "") == "a"`, `labels["my-app.tier"]`},
	{`assert: all(members, .labels.app.example.tier == "a")`, `labels["app.example.tier"]`},
	{`weight: partition.signals.queue.depth * 2`, `signals["queue.depth"]`},
	{`capacity: member.labels.app.cpu/group.members`, `labels["app.cpu"]`},
	{`capacity: member.labels.cpu/group.members`, "convert text"},
	{`assert: count(members) == 1`, "len(...)"},
	{`assert: count(filter(members, .load > 0)) > 0`, "len(...)"},
	{`assert: count(filter(members, .load > 99)) == 0`, quiet},
}

func TestMisreadings(t *testing.T) {
	for _, c := range misreadings {
		for _, newline := range []string{"\n", "\r\n", "\r"} {
			got := remarksOn(t, strings.ReplaceAll("\ufeff"+c.field+"\n", "\n", newline))
			if len(got) != min(len(c.want), 1) || !strings.Contains(strings.Join(got, ""), c.want) {
				t.Errorf("%s with %q: got %q, want %q", c.field, newline, got, c.want)
				break
			}
		}
	}
}

// remarksOn runs a field, and returns its warnings, doubts, failures and errors.
func remarksOn(t *testing.T, field string) []string {
	scenario := "topics: {a: 4, b: 4}\n" +
		"members: [{id: m, rack: 9m,\n" +
		"  labels: {memory: 8Gi, cpu: '1.9', version: '1.9', delay: 2m, empty: ''}}]\n"
	if strings.Contains(field, "assert:") {
		scenario, field = field+scenario, "eligible: partition.topic != 'a' || partition.number > 0\n"
	}
	s, err := simulation.Read("scenario.yaml", strings.NewReader(scenario))
	if err != nil {
		return []string{err.Error()}
	}
	path := filepath.Join(t.TempDir(), "rules.yaml")
	if err := os.WriteFile(path, []byte(field+"name: r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	a, err := rules.Open(path, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		return []string{err.Error()}
	}
	result, err := simulation.Run(t.Context(), s, "rules", a)
	if err != nil {
		return []string{err.Error()}
	}
	failures, remarks, err := simulation.Assert(t.Context(), result, s.Assertions)
	if err != nil {
		t.Fatal(err)
	}
	remarks = append(remarks, result.Doubts...)
	for i := range failures {
		remarks = append(remarks, failures[i].String())
	}
	for line := range strings.Lines(log.String()) {
		remarks = append(remarks, strings.ReplaceAll(line, `\"`, `"`))
	}
	return remarks
}
