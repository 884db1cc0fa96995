package wire

import (
	"context"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	rangestrategy "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// joined is an assignor whose even partitions move together, as do its odd
// partitions. Some partitions are therefore withheld because of other
// partitions.
type joined struct{ strategy.Assignor }

func (j joined) Unwrap() strategy.Assignor { return j.Assignor }

func (joined) Unit(_ *strategy.Group, _ *strategy.Topic, partition int32) string {
	return strconv.Itoa(int(partition % 2))
}

func assignors() []strategy.Assignor {
	return []strategy.Assignor{
		sticky.Assignor{}, rangestrategy.Assignor{}, roundrobin.Assignor{},
		strategy.Cooperative(sticky.Assignor{}), strategy.Cooperative(rangestrategy.Assignor{}),
		strategy.Cooperative(joined{roundrobin.Assignor{}}),
	}
}

// A built-in assignor returns the same assignment whether it runs as a plugin
// or in process.
func TestAssignorsAgreeOverTheWire(t *testing.T) {
	var withheld, together, promised int
	rapid.Check(t, func(t *rapid.T) {
		g := group(t)
		table, err := strategy.Tabulate(g)
		if err != nil {
			t.Fatal(err)
		}

		for _, a := range assignors() {
			want, err := a.Assign(context.Background(), g)
			if err != nil {
				t.Fatalf("%s: Assign = %v, want nil", a.Name(), err)
			}

			decoded := roundTripGroup(t, table.Group)
			remote, err := a.Assign(context.Background(), decoded)
			if err != nil {
				t.Fatalf("%s: Assign of the decoded group = %v, want nil", a.Name(), err)
			}
			got := roundTripAssignment(t, table, decoded, &remote)

			if assignmentText(&got) != assignmentText(&want) {
				t.Fatalf("%s: assignment over the wire =\n%s\nwant\n%s",
					a.Name(), assignmentText(&got), assignmentText(&want))
			}

			for _, u := range got.Unassigned {
				if u.Reason == strategy.ReasonWithheld {
					withheld++
				}
				if u.With != nil {
					together++
				}
				if u.For != "" {
					promised++
				}
			}
		}
	})

	if withheld == 0 || together == 0 || promised == 0 {
		t.Errorf("drew %d withheld partitions, %d with another and %d for a member, want some of each",
			withheld, together, promised)
	}
}

// Even an invalid assignment round-trips, if its members and partitions exist.
func TestAssignmentRoundTrips(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		table, err := strategy.Tabulate(group(t))
		if err != nil {
			t.Fatal(err)
		}
		a := answer(t, table)
		before := assignmentText(&a)

		got := roundTripAssignment(t, table, roundTripGroup(t, table.Group), &a)

		if assignmentText(&got) != before {
			t.Fatalf("assignment after a round trip =\n%s\nwant\n%s", assignmentText(&got), before)
		}
		if assignmentText(&a) != before {
			t.Fatalf("the original after encoding =\n%s\nwant it unchanged:\n%s", assignmentText(&a), before)
		}
	})
}

// small returns a group with two members and five partitions. Topic "t" has the
// group-wide indexes 0 to 2, and topic "u" has 3 and 4.
func small() *strategy.Group {
	both := []string{"t", "u"}
	return &strategy.Group{
		Topics: []strategy.Topic{{Name: "t", Partitions: 3}, {Name: "u", Partitions: 2}},
		Members: []strategy.Member{
			{
				ID:         "a",
				Topics:     both,
				Generation: 1,
				Owned: []strategy.TopicPartitions{
					{Topic: "t", Partitions: []int32{0, 1}}, {Topic: "u", Partitions: []int32{0}},
				},
			},
			{ID: "b", Topics: both, Generation: strategy.NoGeneration},
		},
	}
}

