package strategy

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestTabulateResolvesConflictingClaims(t *testing.T) {
	here, elsewhere := []string{"t"}, []string{"other"}
	cases := []struct {
		name          string
		members       []Member
		owner, keeper int // of t-0, as indexes of members
	}{
		{name: "nobody claims", members: []Member{claim("a", 1, here)}, owner: NoOwner, keeper: NoOwner},
		{name: "one claims", members: []Member{claim("a", 1, here, 0)}, owner: 0, keeper: 0},
		{
			name:    "one claims without a generation",
			members: []Member{claim("a", NoGeneration, here, 0)},
			owner:   0,
			keeper:  0,
		},
		{
			name:    "later generation wins",
			members: []Member{claim("a", 1, here, 0), claim("b", 2, here, 0)},
			owner:   1,
			keeper:  1,
		},
		{
			name:    "later generation wins in any order",
			members: []Member{claim("a", 2, here, 0), claim("b", 1, here, 0)},
			owner:   0,
			keeper:  0,
		},
		{
			name:    "same generation",
			members: []Member{claim("a", 2, here, 0), claim("b", 2, here, 0)},
			owner:   Disputed,
			keeper:  NoOwner,
		},
		{
			name:    "dispute of an older generation",
			members: []Member{claim("a", 2, here, 0), claim("b", 2, here, 0), claim("c", 3, here, 0)},
			owner:   2,
			keeper:  2,
		},
		{
			name:    "later claim of an older generation",
			members: []Member{claim("a", 3, here, 0), claim("b", 3, here, 0), claim("c", 2, here, 0)},
			owner:   Disputed,
			keeper:  NoOwner,
		},
		{name: "claimed twice by one", members: []Member{claim("a", 2, here, 0, 0)}, owner: 0, keeper: 0},
		{name: "no longer subscribed", members: []Member{claim("a", 2, elsewhere, 0)}, owner: 0, keeper: NoOwner},
		{
			name:    "subscriber wins in one generation",
			members: []Member{claim("a", 2, elsewhere, 0), claim("b", 2, here, 0)},
			owner:   1,
			keeper:  1,
		},
		{
			name:    "subscriber wins in any order",
			members: []Member{claim("a", 2, here, 0), claim("b", 2, elsewhere, 0)},
			owner:   0,
			keeper:  0,
		},
		{
			name:    "two former subscribers",
			members: []Member{claim("a", 2, elsewhere, 0), claim("b", 2, elsewhere, 0)},
			owner:   Disputed,
			keeper:  NoOwner,
		},
		{
			name:    "a subscriber after two former ones",
			members: []Member{claim("a", 2, elsewhere, 0), claim("b", 2, elsewhere, 0), claim("c", 2, here, 0)},
			owner:   2,
			keeper:  2,
		},
		{
			name:    "a subscriber before two former ones",
			members: []Member{claim("a", 2, here, 0), claim("b", 2, elsewhere, 0), claim("c", 2, elsewhere, 0)},
			owner:   0,
			keeper:  0,
		},
		{
			name:    "two subscribers among three",
			members: []Member{claim("a", 2, here, 0), claim("b", 2, elsewhere, 0), claim("c", 2, here, 0)},
			owner:   Disputed,
			keeper:  NoOwner,
		},
		{
			name:    "former subscriber of a later generation",
			members: []Member{claim("a", 3, elsewhere, 0), claim("b", 2, here, 0)},
			owner:   0,
			keeper:  NoOwner,
		},
		{
			name:    "negative and unknown partitions",
			members: []Member{claim("a", 2, here, -1, 7)},
			owner:   NoOwner,
			keeper:  NoOwner,
		},
	}

	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			topics := []Topic{{Name: "other", Partitions: 2}, {Name: "t", Partitions: 1}}
			const t0 = 2 // the number of t-0, which follows the partitions of other

			table := mustTabulate(t, &Group{Topics: topics, Members: c.members})

			if got := table.Owner(t0); got != c.owner {
				t.Errorf("Owner of t-0 = %d, want %d", got, c.owner)
			}
			if got := table.Keeper(t0); got != c.keeper {
				t.Errorf("Keeper of t-0 = %d, want %d", got, c.keeper)
			}
		})
	}
}

