package strategy

import (
	"math"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func mustMeasure(t fataler, g *Group, a *Assignment) Metrics {
	t.Helper()
	m, err := Measure(g, a)
	if err != nil {
		t.Fatalf("Measure = %v, want no error", err)
	}
	return m
}

func TestMeasure(t *testing.T) {
	g := oneTopic(6, inRack(reader("a", "t", 0, 1, 2, 3), "a"), inRack(reader("b", "t", 4), "b"), reader("c", "t"))
	g.Topics[0].Racks = [][]string{{"a"}, {"b"}, {"a", "b"}, {}, {"a"}, {"b"}}

	got := mustMeasure(t, g, assigned(ofT{"a": {1, 2, 3}, "b": {0, 4}, "c": {5}}))

	want := Metrics{
		Members: 3, Partitions: 6,
		Max: 3, Min: 1, Mean: 2, Skew: 2, TopicSkew: 2,
		CV: math.Sqrt(2.0/3) / 2, Jain: 1 / (1 + 2.0/12),
		Regret: 2, RegretRatio: 2.0 / 12, // 3² + 2² + 1², against 3 × 2²
		Voluntary: 1, VoluntaryMinimum: 2, Placed: 1,
		RackMisses: 3, // t-1 is outside its rack on a, as are t-0 and t-4 on b; c has no rack
	}
	if math.Abs(got.CV-want.CV) > 1e-12 || math.Abs(got.Jain-want.Jain) > 1e-12 {
		t.Errorf("CV, Jain = %v, %v, want %v, %v", got.CV, got.Jain, want.CV, want.Jain)
	}
	got.CV, got.Jain = want.CV, want.Jain
	if got != want {
		t.Errorf("Measure = %+v, want %+v", got, want)
	}
}

func TestMeasureCountsEachKindOfMove(t *testing.T) {
	g := &Group{
		Topics: []Topic{
			{Name: "t", Partitions: 6},
			{Name: "u", Partitions: 2},
			{Name: "unread", Partitions: 5},
			{Name: "w", Partitions: 2},
		},
		Members: []Member{
			{ // claims u-0, but no longer subscribes to u
				ID: "a", Topics: []string{"t", "w"}, Generation: 2,
				Owned: []TopicPartitions{list("t", 0, 1), list("u", 0), list("w", 1)},
			},
			{ // claims w-1, but no longer subscribes to w
				ID: "b", Topics: []string{"t", "u"}, Generation: 2,
				Owned: []TopicPartitions{list("t", 2, 3), list("w", 1)},
			},
			{ // has a stale claim on t-3, and no longer subscribes to w
				ID: "c", Topics: []string{"t", "u"}, Generation: 1,
				Owned: []TopicPartitions{list("t", 3), list("w", 0)},
			},
		},
	}
	assignment := &Assignment{
		Members: byMember{
			"a": {list("t", 1, 4), list("w", 0, 1)},
			"b": {list("t", 2), list("u", 0)},
			"c": {list("t", 3)},
		},
		Unassigned: []Unassigned{
			{Topic: "t", Partition: 5, Reason: ReasonIneligible},
			{Topic: "t", Partition: 0, Reason: ReasonWithheld},
			{Topic: "u", Partition: 1, Reason: ReasonLimit},
		},
	}

	m := mustMeasure(t, g, assignment)

	if m.Voluntary != 2 {
		t.Errorf("Voluntary = %d, want 2: t-0 and t-3", m.Voluntary)
	}
	if m.Forced != 2 {
		t.Errorf("Forced = %d, want 2: u-0 and w-0", m.Forced)
	}
	if m.Placed != 1 {
		t.Errorf("Placed = %d, want 1: t-4", m.Placed)
	}
	if m.Partitions != 10 || m.Unassigned != 3 {
		t.Errorf("Partitions, Unassigned = %d, %d, want 10, 3 without the unread topic", m.Partitions, m.Unassigned)
	}
}

// Every metric must be non-zero for some group, which shows that it is
// computed.
func TestEveryMetricIsMeasured(t *testing.T) {
	topics := []Topic{{Name: "t", Partitions: 6}, {Name: "u", Partitions: 1}}
	topics[0].Racks = [][]string{{"a"}, {"b"}, {"b"}, {"b"}, {"b"}, {"b"}}
	topics[0].LeaderRacks = slices.Repeat([]string{"b"}, 6)
	weighted := slices.Clone(topics)
	weighted[1].Weights = []float64{3}
	members := []Member{inRack(reader("a", "t", 0, 1, 2, 3, 4), "a"), reader("b", "t u"), draining(reader("c", "t"))}
	members[0].Owned = append(members[0].Owned, list("u", 0))
	partial := byMember{"a": {list("t", 1)}, "b": {list("t", 0, 2, 3), list("u", 0)}, "c": {list("t", 4)}}
	complete := byMember{"a": {list("t", 0, 1, 2)}, "b": {list("t", 3, 4, 5), list("u", 0)}}

	var results []Metrics
	measure := func(topics []Topic, lists byMember) {
		table := mustTabulate(t, &Group{Topics: topics, Members: members})
		m, err := table.MeasureFor(t.Context(), allOptional{}, &Assignment{Members: lists})
		if err != nil {
			t.Fatal(err)
		}
		results = append(results, m)
	}
	measure(topics, partial)
	measure(topics, complete)
	measure(weighted, partial)

	metrics := reflect.TypeFor[Metrics]()
	for i := range metrics.NumField() {
		isSet := func(m Metrics) bool { return !reflect.ValueOf(m).Field(i).IsZero() }
		if !slices.ContainsFunc(results, isSet) {
			t.Errorf("%s is always zero, want a value for some group", metrics.Field(i).Name)
		}
	}
}

func TestMeasureDividesLoadsByCapacities(t *testing.T) {
	g := oneTopic(8,
		Member{ID: "a", Topics: []string{"t"}, Capacity: 3},
		Member{ID: "b", Topics: []string{"t"}},
		Member{ID: "c", Topics: []string{"t"}, Draining: true, Capacity: 9},
	)

	best := byMember{"a": {list("t", 0, 1, 2, 3, 4, 5)}, "b": {list("t", 6, 7)}, "c": nil}
	m := mustMeasure(t, g, &Assignment{Members: best})
	if m.Max != 2 || m.Min != 2 || m.Mean != 2 {
		t.Errorf("Max, Min, Mean = %v, %v, %v, want 2 for each", m.Max, m.Min, m.Mean)
	}
	if m.CV != 0 || m.Jain != 1 {
		t.Errorf("CV, Jain = %v, %v, want 0, 1", m.CV, m.Jain)
	}
	if m.Regret != 0 || m.Misplaced != 0 {
		t.Errorf("Regret, Misplaced = %v, %d, want 0, 0", m.Regret, m.Misplaced)
	}

	// A partition on a draining member must not make an assignment better. The
	// regret is 5²/3 + 2² - 6²/3 - 2², plus a penalty of 3² - 2², the cost of
	// giving that partition to b.
	m = mustMeasure(t, g, assigned(ofT{"a": {0, 1, 2, 3, 4}, "b": {6, 7}, "c": {5}}))
	if m.Misplaced != 1 || math.Abs(m.Regret-4.0/3) > 1e-9 {
		t.Errorf("with a partition on c: Regret, Misplaced = %v, %d, want 4/3, 1", m.Regret, m.Misplaced)
	}
}

// JSON cannot represent infinity.
func TestMetricsAreFiniteWithTheLargestWeights(t *testing.T) {
	const partitions = 1000
	g := oneTopic(partitions, Member{ID: "a", Topics: []string{"t"}}, Member{ID: "b", Topics: []string{"t"}})
	g.Topics[0].Weights = slices.Repeat([]float64{MaxWeight}, partitions)
	all := make([]int32, partitions)
	for i := range all {
		all[i] = int32(i)
	}

	m := mustMeasure(t, g, &Assignment{Members: byMember{"a": {list("t", all...)}, "b": nil}})

	for _, x := range []float64{m.Max, m.Mean, m.Skew, m.CV, m.Jain, m.Regret, m.RegretRatio} {
		if math.IsInf(x, 0) || math.IsNaN(x) {
			t.Fatalf("Measure = %+v, want only finite values", m)
		}
	}
}

// The group has weighted and unweighted topics, a draining member, and a
// subscribed topic that is unassigned.
func TestMeasureWeights(t *testing.T) {
	g := &Group{
		Topics: []Topic{
			{Name: "t", Partitions: 4, Weights: []float64{1, 6, 2, 1}},
			{Name: "u", Partitions: 2},
			{Name: "v", Partitions: 1},
		},
		Members: []Member{
			{ID: "a", Topics: []string{"t", "u", "v"}},
			{ID: "b", Topics: []string{"t", "u"}},
			{ID: "ab", Topics: []string{"t"}, Draining: true},
		},
	}
	assignment := &Assignment{
		Members: byMember{
			"a":  {list("t", 1), list("u", 1)},
			"b":  {list("t", 0, 2), list("u", 0)},
			"ab": {list("t", 3)},
		},
		Unassigned: []Unassigned{{Topic: "v", Reason: ReasonIneligible}},
	}

	got := mustMeasure(t, g, assignment)

	// t-1 needs a member of its own, so the minimum cost is 6² + 5². The actual
	// cost is 7² + 4².
	const cv = 1.5 / 5.5
	want := Metrics{
		Members: 3, Partitions: 7, Unassigned: 1,
		Max: 7, Min: 4, Mean: 5.5, Skew: 3, TopicSkew: 1,
		CV: cv, Jain: 1 / (1 + cv*cv),
		Regret: 4, RegretRatio: 4.0 / 61, Bound: true,
		Placed: 6, Misplaced: 1,
	}
	if math.Abs(got.Jain-want.Jain) < 1e-12 {
		got.Jain = want.Jain
	}
	if got != want {
		t.Errorf("Measure = %+v, want %+v", got, want)
	}

	// With capacities, the minimum is that of weights that can be split.
	g.Members[0].Capacity = 2
	got = mustMeasure(t, g, assignment)

	const minimum = 121.0 / 3
	const regret = 49.0/2 + 16 - minimum
	if math.Abs(got.Regret-regret) > 1e-9 || math.Abs(got.RegretRatio-regret/minimum) > 1e-9 {
		t.Errorf("with capacities: Regret, RegretRatio = %v, %v, want %v, %v",
			got.Regret, got.RegretRatio, regret, regret/minimum)
	}
}

func TestMeasureOfAnEmptyGroupIsZero(t *testing.T) {
	for name, g := range map[string]*Group{
		"nothing":                {},
		"no members":             oneTopic(3),
		"no topics":              {Members: []Member{{ID: "a"}}},
		"only a draining member": {Members: []Member{{ID: "a", Draining: true}}},
	} {
		m := mustMeasure(t, g, &Assignment{})

		if m.Regret != 0 || m.Max != 0 || m.Mean != 0 || m.CV != 0 {
			t.Errorf("%s: Regret, Max, Mean, CV = %v, %v, %v, %v, want 0 for each", name, m.Regret, m.Max, m.Mean, m.CV)
		}
	}
}

func TestMeasureCountsASwapAsExcess(t *testing.T) {
	// t-2 is disputed, and t-3 has no owner.
	g := oneTopic(4, reader("a", "t", 0, 2), reader("b", "t", 1, 2))

	m := mustMeasure(t, g, assigned(ofT{"a": {1, 2}, "b": {0, 3}}))
	if m.Voluntary != 2 || m.VoluntaryMinimum != 0 || m.Excess != 2 {
		t.Errorf("Voluntary, VoluntaryMinimum, Excess = %d, %d, %d, want 2, 0, 2",
			m.Voluntary, m.VoluntaryMinimum, m.Excess)
	}
	if m.Placed != 2 || m.Forced != 0 || m.Regret != 0 {
		t.Errorf("Placed, Forced, Regret = %d, %d, %v, want 2, 0, 0", m.Placed, m.Forced, m.Regret)
	}

	m = mustMeasure(t, g, &Assignment{})
	if m.Jain != 1 || m.Mean != 0 || m.Unassigned != 4 {
		t.Errorf("with nothing assigned: Jain, Mean, Unassigned = %v, %v, %d, want 1, 0, 4",
			m.Jain, m.Mean, m.Unassigned)
	}
}

func TestMeasureTopicSkew(t *testing.T) {
	topics := []string{"t"}
	cases := []struct {
		name       string
		members    []Member
		partitions int32
		lists      byMember

		skew, misplaced int
		mean            float64
	}{
		{
			name:       "one partition",
			members:    []Member{{ID: "a", Topics: topics}, {ID: "b", Topics: topics}},
			partitions: 1,
			lists:      byMember{"b": {list("t", 0)}},
			skew:       1,
			mean:       0.5,
		},
		{
			name:       "nothing assigned",
			members:    []Member{{ID: "a", Topics: topics}, {ID: "b", Topics: topics}},
			partitions: 1,
		},
		{name: "no partitions", members: []Member{{ID: "a", Topics: topics}, {ID: "b", Topics: topics}}},
		{
			name:       "one member",
			members:    []Member{{ID: "a", Topics: topics}},
			partitions: 3,
			lists:      byMember{"a": {list("t", 0, 1, 2)}},
			mean:       3,
		},
		{
			name:       "all have some",
			members:    []Member{{ID: "a", Topics: topics}, {ID: "b", Topics: topics}},
			partitions: 5,
			lists:      byMember{"a": {list("t", 1)}, "b": {list("t", 0, 2, 3, 4)}},
			skew:       3,
			mean:       2.5,
		},
		{
			name:       "the only subscriber is draining",
			members:    []Member{{ID: "a"}, {ID: "b", Topics: topics, Draining: true}},
			partitions: 2,
			lists:      byMember{"b": {list("t", 0, 1)}},
		},
		{
			name:       "a draining member has all",
			members:    []Member{{ID: "a", Topics: topics}, {ID: "b", Topics: topics, Draining: true}},
			partitions: 2,
			lists:      byMember{"b": {list("t", 0, 1)}},
			misplaced:  2,
		},
	}

	for _, c := range cases {
		m := mustMeasure(t, oneTopic(c.partitions, c.members...), &Assignment{Members: c.lists})

		if m.TopicSkew != c.skew || m.Misplaced != c.misplaced || m.Mean != c.mean {
			t.Errorf("%s: TopicSkew, Misplaced, Mean = %d, %d, %v, want %d, %d, %v",
				c.name, m.TopicSkew, m.Misplaced, m.Mean, c.skew, c.misplaced, c.mean)
		}
	}
}

// everyAssignment lists the owners of each assignment that gives every
// partition to a subscriber, if it has one.
func everyAssignment(table *Table) [][]int32 {
	all := [][]int32{{}}
	for i := range table.Len() {
		topic, _ := table.Locate(i)
		candidates := table.Subscribers(topic)
		if len(candidates) == 0 {
			candidates = []int32{NoOwner}
		}

		var longer [][]int32
		for _, owners := range all {
			for _, m := range candidates {
				longer = append(longer, append(slices.Clone(owners), m))
			}
		}
		all = longer
	}
	return all
}

// With weights, Regret is the distance to a lower bound. So it is never less
// than the distance to the best assignment.
func TestMeasureWeightsAgainstBruteForce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := oneTopic(rapid.Int32Range(1, 6).Draw(t, "partitions"))
		topic := &g.Topics[0]
		for range topic.Partitions {
			topic.Weights = append(topic.Weights, float64(rapid.IntRange(0, 9).Draw(t, "weight")))
		}
		equal := rapid.Bool().Draw(t, "equal")
		for _, id := range []string{"a", "b", "c"}[:rapid.IntRange(1, 3).Draw(t, "members")] {
			m := Member{ID: id, Topics: []string{"t"}}
			if !equal {
				m.Capacity = rapid.Int32Range(1, 3).Draw(t, "capacity")
			}
			g.Members = append(g.Members, m)
		}
		table := mustTabulate(t, g)
		all := everyAssignment(table)
		leastCost := math.Inf(1)
		for _, owners := range all {
			leastCost = min(leastCost, weightedCost(g, owners))
		}

		for _, owners := range all {
			// Regret is never negative, so it could hide a bound that is too high.
			counted := measurement{table: table, owner: owners, weighted: true}
			counted.count()
			if bound := counted.bound(); bound > leastCost*(1+1e-12) {
				t.Fatalf("bound = %v, want at most the least cost, %v", bound, leastCost)
			}

			assignment := table.Assignment(owners)
			m := mustMeasure(t, g, &assignment)

			actual := weightedCost(g, owners) - leastCost
			if !m.Bound || m.Regret < 0 || m.Regret < actual-1e-12*leastCost {
				t.Fatalf("Bound, Regret of %v = %t, %v, want true and at least %v", owners, m.Bound, m.Regret, actual)
			}
		}
	})
}

