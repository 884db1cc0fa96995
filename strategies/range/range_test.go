package rangeassign_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/format/groupjson"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategy"
)

func TestMembersGetConsecutiveRanges(t *testing.T) {
	cases := map[string]struct {
		partitions, members int
		even, chunks        []int // each member's partition count, in either variant
	}{
		"3 over 2": {partitions: 3, members: 2, even: []int{2, 1}, chunks: []int{2, 1}},
		"5 over 4": {partitions: 5, members: 4, even: []int{2, 1, 1, 1}, chunks: []int{2, 2, 1, 0}},
		"7 over 3": {partitions: 7, members: 3, even: []int{3, 2, 2}, chunks: []int{3, 3, 1}},
		"9 over 8": {
			partitions: 9,
			members:    8,
			even:       []int{2, 1, 1, 1, 1, 1, 1, 1},
			chunks:     []int{2, 2, 2, 2, 1, 0, 0, 0},
		},
		"10 over 4":      {partitions: 10, members: 4, even: []int{3, 3, 2, 2}, chunks: []int{3, 3, 3, 1}},
		"one member":     {partitions: 3, members: 1, even: []int{3}, chunks: []int{3}},
		"one each":       {partitions: 3, members: 3, even: []int{1, 1, 1}, chunks: []int{1, 1, 1}},
		"a spare member": {partitions: 3, members: 4, even: []int{1, 1, 1, 0}, chunks: []int{1, 1, 1, 0}},
		"no remainder":   {partitions: 12, members: 4, even: []int{3, 3, 3, 3}, chunks: []int{3, 3, 3, 3}},
		"no partitions":  {partitions: 0, members: 2, even: []int{0, 0}, chunks: []int{0, 0}},
		"one partition":  {partitions: 1, members: 3, even: []int{1, 0, 0}, chunks: []int{1, 0, 0}},
	}

	for name, test := range cases {
		g := oneTopic(test.partitions, test.members)
		for even, want := range map[bool][]int{true: test.even, false: test.chunks} {
			a := assign(t, rangeassign.Assignor{Even: even}, g)

			next := int32(0)
			for m, n := range want {
				id := g.Members[m].ID
				var got []int32
				for _, tp := range a.Members[id] {
					got = append(got, tp.Partitions...)
				}
				var consecutive []int32
				for range n {
					consecutive = append(consecutive, next)
					next++
				}
				if !slices.Equal(got, consecutive) {
					t.Errorf("%s, even=%t: %s gets %v, want %v", name, even, id, got, consecutive)
				}
			}
		}
	}
}

func TestDefaultVariantFollowsDocumentedFormula(t *testing.T) {
	for partitions := range 20 {
		for members := 1; members < 10; members++ {
			g := oneTopic(partitions, members)

			a := assign(t, rangeassign.Assignor{}, g)

			chunk := (partitions + members - 1) / members
			for i := range members {
				var want []int32
				for p := i * chunk; p < min((i+1)*chunk, partitions); p++ {
					want = append(want, int32(p))
				}
				var got []int32
				if list := a.Members[g.Members[i].ID]; len(list) > 0 {
					got = list[0].Partitions
				}
				if !slices.Equal(got, want) {
					t.Errorf("%d over %d: member %d gets %v, want %v", partitions, members, i, got, want)
				}
			}
		}
	}
}

// This is the drawback of range assignment with many small topics.
func TestFirstMembersGetExtraPartitionsOfEveryTopic(t *testing.T) {
	g := &strategy.Group{}
	var all []string
	for n := range 30 {
		g.Topics = append(g.Topics, strategy.Topic{Name: fmt.Sprintf("t%02d", n), Partitions: int32(n%12 + 1)})
		all = append(all, g.Topics[n].Name)
	}
	for m := range 12 {
		g.Members = append(g.Members, strategy.Member{ID: fmt.Sprintf("c%02d", m), Topics: all})
	}

	a := assign(t, rangeassign.Assignor{Even: true}, g)

	var loads []int
	for id := range a.Members {
		loads = append(loads, a.Count(id))
	}
	slices.Sort(loads)
	if want := []int{2, 4, 6, 8, 10, 12, 15, 18, 21, 24, 27, 30}; !slices.Equal(loads, want) {
		t.Errorf("sorted partition counts = %v, want %v", loads, want)
	}
}