// naiveOwner finds a partition's owner by brute force.
func naiveOwner(g *Group, of TopicPartition) int {
	hasPartition := func(tp TopicPartitions) bool {
		return tp.Topic == of.Topic && slices.Contains(tp.Partitions, of.Partition)
	}

	best := NoOwner
	generation := int32(-2)
	bestSubscribes := false
	for m, member := range g.Members {
		if !slices.ContainsFunc(member.Owned, hasPartition) {
			continue
		}

		subscribes := slices.Contains(member.Topics, of.Topic)
		switch {
		case member.Generation > generation, member.Generation == generation && subscribes && !bestSubscribes:
			best = m
			generation = member.Generation
			bestSubscribes = subscribes
		case member.Generation == generation && subscribes == bestSubscribes:
			best = Disputed
		}
	}
	return best
}

func TestTabulateAgainstBruteForce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		table := mustTabulate(t, drawGroup(t))

		for i := range table.Len() {
			name := table.Name(i)
			owner := naiveOwner(table.Group, name)
			keeper := NoOwner
			if owner >= 0 && slices.Contains(table.Group.Members[owner].Topics, name.Topic) {
				keeper = owner
			}

			if got := table.Owner(i); got != owner {
				t.Fatalf("Owner of %v = %d, want %d", name, got, owner)
			}
			if got := table.Keeper(i); got != keeper {
				t.Fatalf("Keeper of %v = %d, want %d", name, got, keeper)
			}
			if topic, p := table.Locate(i); table.Base(topic)+int(p) != i {
				t.Fatalf("Locate(%d) = %d, %d, want partition %d of that topic", i, topic, p, i-table.Base(topic))
			}
		}
	})
}

func TestRetabulateEqualsTabulate(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		previous := mustTabulate(t, drawGroup(t))
		other := drawGroup(t)
		changed := *previous.Group
		changed.Members = slices.Clone(changed.Members)
		if len(changed.Members) == 0 || len(other.Members) == 0 {
			return
		}
		m := rapid.IntRange(0, len(changed.Members)-1).Draw(t, "member")
		member := &changed.Members[m]
		changes := []func(){
			func() {},
			func() { member.Draining = !member.Draining },
			func() { member.Generation++ },
			func() { member.Owned = other.Members[0].Owned },
			func() { member.Topics = other.Members[0].Topics },
			func() { member.ID = "renamed" },
			func() { changed.Members = slices.Delete(changed.Members, m, m+1) },
			func() { changed.Members = append(changed.Members, other.Members[0]) },
			func() { changed.Topics = other.Topics },
		}
		changes[rapid.IntRange(0, len(changes)-1).Draw(t, "change")]()

		got, err := previous.Retabulate(&changed)

		if want := mustTabulate(t, &changed); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("Retabulate() = %+v, %v, want %+v", got, err, want)
		}
	})
}

// Every member's list must be sorted, whether it was reused or rebuilt.
func TestOwnersIsTheInverseOfAssignment(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		table := mustTabulate(t, drawGroup(t))
		owners := slices.Clone(table.Keepers())
		for i := range owners {
			if owners[i] >= 0 && rapid.Bool().Draw(t, "keep") {
				continue
			}
			owners[i] = NoOwner
			topic, _ := table.Locate(i)
			if subscribers := table.Subscribers(topic); len(subscribers) > 0 {
				owners[i] = rapid.SampledFrom(subscribers).Draw(t, "owner")
			}
		}

		assignment := table.Assignment(owners)

		if got := table.Owners(&assignment); !slices.Equal(got, owners) {
			t.Fatalf("Owners = %v, want %v", got, owners)
		}
		mustBeValid(t, table.Group, &assignment, ProtocolEager)
	})
}

