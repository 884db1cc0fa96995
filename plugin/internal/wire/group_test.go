package wire

import (
	"errors"
	"flag"
	"math"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	pluginproto "github.com/assignkit/assignkit/plugin/proto"
	"github.com/assignkit/assignkit/strategy"
)

// TestMain fixes the random seed, because two tests check that their random
// inputs cover every case. Command-line flags override these settings.
func TestMain(m *testing.M) {
	if err := errors.Join(flag.Set("rapid.seed", "1"), flag.Set("rapid.checks", "500")); err != nil {
		panic(err)
	}
	tune.Parallel(4)
	tune.LessGC()
	m.Run()
}

func TestGroupRoundTrips(t *testing.T) {
	var columns, lists, both int
	defer func() {
		if columns == 0 || lists == 0 || both == 0 {
			t.Errorf("drew %d groups with an owners column, %d with lists and %d with both, want some of each",
				columns, lists, both)
		}
	}()

	rapid.Check(t, func(t *rapid.T) {
		g := group(t)
		r := encodeGroup(t, g)
		listed := slices.ContainsFunc(r.Members, func(m *pluginproto.Member) bool { return m.Owned != nil })
		switch {
		case len(r.Owners) > 0 && listed:
			both++
		case len(r.Owners) > 0:
			columns++
		case listed:
			lists++
		}

		if err := g.Check(); err != nil {
			t.Fatalf("Check of the drawn group = %v, want nil", err)
		}
		before := groupText(g)
		if got, want := groupText(roundTripGroup(t, g)), groupText(g.Canonical()); got != want {
			t.Fatalf("group after a round trip =\n%s\nwant\n%s", got, want)
		}
		if groupText(g) != before {
			t.Fatalf("the original after encoding =\n%s\nwant it unchanged:\n%s", groupText(g), before)
		}
	})
}

func TestTextKeepsNamesApart(t *testing.T) {
	seen := map[string]string{}
	for _, name := range append(odd, "") {
		text := text(name)
		if other, ok := seen[text]; ok {
			t.Errorf("text(%q) = text(%q) = %q, want different texts", name, other, text)
		}
		seen[text] = name
		if got := raw(text); got != name {
			t.Errorf("raw(%q) = %q, want %q", text, got, name)
		}
	}

	rapid.Check(t, func(t *rapid.T) {
		a, b := maybeName.Draw(t, "a"), maybeName.Draw(t, "b")
		if got := raw(text(a)); got != a {
			t.Fatalf("raw(%q) = %q, want %q", text(a), got, a)
		}
		if a != b && text(a) == text(b) {
			t.Fatalf("text(%q) = text(%q) = %q, want different texts", a, b, text(a))
		}
	})
}

// Equal subscriptions and topic names are encoded only once.
func TestSharedNamesAndSubscriptionsAreEncodedOnce(t *testing.T) {
	both := []string{"t", "u"}
	r := encodeGroup(t, &strategy.Group{
		Topics: []strategy.Topic{
			{Name: "t", Partitions: 2, Racks: [][]string{{"r"}, {"r", "s"}}}, {Name: "u", Partitions: 1},
		},
		Members: []strategy.Member{
			{ID: "a", Topics: both, Owned: []strategy.TopicPartitions{{Topic: "gone", Partitions: []int32{1}}}},
			{ID: "b", Topics: []string{"t"}},
			{ID: "c", Topics: []string{"t", "u"}},
			{ID: "d", Topics: both},
			{ID: "e", Topics: []string{"gone", "t"}},
		},
	})

	if len(r.Topics) != 3 || len(r.PartitionCounts) != 2 {
		t.Errorf("Topics, PartitionCounts = %q, %v, want 3 names, of which 2 exist", r.Topics, r.PartitionCounts)
	}
	if len(r.Subscriptions) != 3 {
		t.Errorf("Subscriptions = %v, want 3 distinct ones", r.Subscriptions)
	}
	if len(r.Racks) != 2 || len(r.Details) != 1 {
		t.Errorf("Racks, Details = %q, %v, want 2 racks and the details of one topic", r.Racks, r.Details)
	}
}

