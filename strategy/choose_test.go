package strategy_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

func modulo(c strategy.Choice) *strategy.Member {
	return c.Members[int(c.Partition)%len(c.Members)]
}

// fewest is sticky: the owner stays unless another member has fewer.
func fewest(c strategy.Choice) *strategy.Member {
	least := slices.MinFunc(c.Members, func(a, b *strategy.Member) int { return c.Count(a) - c.Count(b) })
	if c.Owner != nil && c.Count(c.Owner) <= c.Count(least) {
		return c.Owner
	}
	return least
}

// inRack filters Members in place, which must not affect later calls.
func inRack(c strategy.Choice) *strategy.Member {
	inOtherRack := func(m *strategy.Member) bool { return !slices.Contains(c.Racks, m.Rack) }
	if slices.ContainsFunc(c.Members, func(m *strategy.Member) bool { return !inOtherRack(m) }) {
		c.Members = slices.DeleteFunc(c.Members, inOtherRack)
	}
	if !slices.Contains(c.Members, c.Owner) {
		c.Owner = nil
	}
	return fewest(c)
}

func byLabel(c strategy.Choice) *strategy.Member {
	for _, m := range c.Members {
		if m.Labels["topic"] == c.Topic {
			return m
		}
	}
	return nil
}

func rendezvous(c strategy.Choice) *strategy.Member {
	score := func(m *strategy.Member) int {
		return int(crc32.ChecksumIEEE([]byte(m.ID)) * uint32(2*c.Partition+1) >> 1)
	}
	return slices.MaxFunc(c.Members, func(a, b *strategy.Member) int { return score(a) - score(b) })
}

func atMostTwo(c strategy.Choice) *strategy.Member {
	if m := fewest(c); c.Count(m) < 2 {
		return m
	}
	return nil
}

var policies = map[string]func(strategy.Choice) *strategy.Member{
	"modulo": modulo, "fewest": fewest, "in-rack": inRack, "by-label": byLabel, "rendezvous": rendezvous,
	"at-most-two": atMostTwo,
}

func TestChooseKeepsTheContract(t *testing.T) {
	tune.Slow(t)
	for _, name := range []string{"modulo", "fewest", "by-label"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			options := strategytest.Options{Ineligible: name == "by-label", Patience: time.Minute}
			options.Run(t, func() strategy.Assignor { return strategy.Choose(name, policies[name]) })
		})
	}
}

// drawOwned draws a group in which most partitions have an owner.
func drawOwned(r *rand.Rand, equalSubscriptions bool) *strategy.Group {
	g := &strategy.Group{Members: make([]strategy.Member, 1+r.IntN(7))}
	owners := 1 + r.IntN(len(g.Members))

	for _, name := range []string{"a", "b", "c"}[:1+r.IntN(3)] {
		topic := strategy.Topic{Name: name, Partitions: r.Int32N(15)}
		for m := range g.Members {
			if equalSubscriptions || r.IntN(3) > 0 {
				g.Members[m].Topics = append(g.Members[m].Topics, name)
			}
		}

		for p := range topic.Partitions {
			topic.Racks = append(topic.Racks, []string{strconv.Itoa(r.IntN(3))})
			if r.IntN(6) > 0 {
				m := &g.Members[r.IntN(owners)]
				m.Owned = append(m.Owned, strategy.TopicPartitions{Topic: name, Partitions: []int32{p}})
			}
		}
		g.Topics = append(g.Topics, topic)
	}

	for m := range g.Members {
		g.Members[m].ID = fmt.Sprint("m", m)
		g.Members[m].Rack = strconv.Itoa(r.IntN(3))
		g.Members[m].Labels = map[string]string{"topic": []string{"a", "b"}[r.IntN(2)]}
	}
	return g
}

// round runs one cooperative round, and returns the group after it.
func round(t *testing.T, a strategy.Assignor, g *strategy.Group) (*strategy.Group, strategy.Assignment) {
	t.Helper()
	assignment, err := a.Assign(t.Context(), g)
	if err != nil {
		t.Fatalf("Assign = %v, want no error", err)
	}
	if err := strategy.Validate(g, &assignment, strategy.ProtocolCooperative); err != nil {
		t.Fatalf("Validate = %v, want no error", err)
	}

	// Each member rejoins with what it got, and expects what is withheld for
	// it.
	next := g.Clone()
	for m := range next.Members {
		next.Members[m].Owned = assignment.Members[next.Members[m].ID]
		next.Members[m].Expecting = nil
		for _, u := range assignment.Unassigned {
			if u.For == next.Members[m].ID {
				promised := strategy.TopicPartitions{Topic: u.Topic, Partitions: []int32{u.Partition}}
				next.Members[m].Expecting = append(next.Members[m].Expecting, promised)
			}
		}
	}
	return next, assignment
}

