package strategy

import (
	"cmp"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestCanonicalIsTheSameForEveryOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := drawGroup(t)
		before := g.Clone()
		want := g.Canonical()

		// List one member twice, with values that conflict.
		shuffled := g.Clone()
		if len(shuffled.Members) > 0 {
			shuffled.Members[0].Rack = "here"
			shuffled.Members[0].Signals = map[string]float64{"cpu": 2, "heap": 3}
			duplicate := shuffled.Members[0]
			duplicate.Rack = "elsewhere"
			duplicate.Uptime = time.Minute
			duplicate.Signals = map[string]float64{"cpu": 1}
			shuffled.Members = append(shuffled.Members, duplicate)
			want = shuffled.Canonical()
		}

		shuffled.Members = rapid.Permutation(shuffled.Members).Draw(t, "members")
		if len(shuffled.Topics) > 0 {
			shuffled.Topics = rapid.Permutation(shuffled.Topics).Draw(t, "topics")
		}
		for i := range shuffled.Members {
			m := &shuffled.Members[i]
			if len(m.Topics) > 0 {
				m.Topics = rapid.Permutation(m.Topics).Draw(t, "subscription")
			}
		}
		got := shuffled.Canonical()

		if !reflect.DeepEqual(got.Members, want.Members) || !reflect.DeepEqual(got.Topics, want.Topics) {
			t.Fatalf("Canonical of another order = %+v, want %+v", got, want)
		}
		if want.Canonical() != want {
			t.Fatal("Canonical of a canonical group is a copy, want the group itself")
		}
		if !reflect.DeepEqual(g, before) {
			t.Fatalf("group after Canonical = %+v, want it unchanged: %+v", g, before)
		}
	})
}

func TestCanonicalSortsStaticMembersFirstAndMergesDuplicates(t *testing.T) {
	g := &Group{Members: []Member{
		{ID: "b", Topics: []string{"u", "t", "u"}},
		{ID: "z", InstanceID: "i2"},
		{ID: "y", InstanceID: "i10"},
		{ID: "a"},
		{ID: "b", Topics: []string{"v"}, Generation: 3, Owned: []TopicPartitions{list("v", 1)}},
	}}

	members := g.Canonical().Members

	var got []string
	for _, m := range members {
		got = append(got, m.ID+":"+strings.Join(m.Topics, ","))
	}
	if want := []string{"y:", "z:", "a:", "b:t,u,v"}; !slices.Equal(got, want) {
		t.Fatalf("members and their topics = %q, want %q", got, want)
	}
	if b := members[3]; b.Generation != 3 || len(b.Owned) != 1 {
		t.Errorf("member b = %+v, want the claim of generation 3", b)
	}
}

func TestCanonicalMergesDuplicatesInEitherOrder(t *testing.T) {
	owned := func(partitions ...int32) []TopicPartitions { return []TopicPartitions{list("t", partitions...)} }
	cases := []struct {
		name             string
		one, other, want Member
	}{
		{
			name:  "the later generation's claims",
			one:   Member{Generation: 3, Owned: owned(0)},
			other: Member{Generation: 2, Owned: owned(1)},
			want:  Member{Generation: 3, Owned: owned(0)},
		},
		{
			name:  "both claims of one generation",
			one:   Member{Generation: 2, Owned: owned(0)},
			other: Member{Generation: 2, Owned: owned(1)},
			want:  Member{Generation: 2, Owned: []TopicPartitions{list("t", 0), list("t", 1)}},
		},
		{name: "the larger capacity", one: Member{Capacity: 2}, other: Member{Capacity: 3}, want: Member{Capacity: 3}},
		{name: "one drains", one: Member{Draining: true}, want: Member{Draining: true}},
		{name: "an instance id", one: Member{InstanceID: "i"}, want: Member{InstanceID: "i"}},
		{name: "a rack", one: Member{Rack: "r"}, want: Member{Rack: "r"}},
		{
			name:  "the longer uptime",
			one:   Member{Uptime: time.Second},
			other: Member{Uptime: time.Minute},
			want:  Member{Uptime: time.Minute},
		},
		{
			name: "signals",
			one:  Member{Signals: map[string]float64{"cpu": 1}},
			want: Member{Signals: map[string]float64{"cpu": 1}},
		},
		{
			name:  "signals of both",
			one:   Member{Signals: map[string]float64{"cpu": 1}},
			other: Member{Signals: map[string]float64{"cpu": 2, "heap": 3}},
			want:  Member{Signals: map[string]float64{"cpu": 1}},
		},
		{
			name: "labels",
			one:  Member{Labels: map[string]string{"k": "v"}},
			want: Member{Labels: map[string]string{"k": "v"}},
		},
		{
			name:  "user data of the second",
			one:   Member{Rack: "z", UserData: []byte("d")},
			other: Member{Rack: "a"},
			want:  Member{Rack: "a", UserData: []byte("d")},
		},
		{name: "user data", one: Member{UserData: []byte("d")}, want: Member{UserData: []byte("d")}},
	}

	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			c.one.ID = "m"
			c.other.ID = "m"
			c.want.ID = "m"
			between := Member{ID: "n", InstanceID: "z"}

			for _, members := range [][]Member{{c.one, c.other}, {c.other, between, c.one}} {
				got := (&Group{Members: members}).Canonical().Members

				merged := got[len(got)-1]
				if merged.ID != "m" {
					merged = got[0]
				}
				if len(got) != len(members)-1 || !reflect.DeepEqual(merged, c.want) {
					t.Errorf("Canonical of %+v = %+v, want m once, as %+v", members, got, c.want)
				}
			}
		})
	}
}

