package strategy_test

import (
	"fmt"
	"hash/crc32"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

// The bits that select the constraints of someConstraints.
const (
	withEligible = 1 << iota
	withTogether
	withLimit
)

// someConstraints has the constraints whose bits are set.
func someConstraints(bits uint64) strategy.ConstraintsFunc {
	return func(t *strategy.Table) (c strategy.Constraints) {
		if bits&withEligible != 0 {
			c.Eligible = func(m, i int) bool {
				return crc32.ChecksumIEEE([]byte(t.Group.Members[m].ID+t.Name(i).Topic))%3 > 0
			}
		}
		if bits&withTogether != 0 {
			c.Together = func(i int) string { return strconv.Itoa(int(t.Name(i).Partition)) }
		}
		if bits&withLimit != 0 {
			c.Limit = func(int) int { return 5 }
		}
		return c
	}
}

func TestChooseWithinKeepsTheContract(t *testing.T) {
	tune.Slow(t)
	strategytest.Options{Ineligible: true, Limit: true, Patience: time.Minute}.Run(t, func() strategy.Assignor {
		return strategy.ChooseWithin("fewest", someConstraints(withEligible|withTogether|withLimit), fewest)
	})
}

func TestChooseWithinKeepsConstraintsAndSettles(t *testing.T) {
	for name, policy := range policies {
		for seed := range uint64(tune.Cases(1600)) {
			a := strategy.ChooseWithin(name, someConstraints(seed), policy)
			r := rand.New(rand.NewPCG(seed, 0))
			g := drawOwned(r, false)
			g.Members[0].Draining = r.IntN(2) == 0
			table, _ := strategy.Tabulate(g)

			g, first := round(t, a, g)
			err := table.ValidateConstraints(&first, someConstraints(seed)(table))
			if err == nil && name == "modulo" && seed&withLimit != 0 {
				continue // it picks by position, which changes as members fill up
			}
			if err != nil || first.Stopped != "" {
				t.Fatalf("%s, seed %d: error, Stopped = %v, %q, want neither", name, seed, err, first.Stopped)
			}

			g, second := round(t, a, g)
			_, third := round(t, a, g)
			if second.Withholds() || fmt.Sprint(third.Members) != fmt.Sprint(second.Members) {
				t.Fatalf("%s, seed %d: rounds = %+v, %+v, %+v, want no change after the second",
					name, seed, first, second, third)
			}
		}
	}
}

// goldAndTrial has room for both partitions only if orders leaves the gold
// member.
func goldAndTrial() (*strategy.Group, strategy.ConstraintsFunc) {
	both := []string{"orders", "payments"}
	g := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "orders", Partitions: 1}, {Name: "payments", Partitions: 1}},
		Members: []strategy.Member{{ID: "gold", Topics: both}, {ID: "trial", Topics: both}},
	}
	return g, func(*strategy.Table) strategy.Constraints {
		return strategy.Constraints{
			Eligible: func(m, i int) bool { return m == 0 || i == 0 },
			Limit:    func(int) int { return 1 },
		}
	}
}

func TestChooseWithinMakesRoomIfTheFunctionAgrees(t *testing.T) {
	refuseTrial := func(c strategy.Choice) *strategy.Member {
		if c.Members[0].ID == "trial" {
			return nil
		}
		return c.Members[0]
	}
	cases := map[string]struct {
		choose func(strategy.Choice) *strategy.Member
		want   string
	}{
		"agrees":  {choose: modulo, want: "map[gold:[{payments [0]}] trial:[{orders [0]}]]"},
		"refuses": {choose: refuseTrial, want: "map[gold:[{orders [0]}] trial:[]]"},
	}

	for name, c := range cases {
		g, within := goldAndTrial()

		_, assignment := round(t, strategy.ChooseWithin("x", within, c.choose), g)

		if got := fmt.Sprint(assignment.Members); got != c.want {
			t.Errorf("the function %s: Members = %s, want %s", name, got, c.want)
		}
	}
}

