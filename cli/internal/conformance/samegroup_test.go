//go:build e2e

package conformance

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/assignkit/assignkit/strategy"
)

// unfilled lists the fields that no live host fills. The manual must name them.
var unfilled = []string{"Topic.Weights"}

// Every Go host gives its assignor the same group, with every field filled.
func TestSameGroupUnderEveryHost(t *testing.T) {
	for _, cooperative := range []bool{false, true} {
		var stories sync.Map
		t.Run(fmt.Sprint("cooperative=", cooperative), func(t *testing.T) {
			for name, start := range goHosts {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					stories.Store(name, playStory(newPlay(t, start, cooperative)))
				})
			}
		})

		want, ok := stories.Load("consumer")
		for name, got := range stories.Range {
			if ok && got != want {
				t.Errorf("cooperative=%v: %s gives other groups, want those of consumer:\n%s", cooperative, name,
					diff.Diff("consumer", []byte(want.(string)), name.(string), []byte(got.(string))))
			}
		}
	}
}

// playStory returns each field of what the assignor was given in each step.
func playStory(p *play) string {
	var story strings.Builder
	filled := map[string]bool{}
	step := func(name string, members int, change func()) {
		round := p.step(name, members, change)
		eachField(round.Group, func(_, field string, v reflect.Value) { filled[field] = filled[field] || !isEmpty(v) })

		if round.Generation != round.generation || round.Leader != round.leader {
			p.Errorf("%s: got generation %d and leader %q, want %d and %q",
				name, round.Generation, round.Leader, round.generation, round.leader)
		}
		eachField(withoutChance(round), func(owner, field string, v reflect.Value) {
			fmt.Fprintf(&story, "%s: %s %s = %v\n", name, owner, field, v)
		})
	}

	var a, b, spare player
	step("the first join", 1, func() { a = p.join("a", "") })
	step("a join", 2, func() { b = p.join("b", "") })
	step("a static member's join", 3, func() { spare = p.join("spare", "i") })
	step("Rejoin on a follower", 3, func() { p.must(b.rejoin("test")) })
	step("Rejoin on it again", 3, func() { p.must(b.rejoin("test")) })
	step("Rejoin on the leader", 3, func() { p.must(a.rejoin("test")) })
	step("an edit", 3, func() { p.shift.Add(1) })
	step("the leader's leave", 2, a.stop)
	step("a hand-over", 3, p.joinLeaver)
	spare.stop()

	for _, field := range slices.Sorted(maps.Keys(filled)) {
		if want := !slices.Contains(unfilled, field); filled[field] != want {
			p.Errorf("%s is filled: %v, want %v", field, filled[field], want)
		}
	}
	return story.String()
}

// withoutChance replaces what differs from one run to the next.
func withoutChance(r seenRound) *strategy.Group {
	g := r.Clone()
	g.Generation, g.Leader = 0, "" // the broker has confirmed both
	g.Members = byName(g.Members)
	for i := range g.Members {
		m := &g.Members[i]
		m.ID = m.Labels["name"]
		m.Uptime = min(m.Uptime, time.Millisecond)
		if m.Generation != strategy.NoGeneration {
			m.Generation = r.generation - m.Generation
		}
	}
	return g
}

func byName(members []strategy.Member) []strategy.Member {
	return slices.SortedFunc(slices.Values(members), func(a, b strategy.Member) int {
		return cmp.Compare(a.Labels["name"], b.Labels["name"])
	})
}

// eachField visits the exported fields of a group, and of its topics and members.
func eachField(g *strategy.Group, visit func(owner, field string, v reflect.Value)) {
	visitAll := func(owner string, value any) {
		for field, v := range reflect.ValueOf(value).Fields() {
			name := reflect.TypeOf(value).Name() + "." + field.Name
			if field.IsExported() && name != "Group.Topics" && name != "Group.Members" {
				visit(owner, name, v)
			}
		}
	}

	visitAll(g.Name, *g)
	for _, t := range g.Topics {
		visitAll(t.Name, t)
	}
	for _, m := range g.Members {
		visitAll(m.ID, m)
	}
}

func isEmpty(v reflect.Value) bool {
	return v.IsZero() || (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.Len() == 0
}

func TestManualNamesUnfilledFields(t *testing.T) {
	_, table, _ := strings.Cut(read(t, "docs/assign/use-in-other-clients.md"), "What a client cannot supply\n")
	table, _, _ = strings.Cut(table, "\n#")
	for _, field := range unfilled {
		if !strings.Contains(table, "`"+field+"`") {
			t.Errorf("the manual's table lacks %s, want a row for it", field)
		}
	}
}

func TestSignalsStartARebalanceUnderEveryHost(t *testing.T) {
	for _, cooperative := range []bool{false, true} {
		for name, start := range goHosts {
			t.Run(fmt.Sprint(name, "/cooperative=", cooperative), func(t *testing.T) {
				t.Parallel()
				p := newPlay(t, start, cooperative)
				p.interval = heartbeat
				p.step("the first join", 1, func() { p.join("a", "") })
				p.step("a join", 2, func() { p.join("b", "") })

				p.step("new outside data", 2, func() { p.heat.Add(1) })

				p.mu.Lock()
				defer p.mu.Unlock()
				if got := p.rounds[len(p.rounds)-1].Topics[0].Signals["heat"]; got[0] != 1 {
					t.Errorf("the last round has the heat %v, want 1", got)
				}
			})
		}
	}
}

// franz-go's ForceRebalance does not tell the leader that it was called.
func TestRejoinWaitsForOutsideData(t *testing.T) {
	for _, cooperative := range []bool{false, true} {
		for _, name := range []string{"consumer", "saramagroup", "constructor", "Attach"} {
			t.Run(fmt.Sprint(name, "/cooperative=", cooperative), func(t *testing.T) {
				t.Parallel()
				p := newPlay(t, goHosts[name], cooperative)
				p.latency = 10 * heartbeat // longer than the members take to join
				var b player
				p.step("the first join", 1, func() { p.join("a", "") })
				p.step("a join", 2, func() { b = p.join("b", "") })

				p.heat.Add(1)
				round := p.step("Rejoin", 2, func() { p.must(b.rejoin("test")) })

				if got := round.Topics[0].Signals["heat"]; got[0] != 1 {
					t.Errorf("got the heat %v, want 1", got)
				}
			})
		}
	}
}

func TestSaramasUserDataReachesTheAssignor(t *testing.T) {
	for _, name := range []string{"saramagroup", "constructor", "Attach"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPlay(t, func(s seat) player {
				s.assignor = struct{ strategy.Assignor }{s.assignor} // hides the hook UserData
				return goHosts[name](s)
			}, false)

			round := p.step("the first join", 1, func() { p.join("a", "") })

			if got := string(round.Members[0].UserData); got != configuredData {
				t.Errorf("got the user data %q, want %q", got, configuredData)
			}
		})
	}
}
