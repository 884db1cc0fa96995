package previewcheck

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

var editions = []string{
	"",
	"capacity: \"member.labels.tier == 'gold' ? 3 : 1\"",
	"capacity: \"member.labels.tier == 'gold' ? 1 : 4\"\noptions: {max_moves: 2}",
	"weight: partition.number + 1",
	"eligible: partition.topic != 'a' || member.labels.tier == 'gold'",
	"together: partition.number",
	"limit: \"member.labels.tier == 'gold' ? 8 : 3\"",
}

// After a scenario, the rules are edited several times. Within 15 s the group has
// the owners that a preview from its present state showed. If that preview leaves
// an owned partition unread, nothing moves.
func TestPreviewMatchesAnEdit(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+cmp.Or(*seedCount, 12); seed++ {
		embeddedtest.RunVirtual(t, strconv.FormatUint(seed, 10), func(t *testing.T) { compareEdits(t, seed) })
	}
}

func compareEdits(t *testing.T, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 1))
	path := filepath.Join(t.TempDir(), "p.yaml")
	edit := func(i int) {
		if err := os.WriteFile(path, []byte("name: p\n"+editions[i]), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p := policy{name: "p", create: func() strategy.Assignor {
		a, err := strategy.Parse("rules:" + path + []string{"", "?cooperative"}[seed%2])
		if err != nil {
			t.Fatal(err)
		}
		return a
	}}
	decided := r.IntN(len(editions))
	edit(decided)
	s := drawScenario(r, p.create())
	live := startGroup(t, p, &s.Group, func(*consumer.Config) {})
	state := previewOf(t, p, s)
	for _, event := range s.Events {
		live.settle()
		live.apply(event)
	}
	live.settle()
	for range 4 {
		next := (decided + 1 + r.IntN(len(editions)-1)) % len(editions)
		edit(next)
		after := previewOf(t, p, &simulation.Scenario{Group: *state})
		if !dropsPartitions(state, after) {
			state, decided = after, next
		}
		time.Sleep(15 * time.Second)
		want := map[string][]strategy.TopicPartitions{}
		for _, m := range state.Members {
			want[m.ID] = m.Owned
		}
		if got := live.owners(); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("after the edit %q:\npreview %v\nlive    %v", editions[next], want, got)
		}
	}
}

// previewOf returns the group at the end of a scenario.
func previewOf(t *testing.T, p policy, s *simulation.Scenario) *strategy.Group {
	preview, err := simulation.Run(t.Context(), s, p.name, p.create())
	if err != nil {
		t.Fatal(err)
	}
	last := preview.Steps[len(preview.Steps)-1]
	g := last.Group.Clone()
	for i := range g.Members {
		m := &g.Members[i]
		m.Owned, m.Generation = last.Assignment.Members[m.ID], g.Generation
	}
	g.Generation++
	return g
}

func dropsPartitions(before, after *strategy.Group) bool {
	was, _ := strategy.Tabulate(before)
	is, _ := strategy.Tabulate(after)
	for i := range was.Unowned() {
		if was.Owner(i) != strategy.NoOwner && is.Owner(i) == strategy.NoOwner {
			return true
		}
	}
	return false
}