// Undisputed claims are encoded in the owners column, and all others as lists.
func TestUndisputedClaimsAreAColumn(t *testing.T) {
	list := func(topic string, partitions ...int32) strategy.TopicPartitions {
		return strategy.TopicPartitions{Topic: topic, Partitions: partitions}
	}

	tests := []struct {
		name   string
		a, b   []strategy.TopicPartitions // the claims of member a (generation 2) and member b (generation 1)
		owners []int32
		listed string // members whose claims are encoded as lists
	}{
		{name: "nothing"},
		{
			name:   "all that there is",
			a:      []strategy.TopicPartitions{list("t", 0, 2), list("u", 1)},
			b:      []strategy.TopicPartitions{list("t", 1), list("u", 0)},
			owners: []int32{1, 2, 1, 2, 1},
		},
		{
			name:   "a claim that does not hold",
			a:      []strategy.TopicPartitions{list("t", 0)},
			b:      []strategy.TopicPartitions{list("t", 0), list("u", 0)},
			owners: []int32{1, 0, 0, 0, 0},
			listed: "b",
		},
		{
			name:   "in another order",
			a:      []strategy.TopicPartitions{list("u", 0), list("t", 0)},
			b:      []strategy.TopicPartitions{list("t", 1, 2)},
			owners: []int32{0, 2, 2, 0, 0},
			listed: "a",
		},
		{
			name:   "twice",
			a:      []strategy.TopicPartitions{list("t", 0, 0)},
			b:      []strategy.TopicPartitions{list("u", 1)},
			owners: []int32{0, 0, 0, 0, 2},
			listed: "a",
		},
		{
			name:   "no such partition",
			a:      []strategy.TopicPartitions{list("t", 0, 3)},
			b:      []strategy.TopicPartitions{list("gone", 0)},
			listed: "ab",
		},
		{
			name:   "of no partitions",
			a:      []strategy.TopicPartitions{list("t")},
			b:      []strategy.TopicPartitions{list("u", 1)},
			owners: []int32{0, 0, 0, 0, 2},
			listed: "a",
		},
	}

	for _, c := range tests {
		g := small()
		g.Members[0].Owned, g.Members[0].Generation = c.a, 2
		g.Members[1].Owned, g.Members[1].Generation = c.b, 1

		r := encodeGroup(t, g)

		var lists []string
		for _, m := range r.Members {
			if m.Owned != nil {
				lists = append(lists, m.Id)
			}
		}
		if got := strings.Join(lists, ""); !slices.Equal(r.Owners, c.owners) || got != c.listed {
			t.Errorf("%s: owners %v, and lists of %q; want %v and %q", c.name, r.Owners, got, c.owners, c.listed)
		}
	}
}

// Appending to one member's claims must not change another's.
func TestDecodedClaimsShareNoCapacity(t *testing.T) {
	g := small()
	g.Members[1].Generation = 1
	g.Members[1].Owned = []strategy.TopicPartitions{
		{Topic: "t", Partitions: []int32{2}}, {Topic: "u", Partitions: []int32{1}},
	}

	got := roundTripGroup(t, g)

	for i := range got.Members {
		m := &got.Members[i]
		for k := range m.Owned {
			_ = append(m.Owned[k].Partitions, 77)
		}
		_ = append(m.Owned, strategy.TopicPartitions{Topic: "x"})
	}

	if got, want := groupText(got), groupText(g); got != want {
		t.Errorf("group after the appends =\n%s\nwant\n%s", got, want)
	}
}

