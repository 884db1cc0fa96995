package cli

import (
	"context"
	"fmt"
	"html"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// fragile panics above 15 members, unless it is mended.
type fragile struct {
	roundrobin.Assignor
	mended atomic.Bool
}

func (f *fragile) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if len(g.Members) > 15 && !f.mended.Load() {
		panic("too many members")
	}
	return f.Assignor.Assign(ctx, g)
}

var registerFragile = sync.OnceValue(func() *fragile {
	first := &fragile{}
	strategy.Register("fragile", strategy.Definition{New: func(strategy.Spec) (strategy.Assignor, error) {
		chain := strategy.Fallback(first, sticky.Assignor{})
		chain.Logger = slog.New(slog.DiscardHandler)
		return chain, nil
	}})
	return first
})

// describedGroup prints a range group with four topics, and loads of 4, 4 and 0
// once a third member has joined. lag is that of its last partition.
func describedGroup(lag string) string {
	const head = "GROUP COORDINATOR (ID) ASSIGNMENT-STRATEGY STATE #MEMBERS\ng localhost:9092 (1) range Stable 2\n\n" +
		"GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID\n"
	var rows strings.Builder
	for i := range 7 {
		fmt.Fprintf(&rows, "g t%d %d 9 9 0 a-%[2]d /127.0.0.1 a\n", i/2, i%2)
	}
	return head + rows.String() + fmt.Sprintf("g t3 1 %s 0 %[1]s a-1 /127.0.0.1 a\n", lag)
}

// A workspace is a directory with input files, which commands name as DIR.
type workspace struct {
	t   *testing.T
	dir string
}

func newWorkspace(t *testing.T) workspace {
	const group = "topics: {orders: {partitions: 4, racks: [[x]], signals: {lag: [1]}}, payments: 2}\n" +
		"members: [{id: pci-1, rack: x, labels: {zone: pci}}, {id: web-1, rack: x, labels: {zone: web}}]\n"
	const rule = "name: pci\neligible: partition.topic != %q || member.labels.zone == \"pci\"\n"
	const aCase = `{"name": %q, "topics": {%[1]q: 2}, "members": [{"id": "a", "topics": [%q]}]}` + "\n"
	w := workspace{t, t.TempDir()}
	for name, text := range map[string]string{
		"group.yaml": group, "empty.yaml": group + "assert: []", "one.yaml": group + "assert: [skew == 0]",
		"racks.yaml": strings.Replace(group, ", payments: 2", "", 1),
		"right.yaml": fmt.Sprintf(rule, "payments"), "typo.yaml": fmt.Sprintf(rule, "payment"),
		"lag.yaml":  "name: lag\nweight: partition.lag",
		"pair.yaml": "name: r\ntogether: partition.number % 2",
		"known.txt": describedGroup("0"), "unknown.txt": describedGroup("-"),
		"cases.jsonl": fmt.Sprintf(aCase, "t", "t") + fmt.Sprintf(aCase, "u", "u"),
		"idle.jsonl":  fmt.Sprintf(aCase, "t", "gone") + fmt.Sprintf(aCase, "u", "u"),
	} {
		w.write(name, text)
	}
	return w
}

func (w workspace) write(name, text string) {
	if err := os.WriteFile(filepath.Join(w.dir, name), []byte(text), 0o600); err != nil {
		w.t.Fatal(err)
	}
}

func (w workspace) read(name string) string {
	text, err := os.ReadFile(filepath.Join(w.dir, name))
	if err != nil {
		w.t.Fatal(err)
	}
	return string(text)
}

// run runs a command, checks its exit code, and returns its two outputs.
func (w workspace) run(want int, command string) (stdout, stderr string) {
	w.t.Helper()
	args := strings.Fields(command)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "DIR", w.dir)
	}
	var out, errs strings.Builder
	if got := Main(w.t.Context(), args, Streams{Out: &out, Err: &errs}); got != want {
		w.t.Fatalf("%s: exit code %d, want %d\n%s", command, got, want, &errs)
	}
	return out.String(), errs.String()
}