// If the function were asked about these partitions, its nil would cancel the
// move that makes room.
func TestChooseWithinAsksOnlyAboutTheMovesThatMakeRoom(t *testing.T) {
	g, _ := goldAndTrial()
	g.Topics = append(g.Topics,
		strategy.Topic{Name: "declined", Partitions: 1},
		strategy.Topic{Name: "kept", Partitions: 1})
	kept := []strategy.TopicPartitions{{Topic: "kept", Partitions: []int32{0}}}
	g.Members = append(g.Members,
		strategy.Member{ID: "idle", Topics: []string{"declined"}},
		strategy.Member{ID: "keeper", Topics: []string{"kept"}, Owned: kept})
	within := strategy.ConstraintsFunc(func(t *strategy.Table) strategy.Constraints {
		return strategy.Constraints{
			Eligible: func(m, i int) bool { return t.Name(i).Topic != "payments" || t.Group.Members[m].ID == "gold" },
			Limit:    func(int) int { return 1 },
		}
	})
	choose := func(c strategy.Choice) *strategy.Member {
		if c.Topic == "declined" || c.Topic == "kept" {
			return c.Owner
		}
		return c.Members[0]
	}

	_, assignment := round(t, strategy.ChooseWithin("x", within, choose), g)

	const want = "map[gold:[{payments [0]}] idle:[] keeper:[{kept [0]}] trial:[{orders [0]}]]"
	if got := fmt.Sprint(assignment.Members); got != want {
		t.Errorf("Members = %s, want %s", got, want)
	}
}

func TestChooseWithinBindsTheFallback(t *testing.T) {
	g, within := goldAndTrial()
	a := strategy.Fallback(strategy.ChooseWithin("x", within, func(strategy.Choice) *strategy.Member { panic("bug") }))
	a.Logger = slog.New(slog.DiscardHandler)
	var cause strategy.Cause
	a.OnFailure = func(f strategy.Failure) { cause = f.Cause }

	_, assignment := round(t, a, g)

	const want = "map[gold:[{payments [0]}] trial:[{orders [0]}]]"
	if got := fmt.Sprint(assignment.Members); got != want || cause != strategy.CausePanic {
		t.Errorf("assignment, cause = %s, %s, want %s after a panic", got, cause, want)
	}
}

func TestChooseWithinSaysWhyAMemberWasNotOffered(t *testing.T) {
	g, base := goldAndTrial()
	g.Members = append(g.Members, strategy.Member{ID: "other", Topics: []string{"orders"}})
	g.Topics[0].Partitions = 2
	within := strategy.ConstraintsFunc(func(t *strategy.Table) strategy.Constraints {
		c := base(t)
		c.Eligible = func(m, _ int) bool { return m != 1 }
		return c
	})

	// The function chooses the same member, whether it is offered or not.
	for m, want := range []string{"is at its limit", "is not eligible"} {
		a := strategy.ChooseWithin("x", within, func(c strategy.Choice) *strategy.Member { return &c.Group.Members[m] })

		_, err := a.Assign(t.Context(), g)

		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("choosing member %d: Assign = %v, want an error with %q", m, err, want)
		}
	}
}

// Partition 3 moves to b, which is then full. The rehearsal of the second round
// gives it to c instead. Nobody gets partition 4.
func TestChooseWithinExplainsThePlanAndNotItsRehearsal(t *testing.T) {
	choose := func(c strategy.Choice) *strategy.Member {
		id := []string{"a", "b", "c", "b", "nobody"}[c.Partition]
		if c.Partition == 3 && (c.Owner == nil || c.Owner.ID == "c") {
			id = "c"
		}
		for _, m := range c.Members {
			if m.ID == id {
				return m
			}
		}
		return nil
	}
	member := func(id string, partitions ...int32) strategy.Member {
		owned := []strategy.TopicPartitions{{Topic: "t", Partitions: partitions}}
		return strategy.Member{ID: id, Topics: []string{"t"}, Owned: owned}
	}

	for eligible, want := range map[string]strategy.Reason{"b": strategy.ReasonLimit, "c": strategy.ReasonIneligible} {
		within := strategy.ConstraintsFunc(func(t *strategy.Table) strategy.Constraints {
			return strategy.Constraints{
				Eligible: func(m, i int) bool { return i != 4 || t.Group.Members[m].ID == eligible },
				Limit:    func(int) int { return 2 },
			}
		})

		a, err := strategy.ChooseWithin("x", within, choose).Assign(t.Context(), &strategy.Group{
			Topics:  []strategy.Topic{{Name: "t", Partitions: 5}},
			Members: []strategy.Member{member("a", 0, 3), member("b", 1), member("c", 2)},
		})

		i := slices.IndexFunc(a.Unassigned, func(u strategy.Unassigned) bool { return u.Partition == 4 })
		if i < 0 || a.Unassigned[i].Reason != want {
			t.Errorf("only %s is eligible: Unassigned = %+v, %v, want the reason %q", eligible, a.Unassigned, err, want)
		}
	}
}