func TestAssignResponseRefusesUnencodableAssignments(t *testing.T) {
	list := func(topic string, partitions ...int32) strategy.TopicPartitions {
		return strategy.TopicPartitions{Topic: topic, Partitions: partitions}
	}
	given := func(id string, lists ...strategy.TopicPartitions) strategy.Assignment {
		return strategy.Assignment{Members: map[string][]strategy.TopicPartitions{id: lists}}
	}
	rest := func(u strategy.Unassigned) strategy.Assignment {
		return strategy.Assignment{Unassigned: []strategy.Unassigned{u}}
	}

	tests := []struct {
		name       string
		assignment strategy.Assignment
		want       string
	}{
		{
			name: "a partition for two",
			assignment: strategy.Assignment{
				Members: map[string][]strategy.TopicPartitions{"a": {list("t", 1)}, "b": {list("t", 0, 1)}},
			},
			want: `partition 1 of topic "t" is given to member "a" and to member "b"`,
		},
		{
			name:       "a partition twice",
			assignment: given("a", list("t", 1, 1)),
			want:       `partition 1 of topic "t" is given to member "a" and to member "a"`,
		},
		{
			name:       "a stranger",
			assignment: given("x", list("t", 1)),
			want:       `member "x" has an assignment, but is not in the group`,
		},
		{name: "a stranger who gets nothing", assignment: given("x"), want: `member "x"`},
		{
			name:       "another topic",
			assignment: given("a", list("gone", 1)),
			want:       `member "a" is given partitions of topic "gone"`,
		},
		{
			name:       "a partition too many",
			assignment: given("a", list("t", 3)),
			want:       `member "a" is given partition 3 of topic "t", which has 3`,
		},
		{
			name:       "partition -1",
			assignment: given("b", list("u", -1)),
			want:       `member "b" is given partition -1 of topic "u"`,
		},
		{
			name:       "data for a stranger",
			assignment: strategy.Assignment{UserData: map[string][]byte{"x": nil}},
			want:       `user data for member "x"`,
		},
		{
			name:       "an unknown reason",
			assignment: rest(strategy.Unassigned{Topic: "t", Partition: 1, Reason: "mood"}),
			want:       `partition 1 of topic "t" has the unknown reason "mood"`,
		},
		{
			name:       "no reason",
			assignment: rest(strategy.Unassigned{Topic: "t", Partition: 1}),
			want:       `partition 1 of topic "t" has the unknown reason ""`,
		},
		{
			name:       "nobody gets another topic",
			assignment: rest(strategy.Unassigned{Topic: "gone", Reason: strategy.ReasonLimit}),
			want:       `topic "gone"`,
		},
		{
			name:       "nobody gets a partition too many",
			assignment: rest(strategy.Unassigned{Topic: "u", Partition: 2, Reason: strategy.ReasonLimit}),
			want:       `partition 2 of topic "u"`,
		},
		{
			name:       "nobody gets partition -1",
			assignment: rest(strategy.Unassigned{Topic: "u", Partition: -1, Reason: strategy.ReasonLimit}),
			want:       `partition -1 of topic "u"`,
		},
		{
			name:       "for a stranger",
			assignment: rest(strategy.Unassigned{Topic: "u", Reason: strategy.ReasonWithheld, For: "x"}),
			want:       `waits for member "x"`,
		},
		{
			name: "with another topic",
			assignment: rest(strategy.Unassigned{
				Topic: "u", Reason: strategy.ReasonWithheld, With: &strategy.TopicPartition{Topic: "gone"},
			}),
			want: `topic "gone"`,
		},
		{
			name: "with a partition too many",
			assignment: rest(strategy.Unassigned{
				Topic:  "u",
				Reason: strategy.ReasonWithheld,
				With:   &strategy.TopicPartition{Topic: "t", Partition: 3},
			}),
			want: `partition 3 of topic "t"`,
		},
	}

	for _, c := range tests {
		if _, err := AssignResponse(small(), &c.assignment); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: AssignResponse = %v, want %q", c.name, err, c.want)
		}
	}

	twice := small()
	twice.Topics[1].Name = "t"
	if _, err := AssignResponse(twice, &strategy.Assignment{}); err == nil {
		t.Error("AssignResponse for a group with a topic twice = nil, want an error")
	}

	huge := &strategy.Group{
		Topics: []strategy.Topic{{Name: "t", Partitions: 1 << 30}, {Name: "u", Partitions: 1 << 30}},
	}
	if _, err := AssignResponse(huge, &strategy.Assignment{}); err == nil {
		t.Error("AssignResponse for a group with 1<<31 partitions = nil, want an error")
	}
}

