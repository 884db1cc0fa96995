package bench

import (
	"math/rand/v2"
	"regexp"
	"testing"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/strategy"
)

// runWith returns a total that is balanced if its skew is 0.
func runWith(moves int, skew float64) bench.Total {
	return bench.Total{Voluntary: moves, Max: 9, Skew: skew, Regret: skew}
}

// tablesOf has one run for each of the strategies a, b and so on.
func tablesOf(totals ...bench.Total) *tables {
	t := &tables{options: &options{}, suite: &bench.Suite{Workloads: []bench.Workload{{Name: "herd"}}}}
	for i := range totals {
		spec := "abcd"[i : i+1]
		t.suite.Strategies = append(t.suite.Strategies, bench.Strategy{Spec: spec})
		t.rows = append(t.rows, &row{workload: "herd", strategy: spec, totals: []bench.Total{totals[i]}})
	}
	return t
}

func TestHeadline(t *testing.T) {
	even := runWith(5, 0)
	unjudged := bench.Total{Max: 9, Policy: strategy.PolicyMetrics{Balances: strategy.BalancesLoad}}
	ownAim := runWith(2, 4)
	ownAim.Policy = strategy.PolicyMetrics{Balances: strategy.BalancesWeight, Known: true}
	broken := ownAim
	broken.Policy.Violations = 1
	constrained := runWith(9, 4)
	constrained.Policy = strategy.PolicyMetrics{Constrained: true, Known: true}
	noLag := tablesOf(even)
	noLag.rows[0].missingInputs = []string{"signal lag", "signal lag"}
	interrupted := tablesOf(even)
	interrupted.suite.Seeds = 2
	seeds := tablesOf(even)
	seeds.suite.Seeds = 2
	seeds.rows[0].totals = []bench.Total{even, runWith(7, 3)}
	workloads := tablesOf(even)
	workloads.suite.Workloads = make([]bench.Workload, 2)
	workloads.rows = append(workloads.rows, workloads.rows[0])

	rivals := tablesOf(even, runWith(1, 2))
	rivals.suite.Workloads = workloads.suite.Workloads
	rivals.rows = append(rivals.rows, tablesOf(even, even).rows...)

	const alone = "a stayed balanced, with 5 moves from live members."
	for _, test := range []struct {
		tables *tables
		want   string
	}{
		{tablesOf(even), alone},
		{tablesOf(even, even), "a and b stayed balanced, and tied at 5 moves from live members."},
		{tablesOf(runWith(8, 0), even, even, runWith(6, 2)),
			"Of the strategies that stayed balanced, b and c moved least: 5 moves from live members, against 8 for a."},
		{tablesOf(even, ownAim), "Of the strategies that stayed balanced, each by its own aim, b moved least: " +
			"2 moves from live members, against 5 for a. The skew reached 4 with b, but only 0 with a."},
		{tablesOf(even, runWith(8, 2)), alone + " b made 8, and did not stay balanced."},
		{tablesOf(even, runWith(1, 2)),
			alone + " b made only 1, but did not stay balanced (skew up to 2, against 0)."},
		{tablesOf(ownAim, runWith(1, 4)), "a stayed balanced by its own aim, with 2 moves from live members. " +
			"b made only 1, but did not stay balanced."},
		{tablesOf(ownAim, unjudged), "b made 0 moves from live members, with a skew of up to 0. a stayed " +
			"balanced by its own aim and made 2, but its skew reached 4. b has no verdict on its balance, " +
			"because it follows measured load."},
		{tablesOf(runWith(1, 4), runWith(8, 2)), "a and b did not stay balanced. a made 1 move from a live member, " +
			"with a skew of up to 4; b made 8, but kept the skew to 2."},
		{tablesOf(runWith(3, 4), runWith(3, 2)), "b and a did not stay balanced. b made 3 moves from live members, " +
			"with a skew of up to 2; a did no better in either."},
		{tablesOf(even, unjudged), "a stayed balanced by partition count, with 5 moves from live members. " +
			"Not ranked: b (moves 0, skew up to 0), because it follows measured load."},
		{tablesOf(unjudged),
			"Balance is not proven for a (it follows measured load). " +
				"a made 0 moves from live members, with a skew of up to 0."},
		{tablesOf(even, bench.Total{Unassigned: 1}, broken),
			alone + " Not ranked: b left up to 1 partition unassigned in herd; c broke its own constraints in herd."},
		{tablesOf(even, constrained),
			"b stayed balanced by its own aim, with 9 moves from live members. " +
				"Not ranked: a ignores the constraints of b."},
		{tablesOf(bench.Total{}), "Not ranked: a had no load to balance in herd."},
		{noLag, "Not ranked: a ran without signal lag in herd."},
		{interrupted, "No strategy is ranked, because some runs did not finish."},
		{seeds, "a did not stay balanced. a made a median of 6 moves from live members, with a skew of up to 3."},
		{rivals, "a stayed balanced, with 10 moves from live members over all workloads and seeds. " +
			"b made only 6, but did not stay balanced in 1 of 2 runs."},
		{workloads, "a stayed balanced, with 10 moves from live members over all workloads and seeds."},
	} {
		if got := test.tables.headline(""); got != test.want {
			t.Errorf("headline = %q, want %q", got, test.want)
		}
	}
}

