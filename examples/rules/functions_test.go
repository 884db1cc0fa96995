package rules_test

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

type function = func(strategy.Choice) *strategy.Member

// lightest evens out the counts relative to a capacity, and is sticky.
func lightest(capacity func(*strategy.Member) float64) function {
	return func(c strategy.Choice) *strategy.Member {
		load := func(m *strategy.Member) float64 { return float64(c.Count(m)+1) / capacity(m) }
		least := slices.MinFunc(c.Members, func(a, b *strategy.Member) int { return cmp.Compare(load(a), load(b)) })
		if slices.Contains(c.Members, c.Owner) && load(c.Owner) <= load(least) {
			return c.Owner
		}
		return least
	}
}

var even = lightest(func(m *strategy.Member) float64 { return float64(m.Capacity) })

// only is the rule eligible, as a filter in a function.
func only(eligible func(strategy.Choice, *strategy.Member) bool, next function) function {
	return func(c strategy.Choice) *strategy.Member {
		c.Members = slices.DeleteFunc(c.Members, func(m *strategy.Member) bool { return !eligible(c, m) })
		if len(c.Members) == 0 {
			return nil
		}
		return next(c)
	}
}

// sparing is a capacity of 0, as a function.
func sparing(spared func(*strategy.Member) bool) function {
	return func(c strategy.Choice) *strategy.Member {
		if others := slices.DeleteFunc(slices.Clone(c.Members), spared); len(others) > 0 {
			c.Members = others
		}
		return even(c)
	}
}

// listedFor returns the members that a rule finds in the group's lists while it
// reads m.
func listedFor(c strategy.Choice, m *strategy.Member) []strategy.Member {
	hidden := func(other strategy.Member) bool { return other.Draining && !m.Draining }
	return slices.DeleteFunc(slices.Clone(c.Group.Members), hidden)
}

// functions has the recipes that a function can state without constraints.
var functions = map[string]function{
	"cpu": lightest(func(m *strategy.Member) float64 {
		n, _ := strconv.ParseFloat(cmp.Or(m.Labels["cpu"], "2"), 64)
		return n
	}),
	"drain": sparing(func(m *strategy.Member) bool { return m.Rack == "b" }),
	"load-gold": only(func(c strategy.Choice, m *strategy.Member) bool {
		return m.Labels["tier"] == "gold" || c.Topic != "payments"
	}, even),
	"ordinals": only(func(c strategy.Choice, m *strategy.Member) bool {
		pods := 1
		for _, other := range listedFor(c, m) {
			ordinal, _ := strconv.Atoi(strings.TrimPrefix(other.Labels["host"], "app-"))
			pods = max(pods, ordinal+1)
		}
		host := fmt.Sprint("app-", int(c.Partition)%pods)
		serves := func(m strategy.Member) bool { return m.Labels["host"] == host }
		return serves(*m) || !slices.ContainsFunc(listedFor(c, m), serves)
	}, even),
	"pinned": only(func(c strategy.Choice, m *strategy.Member) bool {
		return c.Topic != "ledger" || c.Partition < 4 && m.InstanceID == []string{"ledger-a", "ledger-b"}[c.Partition/2]
	}, even),
	"priority": only(func(c strategy.Choice, m *strategy.Member) bool {
		topic := slices.IndexFunc(c.Group.Topics, func(t strategy.Topic) bool { return t.Name == c.Topic })
		bucket := "low"
		if c.Partition*10 < c.Group.Topics[topic].Partitions*7 {
			bucket = "high"
		}
		serves := func(m strategy.Member) bool { return m.Labels["bucket"] == bucket }
		return serves(*m) || !slices.ContainsFunc(listedFor(c, m), serves)
	}, even),
	"single": only(func(c strategy.Choice, m *strategy.Member) bool { return c.Count(m) == 0 }, even),
	"standby": only(func(c strategy.Choice, m *strategy.Member) bool {
		isProven := func(m strategy.Member) bool { return m.Uptime >= 10*time.Minute }
		return m.Labels["site"] != "first" || isProven(*m) || !slices.ContainsFunc(c.Group.Members, isProven)
	}, sparing(func(m *strategy.Member) bool { return m.Labels["site"] != "first" })),
	"tenants": only(func(c strategy.Choice, _ *strategy.Member) bool {
		return strings.HasPrefix(c.Topic, "signals.")
	}, even),
	"zone": only(func(c strategy.Choice, m *strategy.Member) bool {
		return slices.Contains(c.Racks, m.Rack) || len(c.Racks) == 0
	}, even),
}

const goldOnly = "eligible: member.labels.tier == 'gold' || partition.topic != 'payments'\n"

// mixed has constraints that no recipe combines.
var mixed = map[string]string{
	"gold-limit":   goldOnly + "limit: 4",
	"zone-limit":   "eligible: member.rack in partition.racks\nlimit: \"member.labels.tier == 'gold' ? 6 : 3\"",
	"joined-gold":  goldOnly + "together: partition.number",
	"joined-limit": "together: partition.number\nlimit: 7",
	"own-limit":    "limit: member.capacity * 5",
}

