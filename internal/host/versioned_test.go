package host_test

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A table names the member that is barred. At first it has no version.
type table struct{ barred atomic.Value }

func (t *table) PolicyVersion() (string, time.Time, error) {
	barred, _ := t.barred.Load().(string)
	return barred, time.Time{}, nil
}

func (t *table) Constraints(_ context.Context, group *strategy.Table) (strategy.Constraints, error) {
	barred := t.barred.Load()
	if barred == "broken" {
		return strategy.Constraints{}, errors.New("the table is broken")
	}
	return strategy.Constraints{Eligible: func(member, _ int) bool {
		return group.Group.Members[member].ID != barred
	}}, nil
}

// drainsBarred is a wrapper that reads a table.
type drainsBarred struct {
	passThrough
	strategy.Versioned
}

func (d drainsBarred) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	barred, _, _ := d.PolicyVersion()
	if barred == "broken" {
		return strategy.Assignment{}, errors.New("the table is broken")
	}

	g = g.Clone()
	for i := range g.Members {
		g.Members[i].Draining = g.Members[i].ID == barred
	}
	return d.Assignor.Assign(ctx, g)
}

// rulesWithTable overrides the version of the rules that it embeds.
type rulesWithTable struct {
	*rules.File
	source *table
}

func (r rulesWithTable) PolicyVersion() (string, time.Time, error) { return r.source.PolicyVersion() }

func (r rulesWithTable) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return drainsBarred{passThrough{r.File}, r.source}.Assign(ctx, g)
}

func TestEmbeddedRulesHaveOneVersion(t *testing.T) {
	file := openRules(t, "p")
	want, _, _ := file.PolicyVersion()

	if got := edit.Version(describe.Assignor(file)); got != want {
		t.Errorf("Version() = %q, want %q", got, want)
	}
}

func TestEditsOfATableApply(t *testing.T) {
	policies := map[string]func(*testing.T, *table) strategy.Assignor{
		"constraints": func(_ *testing.T, source *table) strategy.Assignor { return sticky.Assignor{Within: source} },
		"before rules": func(t *testing.T, source *table) strategy.Assignor {
			return passThrough{strategy.Fallback(sticky.Assignor{Within: source}, openRules(t, "p").File)}
		},
		"embeds rules": func(t *testing.T, source *table) strategy.Assignor {
			return rulesWithTable{openRules(t, "p").File, source}
		},
		"around rules": func(t *testing.T, source *table) strategy.Assignor {
			return drainsBarred{passThrough{strategy.Fallback(openRules(t, "p").File, sticky.Assignor{})}, source}
		},
	}
	steps := []struct {
		barred string
		gold   int
		fails  bool
	}{{"plain", 4, false}, {"broken", 4, true}, {"gold", 0, false}, {"broken", 0, true}, {"gold", 0, false}}

	for name, policy := range policies {
		tune.Bubble(t, func(t *testing.T) {
			source := &table{}
			l := newLeader(t, policy(t, source), time.Minute)
			l.rebalance()

			for _, step := range steps {
				source.barred.Store(step.barred)
				l.pass()

				if err := l.watch.Status().Err; l.owned(0) != step.gold || (err != nil) != step.fails {
					t.Fatalf("%s: got this story, want %+v at its end:\n%s", name, step, &l.story)
				}
			}
		})
	}
}

// A table cannot be kept at an older version, but the rules beside it can.
func TestRulesInsideAVersionedWrapperStayGuarded(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		file, source := openRules(t, "p"), &table{}
		l := newLeader(t, drainsBarred{passThrough{file.File}, source}, time.Minute)
		l.rebalance()
		file.edit(failing)
		l.pass()

		source.barred.Store("gold")
		l.pass()

		if l.owned(1) != 4 || strings.Contains(l.story.String(), "fails (") || l.watch.Status().Err == nil {
			t.Errorf("want the new table with the old rules, and an error:\n%s", &l.story)
		}
	})
}

// A version goes into joins, logs and the labels of metrics.
func TestAnyVersionBecomesAShortName(t *testing.T) {
	isName := regexp.MustCompile(`^[!-~]{1,64}$`).MatchString
	seen := map[string]bool{}
	for _, version := range []string{"", "v1", "\xff", "\xfe", "a\nb", strings.Repeat("x", 1<<16)} {
		source := &table{}
		source.barred.Store(version)

		got := edit.Version(describe.Assignor(sticky.Assignor{Within: source}))

		if !isName(got) || seen[got] || isName(version) && got != version {
			t.Errorf("Version() = %.80q for %.80q, want a distinct, printable name", got, version)
		}
		seen[got] = true
	}
}