func TestAssignmentRefusesInvalidResponses(t *testing.T) {
	owners := []int32{1, 1, 2, 2, 0}
	limit := []pluginproto.Reason{pluginproto.Reason_REASON_LIMIT}
	rest := func(u *pluginproto.Unassigned) *pluginproto.AssignResponse {
		return &pluginproto.AssignResponse{Owners: owners, Unassigned: u}
	}

	tests := []struct {
		name     string
		response *pluginproto.AssignResponse
		want     string
	}{
		{
			name:     "nothing at all",
			response: &pluginproto.AssignResponse{},
			want:     "the owner list has 0 partitions, but the group has 5",
		},
		{
			name:     "too few owners",
			response: &pluginproto.AssignResponse{Owners: owners[:4]},
			want:     "the owner list has 4 partitions, but the group has 5",
		},
		{
			name:     "too many owners",
			response: &pluginproto.AssignResponse{Owners: make([]int32, 6)},
			want:     "the owner list has 6 partitions, but the group has 5",
		},
		{
			name:     "no such owner",
			response: &pluginproto.AssignResponse{Owners: []int32{1, 1, 1, 3, 1}},
			want:     `partition 0 of topic "u" is given to invalid member index 2 (count 2)`,
		},
		{
			name:     "a negative owner",
			response: &pluginproto.AssignResponse{Owners: []int32{1, -1, 1, 1, 1}},
			want:     `partition 1 of topic "t" is given to invalid member index -2 (count 2)`,
		},
		{
			name:     "the least owner",
			response: &pluginproto.AssignResponse{Owners: []int32{1, -1 << 31, 1, 1, 1}},
			want:     `invalid member index -2147483649 (count 2)`,
		},
		{
			name:     "the greatest owner",
			response: &pluginproto.AssignResponse{Owners: []int32{1, 1<<31 - 1, 1, 1, 1}},
			want:     `invalid member index 2147483646 (count 2)`,
		},
		{
			name: "more unassigned than there are",
			response: rest(&pluginproto.Unassigned{
				Partitions: make([]int32, 6), Reasons: make([]pluginproto.Reason, 6),
			}),
			want: "lists 6 unassigned partitions, but the group has only 5",
		},
		{
			name:     "no reasons",
			response: rest(&pluginproto.Unassigned{Partitions: []int32{4}}),
			want:     "lists 1 unassigned partitions, but has 0 reasons",
		},
		{
			name:     "reasons of nothing",
			response: rest(&pluginproto.Unassigned{Reasons: limit}),
			want:     "lists 0 unassigned partitions, but has 1 reasons",
		},
		{
			name:     "an unknown reason",
			response: rest(&pluginproto.Unassigned{Partitions: []int32{4}, Reasons: []pluginproto.Reason{77}}),
			want:     `partition 1 of topic "u" has the unknown reason 77`,
		},
		{
			name:     "an unspecified reason",
			response: rest(&pluginproto.Unassigned{Partitions: []int32{4}, Reasons: make([]pluginproto.Reason, 1)}),
			want:     `partition 1 of topic "u" has the unknown reason REASON_UNSPECIFIED`,
		},
		{
			name:     "members of nothing",
			response: rest(&pluginproto.Unassigned{ForMembers: []int32{1}}),
			want:     "lists 0 unassigned partitions, but has 1 members",
		},
		{
			name:     "too many members",
			response: rest(&pluginproto.Unassigned{Partitions: []int32{4}, Reasons: limit, ForMembers: []int32{1, 1}}),
			want:     "lists 1 unassigned partitions, but has 2 members",
		},
		{
			name: "too many others",
			response: rest(&pluginproto.Unassigned{
				Partitions: []int32{4}, Reasons: limit, WithPartitions: []int32{1, 1},
			}),
			want: "lists 1 unassigned partitions, but has 2 other partitions",
		},
		{
			name:     "no such partition",
			response: rest(&pluginproto.Unassigned{Partitions: []int32{5}, Reasons: limit}),
			want:     "invalid partition index 5 (count 5)",
		},
		{
			name:     "partition -1",
			response: rest(&pluginproto.Unassigned{Partitions: []int32{-1}, Reasons: limit}),
			want:     "invalid partition index -1 (count 5)",
		},
		{
			name:     "for nobody",
			response: rest(&pluginproto.Unassigned{Partitions: []int32{4}, Reasons: limit, ForMembers: []int32{3}}),
			want:     `partition 1 of topic "u" waits for invalid member index 2 (count 2)`,
		},
		{
			name:     "for member -2",
			response: rest(&pluginproto.Unassigned{Partitions: []int32{4}, Reasons: limit, ForMembers: []int32{-1}}),
			want:     "invalid member index -2 (count 2)",
		},
		{
			name: "for the least member",
			response: rest(&pluginproto.Unassigned{
				Partitions: []int32{4}, Reasons: limit, ForMembers: []int32{-1 << 31},
			}),
			want: "invalid member index -2147483649 (count 2)",
		},
		{
			name:     "with no partition",
			response: rest(&pluginproto.Unassigned{Partitions: []int32{4}, Reasons: limit, WithPartitions: []int32{6}}),
			want:     `partition 1 of topic "u" moves with another: invalid partition index 5 (count 5)`,
		},
		{
			name: "with the least partition",
			response: rest(&pluginproto.Unassigned{
				Partitions: []int32{4}, Reasons: limit, WithPartitions: []int32{-1 << 31},
			}),
			want: "invalid partition index -2147483649 (count 5)",
		},
		{
			name:     "data for nobody",
			response: &pluginproto.AssignResponse{Owners: owners, UserData: map[int32][]byte{2: nil}},
			want:     "user data for invalid member index 2 (count 2)",
		},
		{
			name:     "data for member -1",
			response: &pluginproto.AssignResponse{Owners: owners, UserData: map[int32][]byte{-1: nil}},
			want:     "user data for invalid member index -1 (count 2)",
		},
	}

	for _, c := range tests {
		table, err := strategy.Tabulate(small())
		if err != nil {
			t.Fatal(err)
		}
		data, err := proto.Marshal(c.response)
		if err != nil {
			t.Fatal(err)
		}
		r := &pluginproto.AssignResponse{}
		if err := proto.Unmarshal(data, r); err != nil {
			t.Fatal(err)
		}

		if _, err := Assignment(table, r); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: Assignment = %v, want %q", c.name, err, c.want)
		}
	}
}

