//go:build python

package python_test

import (
	_ "embed"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/pythontest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategy"
)

//go:embed testdata/policies.py
var policies string

// standalone is an assignor that an earlier "plugin init" generated.
//
//go:embed testdata/standalone.py
var standalone string

func TestChooserEqualsGo(t *testing.T) {
	assignor, _ := open(t, plugin.Config{}, policies)

	for function, choose := range functions {
		for _, constraints := range []string{
			"", "eligible", "together", "eligible together",
			"limit uniform", "limit spare", "eligible together limit spare",
		} {
			control := strategy.Choose("test", choose)
			if constraints != "" {
				control = strategy.ChooseWithin("test", strategy.ConstraintsFunc(namedConstraints), choose)
			}

			name := function + " " + constraints
			t.Run(name, func(t *testing.T) {
				first := uint64(crc32.ChecksumIEEE([]byte(name)))
				for i := range uint64(tune.Cases(16)) {
					compareHistory(t, assignor, control, name, first+i)
				}
			})
		}
	}
}

// A large group with unequal subscriptions uses up the simulated second rounds.
func TestChooserEqualsGoWhenALargeGroupDoubles(t *testing.T) {
	assignor, _ := open(t, plugin.Config{}, policies)
	control := strategy.Choose("test", functions["capacity"])

	for seed := range uint64(3) {
		g := drawDoubled(t, control, seed)

		got := assignValid(t, assignor, g)

		if want := assignValid(t, control, g); assignmentText(got) != assignmentText(want) {
			t.Errorf("seed %d: the assignment differs from Go's, want the same", seed)
		}
	}
}

// drawDoubled draws a group of 2,400 partitions in which four members have just
// joined four others.
func drawDoubled(t *testing.T, a strategy.Assignor, seed uint64) *strategy.Group {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 2))
	g := &strategy.Group{Name: "capacity"}
	for topic := range 20 {
		g.Topics = append(g.Topics, strategy.Topic{Name: fmt.Sprint("topic", topic), Partitions: 120})
	}

	for m := range 8 {
		if m == 4 {
			before := assignValid(t, a, g)
			for k := range g.Members {
				g.Members[k].Owned = before.Members[g.Members[k].ID]
			}
		}

		member := strategy.Member{ID: fmt.Sprint("m", m)}
		for _, topic := range g.Topics {
			if random.IntN(2) == 0 {
				member.Topics = append(member.Topics, topic.Name)
			}
		}
		g.Members = append(g.Members, member)
	}
	return g
}

// compareHistory checks that two assignors agree in every round of a history.
func compareHistory(t *testing.T, a, control strategy.Assignor, name string, seed uint64) {
	t.Helper()
	h := newHistory(name, seed)
	for round := range 14 {
		got := assignValid(t, a, h.group)
		want := assignValid(t, control, h.group)
		if assignmentText(got) != assignmentText(want) {
			t.Fatalf("seed %d, round %d: assignment =\n%s\nwant\n%s\nfor %+v",
				seed, round, assignmentText(got), assignmentText(want), h.group)
		}

		h.apply(&got)
		if !got.Withholds() || h.random.IntN(4) == 0 { // some events come between the two rounds
			h.change()
		}
	}
}

func assignValid(t *testing.T, a strategy.Assignor, g *strategy.Group) strategy.Assignment {
	t.Helper()
	got, err := a.Assign(t.Context(), g.Clone())
	if err != nil {
		t.Fatal(err)
	}
	err = strategy.Validate(g, &got, strategy.ProtocolCooperative)
	if err != nil {
		t.Fatalf("Validate = %v, want nil from %T for %+v", err, a, g)
	}
	return got
}

func assignmentText(a strategy.Assignment) string {
	lines := []string{fmt.Sprint(a.Members), a.Stopped}
	for _, u := range a.Unassigned {
		lines = append(lines, fmt.Sprintf("%s:%d %s for %q with %v", u.Topic, u.Partition, u.Reason, u.For, u.With))
	}
	return strings.Join(lines, "\n")
}

// This is the difference from Go that docs/assign/write-in-python.md states.
func TestChooserMakesNoRoom(t *testing.T) {
	assignor, _ := open(t, plugin.Config{}, policies)
	g := &strategy.Group{
		Name:   "capacity limit",
		Topics: []strategy.Topic{{Name: "orders", Partitions: 2}, {Name: "payments", Partitions: 1}},
		Members: []strategy.Member{
			{ID: "gold", Topics: []string{"orders", "payments"}, Labels: map[string]string{"limit": "1"}},
			{ID: "trial", Topics: []string{"orders"}},
		},
	}

	got := assignValid(t, assignor, g).Unassigned
	want := strategy.Unassigned{Topic: "payments", Reason: strategy.ReasonLimit}
	if len(got) != 1 || got[0] != want {
		t.Errorf("Unassigned in Python = %v, want only %v", got, want)
	}

	control := strategy.ChooseWithin("test", strategy.ConstraintsFunc(namedConstraints), functions["capacity"])
	got = assignValid(t, control, g).Unassigned
	if len(got) > 0 {
		t.Errorf("Unassigned in Go = %v, want none", got)
	}
}

func TestChooserReportsMistakes(t *testing.T) {
	pythontest.Use(t)
	pythontest.Run(t, "testdata", "-m", "unittest", "test_mistakes")
}

func TestEarlierTemplateStillWorks(t *testing.T) {
	a, _ := open(t, plugin.Config{}, standalone+"\nfrom assignkit_plugin import serve\nserve(Assignor)\n")
	checkJoin(t, a)
	checkSettles(t, a)
}

// The group is large, as gRPC limits the size of trailers in some directions.
func TestChooserSendsItsOtherChoicesWithAnException(t *testing.T) {
	assignor, _ := open(t, plugin.Config{}, `
from assignkit_plugin import Chooser, serve

class Assignor(Chooser):
    name = "cooperative-test"

    def choose(self, c):
        if c.topic == "broken":
            return c.members[len(c.members)]
        return None if c.partition == 1 else c.members[-1]

serve(Assignor)
`)
	control := strategy.Choose("test", func(c strategy.Choice) *strategy.Member {
		switch {
		case c.Topic == "broken":
			panic("out of range")
		case c.Partition == 1:
			return nil
		}
		return c.Members[len(c.Members)-1]
	})
	topics := []string{"broken", "pinned"}
	g := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "broken", Partitions: 2}, {Name: "pinned", Partitions: 20000}},
		Members: []strategy.Member{{ID: "a", Topics: topics}, {ID: "b", Topics: topics}},
	}

	_, pythonErr := assignor.Assign(t.Context(), g)
	_, goErr := control.Assign(t.Context(), g)

	var got, want *strategy.PartialError
	if !errors.As(pythonErr, &got) || !errors.As(goErr, &want) || !strings.Contains(got.Error(), "IndexError") {
		t.Fatalf("Assign() = %v in Python and %v in Go, want partial errors with their causes", pythonErr, goErr)
	}
	if got, want := assignmentText(got.Decided), assignmentText(want.Decided); got != want {
		t.Errorf("Decided = %.200s, want %.200s", got, want)
	}
}
