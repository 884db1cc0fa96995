package preview

import (
	"cmp"
	"context"
	"errors"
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

// largeGroup has 100,000 partitions, of which one has lag. One member is busy,
// and another has a label.
func largeGroup(topics int) *strategy.Group {
	g := &strategy.Group{}
	var names []string
	for i := range topics {
		lags := make([]float64, 100_000/topics)
		names = append(names, fmt.Sprint("t", i))
		g.Topics = append(g.Topics, strategy.Topic{
			Name: names[i], Partitions: int32(len(lags)), Signals: map[string][]float64{"lag": lags},
		})
	}
	for i := range 200 {
		g.Members = append(g.Members, strategy.Member{ID: fmt.Sprintf("m%03d", i), Topics: names})
	}
	g.Topics[topics-1].Signals["lag"][37] = 1e6
	g.Members[77].Signals = map[string]float64{"cpu": 1}
	g.Members[78].Labels = map[string]string{"tier": "gold"}
	g.Members[79].Owned = []strategy.TopicPartitions{{Topic: names[topics-1], Partitions: []int32{37}}}
	return g
}

// A metered assignor counts the partitions that it is asked to assign.
type metered struct {
	strategy.Assignor
	partitions int
	minMembers int
}

func (a *metered) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if len(g.Members) < a.minMembers {
		return strategy.Assignment{}, errors.New("too few members")
	}
	for _, t := range g.Topics {
		a.partitions += int(t.Partitions)
	}
	return a.Assignor.Assign(ctx, g)
}

// preferring chooses the first member that passes a test, or else the owner.
func preferring(test func(m *strategy.Member, lag float64) bool) *metered {
	return &metered{Assignor: strategy.Choose("test", func(c strategy.Choice) *strategy.Member {
		topic := slices.IndexFunc(c.Group.Topics, func(t strategy.Topic) bool { return t.Name == c.Topic })
		lag := 0.0
		if lags := c.Group.Topics[topic].Signals["lag"]; lags != nil {
			lag = lags[c.Partition]
		}
		i := slices.IndexFunc(c.Members, func(m *strategy.Member) bool { return test(m, lag) })
		if i < 0 {
			return cmp.Or(c.Owner, c.Members[0])
		}
		return c.Members[i]
	})}
}

func TestUndeclaredSamplesALargeGroup(t *testing.T) {
	for _, topics := range []int{1, 100, 1000} {
		g := largeGroup(topics)
		for _, c := range []struct {
			want string
			test func(*strategy.Member, float64) bool
		}{
			{"[]", func(*strategy.Member, float64) bool { return true }},
			{"[cpu]", func(m *strategy.Member, _ float64) bool { return m.Signals["cpu"] > 0 }},
			{"[lag]", func(m *strategy.Member, lag float64) bool { return lag > 0 && m.Labels["tier"] == "gold" }},
			{"[lag]", func(m *strategy.Member, lag float64) bool { return lag > 0 && len(m.Owned) == 0 }},
		} {
			a := preferring(c.test)
			got := fmt.Sprint(Undeclared(t.Context(), a, g, g, g))
			if got != c.want || a.partitions > 12_500 {
				t.Fatalf("%d topics: Undeclared = %s after %d partitions, want %s after an eighth of the group at most",
					topics, got, a.partitions, c.want)
			}
		}
	}
}

// 1,100 partitions are just enough for a sample, which has too few members.
func TestUndeclaredTakesTheWholeGroupIfTheSampleFails(t *testing.T) {
	g := largeGroup(1)
	g.Topics[0] = strategy.Topic{Name: "t0", Partitions: 1100}
	a := preferring(func(m *strategy.Member, _ float64) bool { return m.Signals["cpu"] > 0 })
	a.minMembers = len(g.Members)
	if got := Undeclared(t.Context(), a, g); !slices.Equal(got, []string{"cpu"}) {
		t.Errorf("Undeclared = %v, want [cpu]", got)
	}
}
