package host_test

import (
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

var byNumber = strategy.ConstraintsFunc(func(t *strategy.Table) strategy.Constraints {
	return strategy.Constraints{Together: func(i int) string { return strconv.Itoa(int(t.Name(i).Partition)) }}
})

// numbered states that partitions with equal numbers are a unit.
type numbered struct{ strategy.Assignor }

func (numbered) Unit(_ *strategy.Group, _ *strategy.Topic, p int32) string {
	return strconv.Itoa(int(p))
}

// subscribers returns a member for each list of topics.
func subscribers(h *host.Host, lists ...[]string) *protocol.Join {
	var members []protocol.JoinMember
	for i, topics := range lists {
		members = append(members, member(fmt.Sprint("m", i), nil, topics...))
	}
	return h.Decode(members)
}

func TestLeaderWarnsOfSplitUnitsWhenTheyChange(t *testing.T) {
	together, err := rules.New(rules.Config{
		Name: "joined", Together: "partition.number", Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	first := func(c strategy.Choice) *strategy.Member { return c.Members[0] }
	assignors := map[string]struct {
		assignor strategy.Assignor
		silent   bool
	}{
		"sticky":                   {assignor: sticky.Assignor{Within: byNumber}},
		"rules as constraints":     {assignor: sticky.Assignor{Within: together}},
		"function":                 {assignor: strategy.ChooseWithin("first", byNumber, first)},
		"with a fallback":          {assignor: strategy.Fallback(sticky.Assignor{Within: byNumber}, sticky.Assignor{})},
		"UnitProvider":             {assignor: numbered{roundrobin.Assignor{}}},
		"no stated units":          {assignor: roundrobin.Assignor{}, silent: true},
		"rules warn by themselves": {assignor: together, silent: true},
	}
	apart := [][]string{{"t"}, {"u"}}
	rebalances := []struct {
		topics     [][]string
		partitions int32
		units      int // in the warning
	}{
		{topics: apart, partitions: 2, units: 2},
		{topics: apart, partitions: 2},
		{topics: [][]string{{"t"}, {"u"}, {"u"}}, partitions: 2},
		{topics: apart, partitions: 3, units: 3},
		{topics: [][]string{{"t", "u"}}, partitions: 3},
		{topics: apart, partitions: 3, units: 3},
	}

	for name, c := range assignors {
		t.Run(name, func(t *testing.T) {
			var log strings.Builder
			logger := slog.New(slog.NewTextHandler(&log, nil))
			h, err := newHost(c.assignor, host.Options{Logger: logger})
			if err != nil {
				t.Fatal(err)
			}

			for i, r := range rebalances {
				log.Reset()
				topics := []strategy.Topic{{Name: "t", Partitions: r.partitions}, {Name: "u", Partitions: 5}}
				result, err := h.Lead(t.Context(), request(subscribers(h, r.topics...), topics...))
				if err != nil {
					t.Fatal(err)
				}

				want := ""
				if r.units > 0 && !c.silent {
					want = fmt.Sprintf("%s (split units: %d), such as t-0 and u-0; "+
						"no member subscribes to both t and u", diagnose.SplitMessage, r.units)
				}
				logged := strings.Contains(log.String(), diagnose.SplitMessage)
				if got := h.Warning(result); got != want || logged != (want != "") {
					t.Errorf("rebalance %d: Warning() = %q with the log %q, want %q in both", i, got, &log, want)
				}
			}
		})
	}
}

// BenchmarkAssignUnits assigns 20,000 partitions in units to 200 members.
func BenchmarkAssignUnits(b *testing.B) {
	h, err := newHost(sticky.Assignor{Within: byNumber}, quiet)
	if err != nil {
		b.Fatal(err)
	}
	lists := make([][]string, 200)
	for i := range lists {
		lists[i] = []string{"t", "u"}
	}
	join := subscribers(h, lists...)
	topics := []strategy.Topic{{Name: "t", Partitions: 10000}, {Name: "u", Partitions: 10000}}

	for b.Loop() {
		if _, err := h.Lead(b.Context(), request(join, topics...)); err != nil {
			b.Fatal(err)
		}
	}
}
