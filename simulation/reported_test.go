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
	for _, a := range []strategy.Assignor{shared, own} {
		s := &Scenario{UserDataFor: a.Name(), Events: []Event{Join{Count: 1}}}
		s.Group.Topics = []strategy.Topic{{Name: "t", Partitions: 2}}
		s.Group.Members = []strategy.Member{{ID: "a", UserData: []byte("sent")}}
		r, err := Run(t.Context(), s, "spec", a)
		if err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprintf("%s %s", r.Steps[0].Group.Members[0].UserData, r.Steps[1].Group.Members[0].UserData)
		if want := "sent [1]"; got != want {
			t.Errorf("%T: got the user data %s, want %s", a, got, want)
		}
	}
}

// local has user data that describes the machine, as a plugin's may.
type local struct{ keep }

func (local) UserData([]string) ([]byte, error) { return []byte("local"), nil }
func (local) OnAssignment(strategy.Received)    {}

func TestRecordedUserDataOutlastsALocalHook(t *testing.T) {
	s := &Scenario{UserDataFor: local{}.Name(), Events: []Event{Join{Members: []strategy.Member{{ID: "c"}}}}}
	s.Group.Topics = []strategy.Topic{{Name: "t", Partitions: 2}}
	s.Group.Members = []strategy.Member{{ID: "a", UserData: []byte("sent")}, {ID: "b"}}
	r, err := Run(t.Context(), s, "spec", local{})
	if err != nil {
		t.Fatal(err)
	}
	m := r.Steps[1].Group.Members
	got := fmt.Sprintf("%s,%s,%s", m[0].UserData, m[1].UserData, m[2].UserData)
	if want := "sent,,local"; got != want {
		t.Errorf("got the user data %s, want %s", got, want)
	}
}

func TestMemberWithoutLoadSignalsIsTypical(t *testing.T) {
	measured := map[string]float64{strategy.SignalLoadSpeed: 16, strategy.SignalLoadDelay: 9}
	joiner := strategy.Member{ID: "b", Capacity: 2, Signals: map[string]float64{"own": 1}}
	s := &Scenario{Events: []Event{Join{Members: []strategy.Member{joiner}}}}
	s.Group.Topics = []strategy.Topic{{Name: "t", Partitions: 2}}
	s.Group.Members = []strategy.Member{{ID: "a", Signals: measured}}
	r, err := Run(t.Context(), s, "sticky", sticky.Assignor{})
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(r.Steps[1].Group.Members[1].Signals, joiner.Signals)
	if want := "map[load_delay:0 load_partition_speed:16 load_speed:32 own:1] map[own:1]"; got != want {
		t.Errorf("got the step's and the scenario's signals %s, want %s", got, want)
	}
}
