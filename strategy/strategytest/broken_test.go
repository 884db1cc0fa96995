package strategytest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/format/groupjson"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

// virtual runs test on virtual time, where only a call that hangs can exceed
// Options.Patience. It then lets the hung calls return.
func virtual(t *testing.T, test func(*testing.T)) {
	t.Helper()
	tune.Bubble(t, func(t *testing.T) {
		defer time.Sleep(2 * hangTime)
		test(t)
	})
}

// always returns a constructor that always returns the same assignor.
func always(a strategy.Assignor) func() strategy.Assignor {
	return func() strategy.Assignor { return a }
}

// spoiled returns a constructor for an assignor that computes a correct
// assignment, and then corrupts it with the given function.
func spoiled(spoil func(g *strategy.Group, a *strategy.Assignment)) func() strategy.Assignor {
	return always(assignorFunc(func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
		a, err := good(ctx, g)
		if err == nil {
			spoil(g, &a)
		}
		return a, err
	}))
}

// some returns the first member that has a partition.
func some(g *strategy.Group, a *strategy.Assignment) (id string, list []strategy.TopicPartitions) {
	for i := range g.Members {
		if list := a.Members[g.Members[i].ID]; len(list) > 0 {
			return g.Members[i].ID, list
		}
	}
	return "", nil
}

func TestGood(t *testing.T) {
	t.Parallel()
	Run(t, always(assignorFunc(good)))
	if err := Check(always(strategy.Cooperative(assignorFunc(good)))); err != nil {
		t.Error(err)
	}
}

func faults(err error) []*Fault {
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return nil
	}
	var out []*Fault
	for _, err := range joined.Unwrap() {
		var f *Fault
		if errors.As(err, &f) {
			out = append(out, f)
		}
	}
	return out
}

// Check reports every rule that an assignor breaks, and describes each fault once.
func TestCheck(t *testing.T) {
	virtual(t, func(t *testing.T) {
		err := Check(spoiled(func(_ *strategy.Group, a *strategy.Assignment) {
			a.Members["stranger"] = nil
			a.UserData = map[string][]byte{"stranger": fmt.Append(nil, rand.Uint64())}
		}))

		broken := map[string]int{}
		for _, f := range faults(err) {
			broken[f.Rule]++
		}
		for _, rule := range []string{"valid", "deterministic", "state", "concurrent"} {
			if broken[rule] != 1 {
				t.Errorf("rule %q reports %d faults, want 1: %v", rule, broken[rule], err)
			}
		}
		for _, text := range []string{"is not in the group", "the assignment differs"} {
			if n := strings.Count(err.Error(), text); n != 1 {
				t.Errorf("%q stands %d times, want once: %v", text, n, err)
			}
		}
	})
}

// Options.Each reports every rule once, with its description, whether the rule
// passes or not.
func TestEach(t *testing.T) {
	virtual(t, testEach)
}

func testEach(t *testing.T) {
	var kept, broken []string
	err := Options{}.Each(spoiled(func(_ *strategy.Group, a *strategy.Assignment) { a.Members["stranger"] = nil }), func(rule, demand string, faults []*Fault) {
		if demand == "" {
			t.Errorf("rule %q demands nothing", rule)
		}
		if len(faults) == 0 {
			kept = append(kept, rule)
		} else {
			broken = append(broken, rule)
		}
	})
	if err != nil || len(kept)+len(broken) != len(rules) || !slices.Contains(kept, "name") || !slices.Contains(broken, "valid") {
		t.Errorf("kept are %v, broken are %v; %v", kept, broken, err)
	}
}

// A fault includes its group in the format that "assignctl assign" reads.
func TestFaultNamesGroup(t *testing.T) {
	virtual(t, testFaultNamesGroup)
}

func testFaultNamesGroup(t *testing.T) {
	err := Check(spoiled(func(g *strategy.Group, a *strategy.Assignment) { a.Members["stranger"] = nil }))
	for _, f := range faults(err)[:1] {
		lines := strings.Split(f.Detail, "\n")
		if _, err := groupjson.Decode([]byte(lines[len(lines)-1])); err != nil {
			t.Errorf("%v\n%v", f, err)
		}
	}
}

func TestOptions(t *testing.T) {
	t.Parallel()
	virtual(t, testOptions)
}

func testOptions(t *testing.T) {
	for reason, options := range map[strategy.Reason]Options{strategy.ReasonIneligible: {Ineligible: true}, strategy.ReasonLimit: {Ineligible: true, Limit: true}} {
		assignor := unassigning(strategy.ReasonIneligible)
		if reason == strategy.ReasonLimit {
			assignor = limiting
		}
		if err := options.Check(assignor); err != nil {
			t.Errorf("%s: %v", reason, err)
		}
	}
}

// An assignor with a partition limit passes, even when Cooperative withholds
// some members' partitions.
func TestLimits(t *testing.T) {
	t.Parallel()
	virtual(t, testLimits)
}

func testLimits(t *testing.T) {
	for name, assignor := range map[string]func() strategy.Assignor{
		"eager":       func() strategy.Assignor { return assignorFunc(capped) },
		"cooperative": func() strategy.Assignor { return strategy.Cooperative(assignorFunc(capped)) },
	} {
		if err := (Options{Limit: true}).Check(assignor); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestCloses(t *testing.T) {
	t.Parallel()
	virtual(t, testCloses)
}

func testCloses(t *testing.T) {
	var open, closed atomic.Int32
	if err := Check(func() strategy.Assignor { open.Add(1); return closing{assignorFunc(good), &closed} }); err != nil {
		t.Error(err)
	}
	if open.Load() != closed.Load() || open.Load() == 0 {
		t.Errorf("%d made, %d closed", open.Load(), closed.Load())
	}
}

// TestGroups checks the rules' assumptions about the test groups.
func TestGroups(t *testing.T) {
	names := map[string]bool{}
	large, readable := 0, 0
	for _, g := range groups() {
		if names[g.name] {
			t.Errorf("there are two groups %q", g.name)
		}
		names[g.name] = true
		if err := g.Check(); err != nil {
			t.Errorf("group %q: %v", g.name, err)
		}
		if g.large() {
			large++
		}
		if _, err := groupjson.Decode(groupjson.AppendGroup(nil, g.Group)); err == nil {
			readable++
		}
	}
	if large < 3 || readable < len(names)-5 {
		t.Errorf("of %d groups, %d are large and %d can be read back", len(names), large, readable)
	}
}

// lying is an assignor whose explanations do not match its assignments.
type lying struct{ assignorFunc }

func (lying) Explain(_ context.Context, g *strategy.Group, _ *strategy.Assignment, of strategy.TopicPartition) (strategy.Explanation, error) {
	return strategy.Derive(g, &strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}}, of, strategy.Terms{Assignor: "lying"})
}

func TestPanicIsNotBlamedOnTheContext(t *testing.T) {
	t.Parallel()
	panics := assignorFunc(func(context.Context, *strategy.Group) (strategy.Assignment, error) { panic("always") })
	only := rules[slices.IndexFunc(rules, func(r rule) bool { return r.name == "context" })]
	var faults []*Fault
	virtual(t, func(*testing.T) { faults = newChecker(Options{}, always(panics)).apply(only) })
	if len(faults) > 0 {
		t.Errorf("%.500v", faults[0])
	}
}