func TestGroupRefusesInvalidRequests(t *testing.T) {
	one := func(m *pluginproto.Member) *pluginproto.AssignRequest {
		return &pluginproto.AssignRequest{
			Topics: []string{"t", "gone"}, PartitionCounts: []int32{2}, Racks: []string{"r"},
			Subscriptions: []*pluginproto.Subscription{{Topics: []int32{0}}}, Members: []*pluginproto.Member{m},
		}
	}
	owning := func(p *pluginproto.Partitions) *pluginproto.AssignRequest {
		return one(&pluginproto.Member{Id: "m", Owned: p})
	}
	detailed := func(d *pluginproto.TopicDetail) *pluginproto.AssignRequest {
		r := one(&pluginproto.Member{Id: "m"})
		r.Details = []*pluginproto.TopicDetail{d}
		return r
	}
	owned := func(owners ...int32) *pluginproto.AssignRequest {
		r := one(&pluginproto.Member{Id: "m"})
		r.Owners = owners
		return r
	}

	tests := []struct {
		name    string
		request *pluginproto.AssignRequest
		want    string
	}{
		{
			name:    "more counts than topics",
			request: &pluginproto.AssignRequest{Topics: []string{"t"}, PartitionCounts: []int32{1, 1}},
			want:    "2 counts of partitions for 1 topics",
		},
		{
			name:    "a negative count",
			request: &pluginproto.AssignRequest{Topics: []string{"t"}, PartitionCounts: []int32{-1}},
			want:    `topic "t": has -1 partitions`,
		},
		{
			name:    "a huge count",
			request: &pluginproto.AssignRequest{Topics: []string{"t"}, PartitionCounts: []int32{1<<31 - 1}},
			want:    `topic "t": has 2147483647 partitions`,
		},
		{
			name:    "many large counts",
			request: &pluginproto.AssignRequest{Topics: []string{"t", "u"}, PartitionCounts: []int32{1 << 25, 1 << 25}},
			want:    "more than 33554432 partitions",
		},
		{
			name:    "no such subscription",
			request: one(&pluginproto.Member{Id: "m", Subscription: 1}),
			want:    `member "m": invalid subscription index 1 (count 1)`,
		},
		{
			name:    "a negative subscription",
			request: one(&pluginproto.Member{Id: "m", Subscription: -1}),
			want:    `member "m": invalid subscription index -1 (count 1)`,
		},
		{name: "no id", request: one(&pluginproto.Member{}), want: "has no id"},
		{
			name:    "a negative capacity",
			request: one(&pluginproto.Member{Id: "m", Capacity: -1}),
			want:    `member "m": capacity -1`,
		},
		{
			name: "a subscription to no topic",
			request: &pluginproto.AssignRequest{
				Topics: []string{"t"}, Subscriptions: []*pluginproto.Subscription{{Topics: []int32{0, 1}}},
			},
			want: "subscription number 0: invalid name index 1 (count 1)",
		},
		{
			name:    "a claim without counts",
			request: owning(&pluginproto.Partitions{Topics: []int32{0}, Partitions: []int32{0}}),
			want:    `member "m": 0 counts of partitions for 1 topics`,
		},
		{
			name:    "counts of nothing",
			request: owning(&pluginproto.Partitions{Counts: []int32{1}}),
			want:    `1 counts of partitions for 0 topics`,
		},
		{
			name:    "a claim of no topic",
			request: owning(&pluginproto.Partitions{Topics: []int32{2}, Counts: []int32{0}}),
			want:    "invalid topic index 2 (count 2)",
		},
		{
			name:    "a claim of topic -1",
			request: owning(&pluginproto.Partitions{Topics: []int32{-1}, Counts: []int32{0}}),
			want:    "invalid topic index -1 (count 2)",
		},
		{
			name:    "too few partitions",
			request: owning(&pluginproto.Partitions{Topics: []int32{1}, Counts: []int32{2}, Partitions: []int32{0}}),
			want:    `2 partitions of topic "gone", but only 1 are left`,
		},
		{
			name:    "too many partitions",
			request: owning(&pluginproto.Partitions{Topics: []int32{1}, Counts: []int32{1}, Partitions: []int32{0, 1}}),
			want:    "1 partitions belong to no topic",
		},
		{
			name:    "only partitions",
			request: owning(&pluginproto.Partitions{Partitions: []int32{0}}),
			want:    "1 partitions belong to no topic",
		},
		{
			name: "a negative number of partitions",
			request: owning(&pluginproto.Partitions{
				Topics: []int32{0, 0}, Counts: []int32{-1, 2}, Partitions: []int32{0},
			}),
			want: `-1 partitions of topic "t"`,
		},
		{
			name: "releasing",
			request: one(&pluginproto.Member{
				Id: "m", Releasing: &pluginproto.Partitions{Topics: []int32{9}, Counts: []int32{0}},
			}),
			want: "invalid topic index 9 (count 2)",
		},
		{
			name: "expecting",
			request: one(&pluginproto.Member{
				Id: "m", Expecting: &pluginproto.Partitions{Topics: []int32{9}, Counts: []int32{0}},
			}),
			want: "invalid topic index 9 (count 2)",
		},
		{
			name:    "details of a topic that does not exist",
			request: detailed(&pluginproto.TopicDetail{Topic: 1}),
			want:    "details of invalid topic index 1 (count 1)",
		},
		{
			name:    "details of topic -1",
			request: detailed(&pluginproto.TopicDetail{Topic: -1}),
			want:    "details of invalid topic index -1 (count 1)",
		},
		{
			name:    "racks of too few partitions",
			request: detailed(&pluginproto.TopicDetail{RackCounts: []int32{0}}),
			want:    "racks for 1 of 2 partitions",
		},
		{
			name:    "weights of too few partitions",
			request: detailed(&pluginproto.TopicDetail{Weights: []float64{1}}),
			want:    "weights for 1 of 2 partitions",
		},
		{
			name:    "owners of too few partitions",
			request: owned(1),
			want:    "the owner list has 1 partitions, but the group has 2",
		},
		{
			name:    "owners of too many partitions",
			request: owned(0, 0, 1),
			want:    "the owner list has 3 partitions, but the group has 2",
		},
		{
			name:    "no such owner",
			request: owned(0, 2),
			want:    `partition 1 of topic "t" is owned by invalid member index 1 (count 1)`,
		},
		{
			name:    "a negative owner",
			request: owned(-1, 1),
			want:    `partition 0 of topic "t" is owned by invalid member index -2 (count 1)`,
		},
		{name: "the least owner", request: owned(-1<<31, 1), want: "invalid member index -2147483649 (count 1)"},
		{
			name: "owners in a group with too many partitions",
			request: &pluginproto.AssignRequest{
				Topics: []string{"t", "u"}, PartitionCounts: []int32{1 << 30, 1 << 30}, Owners: []int32{0},
			},
			want: "more than 2147483647 partitions",
		},
		{
			name: "owners of a negative number",
			request: &pluginproto.AssignRequest{
				Topics: []string{"t", "u"}, PartitionCounts: []int32{-1, 2}, Owners: []int32{0},
			},
			want: "the owner list has 1 partitions, but the group has 2",
		},
		{
			name:    "a negative number of racks",
			request: detailed(&pluginproto.TopicDetail{RackCounts: []int32{-1, 2}, Racks: []int32{0}}),
			want:    `racks of topic "t": -1 entries for partition 0`,
		},
		{
			name:    "too few racks",
			request: detailed(&pluginproto.TopicDetail{RackCounts: []int32{1, 1}, Racks: []int32{0}}),
			want:    `racks of topic "t": 1 entries for partition 1, but only 0 are left`,
		},
		{
			name:    "too many racks",
			request: detailed(&pluginproto.TopicDetail{RackCounts: []int32{0, 0}, Racks: []int32{0}}),
			want:    `racks of topic "t": 1 entries belong to no partition`,
		},
		{
			name:    "leaders of too few partitions",
			request: detailed(&pluginproto.TopicDetail{LeaderRacks: []int32{1}}),
			want:    "leader racks for 1 of 2 partitions",
		},
		{
			name:    "a leader in no rack",
			request: detailed(&pluginproto.TopicDetail{LeaderRacks: []int32{1, 2}}),
			want:    `leaders' racks of topic "t": invalid name index 1 (count 1)`,
		},
		{
			name:    "a leader in rack -2",
			request: detailed(&pluginproto.TopicDetail{LeaderRacks: []int32{0, -1}}),
			want:    `leaders' racks of topic "t": invalid name index -2 (count 1)`,
		},
		{
			name: "a signal of too few partitions",
			request: detailed(&pluginproto.TopicDetail{
				Signals: []*pluginproto.Signal{{Name: "lag", Values: []float64{1}}},
			}),
			want: `signal "lag" for 1 of 2 partitions`,
		},
		{
			name: "a signal that is no number",
			request: detailed(&pluginproto.TopicDetail{
				Signals: []*pluginproto.Signal{{Name: "lag", Values: []float64{1, math.NaN()}}},
			}),
			want: `partition 1 has signal "lag" of NaN`,
		},
		{
			name: "a signal twice",
			request: detailed(&pluginproto.TopicDetail{
				Signals: []*pluginproto.Signal{
					{Name: "lag", Values: []float64{1, 1}}, {Name: "lag", Values: []float64{1, 2}},
				},
			}),
			want: `topic "t" has signal "lag" twice`,
		},
		{
			name:    "a member's signal that is no number",
			request: one(&pluginproto.Member{Id: "m", Signals: map[string]float64{"x": math.Inf(1)}}),
			want:    `member "m": signal "x" is +Inf`,
		},
		{
			name:    "a member from the future",
			request: one(&pluginproto.Member{Id: "m", UptimeNs: -1}),
			want:    `member "m": uptime -1ns is negative`,
		},
		{
			name:    "no such rack",
			request: detailed(&pluginproto.TopicDetail{RackCounts: []int32{1, 0}, Racks: []int32{1}}),
			want:    `racks of topic "t": invalid name index 1 (count 1)`,
		},
	}

	for _, c := range tests {
		data, err := proto.Marshal(c.request)
		if err != nil {
			t.Fatal(err)
		}
		r := &pluginproto.AssignRequest{}
		if err := proto.Unmarshal(data, r); err != nil {
			t.Fatal(err)
		}

		if _, err := Group(r); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: Group = %v, want %q", c.name, err, c.want)
		}
	}
}