// TestFunctionsAgreeWithRules runs each recipe as a function, and as the
// constraints of one. The rules file is the control in every round.
func TestFunctionsAgreeWithRules(t *testing.T) {
	texts := map[string]string{}
	for name, text := range mixed {
		texts[name] = "name: mixed\n" + text
	}
	for _, name := range recipes(t) {
		text, err := os.ReadFile(name + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		texts[name] = string(text)
	}
	for name, text := range texts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			control, err := rules.Parse(name, []byte(text))
			if err != nil {
				t.Fatal(err)
			}
			for seed := range uint64(tune.Cases(40)) {
				play(t, seed, compared{strategy.ChooseWithin("within", control, even), control, false})
				if f := functions[name]; f != nil {
					standbys := name == "drain" || name == "standby"
					play(t, seed, compared{strategy.Choose("function", f), control, standbys})
				}
			}
		})
	}
}

func play(t *testing.T, seed uint64, a compared) {
	t.Helper()
	s := drawScenario(rand.New(rand.NewPCG(seed, 0)))
	result, err := simulation.Run(t.Context(), s, a.Name(), a)
	if err != nil {
		t.Fatalf("seed %d: error = %v, want none", seed, err)
	}
	for _, step := range result.Steps {
		most := 2
		if strings.Contains(step.Event, "leave") {
			most++ // the rules may allow other owners after the drain than during it
		}
		if step.Rounds > most {
			t.Fatalf("%s, seed %d, %s: %d rounds, want at most %d", a.Name(), seed, step.Event, step.Rounds, most)
		}
	}
	deploys, err := simulation.Deploys(t.Context(), s, result, a, simulation.DeployOptions{})
	for _, d := range deploys {
		if d.Problem != "" {
			t.Fatalf("seed %d: problem with revisions = %s, want none", seed, d.Problem)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

// compared fails where its assignor reads less than the control, or chooses a
// member that the control never would.
type compared struct {
	strategy.Assignor
	control  *rules.Assignor
	standbys bool // the function has the control's standbys
}

func (c compared) Unwrap() strategy.Assignor { return c.Assignor }

func (c compared) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	got, err := c.Assignor.Assign(ctx, g)
	if err != nil {
		return got, err
	}
	want, err := strategy.Cooperative(c.control).Assign(ctx, g)
	if err != nil {
		return got, err
	}
	within, err := strategy.ConstraintsOf(ctx, c.control, t)
	if err != nil {
		return got, err
	}
	ours, theirs := c.outcome(t, &got, within), c.outcome(t, &want, within)
	if got.Stopped != "" || ours != theirs {
		return got, fmt.Errorf("outcome, Stopped = %+v, %q, want %+v as with rules", ours, got.Stopped, theirs)
	}
	return got, t.ValidateConstraints(&got, within)
}

type outcome struct {
	unread string // the partitions; only their number if limits leave a choice
	spared int    // partitions on members that drain or stand by
}

func (c compared) outcome(t *strategy.Table, a *strategy.Assignment, within strategy.Constraints) (o outcome) {
	counts := map[string]int{}
	var unread []string
	for _, u := range a.Unassigned {
		counts[u.For]++
		if u.Reason != strategy.ReasonWithheld {
			unread = append(unread, fmt.Sprint(u.Topic, u.Partition))
		}
	}
	switch {
	case within.Limit == nil:
		o.unread = strings.Join(unread, " ")
	case within.Together == nil:
		o.unread = strconv.Itoa(len(unread))
	default: // units of several sizes may or may not fill the members
		return outcome{unread: strconv.FormatBool(len(unread) > 0)}
	}
	for _, m := range t.Group.Members {
		standsBy := c.control.Name() == "drain-zone" && m.Rack == "b" ||
			c.control.Name() == "active-standby" && m.Labels["site"] != "first"
		if m.Draining || c.standbys && standsBy {
			o.spared += counts[m.ID] + a.Count(m.ID)
		}
	}
	return o
}

func drawScenario(r *rand.Rand) *simulation.Scenario {
	pick := func(values ...string) string { return values[r.IntN(len(values))] }
	s := &simulation.Scenario{}
	names := []string{"ledger", "payments", "signals.logs.noisy"}
	for _, name := range names {
		topic := strategy.Topic{Name: name, Partitions: 1 + r.Int32N(8)}
		for range topic.Partitions {
			topic.Racks = append(topic.Racks, []string{pick("a", "b", "c")})
		}
		s.Group.Topics = append(s.Group.Topics, topic)
	}
	var ids []string
	member := func() strategy.Member {
		m := strategy.Member{
			ID: fmt.Sprint("m", len(ids)), Rack: pick("a", "b", "c"), Capacity: r.Int32N(3),
			Uptime: time.Duration(r.IntN(3)) * 10 * time.Minute,
			Labels: map[string]string{
				"tier": pick("gold", "trial"), "cpu": pick("1", "4"), "bucket": pick("high", "low"),
				"site": pick("first", "second"), "host": fmt.Sprint("app-", r.IntN(4)),
			},
		}
		if len(ids) < 2 && r.IntN(2) == 0 {
			m.InstanceID = []string{"ledger-a", "ledger-b"}[len(ids)]
		}
		ids = append(ids, m.ID)
		return m
	}
	for range 2 + r.IntN(4) {
		s.Group.Members = append(s.Group.Members, member())
	}
	for range 6 {
		var e simulation.Event = simulation.Set{Members: []string{pick(ids...)}, Capacity: new(r.Int32N(4) / 2 * 3)}
		if r.IntN(3) == 0 {
			e = simulation.Join{Members: []strategy.Member{member()}}
		}
		s.Events = append(s.Events, e)
	}
	s.Events = append(s.Events,
		simulation.Leave{Members: []string{pick(ids...)}}, simulation.Deploy{Members: []string{"*"}, Surge: r.IntN(3)})
	return s
}
