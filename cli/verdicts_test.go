package cli

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// verdictWords matches the parts of a verdict, as simulate and bench word them.
var verdictWords = map[string]*regexp.Regexp{
	"unassigned": regexp.MustCompile(`\d+ (partitions? )?unassigned`),
	"intended":   regexp.MustCompile(`unread as intended`),
	"by load":    regexp.MustCompile(`it follows measured load`),
	"balanced":   regexp.MustCompile(`(,|stayed) balanced`),
}

// verdictIn returns the verdict in a command's first paragraph.
func verdictIn(stdout string) string {
	opening, _, _ := strings.Cut(stdout, "\n\n")
	opening = strings.Join(strings.Fields(opening), " ")

	// simulate also judges the last step if an earlier one had a fault.
	if verdictWords["unassigned"].MatchString(opening) {
		return "unassigned"
	}
	var parts []string
	for _, name := range []string{"intended", "by load", "balanced"} {
		if verdictWords[name].MatchString(opening) {
			parts = append(parts, name)
		}
	}
	return strings.Join(parts, ", ")
}

func TestBenchAndSimulateAgreeOnEveryRecipe(t *testing.T) {
	scenarios, err := filepath.Glob("../examples/rules/*.scenario.yaml")
	if err != nil || len(scenarios) == 0 {
		t.Fatalf("Glob() = %q, %v, want the recipes' scenarios", scenarios, err)
	}
	for _, scenario := range scenarios {
		recipe := strings.TrimSuffix(scenario, ".scenario.yaml") + ".yaml"
		t.Run(filepath.Base(recipe), func(t *testing.T) {
			w := workspace{t: t}

			simulated, _ := w.run(0, "simulate "+scenario+" --strategy rules:"+recipe)
			benched, _ := w.run(0, "bench --strict --workload "+scenario+" --strategy rules:"+recipe)

			if got, want := verdictIn(benched), verdictIn(simulated); got != want || got == "" {
				t.Errorf("bench says %q, want a verdict, and simulate's %q:\n%s\n%s", got, want, benched, simulated)
			}
		})
	}
}

func TestBenchAndSimulateAgreeOnIntendedUnreadPartitions(t *testing.T) {
	page := workspace{t, "../docs/assign"}.read("write-rules.md")
	w := newWorkspace(t)
	w.write("no-audit.yaml", regexp.MustCompile("name: no-audit\n[^`]*").FindString(page))
	w.write("churn.yaml", "topics: {orders: 6, audit: 2}\nmembers: 2\nevents: [join: 1, leave: member-1]")

	for _, command := range []string{"simulate", "bench --workload"} {
		stdout, _ := w.run(0, command+" DIR/churn.yaml --strategy rules:DIR/no-audit.yaml")

		if got, want := verdictIn(stdout), "intended, balanced"; got != want || strings.Contains(stdout, "UNASSIGNED") {
			t.Errorf("%s says %q, want %q and no unassigned partitions:\n%s", command, got, want, stdout)
		}
	}
}

func TestBenchRanksAPolicyWhereItHasNoFault(t *testing.T) {
	w := newWorkspace(t)
	w.write("pools.yaml", "name: pools\n"+`eligible: (partition.topic == "pay") == (member.labels.pool == "pay")`)
	const command = "bench --members 6 --topics orders=24,pay=6 --label pool=pay,rest,rest -s rules:DIR/pools.yaml"

	stdout, _ := w.run(0, command)
	withoutHerd, _ := w.run(0, command+" --workload rolling,surge,autoscale,crash,flapper")

	ranking := regexp.MustCompile(`pools stayed balanced by its own aim, with \d+ moves`).FindString(withoutHerd)
	w.expect(stdout, "Not ranked: pools left up to 6 partitions unassigned (ineligible) in herd.",
		"In every workload but herd: "+ranking+" from live members in total.")
}

func TestBenchRanksTheRecipesAsTheirPageShows(t *testing.T) {
	page := workspace{t, "../examples/rules"}.read("README.md")
	commands := regexp.MustCompile(`(?m)^assignctl (bench .*)$`).FindAllStringSubmatch(page, -1)
	if commands == nil {
		t.Fatal("the page has no bench command, want some")
	}
	for _, command := range commands {
		w := workspace{t: t}

		stdout, _ := w.run(0, strings.ReplaceAll(command[1], "examples/", "../examples/")+" --strict --seeds 1")

		w.expect(stdout, "stayed balanced")
	}
}
