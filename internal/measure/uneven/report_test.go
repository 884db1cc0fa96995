//go:build e2e

package uneven

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"sync"
	"testing"
)

var (
	reportFlag    = flag.Bool("report", false, "run the benchmark")
	workloadsFlag = flag.String("workloads", ".*", "a regular expression for whole workload names")
	modesFlag     = flag.String("modes", "one-slot|four-slots|workers", "a regular expression for whole mode names")
	setupsFlag    = flag.String("setups", "sticky|franz-go|true-weights|load|rules|lag",
		"a regular expression for whole setup names")
	seedsFlag    = flag.Int("seeds", 5, "runs per row")
	eachFlag     = flag.Bool("each", false, "also print each seed")
	timelineFlag = flag.Bool("timeline", false, "print the members each second, and each move")
	chartFlag    = flag.String("chart", "", "write an SVG chart of the mode one-slot to this file")
)

const mostMembers = 24

// A row holds a scenario and its result for each seed.
type row struct {
	scenario
	results []result
}

// Without -report, the test only checks that the flags select something.
func TestReport(t *testing.T) {
	scenarios := selectScenarios(t)
	if len(scenarios) == 0 {
		t.Fatal("the flags select no scenario")
	}
	if !*reportFlag {
		return
	}
	if *seedsFlag < 1 {
		t.Fatalf("-seeds is %d, want 1 or more", *seedsFlag)
	}
	fmt.Print(tableHeader)
	rows := measureRows(t, scenarios)
	if *chartFlag != "" {
		svg, err := drawChart(rows)
		if err == nil {
			err = os.WriteFile(*chartFlag, []byte(svg), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func selectScenarios(t *testing.T) (list []scenario) {
	for _, p := range selectByName(t, profiles, *workloadsFlag) {
		for _, m := range selectByName(t, modes, *modesFlag) {
			for _, s := range selectByName(t, setups, *setupsFlag) {
				if canRun(p, m, s) {
					list = append(list, scenario{profile: p, mode: m, setup: s, trace: *timelineFlag})
				}
			}
		}
	}
	return list
}

func canRun(p profile, m mode, s setup) bool {
	delayed := p.workload(1).delay(0) > 0
	switch {
	case s.franz:
		return m.franz && !delayed
	case m.consume == nil && (s.metric != nil || s.name == "true-weights"):
		return false
	}
	return m.postpones || !delayed
}

// selectByName returns the items whose whole name matches the pattern. It fails
// the test if none matches.
func selectByName[T fmt.Stringer](t *testing.T, all []T, pattern string) (list []T) {
	t.Helper()
	re, err := regexp.Compile("^(?:" + pattern + ")$")
	if err != nil {
		t.Fatal(err)
	}
	for _, item := range all {
		if re.MatchString(item.String()) {
			list = append(list, item)
		}
	}
	if len(list) == 0 {
		t.Fatalf("%q matches none of %v", pattern, all)
	}
	return list
}

// measureRows measures rows in parallel and prints them in order. It measures
// only two rows at once, so that the first results are printed early.
func measureRows(t *testing.T, list []scenario) []row {
	rows := make([]row, len(list))
	done := make([]chan struct{}, len(list))
	started := 0
	for i := range list {
		for ; started < len(list) && started <= i+1; started++ {
			j := started
			done[j] = make(chan struct{})
			go func() {
				defer close(done[j])
				rows[j] = runSeeds(t, list[j])
			}()
		}
		<-done[i]
		printRow(rows[i])
	}
	return rows
}

// cores is a semaphore that limits concurrent runs on virtual time, because
// each run keeps a CPU core busy.
var cores = make(chan struct{}, runtime.GOMAXPROCS(0))

func runSeeds(t *testing.T, s scenario) row {
	s.length = s.profile.workload(1).length
	results := make([]result, *seedsFlag)
	var runs sync.WaitGroup
	for i := range results {
		runs.Go(func() {
			cores <- struct{}{}
			defer func() { <-cores }()
			seeded := s
			seeded.seed = uint64(i + 1)
			results[i] = run(t, seeded)
		})
	}
	runs.Wait()
	return row{s, results}
}

const tableHeader = "| workload | mode | setup | p99 (s) | last 20 s | moves | repeated | lost | member-hours |\n" +
	"|---|---|---|--:|--:|--:|--:|--:|--:|\n"

func printRow(r row) {
	for i, one := range r.results {
		if r.trace {
			r.seed = uint64(i + 1)
			fmt.Printf("\n%v\n%s\n", r.scenario, one.timeline)
		}
		if *eachFlag {
			printMedians(r.scenario, fmt.Sprintf(", seed %d", i+1), r.results[i:i+1])
		}
	}
	printMedians(r.scenario, "", r.results)
}

func printMedians(s scenario, note string, results []result) {
	repeated, lost := 0, 0
	for _, r := range results {
		repeated, lost = repeated+r.repeated, lost+r.lost
	}
	fmt.Printf("| %v | %v | %v%s | %.2f | %.2f | %.0f | %d | %d | %.1f |\n",
		s.profile, s.mode, s.setup, note,
		median(results, func(r result) float64 { return r.p99 }),
		median(results, func(r result) float64 { return r.p99Last }),
		median(results, func(r result) float64 { return float64(r.moves) }),
		repeated, lost,
		median(results, func(r result) float64 { return r.memberHours }))
}
