package source

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestLiveGroupNotes(t *testing.T) {
	o := &Options{Events: []simulation.Event{simulation.Join{Count: 1}}}
	g := &live.Group{
		Name: "billing", Type: live.Classic, Protocol: "range",
		Members: []live.Member{{ID: "a", Topics: []string{"t"}}, {ID: "b", Topics: []string{"t"}}},
		Topics: []live.Topic{{
			Name: "t", Subscribed: true, Owner: []int32{0, 1, 0}, Committed: []int64{1, 1, 1}, End: []int64{1, 1, 1},
		}},
	}
	check := func(notes []string, assumption string) {
		t.Helper()
		group := g.Strategy()
		if got := o.liveNotes(g, &group); !slices.Equal(got, notes) {
			t.Errorf("liveNotes = %q, want %q", got, notes)
		}
		if got := o.joinerAssumption(&group); got != assumption {
			t.Errorf("joinerAssumption = %q, want %q", got, assumption)
		}
	}
	check(nil, "")

	g.Members[1].Topics = nil
	g.Topics[0].End[0] = 4
	lags := []string{"loads are lags, which a strategy may not balance (--weights none uses counts as loads)"}
	check(lags, "new members subscribe to all of these topics")

	o.Events = nil
	check(lags, "")
}

// An empty group is accepted only if an event adds members.
func TestCheckLive(t *testing.T) {
	g := &live.Group{Name: "g"}
	o := &Options{}
	const empty = "group g has no members and no committed offsets, so there is nothing to assign"
	if err := o.checkLive(g); err == nil || err.Error() != empty {
		t.Errorf("checkLive = %v, want %q", err, empty)
	}
	g.Topics = []live.Topic{{Name: "t", Owner: []int32{-1}}}
	if err := o.checkLive(g); err == nil || err.Error() != "group g has no members; add some with --join N" {
		t.Error(err)
	}
	o.Events = []simulation.Event{simulation.Join{Count: 1}}
	if err := o.checkLive(g); err != nil {
		t.Error(err)
	}
}

func TestRateNotes(t *testing.T) {
	both := map[strategy.TopicPartition]float64{{Topic: "t"}: 1, {Topic: "t", Partition: 1}: 0}
	for want, rates := range map[string]live.Rates{
		"[]":                          {PerSecond: both},
		"rates from only 2s":          {PerSecond: both, Rough: true},
		"unknown rate of 1 partition": {PerSecond: map[strategy.TopicPartition]float64{{Topic: "t"}: 1}},
	} {
		s := Case{Origin: &Origin{}}
		s.Scenario.Group.Topics = []strategy.Topic{{Name: "t", Partitions: 2}}
		s.setRates(rates)

		reader := strategy.WithSignals(sticky.Assignor{}, strategy.SignalRate)
		result := &simulation.Result{Strategy: "s"}
		said := append(s.unlikeLeader(t.Context(), "s", reader, nil), s.Notes(reader, result)...)
		if got := fmt.Sprint(said); !strings.Contains(got, want) {
			t.Errorf("notes = %s, want %s", got, want)
		}
	}
}
