package bench

import (
	"testing"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/strategy"
)

func TestOwnVerdict(t *testing.T) {
	own := runWith(10, 2)
	ownAim := own
	ownAim.Policy = strategy.PolicyMetrics{Balances: strategy.BalancesWeight, Known: true}
	unsound := runWith(0, 0)
	unsound.Unassigned = 1

	const better = " would do better than the group's strategy, a. It made "
	const uneven = "The group's strategy, a, did not stay balanced. "
	const noBetter = "No strategy here would do better than the group's strategy, a"
	for _, test := range []struct {
		totals []bench.Total // the first is of the group's strategy
		want   string
	}{
		{[]bench.Total{own}, ""},
		{[]bench.Total{own, own, runWith(11, 2), unsound}, noBetter + "."},
		{[]bench.Total{own, unsound}, "No strategy can be ranked against the group's strategy, a."},
		{[]bench.Total{unsound, own}, "No strategy can be ranked against the group's strategy, a."},
		{
			[]bench.Total{own, runWith(1, 2), runWith(4, 0)},
			uneven + "c did, and so would do better. It made 4 moves from live members, against 10 (60% fewer), " +
				"and a skew of up to 0, against 2.",
		},
		{
			[]bench.Total{own, runWith(5, 2)},
			noBetter + ", in both moves and balance. b made 5 moves from live members, against 10 " +
				"(50% fewer), with the same skew. It did not stay balanced.",
		},
		{
			[]bench.Total{runWith(10, 0), runWith(5, 0)},
			"b" + better + "5 moves from live members, against 10 (50% fewer), with the same skew.",
		},
		{
			[]bench.Total{ownAim, runWith(10, 1)},
			"b" + better + "10 moves from live members, against 10, and a skew of up to 1, against 2. " +
				"However, a balances something other than the loads that the skew compares.",
		},
		{
			[]bench.Total{own, runWith(30, 0)},
			uneven + "b did, and so would do better. It made 30 moves from live members, against 10, " +
				"and a skew of up to 0, against 2.",
		},
	} {
		results := tablesOf(test.totals...)
		results.options = &options{own: &ownGroup{model: &source.OwnStrategy{Spec: "a"}}}
		if got, _ := results.ownVerdict(); got != test.want {
			t.Errorf("ownVerdict = %q\nwant %q", got, test.want)
		}
	}
}
