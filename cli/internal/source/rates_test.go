package source

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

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
