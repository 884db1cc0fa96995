package simulation

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

func TestChangeAppliesEverythingInOneStep(t *testing.T) {
	static := strategy.Member{ID: "s", InstanceID: "s", Topics: []string{"t"}, Generation: strategy.NoGeneration}
	changed := strategy.Member{ID: "s", Rack: "r", Topics: []string{"u", "t"}, Generation: strategy.NoGeneration}
	scenario := &Scenario{
		Group: strategy.Group{
			Topics:  []strategy.Topic{{Name: "t", Partitions: 4}, {Name: "v", Partitions: 1}},
			Members: append(NewMembers(nil, 2), static),
		},
		Events: []Event{
			Change{
				Label:  "all at once",
				Leave:  []string{"member-1", "member-2"},
				Set:    []strategy.Member{changed},
				Join:   []strategy.Member{{ID: "member-1"}},
				Topics: []strategy.Topic{{Name: "u", Partitions: 2}, {Name: "t", Partitions: 2}},
			},
			Change{},
		},
	}

	result := mustRun(t, scenario, spread{})

	step := &result.Steps[1]
	const want = "all at once: leave member-1, member-2; set s; join member-1; " +
		"topic u with 2; shrink t to 2; no topic v"
	if step.Event != want {
		t.Errorf("Event = %q, want %q", step.Event, want)
	}
	if topic := step.Group.Topics[0]; topic.Name != "t" || topic.Partitions != 2 {
		t.Errorf("first topic = %+v, want t with 2 partitions", topic)
	}
	if len(step.Group.Members) != 2 {
		t.Fatalf("members = %+v, want two", step.Group.Members)
	}

	// Set changes neither the instance id nor the owned partitions.
	if set := step.Group.Members[0]; set.InstanceID != "s" || set.Rack != "r" || len(set.Owned) == 0 {
		t.Errorf("the static member = %+v, want instance id s, rack r and its partitions", set)
	}

	// A member that leaves and joins is a new one, though it has the same id.
	if rejoined := step.Group.Members[1]; len(rejoined.Owned) != 0 || len(rejoined.Topics) != 2 {
		t.Errorf("the member that rejoined = %+v, want no partitions and both topics", rejoined)
	}

	// An empty change still causes a rebalance.
	if empty := &result.Steps[2]; empty.Event != "nothing changes" || empty.Rounds != 1 || len(empty.Moved) != 0 {
		t.Errorf(`Event, Rounds, Moved = %q, %d, %v, want "nothing changes", 1, []`,
			empty.Event, empty.Rounds, empty.Moved)
	}
}

func TestStepDescribesHowAChangeAltersATopic(t *testing.T) {
	for want, topic := range map[string]strategy.Topic{
		"nothing changes":                {Name: "t", Partitions: 6},
		"grow t to 7":                    {Name: "t", Partitions: 7},
		"racks, weights or signals of t": {Name: "t", Partitions: 6, Weights: make([]float64, 6)},
	} {
		scenario := small()
		scenario.Events = []Event{Change{Topics: []strategy.Topic{topic}}}

		if got := mustRun(t, scenario, keep{}).Steps[1].Event; got != want {
			t.Errorf("Event = %q, want %q", got, want)
		}
	}
}

func TestChangeSetsUptimesWithoutDescribingThem(t *testing.T) {
	scenario := small()
	scenario.Events = []Event{Change{Uptimes: map[string]time.Duration{"member-2": time.Hour}}}

	step := mustRun(t, scenario, keep{}).Steps[1]

	if got := step.Group.Members[1].Uptime; got != time.Hour {
		t.Errorf("Uptime of member-2 = %v, want 1h", got)
	}
	if want := "nothing changes"; step.Event != want {
		t.Errorf("Event = %q, want %q", step.Event, want)
	}
}

func TestPartitionsThatNoLongerExistDoNotMove(t *testing.T) {
	// member-2 owns t-1 and t-4, and leaves as t shrinks to four partitions.
	scenario := small()
	shrunk := []strategy.Topic{{Name: "t", Partitions: 4}}
	scenario.Events = []Event{Change{Leave: []string{"member-2"}, Topics: shrunk}}

	step := mustRun(t, scenario, keep{}).Steps[1]

	want := []Move{{Topic: "t", Partition: 1, Kind: MoveForced, From: "member-2", To: "member-3"}}
	if !slices.Equal(step.Moved, want) {
		t.Errorf("Moved = %+v, want %+v", step.Moved, want)
	}
}

func TestChangeString(t *testing.T) {
	for want, change := range map[string]Change{
		"drain a; set b":           {Set: []strategy.Member{{ID: "a", Draining: true}, {ID: "b"}}},
		"leave a, b, c, d":         {Leave: strings.Fields("a b c d")},
		"leave a, b, c and 2 more": {Leave: strings.Fields("a b c d e")},
	} {
		if got := change.String(); got != want {
			t.Errorf("String() = %q, want %q", got, want)
		}
	}
}

func TestCheckRefusesImpossibleChanges(t *testing.T) {
	changesByProblem := map[string]Change{
		`no member "x"`:                     {Leave: []string{"x"}},
		`no member "y"`:                     {Set: []strategy.Member{{ID: "y"}}},
		`member "member-1" is named twice`:  {Leave: []string{"member-1"}, Set: []strategy.Member{{ID: "member-1"}}},
		`member "member-2" is in the group`: {Leave: []string{"member-1"}, Join: []strategy.Member{{ID: "member-2"}}},
		`topic "t" already exists`:          {Topics: []strategy.Topic{{Name: "t"}, {Name: "t"}}},
		`topic "t" has -1 partitions`:       {Topics: []strategy.Topic{{Name: "t", Partitions: -1}}},
		`capacity -1 is not within`:         {Set: []strategy.Member{{ID: "member-1", Capacity: -1}}},
		`has racks for 1 of 2 partitions`: {
			Topics: []strategy.Topic{{Name: "t", Partitions: 2, Racks: [][]string{nil}}},
		},
		`event 1 (topics change): topic "t"`: {
			Topics: []strategy.Topic{{Name: "t", Partitions: strategy.MaxPartitions + 1}},
		},
	}
	for want, change := range changesByProblem {
		scenario := small()
		scenario.Events = []Event{change}

		err := scenario.Check()

		if _, ok := errors.AsType[*EventError](err); !ok || !strings.Contains(err.Error(), want) {
			t.Errorf("Check = %v, want an *EventError with %q", err, want)
		}
	}
}