// OnAssignment and UserData requests round-trip.
func TestNoticesRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		topics := rapid.SliceOfN(maybeName, 1, 4).Draw(t, "topics")
		r := strategy.Received{
			Group:      maybeName.Draw(t, "group"),
			Generation: rapid.Int32().Draw(t, "generation"),
			Member:     name.Draw(t, "member"),
			Partitions: claims(t, topics, "partitions"),
			UserData:   data.Draw(t, "data"),
		}

		bytes, err := proto.Marshal(OnAssignmentRequest(r))
		if err != nil {
			t.Fatal(err)
		}
		message := &pluginproto.OnAssignmentRequest{}
		if err := proto.Unmarshal(bytes, message); err != nil {
			t.Fatal(err)
		}
		got, err := Received(message)
		if err != nil {
			t.Fatalf("Received = %v, want nil", err)
		}
		if got.Group != r.Group || got.Generation != r.Generation || got.Member != r.Member ||
			string(got.UserData) != string(r.UserData) ||
			partitionsText(got.Partitions) != partitionsText(r.Partitions) {
			t.Fatalf("Received = %#v, want %#v", got, r)
		}

		bytes, err = proto.Marshal(UserDataRequest(topics))
		if err != nil {
			t.Fatal(err)
		}
		question := &pluginproto.UserDataRequest{}
		if err := proto.Unmarshal(bytes, question); err != nil {
			t.Fatal(err)
		}
		if got := Topics(question); strings.Join(got, ",") != strings.Join(topics, ",") {
			t.Fatalf("Topics = %q, want %q", got, topics)
		}
	})

	unnamed := &pluginproto.Partitions{Topics: []int32{0}, Counts: []int32{0}}
	if _, err := Received(&pluginproto.OnAssignmentRequest{Partitions: unnamed}); err == nil {
		t.Error("Received of a topic without a name = nil, want an error")
	}
}
