package standard_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func constrainedSeeds() int { return min(1000, tune.Cases(4000)) }

// drawConstrained returns a measured group of two topics, and constraints for
// it.
func drawConstrained(seed uint64, members, partitions int) (*strategy.Table, strategy.Constraints) {
	random := rand.New(rand.NewPCG(seed, 1))
	g := &strategy.Group{Generation: 2}
	racks := []string{"", "x", "y"}
	for m := range 1 + random.IntN(members) {
		g.Members = append(g.Members, strategy.Member{
			ID:         fmt.Sprint("m", m),
			Topics:     []string{"a", "b"}[:2-random.IntN(8)/7],
			Generation: 1,
			Rack:       racks[random.IntN(3)],
			Draining:   random.IntN(8) == 0,
			Capacity:   int32(1 + random.IntN(4)/3),
		})
	}

	size := 1 + random.IntN(partitions)
	for _, name := range []string{"a", "b"} {
		topic := strategy.Topic{Name: name, Partitions: int32(size), Signals: map[string][]float64{}}
		for p := range topic.Partitions {
			topic.Racks = append(topic.Racks, []string{racks[1+random.IntN(2)]})
			for _, signal := range []string{strategy.SignalLoadWork, strategy.SignalLoadBacklog} {
				topic.Signals[signal] = append(topic.Signals[signal], math.Pow(random.Float64(), 3))
			}
			if m := &g.Members[random.IntN(len(g.Members))]; random.IntN(10) > 0 {
				m.Owned = append(m.Owned, strategy.TopicPartitions{Topic: name, Partitions: []int32{p}})
			}
		}
		g.Topics = append(g.Topics, topic)
	}

	var c strategy.Constraints
	draws := random.Perm(2 * size * members)
	if random.IntN(3) > 0 {
		c.Eligible = func(m, i int) bool { return draws[i*members+m]%4 > 0 }
	}
	if random.IntN(3) == 0 {
		c.Together = func(i int) string { return fmt.Sprint("unit ", i%size) }
	}
	if random.IntN(3) == 0 {
		c.Limit = func(m int) int { return draws[m] % (size + 2) }
	}

	t, _ := strategy.Tabulate(g)
	return t, c
}

func always(c strategy.Constraints) strategy.Constrainer {
	return strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints { return c })
}

// outOfOrder states constraints, and fails.
type outOfOrder struct{ strategy.Constrainer }

func (outOfOrder) Name() string { return "out-of-order" }
func (outOfOrder) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) {
	return strategy.Assignment{}, errors.New("out of order")
}

func quietFallback(first strategy.Assignor, then ...strategy.Assignor) strategy.Assignor {
	return &strategy.FallbackAssignor{First: first, Then: then, Logger: slog.New(slog.DiscardHandler)}
}

// afterRound returns the group once its members have applied an assignment.
func afterRound(g *strategy.Group, a *strategy.Assignment, promises bool) *strategy.Table {
	g = g.Clone()
	for i := range g.Members {
		m := &g.Members[i]
		m.Owned, m.Expecting = a.Members[m.ID], nil
		for _, u := range a.Unassigned {
			if promises && u.For == m.ID {
				m.Expecting = append(m.Expecting,
					strategy.TopicPartitions{Topic: u.Topic, Partitions: []int32{u.Partition}})
			}
		}
	}
	t, _ := strategy.Tabulate(g)
	return t
}

// Every round is valid and keeps the constraints, and the group comes to rest.
func TestGroupsConvergeWithinConstraints(t *testing.T) {
	for seed := range uint64(constrainedSeeds()) {
		start, c := drawConstrained(seed, 6, 10)
		wrap := strategy.Cooperative
		if seed%3 == 0 {
			wrap = func(a strategy.Assignor) strategy.Assignor { return a }
		}
		failing := wrap(outOfOrder{always(c)})
		assignors := map[string]strategy.Assignor{
			"sticky":          wrap(sticky.Assignor{Within: always(c)}),
			"load":            wrap(load.Assignor{Within: always(c)}),
			"last resort":     quietFallback(failing),
			"then sticky":     quietFallback(failing, sticky.Assignor{}),
			"then roundrobin": wrap(quietFallback(outOfOrder{always(c)}, roundrobin.Assignor{})),
		}

		for name, assignor := range assignors {
			if err := converge(t.Context(), assignor, start, c, seed%2 == 0); err != nil {
				t.Errorf("seed %d, %s: converge = %v, want nil", seed, name, err)
			}
		}
	}
}

// Members at their limits trade partitions. In the second round, a draining
// member's partition must not take the room that the trade needs.
func TestLoadCompletesTradeWithoutPromises(t *testing.T) {
	start, c := drawConstrained(4447, 6, 10)
	assignor := strategy.Cooperative(load.Assignor{Within: always(c)})

	if err := converge(t.Context(), assignor, start, c, false); err != nil {
		t.Errorf("converge = %v, want nil", err)
	}
}