// expect looks for words in text, however that is wrapped or escaped.
func (w workspace) expect(text string, words ...string) {
	w.t.Helper()
	plain := strings.ReplaceAll(html.UnescapeString(strings.Join(strings.Fields(text), " ")), `\"`, `"`)
	if slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(plain, word) }) {
		w.t.Errorf("got:\n%.2000s\nwant %q", text, words)
	}
}

// Each command has a doubt, and none once a part of it is replaced.
func TestDoubtsReachEveryOutput(t *testing.T) {
	registerFragile()
	const asserting = "simulate DIR/group.yaml --assert "
	for name, c := range map[string]struct{ command, part, quiet, want string }{
		"fallback": {
			"simulate --topics t=32 --members 14 --join 2 -s fragile", "n 2", "n 1", "fallback decided",
		},
		"wrapped fallback": {
			"bench -w herd --seeds 1 -s fragile?cooperative", "herd", "DIR/group.yaml", "fallback decided",
		},
		"rule's topic":     {"simulate DIR/group.yaml -s rules:DIR/typo.yaml", "typo", "right", "topic payment"},
		"workload's topic": {"bench -w DIR/racks.yaml -s rules:DIR/right.yaml", "racks", "group", "topic payments"},
		"rule's lag": {
			"simulate DIR/group.yaml -s rules:DIR/lag.yaml", "group", "racks", "lag of topic payments",
		},
		"missing label": {
			"simulate --topics payments=1,t=2 --members a,label.z=pci -s rules:DIR/right.yaml",
			"z=", "zone=", "labels.zone",
		},
		"imported lag": {
			"simulate --import DIR/unknown.txt --assert all(partitions,.lag<1000)",
			"unknown", "known", "1 partition is unknown",
		},
		"topic's lag": {
			asserting + "all(partitions,.lag<9)", ".lag", `.topic!="orders"||.lag`, `"payments" is unknown`,
		},
		"lag's default": {
			asserting + "partitions[5].lag==0", "partitions[5].lag==0", "(partitions[5].lag??7)==7", "lag of",
		},
		"member": {asserting + `none(members,.id=="wbe-1"&&.load>3)`, "wbe", "web", `the member "wbe-1"`},
		"label's value": {
			asserting + `none(members,.labels.zone=="wbe"&&.load>3)`, "wbe", "web", `zone label "wbe"`,
		},
		"topic's racks": {asserting + "rack_misses==0", "group", "racks", `racks of topic "payments" are unknown`},
		"member's rack": {
			"simulate DIR/racks.yaml --assert rack_misses==0 --join new", "new", "new,rack=x", "no rack",
		},
		"no assertions": {"simulate DIR/empty.yaml", "empty", "one", "nothing is checked"},
		"none in bench": {"bench -w DIR/empty.yaml", "empty", "one", "nothing is checked"},
		"split units": {
			"simulate --topics t=2,u=2 --members a,topics=t,b,topics=u -s rules:DIR/pair.yaml",
			"topics=u", "topics=t+u", "splits 2 units",
		},
		"failover": {"simulate DIR/one.yaml --join c --failover", "one", "group", "assertions are not checked"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorkspace(t)

			// A doubt fails a run that checks something, also without --strict.
			checks, code := strings.Contains(c.command, "--assert"), 0
			if checks {
				code = 3
			}
			stdout, stderr := w.run(code, c.command+" --html DIR/page.html")
			headline, rest, _ := strings.Cut(stdout, "\n\n")
			if strings.HasPrefix(headline, "group ") { // only the group's description comes earlier
				headline, _, _ = strings.Cut(rest, "\n\n")
			}
			w.expect(headline, "Doubt: ", c.want)
			w.expect(stderr, "doubt: ", c.want)
			w.expect(w.read("page.html"), "Doubt:", c.want)
			stdout, _ = w.run(3, c.command+" --strict -o json")
			w.expect(stdout, `"doubts":`, c.want)
			if checks {
				w.run(3, c.command+" --junit DIR/junit.xml")
				w.expect(w.read("junit.xml"), "<failure", c.want)
			}
			if name != "failover" {
				w.run(3, c.command+" --junit DIR/junit.xml --strict")
				w.expect(w.read("junit.xml"), "<failure", c.want)
			}
			w.run(0, strings.Replace(c.command, c.part, c.quiet, 1)+" --strict")
		})
	}
}