// forgetPromises imitates other clients, which do not report what they expect.
func forgetPromises(g *strategy.Group) {
	for m := range g.Members {
		g.Members[m].Expecting = nil
	}
}

func TestChooseSettlesInTwoRounds(t *testing.T) {
	for name, policy := range policies {
		a := strategy.Choose(name, policy)
		for seed := range uint64(tune.Cases(4000)) {
			g, first := round(t, a, drawOwned(rand.New(rand.NewPCG(seed, 0)), false))
			if seed%2 == 0 {
				forgetPromises(g)
			}
			g, second := round(t, a, g)
			_, third := round(t, a, g)

			if first.Stopped != "" || second.Withholds() || fmt.Sprint(third.Members) != fmt.Sprint(second.Members) {
				t.Fatalf("%s, seed %d: rounds = %+v, %+v, %+v, want no change after the second",
					name, seed, first, second, third)
			}
		}
	}
}

func TestChooseByCountIsOptimal(t *testing.T) {
	a := strategy.Choose("fewest", fewest)
	for seed := range uint64(2000) {
		g := drawOwned(rand.New(rand.NewPCG(seed, 0)), true)

		next, _ := round(t, a, g)
		_, assignment := round(t, a, next)

		m, err := strategy.Measure(g, &assignment)
		if err != nil || m.Regret != 0 || m.Excess != 0 {
			t.Fatalf("seed %d: regret, excess moves, error = %v, %d, %v, want none", seed, m.Regret, m.Excess, err)
		}
	}
}

func TestChooseSettlesWithUnequalSubscriptions(t *testing.T) {
	firstFit := func(c strategy.Choice) *strategy.Member { // takes many small steps
		owner := cmp.Or(c.Owner, c.Members[0])
		k := slices.IndexFunc(c.Members, func(m *strategy.Member) bool { return c.Count(m) < c.Count(owner) })
		if k >= 0 {
			return c.Members[k]
		}
		return owner
	}

	for seed := range uint64(tune.Cases(400)) {
		a := strategy.Choose("x", []func(strategy.Choice) *strategy.Member{fewest, firstFit}[seed%2])
		g := drawUnequal(rand.New(rand.NewPCG(seed, 1)))

		// The group settles without its first member, which then joins.
		joining := g.Members[0]
		g.Members = g.Members[1:]
		g, start := round(t, a, g)
		g.Members = append(g.Members, joining)
		g, first := round(t, a, g)
		forgetPromises(g)
		g, _ = round(t, a, g)
		forgetPromises(g)
		_, third := round(t, a, g)

		if stopped := start.Stopped + first.Stopped; stopped != "" || third.Withholds() {
			t.Fatalf("seed %d: Stopped, a fourth round = %q, %t, want neither", seed, stopped, third.Withholds())
		}
	}
}

func TestChooseLimitsItsPassesWhenALargeGroupDoubles(t *testing.T) {
	const partitions, mostPasses = 20 * 120, 60
	calls := 0
	a := strategy.Choose("fewest", func(c strategy.Choice) *strategy.Member {
		calls++
		return fewest(c)
	})

	for seed := range uint64(tune.Cases(160)) {
		g := drawLarge(rand.New(rand.NewPCG(seed, 2)))
		joining := g.Members[4:]
		g.Members = g.Members[:4]
		g, _ = round(t, a, g)
		g.Members = append(g.Members, joining...)

		calls = 0
		g, _ = round(t, a, g)
		passes := calls / partitions
		_, second := round(t, a, g) // with the promises, it shows whether the first result is stable

		if passes > mostPasses || second.Withholds() {
			t.Fatalf("seed %d: passes, further moves = %d, %t, want at most %d and none",
				seed, passes, second.Withholds(), mostPasses)
		}
	}
}

// drawLarge draws 8 members, each of which reads about half of 20 topics with
// 120 partitions.
func drawLarge(r *rand.Rand) *strategy.Group {
	g := &strategy.Group{}
	for topic := range 20 {
		g.Topics = append(g.Topics, strategy.Topic{Name: strconv.Itoa(topic), Partitions: 120})
	}

	for m := range 8 {
		member := strategy.Member{ID: fmt.Sprint("m", m)}
		for _, topic := range g.Topics {
			if r.IntN(2) == 0 {
				member.Topics = append(member.Topics, topic.Name)
			}
		}
		g.Members = append(g.Members, member)
	}
	return g
}