// Assignment.Stopped is shown to users, so it must be short and valid UTF-8.
func TestStoppedIsShortText(t *testing.T) {
	table, err := strategy.Tabulate(small())
	if err != nil {
		t.Fatal(err)
	}

	tests := []struct{ name, stopped, want string }{
		{name: "short", stopped: "racks", want: "racks"},
		{name: "invalid UTF-8", stopped: "\xffracks\xff", want: "racks"},
		{name: "too long", stopped: strings.Repeat("x", 300), want: strings.Repeat("x", 200)},
		{name: "limit within a character", stopped: strings.Repeat("x", 199) + "é", want: strings.Repeat("x", 199)},
	}

	for _, c := range tests {
		a := strategy.Assignment{Stopped: c.stopped}
		if got := roundTripAssignment(t, table, table.Group, &a); got.Stopped != c.want {
			t.Errorf("%s: Stopped after a round trip = %q, want %q", c.name, got.Stopped, c.want)
		}

		// A plugin in another language may send the text as it is.
		got, err := Assignment(table, &pluginproto.AssignResponse{Owners: make([]int32, 5), Stopped: c.stopped})
		if err != nil || got.Stopped != c.want {
			t.Errorf("%s: Assignment has Stopped = %q, %v, want %q", c.name, got.Stopped, err, c.want)
		}
	}
}