// gridOf has a row of totals for each workload, with one for each strategy.
func gridOf(totals ...[]bench.Total) *tables {
	all := tablesOf(totals[0]...)
	all.suite.Workloads = nil
	all.rows = nil
	for i, name := range []string{"crash", "herd", "surge"} {
		all.suite.Workloads = append(all.suite.Workloads, bench.Workload{Name: name})
		for _, r := range tablesOf(totals[i]...).rows {
			r.workload = name
			all.rows = append(all.rows, r)
		}
	}
	return all
}

func TestOpeningNamesTheWorkloadsThatWithholdARank(t *testing.T) {
	type runs = []bench.Total
	five, two := runWith(5, 0), runWith(2, 0)
	failed := bench.Total{Max: 9, Fallbacks: 1}
	unassigned := bench.Total{Max: 9, Unassigned: 3, Intended: 1}
	unjudged := bench.Total{Max: 9, Policy: strategy.PolicyMetrics{Balances: strategy.BalancesWeight}}
	intended := bench.Total{Max: 9, Unassigned: 2, Intended: 2}

	const alone = "a stayed balanced, with 15 moves from live members over all workloads and seeds. "
	for name, test := range map[string]struct {
		tables *tables
		want   string
	}{
		"all strategies lose the same workload in the second ranking": {
			tables: gridOf(runs{five, two}, runs{five, failed}, runs{five, two}),
			want: alone + "Not ranked: b left steps to its fallback in herd. In crash and surge: Of the strategies " +
				"that stayed balanced, b moved least: 4 moves from live members in total, against 10 for a.",
		},
		"a fault in every workload leaves nothing to rank": {
			tables: gridOf(runs{five, failed}, runs{five, failed}, runs{five, failed}),
			want:   alone + "Not ranked: b left steps to its fallback in every workload.",
		},
		"each cause has its own workloads": {
			tables: gridOf(runs{failed}, runs{unassigned}, runs{two}),
			want: "a left up to 1 partition unread as intended in herd. Not ranked: a left steps to its fallback in " +
				"crash, and left up to 2 partitions unassigned in herd. In surge: a stayed balanced, with 2 moves " +
				"from live members.",
		},
		"an unknown optimum": {
			tables: gridOf(runs{five, two}, runs{five, unjudged}, runs{five, two}),
			want:   alone + "Not ranked: b (moves 4, skew up to 0), because its own optimum is not known in herd.",
		},
		"reading less is a constraint": {
			tables: gridOf(runs{five, intended}, runs{five, intended}, runs{five, intended}),
			want: "b left up to 2 partitions unread as intended in every workload. b stayed balanced, with 0 moves " +
				"from live members over all workloads and seeds. Not ranked: a ignores the constraints of b.",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got := test.tables.opening(); got != test.want {
				t.Errorf("opening() = %q\nwant %q", got, test.want)
			}
		})
	}
}

func TestHeadlineLeadsWithNoBeatenStrategy(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	name := regexp.MustCompile(`\b[a-d]\b`)
	for range 2000 {
		totals := make([]bench.Total, 4)
		for i := range totals {
			totals[i] = runWith(random.IntN(4), float64(random.IntN(4)))
			known, regret := random.IntN(3) > 0, float64(random.IntN(2))
			totals[i].Policy = strategy.PolicyMetrics{Constrained: true, Known: known, Regret: regret}
		}
		headline := tablesOf(totals...).headline("")
		leader := totals[name.FindString(headline)[0]-'a']
		for _, other := range totals {
			if other.Voluntary <= leader.Voluntary && other.Skew < leader.Skew {
				t.Fatalf("headline = %q, want it to lead with %d moves and skew %v, or better",
					headline, other.Voluntary, other.Skew)
			}
		}
	}
}