// The control for load is sticky: no more partitions may go unread.
func TestLoadPlacesAsManyAsSticky(t *testing.T) {
	for seed := range uint64(10 * constrainedSeeds()) {
		table, c := drawConstrained(seed, 6, 10)
		if c.Limit == nil {
			continue
		}
		control, _ := sticky.Assignor{Within: always(c)}.Assign(t.Context(), table.Group)

		got, err := load.Assignor{Within: always(c)}.Assign(t.Context(), table.Group)

		if err != nil || len(got.Unassigned) > len(control.Unassigned) {
			t.Errorf("seed %d: Assign leaves %d unassigned, error %v, want at most sticky's %d",
				seed, len(got.Unassigned), err, len(control.Unassigned))
		}
	}
}

// converge runs rounds until nothing moves. It returns the first rule that a
// round breaks.
func converge(
	ctx context.Context, by strategy.Assignor, t *strategy.Table, c strategy.Constraints, promises bool,
) error {
	for range 20 {
		a, err := by.Assign(ctx, t.Group)
		_, unexplained := strategy.Explain(ctx, by, t.Group, &a, t.Name(0))
		err = errors.Join(err, unexplained, t.Validate(&a, strategy.ProtocolOf(by)), t.ValidateConstraints(&a, c))
		if err != nil {
			return err
		}
		if handsOverHalfAUnit(t, &a, c) {
			return errors.New("half a unit moves")
		}

		if !a.Withholds() && slices.Equal(t.Owners(&a), t.Keepers()) {
			return leftNeedlessly(t, &a, c)
		}
		t = afterRound(t.Group, &a, promises)
	}
	return errors.New("partitions keep moving")
}

// handsOverHalfAUnit reports whether a member gets one partition of a unit
// while the other is still withheld.
func handsOverHalfAUnit(t *strategy.Table, a *strategy.Assignment, c strategy.Constraints) bool {
	owners := t.Owners(a)
	return c.Together != nil && slices.ContainsFunc(a.Unassigned, func(u strategy.Unassigned) bool {
		topic, _ := t.Topic(u.Topic)
		partner := t.Base(1-topic) + int(u.Partition)
		m := int(owners[partner])
		return m >= 0 && m != t.Keeper(partner) && t.Group.Members[m].ID == u.For
	})
}

// leftNeedlessly returns an error if some member could take an unassigned
// partition.
func leftNeedlessly(t *strategy.Table, a *strategy.Assignment, c strategy.Constraints) error {
	if c.Together != nil && c.Limit != nil {
		return nil // a whole unit may not fit
	}

	for _, u := range a.Unassigned {
		topic, _ := t.Topic(u.Topic)
		for _, m := range t.Subscribers(topic) {
			eligible := c.Eligible == nil || c.Eligible(int(m), t.Base(topic)+int(u.Partition))
			if eligible && (c.Limit == nil || a.Count(t.Group.Members[m].ID) < c.Limit(int(m))) {
				return fmt.Errorf("member %d has room for %+v", m, u)
			}
		}
	}
	return nil
}

// A known optimum is the one that trying every assignment finds.
func TestPolicyMetricsMatchBruteForce(t *testing.T) {
	known := 0
	for seed := range uint64(constrainedSeeds() / 10) {
		table, c := drawConstrained(seed, 3, 3)
		members := table.Group.Members
		if c.IsZero() || slices.ContainsFunc(members, func(m strategy.Member) bool { return m.Draining }) {
			continue
		}

		all, best := allOutcomes(t, table, c)

		for _, o := range all {
			p := o.Policy
			if p.Known {
				known++
			}

			wrongRegret := p.Known && math.Abs(p.Regret-(o.squares-best.squares)) > 1e-9
			wrongMoves := p.VoluntaryMinimum > best.Voluntary || !p.Bound && p.VoluntaryMinimum < best.Voluntary
			unrecognised := c.Together == nil && o.squares == best.squares && !p.Known
			if p.Constrained && (wrongRegret || wrongMoves || unrecognised) {
				t.Fatalf("seed %d: metrics = %+v, want them consistent with the best, %+v", seed, o, best)
			}
		}
	}

	if known == 0 {
		t.Error("no optimum was known, want at least one")
	}
}

// An outcome describes one assignment.
type outcome struct {
	strategy.Metrics
	squares float64 // Σ load²/capacity
}

// allOutcomes measures every valid assignment. The best is the most even, and
// among those the one with the fewest moves.
func allOutcomes(t *testing.T, table *strategy.Table, c strategy.Constraints) (all []outcome, best outcome) {
	t.Helper()
	members := table.Group.Members
	best.squares = math.Inf(1)
	for code := range int(math.Pow(float64(len(members)), float64(table.Len()))) {
		// Each digit of the code is one partition's owner.
		owner := table.Unowned()
		for i := range owner {
			owner[i] = int32(code % len(members))
			code /= len(members)
		}
		a := table.Assignment(owner)
		if table.Validate(&a, strategy.ProtocolEager) != nil || table.ValidateConstraints(&a, c) != nil {
			continue
		}

		metrics, err := table.MeasureFor(t.Context(), sticky.Assignor{Within: always(c)}, &a)
		if err != nil {
			t.Fatal(err)
		}
		o := outcome{Metrics: metrics}
		for _, m := range members {
			o.squares += float64(a.Count(m.ID)*a.Count(m.ID)) / float64(m.Capacity)
		}

		if o.squares < best.squares || o.squares == best.squares && o.Voluntary < best.Voluntary {
			best = o
		}
		all = append(all, o)
	}
	return all, best
}
