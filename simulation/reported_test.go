package simulation

import (
	"fmt"
	"testing"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// Recorded user data that describes the last assignment must not outlive it.
func TestRecordedUserDataFollowsAssignments(t *testing.T) {
	shared := &hooked{onlyLast: true}
	own := PerMember(&hooked{}, func(*strategy.Member) (strategy.Assignor, error) { return &hooked{}, nil })
	for name, assignor := range map[string]strategy.Assignor{"one instance": shared, "per member": own} {
		scenario := &Scenario{UserDataFor: assignor.Name(), Events: []Event{Join{Count: 1}}}
		scenario.Group.Topics = []strategy.Topic{{Name: "t", Partitions: 2}}
		scenario.Group.Members = []strategy.Member{{ID: "a", UserData: []byte("sent")}}

		result := mustRun(t, scenario, assignor)

		before, after := result.Steps[0].Group.Members[0], result.Steps[1].Group.Members[0]
		got := fmt.Sprintf("%s %s", before.UserData, after.UserData)
		if want := "sent [1]"; got != want {
			t.Errorf("%s: user data in both steps = %s, want %s", name, got, want)
		}
	}
}

// local has user data that describes the machine, as a plugin's may.
type local struct{ keep }

func (local) UserData([]string) ([]byte, error) { return []byte("local"), nil }
func (local) OnAssignment(strategy.Received)    {}

func TestRecordedUserDataOutlastsALocalHook(t *testing.T) {
	scenario := &Scenario{UserDataFor: local{}.Name(), Events: []Event{Join{Members: []strategy.Member{{ID: "c"}}}}}
	scenario.Group.Topics = []strategy.Topic{{Name: "t", Partitions: 2}}
	scenario.Group.Members = []strategy.Member{{ID: "a", UserData: []byte("sent")}, {ID: "b"}}

	result := mustRun(t, scenario, local{})

	m := result.Steps[1].Group.Members
	got := fmt.Sprintf("%s,%s,%s", m[0].UserData, m[1].UserData, m[2].UserData)
	if want := "sent,,local"; got != want {
		t.Errorf("user data of a, b and c = %s, want %s", got, want)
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
