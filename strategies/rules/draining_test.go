package rules_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// Each of these rules fails, or excludes a member, if the group's lists lack
// that member.
func TestRulesSeeTheirMember(t *testing.T) {
	const peers = `group.members_with["zone=" + member.labels.zone]`
	for name, config := range map[string]rules.Config{
		"capacity": {Capacity: `1 / len(` + peers + `)`},
		"limit":    {Limit: `12 / len(` + peers + `) + 12`},
		"prefer":   {Prefer: `1 / len(` + peers + `)`},
		"listed":   {Eligible: `member.id in ` + peers},
		"by zone":  {Eligible: `partition.number % len(` + peers + `) == findIndex(` + peers + `, # == member.id)`},
		"by rack":  {Eligible: `filter(group.racks, true)[partition.number % len(group.racks)] == member.rack`},
		"together": {Together: `partition.number % len(group.racks)`},
	} {
		a := mustNew(t, config)
		for seed := range uint64(200) {
			g := zoned(rand.New(rand.NewPCG(seed, 0)))
			got, err := a.Assign(t.Context(), g)
			if err != nil || len(got.Unassigned) > 0 {
				t.Fatalf("%s, seed %d: %v unassigned, error %v; want neither", name, seed, got.Unassigned, err)
			}

			stays := false
			drained := 0
			for _, m := range g.Members {
				stays = stays || !m.Draining
				if m.Draining {
					drained += got.Count(m.ID)
				}
			}
			if stays && drained > 0 {
				t.Fatalf("%s, seed %d: draining members have %d partitions, want 0", name, seed, drained)
			}
		}
	}
}

// zoned draws a group in which each member drains with a chance of one in two.
func zoned(r *rand.Rand) *strategy.Group {
	g := &strategy.Group{Topics: []strategy.Topic{{Name: "orders", Partitions: 12}}}
	for i := range 1 + r.IntN(5) {
		zone := fmt.Sprint("zone-", r.IntN(3))
		g.Members = append(g.Members, strategy.Member{
			ID: fmt.Sprint("m", i), Topics: []string{"orders"}, Draining: r.IntN(2) == 0,
			Rack: zone, Labels: map[string]string{"zone": zone},
		})
	}
	return g
}

func TestConstraintsBindDrainingMembers(t *testing.T) {
	g := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "orders", Partitions: 2}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"orders"}, Draining: true, Rack: "x"}},
	}
	a := mustNew(t, rules.Config{Eligible: `partition.number == 0 && member.rack in group.racks`})

	got, err := a.Assign(t.Context(), g)
	if err != nil || fmt.Sprint(got.Members) != "map[a:[{orders [0]}]]" {
		t.Errorf("got %v, %v; want only partition 0 on a", got.Members, err)
	}
}
