package preview

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/strategy"
)

// inputReader reads several inputs. It records the generations that it is
// probed with, and assigns nothing.
type inputReader struct{ probed map[int32]bool }

func (inputReader) Name() string { return "reader" }
func (inputReader) Inputs() []string {
	return []string{strategy.InputLabels, "member.labels.a", "member.labels.b"}
}
func (inputReader) Signals() []string     { return []string{strategy.SignalLag} }
func (inputReader) NamedTopics() []string { return []string{"t0", "t3"} }

func (r inputReader) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	r.probed[g.Generation] = true
	return strategy.Assignment{}, nil
}

// sparseState draws a state in which each optional input is rare.
func sparseState(random *rand.Rand, generation int32) *strategy.Group {
	topic := strategy.Topic{Name: fmt.Sprint("t", random.IntN(6)), Partitions: 1, Signals: map[string][]float64{}}
	for _, signal := range []string{strategy.SignalLag, "other"} {
		if random.IntN(3) == 0 {
			topic.Signals[signal] = []float64{1}
		}
	}

	group := &strategy.Group{Generation: generation, Topics: []strategy.Topic{topic}}
	if random.IntN(4) > 0 {
		labels := map[string]string{string(rune('a' + random.IntN(8))): "x"}
		group.Members = []strategy.Member{{ID: "m", Topics: []string{topic.Name}, Labels: labels}}
	}
	return group
}

func TestSurveyAgreesWithAllStates(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		surveyed := inputReader{map[int32]bool{}}
		survey := NewSurvey(surveyed)
		var states []*strategy.Group
		for generation := range random.Int32N(20) {
			states = append(states, sparseState(random, generation))
			survey.Add(states[generation])
		}

		whole := inputReader{map[int32]bool{}}
		want := diagnose.Absent(diagnose.Reads(whole), states...)
		want = append(want, diagnose.AbsentOfTopics(whole, states...)...)
		Undeclared(t.Context(), whole, states...)

		if got := survey.Missing(t.Context()); !slices.Equal(got, want) {
			t.Fatalf("seed %d: Missing = %q, want %q", seed, got, want)
		}
		if got := fmt.Sprint(surveyed.probed); got != fmt.Sprint(whole.probed) {
			t.Fatalf("seed %d: probed generations = %s, want %v", seed, got, whole.probed)
		}
	}
}

func TestSurveyOfLargeStatesProbesNearTheMiddle(t *testing.T) {
	const partitions = 1000
	topics := []strategy.Topic{
		{Name: "t", Partitions: partitions, Signals: map[string][]float64{"other": make([]float64, partitions)}},
	}
	reader := inputReader{map[int32]bool{}}
	survey := NewSurvey(reader)
	for generation := range int32(1001) {
		members := []strategy.Member{{ID: "m", Topics: []string{"t"}}}
		survey.Add(&strategy.Group{Generation: generation, Topics: topics, Members: members})
	}

	survey.Missing(t.Context())
	// The survey keeps 99 states of this size, so the stride grows to 16. The
	// last multiple of that before the middle is 496.
	const want = "map[0:true 496:true 1000:true]"
	if got := fmt.Sprint(reader.probed); got != want {
		t.Errorf("probed generations = %s, want %s", got, want)
	}
}