// drawUnequal draws a group without owners, whose subscriptions differ.
func drawUnequal(r *rand.Rand) *strategy.Group {
	g := &strategy.Group{Members: make([]strategy.Member, 2+r.IntN(6))}
	for m := range g.Members {
		g.Members[m].ID = fmt.Sprint("m", m)
	}

	for topic := range 4 + r.IntN(7) {
		name := strconv.Itoa(topic)
		g.Topics = append(g.Topics, strategy.Topic{Name: name, Partitions: 6 << r.IntN(6)})
		for m := range g.Members {
			if r.IntN(2) == 0 {
				g.Members[m].Topics = append(g.Members[m].Topics, name)
			}
		}
	}
	return g
}

func TestChooseShowsTheDefaultCapacity(t *testing.T) {
	g := billing()

	round(t, strategy.Choose("x", func(c strategy.Choice) *strategy.Member {
		for m := range c.Members {
			if c.Members[m].Capacity != 1 || c.Members[m] != &c.Group.Members[m] {
				t.Errorf("member = %+v, want that of Choice.Group, with Capacity 1", c.Members[m])
			}
		}
		return fewest(c)
	}), g)

	if g.Members[0].Capacity != 0 {
		t.Errorf("the caller's Capacity = %d, want 0 as before", g.Members[0].Capacity)
	}
}

func TestChooseAsksOnceForEachPartitionOfAStableGroup(t *testing.T) {
	calls := 0
	a := strategy.Choose("x", func(c strategy.Choice) *strategy.Member {
		calls++
		return c.Owner
	})
	g := billing()
	g.Members[0].Owned = []strategy.TopicPartitions{ordersOf(0, 1)}

	round(t, a, g)

	if calls != 3 {
		t.Errorf("the function ran %d times, want 3", calls)
	}
}

func TestChooseGivesADrainingMemberNothingThatAnotherTakes(t *testing.T) {
	g := billing()
	g.Members[0].Draining = true

	_, assignment := round(t, strategy.Choose("first", firstOffered), g)

	if got := assignment.Count("billing-2"); got != 3 {
		t.Errorf("the member that stays gets %d partitions, want all 3", got)
	}
}

func TestChooseOffersDrainingMembersLast(t *testing.T) {
	g := billing()
	g.Members[0].Labels = map[string]string{"topic": "orders"}
	g.Members[0].Draining = true
	a := strategy.Choose("by-label", byLabel)

	g, _ = round(t, a, g)
	g, assignment := round(t, a, g)

	if n := assignment.Count(g.Members[0].ID); n != int(g.Topics[0].Partitions) {
		t.Errorf("the only member that the function takes has %d partitions, want all", n)
	}

	e, err := strategy.Explain(t.Context(), a, g, &assignment, strategy.TopicPartition{Topic: "orders"})
	if err != nil || !strings.Contains(e.Why, "which is draining") {
		t.Errorf("Why, error = %q, %v, want it to say that the owner is draining", e.Why, err)
	}
}

func TestChooseNamesThePanickingLineAndItsChoice(t *testing.T) {
	var line int

	_, err := strategy.Choose("x", func(c strategy.Choice) *strategy.Member {
		// The error must list the members that were offered, even after this.
		c.Members = slices.Delete(c.Members, 0, len(c.Members))
		_, _, line, _ = runtime.Caller(0)
		return slices.MinFunc(c.Members, (*strategy.Member).Compare)
	}).Assign(t.Context(), billing())

	want := fmt.Sprintf(`at choose_test.go:%d, for Choice{Topic: "orders", Partition: `, line+1)
	_, isPanic := errors.AsType[*strategy.PanicError](err)
	if !isPanic || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "[billing-1, billing-2]") {
		t.Errorf("error = %v, want a PanicError with %q and both members", err, want)
	}
}

func TestChooseReportsAFunctionThatNeverSettles(t *testing.T) {
	nextMember := func(c strategy.Choice) *strategy.Member {
		return c.Members[(slices.Index(c.Members, c.Owner)+1)%len(c.Members)]
	}

	_, assignment := round(t, strategy.Choose("next", nextMember), billing())

	if !strings.Contains(assignment.Stopped, "keeps changing") {
		t.Errorf("Stopped = %q, want it to say that the function keeps changing its choices", assignment.Stopped)
	}
}