func TestOwnersIgnoresWhatTheGroupDoesNotHave(t *testing.T) {
	table := mustTabulate(t, &Group{
		Topics:  []Topic{{Name: "t", Partitions: 2}, {Name: "u", Partitions: 2}, {Name: "w", Partitions: 1}},
		Members: []Member{{ID: "a"}, {ID: "b"}},
	})

	got := table.Owners(&Assignment{Members: byMember{
		"a": {list("s", 0), list("u", -1, 2, 1, 3), list("v", 0), list("w", 1), list("t", 0, 5)},
		"c": {list("t", 1)},
	}})

	if want := []int32{0, NoOwner, NoOwner, 0, NoOwner}; !slices.Equal(got, want) {
		t.Errorf("Owners = %v, want %v", got, want)
	}
}

func TestAssignmentReusesOnlyUnchangedLists(t *testing.T) {
	g := oneTopic(4, reader("a", "t", 0, 1), reader("b", "t", 2, 3), reader("c", "t"))
	table := mustTabulate(t, g)

	assignment := table.Assignment([]int32{0, 0, 1, 2})

	if &assignment.Members["a"][0] != &g.Members[0].Owned[0] {
		t.Error("a keeps its partitions and gets a copy, want its Owned list")
	}
	if &assignment.Members["b"][0] == &g.Members[1].Owned[0] {
		t.Error("b loses a partition and gets its Owned list, want a new one")
	}

	// The lists may share an allocation, but an append must not reach the next.
	for _, entries := range assignment.Members {
		for _, entry := range entries {
			_ = append(entry.Partitions, 99)
		}
	}
	if got, want := table.Owners(&assignment), []int32{0, 0, 1, 2}; !slices.Equal(got, want) {
		t.Errorf("Owners after an append to each list = %v, want %v", got, want)
	}
}

func TestAssignmentReusesAnUnchangedListAmongManyMoves(t *testing.T) {
	g := oneTopic(4, reader("a", "t", 0), reader("b", "t", 1, 2, 3), reader("c", "t"))

	assignment := mustTabulate(t, g).Assignment([]int32{0, 2, 2, 2})

	if &assignment.Members["a"][0] != &g.Members[0].Owned[0] {
		t.Error("a keeps its partition and gets a copy, want its Owned list")
	}
}

func TestAssignmentReusesOnlyValidSortedLists(t *testing.T) {
	cases := []struct {
		name   string
		owned  []TopicPartitions
		reused bool
	}{
		{name: "one partition", owned: []TopicPartitions{list("t", 0)}, reused: true},
		{name: "two topics", owned: []TopicPartitions{list("t", 0), list("u", 0, 1)}, reused: true},
		{name: "a topic twice", owned: []TopicPartitions{list("t", 0), list("t", 1)}},
		{name: "topics out of order", owned: []TopicPartitions{list("u", 0), list("t", 1)}},
		{name: "partitions out of order", owned: []TopicPartitions{list("t", 1, 0)}},
		{name: "a partition twice", owned: []TopicPartitions{list("t", 1, 1)}},
		{name: "an unknown partition", owned: []TopicPartitions{list("t", 1, 2)}},
		{name: "an unknown topic", owned: []TopicPartitions{list("t", 1), list("v", 0)}},
		{name: "a topic without partitions", owned: []TopicPartitions{list("t", 1), list("u")}},
	}

	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			table := mustTabulate(t, &Group{
				Topics:  []Topic{{Name: "t", Partitions: 2}, {Name: "u", Partitions: 2}},
				Members: []Member{{ID: "a", Topics: []string{"t", "u"}, Owned: c.owned}},
			})

			got := table.Assignment(table.Keepers()).Members["a"]

			if reused := &got[0] == &c.owned[0]; reused != c.reused {
				t.Errorf("Owned is reused = %t, want %t", reused, c.reused)
			}
			for i, entry := range got {
				if i > 0 && entry.Topic <= got[i-1].Topic {
					t.Errorf("list = %v, want each topic once and in order", got)
				}
				if len(entry.Partitions) == 0 || !slices.IsSorted(entry.Partitions) {
					t.Errorf("list = %v, want some partitions of %s, in order", got, entry.Topic)
				}
			}
		})
	}
}

