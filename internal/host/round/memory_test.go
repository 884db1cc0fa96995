package round

import (
	"context"
	"reflect"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// A lookup stands for a deterministic assignor and its outside data. Its results
// are in the notation of [scripted].
type lookup struct {
	first string // while a owns all partitions
	later string
}

func (*lookup) Name() string { return "lookup" }

func (l *lookup) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	result := l.later
	if strategy.Count(g.Members[0].Owned) == 4 {
		result = l.first
	}
	return (&scripted{results: []string{result}}).Assign(ctx, g)
}

func TestOutsideDataThatRedirectsAMoveIsReported(t *testing.T) {
	for name, c := range map[string]struct {
		changed lookup // the assignor after the first round
		warns   bool
	}{
		"nothing changes":         {lookup{"aabc", "aabc"}, false},
		"a tie":                   {lookup{"aabc", "aacb"}, false},
		"to another member":       {lookup{"aacc", "aacc"}, true},
		"back to its first owner": {lookup{"aaac", "aaac"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			assignor := &lookup{first: "aabc"}
			memory := &Memory{}
			var warnings []string
			var d *Decision
			// The owner revokes its partitions one by one, so there are three rounds.
			for _, owned := range [][]int32{{0, 1, 2, 3}, {0, 1, 2}, {0, 1}} {
				g := newGroup()
				g.Members[0].Owned = list(owned...)
				r := &Round{
					Assignor: quietly(strategy.Cooperative(assignor)), Group: g, Join: &protocol.Join{}, Memory: memory,
					NoTimeouts: true, Warn: func(message string, _ error) { warnings = append(warnings, message) },
				}
				var err error
				d, err = r.Decide(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				*assignor = c.changed
			}
			g, _ := apply(newGroup(), &d.Assignment)
			if got := owners(t, g); got != "aabc" || (len(warnings) > 0) != c.warns {
				t.Errorf("got %s and the warnings %q, want aabc and a warning: %t", got, warnings, c.warns)
			}
		})
	}
}

// A byOwned is a deterministic assignor. It looks up its result, in the notation
// of [scripted], by how far the moves have come.
type byOwned struct{ first, second, complete string }

func (byOwned) Name() string { return "by-owned" }

func (b byOwned) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	result := b.complete
	switch {
	case strategy.Count(g.Members[0].Owned) == 4:
		result = b.first
	case strategy.Count(g.Members[1].Owned) == 0:
		result = b.second
	}
	return (&scripted{results: []string{result}}).Assign(ctx, g)
}

func TestOtherMovesAreReportedUnlessTheFirstResultIsStable(t *testing.T) {
	for name, c := range map[string]struct {
		assignor byOwned
		warns    bool
	}{
		"stable":   {assignor: byOwned{first: "aabc", second: "abac", complete: "aabc"}},
		"unstable": {assignor: byOwned{first: "aabc", second: "abac", complete: "abac"}, warns: true},
	} {
		t.Run(name, func(t *testing.T) {
			memory := &Memory{}
			warned := false
			g := newGroup()
			g.Members[0].Owned = list(0, 1, 2, 3)

			for range 2 {
				r := &Round{
					Assignor: quietly(strategy.Cooperative(c.assignor)), Group: g, Join: &protocol.Join{},
					Memory: memory, NoTimeouts: true, Warn: func(string, error) { warned = true },
				}
				d, err := r.Decide(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				g, _ = apply(g, &d.Assignment)
			}

			if got := owners(t, g); got != "aabc" || warned != c.warns {
				t.Errorf("owners, warned = %s, %t, want aabc, %t", got, warned, c.warns)
			}
		})
	}
}

// After an edit, the moves of the old policy are no longer wanted.
func TestLaterRoundFollowsAnEdit(t *testing.T) {
	assignor := quietly(strategy.Cooperative(&scripted{results: []string{"aabc", "aacb"}}))
	memory := &Memory{}
	g := newGroup()
	for _, name := range []string{"old", "new"} {
		r := &Round{
			Assignor: assignor, Group: g, Join: &protocol.Join{}, Memory: memory, NoTimeouts: true,
			Version: name,
		}
		d, err := r.Decide(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		g, _ = apply(g, &d.Assignment)
	}
	if got := owners(t, g); got != "aacb" {
		t.Errorf("owners = %s, want aacb, as the new policy says", got)
	}
}

// The test covers each field of a member, so that a new one cannot be forgotten.
func TestSameInputsComparesEveryField(t *testing.T) {
	changedByRounds := []string{"Owned", "Releasing", "Expecting", "Generation", "UserData"}
	full := reflect.ValueOf(strategy.Member{
		ID: "a", InstanceID: "i", Rack: "r", Topics: []string{"t"}, Generation: 1, Capacity: 2, Draining: true,
		Owned: []strategy.TopicPartitions{{}}, Releasing: []strategy.TopicPartitions{{}},
		Expecting: []strategy.TopicPartitions{{}}, Uptime: 1, Signals: map[string]float64{"s": 1},
		Labels: map[string]string{"l": "v"}, UserData: []byte{1},
	})
	blank := &strategy.Group{Members: make([]strategy.Member, 1)}
	for field, value := range full.Fields() {
		changed := &strategy.Group{Members: make([]strategy.Member, 1)}
		reflect.ValueOf(&changed.Members[0]).Elem().FieldByName(field.Name).Set(value)

		got := sameInputs(blank, changed)

		if want := slices.Contains(changedByRounds, field.Name); got != want {
			t.Errorf("sameInputs() with another %s = %v, want %v", field.Name, got, want)
		}
	}
}

// The test covers each field of a topic, so that a new one cannot be forgotten.
func TestSameInputsComparesEveryFieldOfATopic(t *testing.T) {
	full := reflect.ValueOf(strategy.Topic{
		Name: "t", Partitions: 1, Racks: [][]string{{"r"}}, Weights: []float64{1}, LeaderRacks: []string{"r"},
		Signals: map[string][]float64{"s": {1}},
	})
	blank := &strategy.Group{Topics: make([]strategy.Topic, 1)}
	for field, value := range full.Fields() {
		changed := &strategy.Group{Topics: make([]strategy.Topic, 1)}
		reflect.ValueOf(&changed.Topics[0]).Elem().FieldByName(field.Name).Set(value)

		if sameInputs(blank, changed) || !sameInputs(changed, changed.Clone()) {
			t.Errorf("sameInputs() does not compare the values of %s, want it to", field.Name)
		}
	}
}