func TestChooseRefusesAMemberThatWasNotOffered(t *testing.T) {
	g := billing()
	g.Members = append(g.Members,
		strategy.Member{ID: "idle"}, strategy.Member{ID: "leaving", Topics: []string{"orders"}, Draining: true})

	for id, want := range map[string]string{
		"idle": "does not subscribe", "leaving": "is draining", "stranger": "is not in the group",
	} {
		a := strategy.Choose("x", func(strategy.Choice) *strategy.Member { return &strategy.Member{ID: id} })

		_, err := a.Assign(t.Context(), g)

		want = fmt.Sprintf("for orders:0, the function chose member %q, which %s", id, want)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Assign = %v, want an error with %q", err, want)
		}
	}
}

func TestChooseCountsCopiesOfMembers(t *testing.T) {
	round(t, strategy.Choose("x", func(c strategy.Choice) *strategy.Member {
		for _, m := range c.Members {
			same := *m
			if c.Count(&same) != c.Count(m) {
				t.Errorf("Count of a copy of %s = %d, want %d", m.ID, c.Count(&same), c.Count(m))
			}
		}
		if n := c.Count(nil) + c.CountInTopic(nil) + c.Count(&strategy.Member{ID: "stranger"}); n != 0 {
			t.Errorf("Count of nil and of a stranger = %d, want 0", n)
		}
		return fewest(c)
	}), billing())
}

func TestChooseStopsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	calls := 0

	_, err := strategy.Choose("x", func(c strategy.Choice) *strategy.Member {
		calls++
		cancel()
		return modulo(c)
	}).Assign(ctx, billing())

	if !errors.Is(err, context.Canceled) || calls != 1 {
		t.Errorf("error, calls = %v, %d, want context.Canceled after 1", err, calls)
	}
}

func TestChooseExplains(t *testing.T) {
	for name, want := range map[string]string{
		"modulo":   "The function of modulo chose billing-1; it had 2 to choose from.",
		"by-label": "The function of by-label chose no member; it had 2 to choose from.",
	} {
		a := strategy.Choose(name, policies[name])
		_, assignment := round(t, a, billing())

		e, err := strategy.Explain(t.Context(), a, billing(), &assignment, strategy.TopicPartition{Topic: "orders"})

		if err != nil || e.Why != want {
			t.Errorf("%s: Why, error = %q, %v, want %q", name, e.Why, err, want)
		}
		if e.Holder() != nil && e.Decided != strategy.ObjectivePreference {
			t.Errorf("%s: Decided = %s, want %s", name, e.Decided, strategy.ObjectivePreference)
		}
	}
}

// This policy keeps the topic payments on gold members, and moves a partition
// only to even out the counts.
func ExampleChoose() {
	a := strategy.Choose("gold", func(c strategy.Choice) *strategy.Member {
		var best *strategy.Member
		for _, m := range c.Members {
			if c.Topic == "payments" && m.Labels["tier"] != "gold" {
				continue
			}
			if best == nil || c.Count(m) < c.Count(best) || c.Count(m) == c.Count(best) && m == c.Owner {
				best = m
			}
		}
		return best
	})

	both := []string{"orders", "payments"}
	answer, err := a.Assign(context.Background(), &strategy.Group{
		Topics: []strategy.Topic{{Name: "orders", Partitions: 4}, {Name: "payments", Partitions: 2}},
		Members: []strategy.Member{
			{ID: "a", Topics: both, Labels: map[string]string{"tier": "gold"}},
			{ID: "b", Topics: both},
		},
	})
	fmt.Println(a.Name(), answer.Members, err)
	// Output: cooperative-gold map[a:[{orders [2]} {payments [0 1]}] b:[{orders [0 1 3]}]] <nil>
}

// BenchmarkChoose lets a member join 499 others that own 10,000 partitions.
func BenchmarkChoose(b *testing.B) {
	g := &strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: 10_000}}}
	for m := range 500 {
		owned := strategy.TopicPartitions{Topic: "t"}
		for p := int32(m); m < 499 && p < 10_000; p += 499 {
			owned.Partitions = append(owned.Partitions, p)
		}
		g.Members = append(g.Members, strategy.Member{
			ID: fmt.Sprintf("member-%03d", m), Topics: []string{"t"}, Owned: []strategy.TopicPartitions{owned},
		})
	}
	a := strategy.Choose("fewest", fewest)

	for b.Loop() {
		_, err := a.Assign(b.Context(), g)
		if err != nil {
			b.Fatal(err)
		}
	}
}