func TestTabulateCachesOnlyForTheTablesOwnGroup(t *testing.T) {
	table := mustTabulate(t, twoMembers())
	changed := *table.Group
	changed.Members = changed.Members[:1]

	if mustTabulate(t, table.Group) != table {
		t.Error("Tabulate(table.Group) is a new table, want the cached one")
	}
	if mustTabulate(t, &changed) == table {
		t.Error("Tabulate of a copy of table.Group is the cached table, want a new one")
	}

	changed.Members = []Member{{ID: "a", Capacity: 1}, {ID: "b", Capacity: 2}}
	if got, want := mustTabulate(t, &changed).Shares(), []int32{1, 2}; !slices.Equal(got, want) {
		t.Errorf("Shares of a copy with as many members = %v, want %v", got, want)
	}
}

func TestShares(t *testing.T) {
	if got := mustTabulate(t, twoMembers()).Shares(); got != nil {
		t.Errorf("Shares without capacities = %v, want nil", got)
	}

	unequal := mustTabulate(t, &Group{Members: []Member{{ID: "a", Capacity: 1}, {ID: "b", Capacity: 2}}})
	if got, want := unequal.Shares(), []int32{1, 2}; !slices.Equal(got, want) {
		t.Errorf("Shares = %v, want %v", got, want)
	}
}

func TestTopicFindsTheIndex(t *testing.T) {
	table := mustTabulate(t, twoMembers())

	for want, name := range []string{"t", "u"} {
		if got, ok := table.Topic(name); got != want || !ok {
			t.Errorf("Topic(%q) = %d, %t, want %d, true", name, got, ok, want)
		}
	}
	if got, ok := table.Topic("v"); ok {
		t.Errorf(`Topic("v") = %d, true, want false`, got)
	}
}

// The index hashes only a name's length and its first and last eight bytes.
func TestTopicTellsApartNamesThatDifferInTheMiddle(t *testing.T) {
	names := []string{"payments.eu.accepted", "payments.us.accepted"}
	table := mustTabulate(t, &Group{Topics: []Topic{{Name: names[0]}, {Name: names[1]}}})

	for want, name := range names {
		if got, ok := table.Topic(name); got != want || !ok {
			t.Errorf("Topic(%q) = %d, %t, want %d, true", name, got, ok, want)
		}
	}
	if got, ok := table.Topic("payments.uk.accepted"); ok {
		t.Errorf("Topic of an unknown name = %d, true, want false", got)
	}
}

// Readers omits draining subscribers, unless all subscribers are draining.
func TestReaders(t *testing.T) {
	both := []string{"t", "u"}
	onlyU := both[1:]
	cases := []struct {
		name     string
		members  []Member
		ofT, ofU []int32
	}{
		{
			name:    "all read all",
			members: []Member{{ID: "a", Topics: both}, {ID: "b", Topics: both}},
			ofT:     []int32{0, 1},
			ofU:     []int32{0, 1},
		},
		{
			name:    "one is draining",
			members: []Member{{ID: "a", Topics: both, Draining: true}, {ID: "b", Topics: both}},
			ofT:     []int32{1},
			ofU:     []int32{1},
		},
		{
			name:    "all are draining",
			members: []Member{{ID: "a", Topics: both, Draining: true}, {ID: "b", Topics: both, Draining: true}},
			ofT:     []int32{0, 1},
			ofU:     []int32{0, 1},
		},
		{
			name:    "different topics",
			members: []Member{{ID: "a", Topics: both}, {ID: "b", Topics: onlyU}},
			ofT:     []int32{0},
			ofU:     []int32{0, 1},
		},
		{
			name:    "the first is draining",
			members: []Member{{ID: "a", Topics: both, Draining: true}, {ID: "b", Topics: onlyU}},
			ofT:     []int32{0},
			ofU:     []int32{1},
		},
		{
			name:    "the last is draining",
			members: []Member{{ID: "a", Topics: both}, {ID: "b", Topics: onlyU, Draining: true}},
			ofT:     []int32{0},
			ofU:     []int32{0},
		},
	}

	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			topics := []Topic{{Name: "t", Partitions: 1}, {Name: "u", Partitions: 1}}

			table := mustTabulate(t, &Group{Topics: topics, Members: c.members})

			if got := table.Readers(0); !slices.Equal(got, c.ofT) {
				t.Errorf("Readers of t = %v, want %v", got, c.ofT)
			}
			if got := table.Readers(1); !slices.Equal(got, c.ofU) {
				t.Errorf("Readers of u = %v, want %v", got, c.ofU)
			}
		})
	}
}