// weightedCost returns Σ load²/capacity for a group with one topic.
func weightedCost(g *Group, owners []int32) (cost float64) {
	loads := make([]float64, len(g.Members))
	for p, m := range owners {
		loads[m] += g.Topics[0].Weights[p]
	}

	for m, load := range loads {
		cost += load * load / float64(g.Members[m].Share())
	}
	return cost
}

// Regret is 0 only for optimally balanced assignments. VoluntaryMinimum is the
// fewest moves that any such assignment needs.
func TestMeasureAgainstBruteForce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := &Group{Topics: []Topic{
			{Name: "t", Partitions: rapid.Int32Range(0, 3).Draw(t, "t")},
			{Name: "u", Partitions: rapid.Int32Range(0, 3).Draw(t, "u")},
		}}
		for _, id := range []string{"a", "b", "c"}[:rapid.IntRange(1, 3).Draw(t, "members")] {
			m := Member{ID: id, Generation: 1, Capacity: rapid.Int32Range(1, 3).Draw(t, "capacity")}
			m.Topics = [][]string{nil, {"t"}, {"u"}, {"t", "u"}}[rapid.IntRange(0, 3).Draw(t, "subscription")]
			m.Owned = []TopicPartitions{list("t", rapid.SliceOfN(rapid.Int32Range(0, 2), 0, 3).Draw(t, "owned")...)}
			g.Members = append(g.Members, m)
		}
		table := mustTabulate(t, g)
		all := everyAssignment(table)

		leastCost, fewestMoves := math.MaxInt, 0
		for _, owners := range all {
			cost, moves := costInSixths(table, owners), countMoves(table, owners)
			if cost < leastCost || cost == leastCost && moves < fewestMoves {
				leastCost, fewestMoves = cost, moves
			}
		}

		for _, owners := range all {
			assignment := table.Assignment(owners)
			m := mustMeasure(t, g, &assignment)

			want := float64(costInSixths(table, owners)-leastCost) / 6
			if math.Abs(m.Regret-want) > 1e-9 || (m.Regret == 0) != (want == 0) {
				t.Fatalf("Regret of %v = %v, want %v", owners, m.Regret, want)
			}
			if m.VoluntaryMinimum != fewestMoves {
				t.Fatalf("VoluntaryMinimum = %d, want %d", m.VoluntaryMinimum, fewestMoves)
			}
		}
	})
}

// costInSixths returns 6 × Σ load²/capacity, which is an integer for capacities
// up to 3.
func costInSixths(table *Table, owners []int32) (cost int) {
	loads := make([]int, len(table.Group.Members))
	for _, m := range owners {
		if m >= 0 {
			loads[m]++
		}
	}

	for m, load := range loads {
		cost += 6 / int(table.Group.Members[m].Share()) * load * load
	}
	return cost
}

// countMoves counts the partitions that leave an owner that still subscribes.
func countMoves(table *Table, owners []int32) (moves int) {
	for i, m := range owners {
		if keeper := table.Keeper(i); keeper >= 0 && int(m) != keeper {
			moves++
		}
	}
	return moves
}