func TestCompareMembers(t *testing.T) {
	sorted := []Member{
		{ID: "z", InstanceID: "i"},
		{ID: "a", InstanceID: "j"},
		{ID: "b", InstanceID: "j"},
		{ID: "a"},
		{ID: "c"},
	}

	for i := range sorted {
		for j := range sorted {
			if got, want := sorted[i].Compare(&sorted[j]), cmp.Compare(i, j); got != want {
				t.Errorf("%+v.Compare(%+v) = %d, want %d", sorted[i], sorted[j], got, want)
			}
		}
	}
}

func TestCloneSharesNoMemory(t *testing.T) {
	g := &Group{
		Topics: []Topic{{
			Name:        "t",
			Partitions:  1,
			Racks:       [][]string{{"a"}},
			Weights:     []float64{2},
			LeaderRacks: []string{"a"},
			Signals:     map[string][]float64{"lag": {7}},
		}},
		Members: []Member{{
			ID:        "m",
			Topics:    []string{"t"},
			Owned:     []TopicPartitions{list("t", 0), list("u", 1)},
			Releasing: []TopicPartitions{list("t", 0)},
			Expecting: []TopicPartitions{list("u", 2)},
			Labels:    map[string]string{"k": "v"},
			UserData:  []byte("d"),
			Uptime:    time.Second,
			Signals:   map[string]float64{"cpu": 1},
		}},
	}

	clone := g.Clone()

	if !reflect.DeepEqual(clone, g) {
		t.Fatalf("Clone = %+v, want %+v", clone, g)
	}

	// A shared slice has the same address. A shared map shows a write.
	topic, topicCopy := &g.Topics[0], &clone.Topics[0]
	member, memberCopy := &g.Members[0], &clone.Members[0]
	topicCopy.Signals["rate"] = nil
	memberCopy.Labels["k"] = "w"
	memberCopy.Signals["cpu"] = 2
	for field, shared := range map[string]bool{
		"Topics":                     topicCopy == topic,
		"Topic.Racks":                &topicCopy.Racks[0] == &topic.Racks[0],
		"Topic.Racks[0]":             &topicCopy.Racks[0][0] == &topic.Racks[0][0],
		"Topic.Weights":              &topicCopy.Weights[0] == &topic.Weights[0],
		"Topic.LeaderRacks":          &topicCopy.LeaderRacks[0] == &topic.LeaderRacks[0],
		"Topic.Signals":              len(topic.Signals) != 1,
		"Topic.Signals[lag]":         &topicCopy.Signals["lag"][0] == &topic.Signals["lag"][0],
		"Members":                    memberCopy == member,
		"Member.Topics":              &memberCopy.Topics[0] == &member.Topics[0],
		"Member.Owned":               &memberCopy.Owned[0] == &member.Owned[0],
		"Member.Owned[0].Partitions": &memberCopy.Owned[0].Partitions[0] == &member.Owned[0].Partitions[0],
		"Member.Releasing":           &memberCopy.Releasing[0] == &member.Releasing[0],
		"Member.Expecting":           &memberCopy.Expecting[0] == &member.Expecting[0],
		"Member.UserData":            &memberCopy.UserData[0] == &member.UserData[0],
		"Member.Labels":              member.Labels["k"] != "v",
		"Member.Signals":             member.Signals["cpu"] != 1,
	} {
		if shared {
			t.Errorf("the clone shares %s, want a copy", field)
		}
	}

	// The lists of one member are in one allocation.
	_ = append(memberCopy.Owned[0].Partitions, 9)
	if got := memberCopy.Owned[1].Partitions[0]; got != 1 {
		t.Errorf("after an append to one list, the next starts with %d, want 1", got)
	}
}

