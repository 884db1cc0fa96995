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

func TestMain(m *testing.M) {
	tune.LessGC()
	m.Run()
}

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

func TestCorrectAssignorPasses(t *testing.T) {
	t.Parallel()
	Run(t, always(assignorFunc(good)))

	if err := Check(always(strategy.Cooperative(assignorFunc(good)))); err != nil {
		t.Errorf("Check behind Cooperative = %v, want no fault", err)
	}
}

// faults returns the faults that an error of Check joins.
func faults(err error) []*Fault {
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return nil
	}

	var out []*Fault
	for _, err := range joined.Unwrap() {
		if f, ok := errors.AsType[*Fault](err); ok {
			out = append(out, f)
		}
	}
	return out
}

// Check reports every rule that an assignor breaks, and describes each fault
// once.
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
				t.Errorf("%q occurs %d times, want once: %v", text, n, err)
			}
		}
	})
}

// addStranger gives an entry to a member that is not in the group.
func addStranger(_ *strategy.Group, a *strategy.Assignment) { a.Members["stranger"] = nil }

func TestEachReportsEveryRuleWithItsDescription(t *testing.T) {
	virtual(t, func(t *testing.T) {
		var kept, broken []string
		report := func(rule, description string, faults []*Fault) {
			if description == "" {
				t.Errorf("rule %q has no description, want one", rule)
			}
			if len(faults) == 0 {
				kept = append(kept, rule)
			} else {
				broken = append(broken, rule)
			}
		}

		err := Options{}.Each(spoiled(addStranger), report)

		if err != nil {
			t.Errorf("Each = %v, want no error", err)
		}
		if got := len(kept) + len(broken); got != len(rules) {
			t.Errorf("Each reports %d rules, want %d", got, len(rules))
		}
		if !slices.Contains(kept, "name") || !slices.Contains(broken, "valid") {
			t.Errorf("kept, broken = %v, %v, want name kept and valid broken", kept, broken)
		}
	})
}

// The format is the one that "assignctl assign" reads.
func TestFaultEndsWithItsGroupAsJSON(t *testing.T) {
	virtual(t, func(t *testing.T) {
		fault := faults(Check(spoiled(addStranger)))[0]

		lines := strings.Split(fault.Detail, "\n")
		if _, err := groupjson.Decode([]byte(lines[len(lines)-1])); err != nil {
			t.Errorf("Decode of the last line = %v, want a group in:\n%v", err, fault)
		}
	})
}

func TestOptionsAllowUnassignedPartitions(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		options     Options
		newAssignor func() strategy.Assignor
	}{
		"ineligible": {options: Options{Ineligible: true}, newAssignor: unassigning(strategy.ReasonIneligible)},
		"limit":      {options: Options{Ineligible: true, Limit: true}, newAssignor: limiting},
	}

	virtual(t, func(t *testing.T) {
		for name, c := range cases {
			if err := c.options.Check(c.newAssignor); err != nil {
				t.Errorf("%s: Check = %v, want no fault", name, err)
			}
		}
	})
}

// An assignor with a partition limit passes, even when Cooperative withholds
// some members' partitions.
func TestLimits(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		for name, a := range map[string]strategy.Assignor{
			"eager":       assignorFunc(capped),
			"cooperative": strategy.Cooperative(assignorFunc(capped)),
		} {
			err := Options{Limit: true}.Check(always(a))

			if err != nil {
				t.Errorf("%s: Check = %v, want no fault", name, err)
			}
		}
	})
}

// Check closes every assignor that it creates.
func TestCloses(t *testing.T) {
	t.Parallel()
	virtual(t, func(t *testing.T) {
		var created, closed atomic.Int32

		err := Check(func() strategy.Assignor {
			created.Add(1)
			return closing{assignorFunc(good), &closed}
		})

		if err != nil {
			t.Errorf("Check = %v, want no fault", err)
		}
		if created.Load() != closed.Load() || created.Load() == 0 {
			t.Errorf("Check created %d assignors and closed %d, want some, all closed", created.Load(), closed.Load())
		}
	})
}

func TestGroupsAreAsTheRulesAssume(t *testing.T) {
	names := map[string]bool{}
	large, readable := 0, 0
	for _, g := range groups() {
		if names[g.name] {
			t.Errorf("two groups are named %q, want unique names", g.name)
		}
		names[g.name] = true
		if err := g.Check(); err != nil {
			t.Errorf("Check of group %q = %v, want no error", g.name, err)
		}

		if g.large() {
			large++
		}
		if _, err := groupjson.Decode(groupjson.AppendGroup(nil, g.Group)); err == nil {
			readable++
		}
	}

	if large < 3 {
		t.Errorf("%d groups are large, want at least 3", large)
	}
	if want := len(names) - 5; readable < want {
		t.Errorf("%d groups can be read back from JSON, want at least %d", readable, want)
	}
}

func TestPanicIsNotBlamedOnTheContext(t *testing.T) {
	t.Parallel()
	panics := assignorFunc(func(context.Context, *strategy.Group) (strategy.Assignment, error) { panic("always") })

	virtual(t, func(t *testing.T) {
		faults := newChecker(Options{}, always(panics)).apply(ruleNamed("context"))

		if len(faults) > 0 {
			t.Errorf("first fault = %.500v, want none", faults[0])
		}
	})
}
