package simulation

import (
	"fmt"
	"reflect"
	"runtime"
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// stepText prints all that a caller can read of a step.
func stepText(step *Step) string {
	rest := *step
	rest.Group = nil
	g := step.Group
	return fmt.Sprintf("%+v %v %v %v %+v %+v", rest, g.Name, g.Generation, g.Leader, g.Topics, g.Members)
}

func TestCompactStepsExpandToTheWholeOnes(t *testing.T) {
	assignors := []strategy.Assignor{sticky.Assignor{}, roundrobin.Assignor{}, strategy.Cooperative(sticky.Assignor{})}
	rapid.Check(t, func(t *rapid.T) {
		scenario := drawScenario(t)
		assignor := rapid.SampledFrom(assignors).Draw(t, "assignor")
		for scenario.Check() != nil && len(scenario.Events) > 0 {
			scenario.Events = scenario.Events[:len(scenario.Events)-1]
		}
		scenario.Events = append(scenario.Events, Join{Count: 2}, Deploy{Members: []string{"*"}})
		whole, err := Run(t.Context(), scenario, "", assignor)
		if err != nil {
			t.Skip(err)
		}

		scenario.Compact = true
		compact, err := Run(t.Context(), scenario, "", assignor)
		if err != nil {
			t.Fatal(err)
		}

		for i, step := range compact.Expand(Moves) {
			want := stepText(&whole.Steps[i])
			if got := stepText(step); got != want {
				t.Fatalf("Expand() has step %d = %s, want %s", i, got, want)
			}
			if got := stepText(compact.Step(i, Moves)); got != want {
				t.Fatalf("Step(%d) = %s, want %s", i, got, want)
			}
		}
	})
}

func TestArchiveKeepsEveryFieldOfAMember(t *testing.T) {
	list := []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{3, 1}}}
	changed := reflect.ValueOf(strategy.Member{
		ID: "b", InstanceID: "i", Rack: "r", Topics: []string{"t"}, Owned: list, Generation: 7, Releasing: list,
		Expecting: list, Capacity: 2, Draining: true, Uptime: 5, Signals: map[string]float64{"s": 1},
		Labels: map[string]string{"l": "v"}, UserData: []byte{1},
	})
	for i := range changed.NumField() {
		name := changed.Type().Field(i).Name
		if changed.Field(i).IsZero() {
			t.Fatalf("the test leaves Member.%s zero, want a value", name)
		}
		states := []strategy.Member{{ID: "a"}, {ID: "a"}}
		reflect.ValueOf(&states[1]).Elem().Field(i).Set(changed.Field(i))

		a := newArchiver()
		a.add(0, &Step{Group: &strategy.Group{Members: states[:1]}}, nil)
		a.add(1, &Step{Group: &strategy.Group{Members: states[1:]}}, nil)
		step := Step{Group: &strategy.Group{}}
		a.restore(1, &step, Owners, &listReader{})

		if !reflect.DeepEqual(step.Group.Members, states[1:]) {
			t.Errorf("after a change of %s, restore() = %+v, want %+v", name, step.Group.Members, states[1:])
		}
	}
}

func TestMapChangesWholeAndCompactSteps(t *testing.T) {
	scenario := mustRead(t, "{topics: {t: 4}, members: 2, events: [{deploy: '*'}]}")
	scenario.Compact = true
	result := mustRun(t, scenario, sticky.Assignor{})

	mapped := result.Map(func(s *Step) { s.Moved = append([]Move{{Topic: "added"}}, s.Moved...) })

	for i, step := range mapped.Expand(Moves) {
		if got, want := len(step.Moved), len(result.Step(i, Moves).Moved)+1; got != want {
			t.Errorf("Map() gives step %d %d moves, want %d", i, got, want)
		}
	}
}

func liveBytes() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestCompactDeployTakesFewBytesForEachPartition(t *testing.T) {
	// Under round robin, nearly every partition moves in each step.
	const steps, partitions = 201, 2000
	scenario := mustRead(t, "{topics: {a: 500, b: 700, c: 800}, members: 100, events: [{deploy: '*'}]}")
	scenario.Compact = true

	before := liveBytes()
	result := mustRun(t, scenario, roundrobin.Assignor{})
	got := (liveBytes() - before) / (steps * partitions)
	runtime.KeepAlive(result)

	if got > 8 {
		t.Errorf("the result takes %d bytes for each partition and step, want at most 8", got)
	}
}