func TestMisleadingExpressionFailsTheCommand(t *testing.T) {
	w := newWorkspace(t)
	w.write("half.yaml", "name: r\ntogether: partition.number / 2")
	w.write("size.yaml", "name: r\neligible: member.labels.memory >= '16Gi'")
	const sized = "simulate --topics t=1 --members a,label.memory="
	for _, c := range []struct {
		command string
		code    int
		want    string
	}{
		{command: "simulate DIR/group.yaml -s rules:DIR/half.yaml", code: 1, want: "int(partition.number / 2)"},
		{command: "simulate DIR/group.yaml --assert max<=len(partitions)//2", code: 2, want: "int(a / b)"},
		{command: sized + "8Gi -s rules:DIR/size.yaml", code: 1, want: "trimSuffix"},
		{command: sized + "8Gi --assert members[0].labels.memory>='16Gi'", code: 3, want: "trimSuffix"},
		{command: sized + "32Gi -s rules:DIR/size.yaml --strict", code: 0},
	} {
		_, stderr := w.run(c.code, c.command)
		w.expect(stderr, c.want)
	}
}

// A right run can get these remarks, so they fail nothing.
func TestNotesFailNoCheck(t *testing.T) {
	w := newWorkspace(t)
	for command, want := range map[string]string{
		"bench -w herd,DIR/racks.yaml --seeds 1 --assert rack_misses<=300":           "has no value",
		`simulate DIR/cases.jsonl --assert none(partitions,.topic=="u"&&.owner=="")`: `topic "u"`,
		"simulate DIR/idle.jsonl --assert skew==0":                                   "nothing to check",
		"simulate --brokers embedded --group billing --assert unassigned==0":         "assumes even totals",
	} {
		stdout, _ := w.run(0, command+" --strict --html DIR/page.html")
		w.expect(stdout, want)
		w.expect(w.read("page.html"), want)
		_, stderr := w.run(0, command+" -o json")
		w.expect(stderr, want)
	}
}

func TestAssertionNeedsItsSubjectInOneInput(t *testing.T) {
	w := newWorkspace(t)
	w.run(3, "bench -w herd,growth --seeds 1 -s sticky --assert rack_misses<=300")
	w.run(3, `simulate DIR/cases.jsonl --assert none(partitions,.topic=="v")`)
	// The rest of the assertion is still checked.
	w.run(3, "bench -w herd,DIR/racks.yaml --seeds 1 -s sticky --assert rack_misses<=300&&len(members)<3")
}

func TestFallbackNeverWins(t *testing.T) {
	first, w := registerFragile(), newWorkspace(t)
	stdout, _ := w.run(0, "simulate --topics t=32 --members 15 --join 1 -s fragile")
	w.expect(stdout, "fragile: failed, so the fallback (sticky) decided 1 of 2 steps;")
	w.run(3, "simulate --topics t=32 --what-if members=14..16 -s fragile --strict")

	const bench = "bench -w flapper --seeds 1 -s fragile,roundrobin"
	stdout, _ = w.run(0, bench)
	w.expect(stdout, "roundrobin stayed balanced", "Not ranked: fragile left steps to its fallback in flapper.")

	first.mended.Store(true)
	saved, _ := w.run(0, bench+" -o json")
	w.write("new.json", saved)
	w.write("old.json", strings.ReplaceAll(saved, `,"fallbacks":0`, ""))
	w.run(0, bench+" --fail-if-worse --strict --compare DIR/old.json")
	first.mended.Store(false)
	for _, baseline := range []string{"new.json", "old.json"} {
		stdout, _ = w.run(3, bench+" --fail-if-worse --compare DIR/"+baseline)
		if strings.Contains(stdout, "better,") {
			t.Errorf("%s: got:\n%s\nwant no better figure", baseline, stdout)
		}
	}
}