func TestAssign(t *testing.T) {
	cases := []struct {
		name, group string
		chunks      string // the default variant's assignment
		even        string // the even variant's, if it differs
	}{
		{
			name:   "each topic among its own subscribers",
			group:  `{"topics":{"t":3,"u":3},"members":[{"id":"a","topics":["t"]},{"id":"b","topics":["t","u"]}]}`,
			chunks: `{"a":{"t":[0,1]},"b":{"t":[2],"u":[0,1,2]}}`,
		},
		{
			name: "static members first",
			group: `{"topics":{"t":2},"members":[
				{"id":"a","topics":["t"]},
				{"id":"z","instance":"i","topics":["t"]}]}`,
			chunks: `{"a":{"t":[1]},"z":{"t":[0]}}`,
		},
		{
			name: "ownership is ignored",
			group: `{"topics":{"t":2},"members":[
				{"id":"a","topics":["t"],"owned":{"t":[1]},"generation":3},
				{"id":"b","topics":["t"],"owned":{"t":[0]},"generation":3}]}`,
			chunks: `{"a":{"t":[0]},"b":{"t":[1]}}`,
		},
		{
			name: "draining",
			group: `{"topics":{"t":3,"u":1},"members":[
				{"id":"a","topics":["t","u"],"capacity":0},
				{"id":"b","topics":["t"]},
				{"id":"c","topics":["t"]}]}`,
			chunks: `{"a":{"u":[0]},"b":{"t":[0,1]},"c":{"t":[2]}}`,
		},
		{
			name: "draining, equal subscriptions",
			group: `{"topics":{"t":3},"members":[
				{"id":"a","topics":["t"],"capacity":0},
				{"id":"b","topics":["t"]}]}`,
			chunks: `{"a":{},"b":{"t":[0,1,2]}}`,
		},
		{
			name: "all draining",
			group: `{"topics":{"t":3},"members":[
				{"id":"a","topics":["t"],"capacity":0},
				{"id":"b","topics":["t"],"capacity":0}]}`,
			chunks: `{"a":{"t":[0,1]},"b":{"t":[2]}}`,
		},
		{
			name:   "nobody subscribes",
			group:  `{"topics":{"t":3},"members":[{"id":"a"}]}`,
			chunks: `{"a":{}}`,
		},
		{
			name: "racks",
			group: `{"topics":{"t":4},"members":[
				{"id":"a","topics":["t"],"rack":"r2"},
				{"id":"b","topics":["t"],"rack":"r1"}],
				"racks":{"t":[["r1"],["r1"],["r2"],["r2"]]}}`,
			chunks: `{"a":{"t":[0,1]},"b":{"t":[2,3]}}`,
			even:   `{"a":{"t":[2,3]},"b":{"t":[0,1]}}`,
		},
		{
			name: "racks that make no difference",
			group: `{"topics":{"t":4},"members":[
				{"id":"a","topics":["t"],"rack":"r2"},
				{"id":"b","topics":["t"],"rack":"r1"}],
				"racks":{"t":[["r1","r2"]]}}`,
			chunks: `{"a":{"t":[0,1]},"b":{"t":[2,3]}}`,
		},
		{
			name: "racks that nobody is in",
			group: `{"topics":{"t":2},"members":[
				{"id":"a","topics":["t"],"rack":"x"},
				{"id":"b","topics":["t"]}],
				"racks":{"t":[["r1"],["r2"]]}}`,
			chunks: `{"a":{"t":[0]},"b":{"t":[1]}}`,
		},
		{
			name: "every partition is local to a member without a rack",
			group: `{"topics":{"t":4},"members":[
				{"id":"a","topics":["t"]},
				{"id":"b","topics":["t"],"rack":"r1"}],
				"racks":{"t":[["r1"],["r1"],["r2"],["r2"]]}}`,
			chunks: `{"a":{"t":[0,1]},"b":{"t":[2,3]}}`,
		},
		{
			name: "co-partitioned topics",
			group: `{"topics":{"t":2,"u":2},"members":[
				{"id":"a","topics":["t","u"],"rack":"r2"},
				{"id":"b","topics":["t","u"],"rack":"r1"}],
				"racks":{"t":[["r1"],["r2"]],"u":[["r1","r2"]]}}`,
			chunks: `{"a":{"t":[0],"u":[0]},"b":{"t":[1],"u":[1]}}`,
			even:   `{"a":{"t":[1],"u":[1]},"b":{"t":[0],"u":[0]}}`,
		},
		{
			name: "a draining member's rack does not count",
			group: `{"topics":{"t":2},"members":[
				{"id":"a","topics":["t"],"rack":"r2","capacity":0},
				{"id":"b","topics":["t"]},
				{"id":"c","topics":["t"]}],
				"racks":{"t":[["r2"],["r1"]]}}`,
			chunks: `{"a":{},"b":{"t":[0]},"c":{"t":[1]}}`,
		},
	}

	for _, test := range cases {
		t.Run(test.name, func(t *testing.T) {
			g, err := groupjson.Decode([]byte(test.group))
			if err != nil {
				t.Fatal(err)
			}
			if test.even == "" {
				test.even = test.chunks
			}

			for even, want := range map[bool]string{false: test.chunks, true: test.even} {
				a := assign(t, rangeassign.Assignor{Even: even}, g)
				if got := string(groupjson.AppendAssignment(nil, &a)); got != want {
					t.Errorf("even=%t:\ngot  %s\nwant %s", even, got, want)
				}
			}
		})
	}
}

func TestAssignFailsWithCancelledContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	_, err := rangeassign.Assignor{}.Assign(ctx, &strategy.Group{})

	if !errors.Is(err, context.Canceled) {
		t.Errorf("Assign = %v, want context.Canceled", err)
	}
}

