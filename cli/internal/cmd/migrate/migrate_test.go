package migrate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/assignkit/assignkit/strategies/standard"
)

func TestNames(t *testing.T) {
	for item, want := range map[string]string{
		"range":              "range false",
		"range-even":         "range false",
		"sticky?cooperative": "cooperative-sticky true",
		"cooperative-sticky": "cooperative-sticky true",
		"org.apache.kafka.clients.consumer.CooperativeStickyAssignor": "cooperative-sticky true",
		"RoundRobinAssignor": "roundrobin false",
		"mine=eager":         "mine false",
		"mine=cooperative":   "mine true",
		"mine=lazy":          `error: "mine=lazy" is not NAME=eager or NAME=cooperative`,
		"=eager":             `error: "=eager" is not NAME=eager or NAME=cooperative`,
		"mine":               "error: unknown strategy \"mine\"",
		"sticky?tolerance=x": "error: ",
		"range?wire=chunks":  "chunks false",
	} {
		n, err := parseName(item)
		got := fmt.Sprintf("%s %v", n.wire, n.cooperative)
		if err != nil {
			got = "error: " + err.Error()
		}
		if got != want && (err == nil || !strings.HasPrefix(got, want)) || err == nil && n.spec != item {
			t.Errorf("%s: %+v, %s, want %s", item, n, got, want)
		}
	}
	if _, err := parse([]string{"range", "range-even"}); err == nil ||
		!strings.Contains(err.Error(), `the same wire name, "range"`) {
		t.Errorf("%v", err)
	}
}

// winner independently computes which assignors the coordinator may select.
// Each member votes for the first assignor in its list that all members
// support.
func winner(lists ...[]strategyName) (names []string) {
	votes, most := map[string]int{}, 0
	for _, list := range lists {
		for _, n := range list {
			if !slices.ContainsFunc(lists, func(other []strategyName) bool {
				return !slices.ContainsFunc(other, func(o strategyName) bool { return o.wire == n.wire })
			}) {
				votes[n.wire]++
				most = max(most, votes[n.wire])
				break
			}
		}
	}
	for name, n := range votes {
		if n == most {
			names = append(names, name)
		}
	}
	return names
}

// In any migration, each step must select an assignor with the most votes. A
// member is rejected only if it shares no assignor with the group. After a
// rejection, the suggested deploys must succeed.
func TestAnyChange(t *testing.T) {
	some := rapid.Custom(func(t *rapid.T) []strategyName {
		var list []strategyName
		for _, name := range rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"range", "roundrobin", "sticky", "cooperative-sticky"}), 1, 4, rapid.ID[string]).Draw(t, "names") {
			list = append(list, strategyName{spec: name, wire: name, cooperative: name == "cooperative-sticky"})
		}
		return list
	})
	rapid.Check(t, func(t *rapid.T) {
		lists := rapid.SliceOfN(some, 2, 4).Draw(t, "lists")
		members, static := rapid.IntRange(1, 6).Draw(t, "members"), rapid.Bool().Draw(t, "static")
		m, err := preview(context.Background(), lists, members, static)
		if err != nil {
			t.Fatal(err)
		}
		has := slices.Repeat([][]strategyName{lists[0]}, members)
		want := 1
		for i, s := range m.steps {
			if i > 0 {
				at := s.member - 1
				others := slices.Delete(slices.Clone(has), at, at+1)
				counted := others
				if static { // a stopped static member stays in the group, so its old list still counts
					counted = has
				}
				if away := winner(counted...); s.away == "" != (len(others) == 0) || s.away != "" && !slices.Contains(away, s.away) {
					t.Fatalf("%+v: away %q", s, away)
				}
				common := len(counted) == 0 || slices.ContainsFunc(lists[s.deploy], func(n strategyName) bool {
					return !slices.ContainsFunc(counted, func(list []strategyName) bool {
						return !slices.ContainsFunc(list, func(o strategyName) bool { return o.wire == n.wire })
					})
				})
				if s.refused == common {
					t.Fatalf("%+v: refused, though in common: %v", s, common)
				}
				if s.refused {
					break
				}
				has[at] = lists[s.deploy]
				want++
			}
			cooperative := 0
			for _, list := range has {
				if len(list) == 1 && list[0].cooperative {
					cooperative++
				}
			}
			if !slices.Contains(winner(has...), s.then) || s.cooperative != cooperative {
				t.Fatalf("%+v: winner %q, %d cooperative", s, winner(has...), cooperative)
			}
		}
		if m.refused() == nil {
			if want != 1+members*(len(lists)-1) || m.failure() != nil || m.instead() != nil {
				t.Fatalf("%d steps, %v", want, m.failure())
			}
			return
		}
		if err := m.failure(); err == nil || !strings.Contains(err.Error(), "INCONSISTENT_GROUP_PROTOCOL") {
			t.Fatalf("%v", err)
		}
		better, err := preview(context.Background(), append([][]strategyName{lists[m.refused().deploy-1]}, m.instead()...), members, static)
		if err != nil || better.refused() != nil {
			t.Fatalf("%v, %+v", err, better)
		}
	})
}

func TestEnds(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	list := []strategyName{{spec: "range", wire: "range"}}
	if _, err := preview(ctx, [][]strategyName{list, list}, 3, false); err == nil {
		t.Error("it goes on")
	}
}