// A baseline without these figures does not list these inputs as missing.
func TestOldBaselineProvesNoInput(t *testing.T) {
	w := newWorkspace(t)
	w.write("label.yaml", "name: p\neligible: member.labels.tier != \"trial\"")
	for rules, figure := range map[string]string{"label.yaml": "leader_rack_misses", "right.yaml": "fallbacks"} {
		command := "bench -w DIR/racks.yaml --seeds 1 -o json -s rules:DIR/" + rules
		saved, _ := w.run(0, command)
		w.write("old.json", strings.NewReplacer("missing_inputs", "a", figure, "b").Replace(saved))
		command += " --compare DIR/old.json"
		if stdout, _ := w.run(0, command); stdout != "" {
			t.Errorf("%s: got %s, want no difference", rules, stdout)
		}
		stdout, _ := w.run(3, command+" --strict")
		w.expect(stdout, `{"doubts":`)
	}
}

func TestComparisonSaysWhatItCouldNotKnow(t *testing.T) {
	w := newWorkspace(t)
	const command = "bench -w growth --topics payments=24 --label zone=pci,web -s rules:DIR/right.yaml "
	saved, _ := w.run(0, command+"--seeds 1 -o json")
	w.write("old.json", saved)
	w.run(0, command+"--seeds 1 --strict --compare DIR/old.json")
	_, stderr := w.run(0, command+"--seeds 2 --fail-if-worse --compare DIR/old.json")
	w.expect(stderr, "some seeds are not in")

	w.write("right.yaml", w.read("typo.yaml"))
	stdout, _ := w.run(3, command+"--seeds 1 --strict --compare DIR/old.json")
	if strings.Contains(stdout, "better,") || !strings.Contains(stdout, "differs,") {
		t.Errorf("got:\n%s\nwant figures that differ, and none that is better", stdout)
	}
}

func TestRecipesHaveNoDoubts(t *testing.T) {
	scenarios, err := filepath.Glob("../examples/rules/*.scenario.yaml")
	if len(scenarios) == 0 {
		t.Fatalf("found no recipe (%v), want some", err)
	}
	for _, scenario := range scenarios {
		t.Run(filepath.Base(scenario), func(t *testing.T) {
			rules := strings.Replace(scenario, ".scenario", "", 1)
			workspace{t: t}.run(0, "simulate --strict "+scenario+" -s rules:"+rules)
		})
	}
}

func TestPlainRegretPointsToThePolicys(t *testing.T) {
	const command = "simulate --topics payments=4 --members a,label.zone=pci,b,capacity=1 " +
		"-s rules:DIR/right.yaml --assert "
	w := newWorkspace(t)
	_, stderr := w.run(3, command+"regret+unassigned==0")
	w.expect(stderr, "policy.regret, which is 0")
	w.run(0, command+"policy.regret==0 --strict")
}

func TestGapInATraceIsANote(t *testing.T) {
	w := newWorkspace(t)
	whole := workspace{t, "../internal/format/trace/testdata"}.read("rebalances.jsonl")
	isSecond := func(line string) bool { return strings.Contains(line, `"group":"billing","generation":2`) }
	w.write("whole.jsonl", whole)
	w.write("gap.jsonl", strings.Join(slices.DeleteFunc(strings.Split(whole, "\n"), isSecond), "\n"))
	for _, command := range []string{"replay", "simulate --trace", "bench -w"} {
		for file, want := range map[string]bool{"whole": false, "gap": true} {
			_, stderr := w.run(0, command+" DIR/"+file+".jsonl --strict -o json")
			if got := strings.Contains(stderr, "missing"); got != want {
				t.Errorf("%s %s: got %q, want a note on missing generations: %v", command, file, stderr, want)
			}
		}
	}
}