// Assign checks its context again after every 1024 topics.
func TestAssignCoversThousandsOfTopics(t *testing.T) {
	const topics = 2500
	g := &strategy.Group{Members: []strategy.Member{{ID: "a"}}}
	for n := range topics {
		name := fmt.Sprint("t", n)
		g.Topics = append(g.Topics, strategy.Topic{Name: name, Partitions: 1})
		g.Members[0].Topics = append(g.Members[0].Topics, name)
	}

	a := assign(t, rangeassign.Assignor{}, g)

	if got := a.Count("a"); got != topics {
		t.Errorf("Assign = %d partitions, want %d", got, topics)
	}
}

func TestAssignRefusesMemberWithoutID(t *testing.T) {
	g := &strategy.Group{Members: []strategy.Member{{}}}

	_, err := rangeassign.Assignor{}.Assign(t.Context(), g)

	if _, ok := errors.AsType[*strategy.GroupError](err); !ok {
		t.Errorf("Assign = %v, want a GroupError", err)
	}
}

func TestSpecSetsProtocolName(t *testing.T) {
	names := map[string]string{
		"range":                                "range",
		"range-even":                           "range",
		"range?wire=range-chunks":              "range-chunks",
		"range-even?cooperative":               "cooperative-range",
		"range?wire=range-chunks&cooperative":  "cooperative-range-chunks",
		"range-even?wire=even%2Dones":          "even-ones",
		"range?cooperative=false&wire=my.name": "my.name",
	}

	for spec, name := range names {
		a, err := strategy.Parse(spec)
		if err != nil {
			t.Fatal(err)
		}
		if a.Name() != name {
			t.Errorf("Parse(%q).Name() = %q, want %q", spec, a.Name(), name)
		}
	}
}

func TestParseRefusesInvalidSpecs(t *testing.T) {
	for _, spec := range []string{"range?wire=", "range?wire=cooperative-sticky", "range?even", "range:x"} {
		if _, err := strategy.Parse(spec); err == nil {
			t.Errorf("Parse(%q) = nil, want an error", spec)
		}
	}
}

// The default variant deals five partitions as 2, 2, 1, 0, and the even one as
// 2, 1, 1, 1.
func TestRegisteredNameSelectsVariant(t *testing.T) {
	for spec, want := range map[string]int{"range": 0, "range-even": 1} {
		a, err := strategy.Parse(spec)
		if err != nil {
			t.Fatal(err)
		}

		answer := assign(t, a, oneTopic(5, 4))

		if got := answer.Count("c3"); got != want {
			t.Errorf("%s gives the last member %d partitions, want %d", spec, got, want)
		}
	}
}

// oneTopic is a group with one topic t that members c0, c1 and so on subscribe
// to.
func oneTopic(partitions, members int) *strategy.Group {
	g := &strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: int32(partitions)}}}
	for m := range members {
		g.Members = append(g.Members, strategy.Member{ID: fmt.Sprint("c", m), Topics: []string{"t"}})
	}
	return g
}

// assign returns the assignment, and fails the test unless it is valid.
func assign(t testing.TB, a strategy.Assignor, g *strategy.Group) strategy.Assignment {
	t.Helper()
	answer, err := a.Assign(t.Context(), g)
	if err != nil {
		t.Fatal(err)
	}
	if err := strategy.Validate(g, &answer, strategy.ProtocolOf(a)); err != nil {
		t.Fatal(err)
	}
	return answer
}

func BenchmarkAssign(b *testing.B) {
	for _, even := range []bool{false, true} {
		for _, racks := range []bool{false, true} {
			g := &strategy.Group{}
			var all []string
			for n := range 1000 {
				topic := strategy.Topic{Name: fmt.Sprintf("topic-%04d", n), Partitions: 100}
				for p := range 100 {
					if racks {
						replicas := []string{fmt.Sprint("r", p%7), fmt.Sprint("r", n%7), fmt.Sprint("r", (p+n)%7)}
						topic.Racks = append(topic.Racks, replicas)
					}
				}
				g.Topics = append(g.Topics, topic)
				all = append(all, topic.Name)
			}

			for m := range 500 {
				member := strategy.Member{ID: fmt.Sprintf("member-%03d", m), Topics: all}
				if racks {
					member.Rack = fmt.Sprint("r", m%7)
				}
				g.Members = append(g.Members, member)
			}

			b.Run(fmt.Sprintf("even=%t/racks=%t", even, racks), func(b *testing.B) {
				for b.Loop() {
					if _, err := (rangeassign.Assignor{Even: even}).Assign(b.Context(), g); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

func TestExplainNamesVariantAndPosition(t *testing.T) {
	g := oneTopic(7, 3)
	for even, want := range map[bool]string{
		false: "3 each until none are left, and c1 is member 2 of 3",
		true:  "as evenly as possible, and c1 is member 2 of 3",
	} {
		a := rangeassign.Assignor{Even: even}
		answer := assign(t, a, g)

		e, err := a.Explain(t.Context(), g, &answer, strategy.TopicPartition{Topic: "t", Partition: 3})

		if err != nil || e.Decided != strategy.ObjectiveOrder || !strings.Contains(e.Why, want) {
			t.Errorf("Decided, Why, error = %s, %q, %v, want order and %q", e.Decided, e.Why, err, want)
		}
	}
}
