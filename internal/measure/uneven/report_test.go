//go:build e2e

package uneven

import (
	"cmp"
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
	forFlag      = flag.Duration("for", 0, "how long records arrive; 0: as the workload says")
	membersFlag  = flag.Int("members", fleet, "members at full strength")
	eachFlag     = flag.Bool("each", false, "also print each seed")
	timelineFlag = flag.Bool("timeline", false, "print the members each second, and each move")
	traceFlag    = flag.Bool("trace", false, "the same as -timeline; go test passes it on only after -args")
	chartFlag    = flag.String("chart", "", "write an SVG chart of the mode one-slot to this file")
	fewestFlag   = flag.Bool("fewest", false, "find the fewest members that keep the p99 under 1 s")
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
	if *seedsFlag < 1 || *membersFlag < 1 || *forFlag < 0 {
		t.Fatal("-seeds, -members and -for must be positive")
	}
	if *fewestFlag && *forFlag > 0 && forFlag.Seconds() <= window {
		t.Fatalf("-fewest needs -for above %v s", window)
	}
	if *fewestFlag {
		fmt.Print(fewestHeader)
		measureRows(t, scenarios, findFewest, printFewest)
		return
	}
	fmt.Print(tableHeader)
	rows := measureRows(t, scenarios, runSeeds, printRow)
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
					list = append(list, scenario{
						profile: p, mode: m, setup: s,
						length: *forFlag, strength: *membersFlag, trace: *timelineFlag || *traceFlag,
					})
				}
			}
		}
	}
	c := reportCluster(t)
	for i := range list {
		list[i].cluster = c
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

// measureRows measures rows in parallel and prints them in order. On virtual
// time, it measures only two rows at once, so that the first results are
// printed early.
func measureRows(t *testing.T, list []scenario, measure func(*testing.T, scenario) row, show func(row)) []row {
	rows := make([]row, len(list))
	done := make([]chan struct{}, len(list))
	started := 0
	for i := range list {
		for ; started < len(list) && (list[i].cluster != nil || started <= i+1); started++ {
			j := started
			done[j] = make(chan struct{})
			go func() {
				defer close(done[j])
				rows[j] = measure(t, list[j])
			}()
		}
		<-done[i]
		show(rows[i])
	}
	return rows
}

// cores is a semaphore that limits concurrent runs on virtual time, because
// each run keeps a CPU core busy.
var cores = make(chan struct{}, runtime.GOMAXPROCS(0))

func runSeeds(t *testing.T, s scenario) row {
	s.length = cmp.Or(s.length, s.profile.workload(1).length)
	results := make([]result, *seedsFlag)
	var runs sync.WaitGroup
	for i := range results {
		runs.Go(func() {
			if s.cluster == nil {
				cores <- struct{}{}
				defer func() { <-cores }()
			}
			seeded := s
			seeded.seed = uint64(i + 1)
			results[i] = run(t, seeded)
		})
	}
	runs.Wait()
	return row{s, results}
}

// findFewest adds members until the group keeps up, or has mostMembers.
func findFewest(t *testing.T, s scenario) row {
	for ; ; s.strength++ {
		if r := runSeeds(t, s); r.keepsUp() || s.strength >= mostMembers {
			return r
		}
	}
}

func (r row) p99Late() float64 { return median(r.results, func(r result) float64 { return r.p99Late }) }

func (r row) keepsUp() bool { return r.p99Late() < 1 }