func TestNilGroupIsAGroupError(t *testing.T) {
	if _, err := Tabulate(nil); !isError[*GroupError](err) {
		t.Errorf("Tabulate(nil) = %v, want a GroupError", err)
	}
	if err := Validate(nil, &Assignment{}, ProtocolEager); !isError[*GroupError](err) {
		t.Errorf("Validate of a nil group = %v, want a GroupError", err)
	}
	if _, err := Measure(nil, nil); !isError[*GroupError](err) {
		t.Errorf("Measure of a nil group = %v, want a GroupError", err)
	}
}

func TestNilAssignmentAssignsNothing(t *testing.T) {
	if err := Validate(twoMembers(), nil, ProtocolEager); !isError[*InvalidError](err) {
		t.Errorf("Validate of a nil assignment = %v, want an InvalidError", err)
	}
	if _, err := Measure(twoMembers(), nil); err != nil {
		t.Errorf("Measure of a nil assignment = %v, want no error", err)
	}
}

func TestCheckRefusesInvalidGroups(t *testing.T) {
	cases := []struct {
		name  string
		group Group
		want  string
	}{
		{
			name:  "negative partitions",
			group: Group{Topics: []Topic{{Name: "t", Partitions: -1}}},
			want:  `topic "t": has -1 partitions`,
		},
		{
			name:  "too many partitions",
			group: Group{Topics: []Topic{{Name: "t", Partitions: 1_000_000_000}}},
			want:  `topic "t": has 1000000000 partitions; the maximum is 33554432`,
		},
		{
			name:  "too many partitions in total",
			group: Group{Topics: []Topic{{Name: "t", Partitions: MaxPartitions}, {Name: "u", Partitions: 1}}},
			want:  `topic "u": the group has more than 33554432 partitions in total`,
		},
		{name: "nameless topic", group: Group{Topics: []Topic{{Partitions: 1}}}, want: `topic "": has no name`},
		{
			name:  "too few racks",
			group: Group{Topics: []Topic{{Name: "t", Partitions: 2, Racks: [][]string{{"a"}}}}},
			want:  `topic "t": has racks for 1 of 2 partitions`,
		},
		{
			name:  "too many weights",
			group: Group{Topics: []Topic{{Name: "t", Partitions: 1, Weights: []float64{1, 2}}}},
			want:  `topic "t": has weights for 2 of 1 partitions`,
		},
		{
			name:  "negative weight",
			group: Group{Topics: []Topic{{Name: "t", Partitions: 1, Weights: []float64{-1}}}},
			want:  `topic "t": partition 0 has weight -1, which is not within 0..1e+100`,
		},
		{
			name:  "NaN as a weight",
			group: Group{Topics: []Topic{{Name: "t", Partitions: 1, Weights: []float64{math.NaN()}}}},
			want:  `topic "t": partition 0 has weight NaN, which is not within 0..1e+100`,
		},
		{
			name:  "weight above the maximum",
			group: Group{Topics: []Topic{{Name: "t", Partitions: 1, Weights: []float64{1e101}}}},
			want:  `topic "t": partition 0 has weight 1e+101, which is not within 0..1e+100`,
		},
		{
			name:  "topic listed twice",
			group: Group{Topics: []Topic{{Name: "t", Partitions: 1}, {Name: "t", Partitions: 2}}},
			want:  `topic "t": is listed twice with different values`,
		},
		{
			name: "topic listed twice, weights",
			group: Group{
				Topics: []Topic{{Name: "t", Partitions: 1}, {Name: "t", Partitions: 1, Weights: []float64{1}}},
			},
			want: `topic "t": is listed twice with different values`,
		},
		{
			name: "topic listed twice, racks",
			group: Group{
				Topics: []Topic{{Name: "t", Partitions: 1}, {Name: "t", Partitions: 1, Racks: [][]string{{"r"}}}},
			},
			want: `topic "t": is listed twice with different values`,
		},
		{
			name: "topic listed twice, leaders",
			group: Group{
				Topics: []Topic{{Name: "t", Partitions: 1}, {Name: "t", Partitions: 1, LeaderRacks: []string{"r"}}},
			},
			want: `topic "t": is listed twice with different values`,
		},
		{
			name: "topic listed twice, signals",
			group: Group{
				Topics: []Topic{
					{Name: "t", Partitions: 1, Signals: map[string][]float64{"lag": {1}}},
					{Name: "t", Partitions: 1, Signals: map[string][]float64{"lag": {2}}},
				},
			},
			want: `topic "t": is listed twice with different values`,
		},
		{
			name:  "too few leader racks",
			group: Group{Topics: []Topic{{Name: "t", Partitions: 2, LeaderRacks: []string{"a"}}}},
			want:  `topic "t": has leader racks for 1 of 2 partitions`,
		},
		{
			name:  "signal with too few values",
			group: Group{Topics: []Topic{{Name: "t", Partitions: 2, Signals: map[string][]float64{"lag": {1}}}}},
			want:  `topic "t": has signal "lag" for 1 of 2 partitions`,
		},
		{
			name:  "signal without values",
			group: Group{Topics: []Topic{{Name: "t", Partitions: 2, Signals: map[string][]float64{"lag": nil}}}},
			want:  `topic "t": has signal "lag" for 0 of 2 partitions`,
		},
		{
			name: "the first of a topic's invalid signals",
			group: Group{
				Topics: []Topic{
					{Name: "t", Partitions: 1, Signals: map[string][]float64{"z": {math.Inf(1)}, "lag": {math.NaN()}}},
				},
			},
			want: `topic "t": partition 0 has signal "lag" of NaN, which is not within ±1e+100`,
		},
		{
			name:  "signal below the minimum",
			group: Group{Topics: []Topic{{Name: "t", Partitions: 1, Signals: map[string][]float64{"lag": {-1e101}}}}},
			want:  `topic "t": partition 0 has signal "lag" of -1e+101, which is not within ±1e+100`,
		},
		{
			name:  "negative uptime",
			group: Group{Members: []Member{{ID: "a", Uptime: -time.Second}}},
			want:  `member "a": uptime -1s is negative`,
		},
		{
			name: "the first of a member's invalid signals",
			group: Group{
				Members: []Member{{ID: "a", Signals: map[string]float64{"z": math.NaN(), "cpu": math.Inf(-1)}}},
			},
			want: `member "a": signal "cpu" is -Inf, which is not within ±1e+100`,
		},
		{name: "nameless member", group: Group{Members: []Member{{ID: "a"}, {}}}, want: `member 2: has no id`},
		{
			name:  "capacity above the maximum",
			group: Group{Members: []Member{{ID: "z", Capacity: MaxCapacity}, {ID: "a", Capacity: MaxCapacity + 1}}},
			want:  `member "a": capacity 1048576 is not within 0..1048575`,
		},
		{
			name:  "infinite weight",
			group: Group{Topics: []Topic{{Name: "t", Partitions: 1, Weights: []float64{math.Inf(1)}}}},
			want:  `topic "t": partition 0 has weight +Inf, which is not within 0..1e+100`,
		},
		{
			name:  "negative capacity",
			group: Group{Members: []Member{{ID: "a", Capacity: -1}}},
			want:  `member "a": capacity -1 is not within 0..1048575`,
		},
	}

	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			if err := c.group.Check(); !isError[*GroupError](err) || err.Error() != c.want {
				t.Errorf("Check = %v, want the GroupError %s", err, c.want)
			}
			if _, err := Tabulate(&c.group); err == nil || err.Error() != c.want {
				t.Errorf("Tabulate = %v, want %s", err, c.want)
			}
		})
	}
}