func TestTopicNamesFindsEveryTopicWhateverTheGuess(t *testing.T) {
	var topics []Topic
	for i := range 3000 {
		topics = append(topics, Topic{Name: fmt.Sprintf("topic-%05d", i)})
	}
	topics = append(topics, Topic{Name: "z"}, Topic{Name: "zz"})

	names := newTopicNames(topics)

	for i, topic := range topics {
		want := int32(i)
		if got := names.find(topic.Name); got != want {
			t.Fatalf("find(%q) = %d, want %d", topic.Name, got, want)
		}
		for _, guess := range []int32{want - 6, want, want + 6, want + 1<<30 - 1} {
			if got := names.guess(guess, topic.Name); got != want {
				t.Fatalf("guess(%d, %q) = %d, want %d", guess, topic.Name, got, want)
			}
		}
	}

	for _, unknown := range []string{"", "topic-", "topic-99999", "zzz"} {
		if got := names.find(unknown); got != -1 {
			t.Errorf("find(%q) = %d, want -1", unknown, got)
		}
	}
	none := newTopicNames(nil)
	if got := none.find("a"); got != -1 {
		t.Errorf("find without topics = %d, want -1", got)
	}
}

// Table.Tidy is true only if all of a member's claims are valid and sorted.
func TestTidy(t *testing.T) {
	cases := []struct {
		name     string
		ofA, ofB []TopicPartitions
		tidy     [2]bool // for a and b
	}{
		{name: "no claims", tidy: [2]bool{true, true}},
		{
			name: "different partitions",
			ofA:  []TopicPartitions{list("t", 0, 2), list("u", 0)},
			ofB:  []TopicPartitions{list("t", 1)},
			tidy: [2]bool{true, true},
		},
		{
			name: "a stale claim",
			ofA:  []TopicPartitions{list("t", 0)},
			ofB:  []TopicPartitions{list("t", 0, 1)},
			tidy: [2]bool{true, false},
		},
		{
			name: "not subscribed to",
			ofA:  []TopicPartitions{list("t", 0)},
			ofB:  []TopicPartitions{list("u", 1)},
			tidy: [2]bool{true, false},
		},
		{name: "partitions out of order", ofA: []TopicPartitions{list("t", 2, 0)}, tidy: [2]bool{false, true}},
		{name: "topics out of order", ofA: []TopicPartitions{list("u", 0), list("t", 0)}, tidy: [2]bool{false, true}},
		{name: "a partition twice", ofA: []TopicPartitions{list("t", 0, 0)}, tidy: [2]bool{false, true}},
		{name: "a topic twice", ofA: []TopicPartitions{list("t", 0), list("t", 1)}, tidy: [2]bool{false, true}},
		{name: "a topic without partitions", ofA: []TopicPartitions{list("t")}, tidy: [2]bool{false, true}},
		{
			name: "an unknown partition and an unknown topic",
			ofA:  []TopicPartitions{list("t", 3)},
			ofB:  []TopicPartitions{list("x", 0)},
			tidy: [2]bool{false, false},
		},
	}

	for _, c := range cases {
		table := mustTabulate(t, &Group{
			Topics: []Topic{{Name: "t", Partitions: 3}, {Name: "u", Partitions: 2}},
			Members: []Member{
				{ID: "a", Topics: []string{"t", "u"}, Generation: 2, Owned: c.ofA},
				{ID: "b", Topics: []string{"t"}, Generation: 1, Owned: c.ofB},
			},
		})

		if got := [2]bool{table.Tidy(0), table.Tidy(1)}; got != c.tidy {
			t.Errorf("%s: Tidy of a and b = %v, want %v", c.name, got, c.tidy)
		}
	}
}
