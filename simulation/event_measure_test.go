package simulation

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// measurements changes what is known about topics and members in each step.
const measurements = `
topics:
  t: {partitions: 3, leader_racks: [a, ~], signals: {lag: [7, 0], rate: [0.5]}}
  u: 2
members: [{id: m, uptime: 90, signals: {cpu: 0.5}}, {id: n, uptime: 1h30m}]
events:
  - measure: {t: {signals: {lag: [1, 2, 3], depth: [-4, 4]}}, u: {weights: [9]}}
  - measure: {t: {weights: {1: 5}, signals: {lag: {2: 8}, rate: []}}}
  - grow: {t: 5}
  - measure: {t: {weights: []}, u: {weights: {0: 1}}}
  - set: {member: m, uptime: 10m, signals: {heap: 1e9}}
  - restart: n
`

// Every step is read after the run, so later measurements must not alter the
// values of earlier steps.
func TestEachStepKeepsItsMeasurements(t *testing.T) {
	type signals = map[string][]float64
	grown := signals{"lag": {1, 2, 8, 1, 2}, "depth": {-4, 4, -4, 4, -4}}
	steps := []struct {
		event      string
		weightsOfT []float64
		signalsOfT signals
		weightsOfU []float64
	}{
		{event: "start", signalsOfT: signals{"lag": {7, 0, 7}, "rate": {0.5, 0.5, 0.5}}},
		{
			event:      "measure depth and lag of t, weights of u",
			signalsOfT: signals{"lag": {1, 2, 3}, "rate": {0.5, 0.5, 0.5}, "depth": {-4, 4, -4}},
			weightsOfU: []float64{9, 9},
		},
		{
			event:      "measure weights and lag and rate of t",
			weightsOfT: []float64{1, 5, 1},
			signalsOfT: signals{"lag": {1, 2, 8}, "depth": {-4, 4, -4}},
			weightsOfU: []float64{9, 9},
		},
		{event: "grow t to 5", weightsOfT: []float64{1, 5, 1, 5, 1}, signalsOfT: grown, weightsOfU: []float64{9, 9}},
		{event: "measure weights of t, weights of u", signalsOfT: grown, weightsOfU: []float64{1, 9}},
		{event: "set m: uptime 10m0s, signal heap 1e+09", signalsOfT: grown, weightsOfU: []float64{1, 9}},
	}

	result := mustRun(t, mustRead(t, measurements), keep{})

	for i, want := range steps {
		step := &result.Steps[i]
		if step.Event != want.event {
			t.Errorf("step %d: Event = %q, want %q", i, step.Event, want.event)
		}
		if step.Rounds == 0 {
			t.Errorf("%s: Rounds = 0, want a rebalance", want.event)
		}
		if err := step.Group.Check(); err != nil {
			t.Errorf("%s: Group.Check = %v, want no error", want.event, err)
		}

		topics := step.Group.Topics
		if got := topics[0].Weights; !reflect.DeepEqual(got, want.weightsOfT) {
			t.Errorf("%s: weights of t = %v, want %v", want.event, got, want.weightsOfT)
		}
		if got := topics[0].Signals; !reflect.DeepEqual(got, want.signalsOfT) {
			t.Errorf("%s: signals of t = %v, want %v", want.event, got, want.signalsOfT)
		}
		if got := topics[1].Weights; !reflect.DeepEqual(got, want.weightsOfU) {
			t.Errorf("%s: weights of u = %v, want %v", want.event, got, want.weightsOfU)
		}
	}
}

func TestLeaderRacksRepeatTheirPattern(t *testing.T) {
	result := mustRun(t, mustRead(t, measurements), keep{})

	// The file lists two racks for three partitions, and step 3 adds two more.
	for step, want := range map[int][]string{0: {"a", "", "a"}, 3: {"a", "", "a", "", "a"}} {
		if got := result.Steps[step].Group.Topics[0].LeaderRacks; !slices.Equal(got, want) {
			t.Errorf("step %d: LeaderRacks = %q, want %q", step, got, want)
		}
	}
}

func TestUptimeAndSignalsOfMembers(t *testing.T) {
	tests := map[string]struct {
		step     int
		id, want string
	}{
		"as the file gives them":    {step: 0, id: "m", want: "1m30s map[cpu:0.5]"},
		"set merges the signals":    {step: 5, id: "m", want: "10m0s map[cpu:0.5 heap:1e+09]"},
		"set leaves others alone":   {step: 5, id: "n", want: "1h30m0s map[]"},
		"restart removes the id":    {step: 6, id: "n", want: "gone"},
		"restart resets the uptime": {step: 6, id: "n~2", want: "0s map[]"},
	}

	result := mustRun(t, mustRead(t, measurements), keep{})

	for name, test := range tests {
		got := "gone"
		for _, member := range result.Steps[test.step].Group.Members {
			if member.ID == test.id {
				got = fmt.Sprint(member.Uptime, member.Signals)
			}
		}
		if got != test.want {
			t.Errorf("%s: uptime and signals of %s = %s, want %s", name, test.id, got, test.want)
		}
	}
}

func TestEventString(t *testing.T) {
	for want, event := range map[string]Event{
		"measure weights and lag of t, rate of u": Measure{Topics: map[string]Measured{
			"u": {Signals: map[string]Numbers{strategy.SignalRate: {}}},
			"t": {Weights: Numbers{All: []float64{1}}, Signals: map[string]Numbers{strategy.SignalLag: {}}},
		}},
		"set a, b: uptime 1m0s, signal cpu 1, signal heap 2": Set{
			Members: []string{"a", "b"}, Uptime: new(time.Minute), Signals: map[string]float64{"heap": 2, "cpu": 1},
		},
	} {
		if got := event.String(); got != want {
			t.Errorf("String() = %q, want %q", got, want)
		}
	}
}

func TestMemberWithoutLoadSignalsIsTypical(t *testing.T) {
	measured := map[string]float64{strategy.SignalLoadSpeed: 16, strategy.SignalLoadDelay: 9}
	joiner := strategy.Member{ID: "b", Capacity: 2, Signals: map[string]float64{"own": 1}}
	scenario := &Scenario{Events: []Event{Join{Members: []strategy.Member{joiner}}}}
	scenario.Group.Topics = []strategy.Topic{{Name: "t", Partitions: 2}}
	scenario.Group.Members = []strategy.Member{{ID: "a", Signals: measured}}

	result := mustRun(t, scenario, sticky.Assignor{})

	got := fmt.Sprint(result.Steps[1].Group.Members[1].Signals, joiner.Signals)
	if want := "map[load_delay:0 load_partition_speed:16 load_speed:32 own:1] map[own:1]"; got != want {
		t.Errorf("signals of b in the step and in the scenario = %s, want %s", got, want)
	}
}
