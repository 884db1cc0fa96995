package previewcheck

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/internal/wait"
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
// an owned partition unread, nothing moves, unless the edit is a rollback.
func TestPreviewMatchesAnEdit(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+cmp.Or(*seedCount, uint64(tune.Cases(48))); seed++ {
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
	s := drawScenario(r, p.create(), false)
	live := startGroup(t, p, &s.Group, func(*consumer.Config) {})
	state := previewOf(t, p, s)
	for _, event := range s.Events {
		live.settle()
		live.apply(event)
	}
	live.settle()
	replaced := -1
	for range 4 {
		next := (decided + 1 + r.IntN(len(editions)-1)) % len(editions)
		edit(next)
		after := previewOf(t, p, &simulation.Scenario{Group: *state})
		if !dropsPartitions(state, after) || next == replaced {
			state = after
			replaced, decided = decided, next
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

var badEditions = []string{
	"eligible: partition.number != 0 || member.labels.tier == 'glod'",
	"weight: 1 / (partition.number * 0)",
	"limit: 0",
	"eligible: membr.rack == 'a'",
}

// A group gets a bad edit, or a good one that is taken back while its moves wait for
// OnPrepare. Its leader may then leave. It must end as a twin that got no edit.
func TestUndoneEditLeavesNoTrace(t *testing.T) {
	tune.Slow(t)
	for seed := *firstSeed; seed < *firstSeed+cmp.Or(*seedCount, uint64(tune.Cases(48))); seed++ {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			var got, want, leader string
			embeddedtest.RunVirtual(t, "control", func(t *testing.T) { want, leader = playUndoneEdit(t, seed, "") })
			embeddedtest.RunVirtual(t, "edited", func(t *testing.T) { got, _ = playUndoneEdit(t, seed, leader) })
			if got != want {
				t.Errorf("the owners are\n%s\nwant\n%s", got, want)
			}
		})
	}
}

// warmUp is how long OnPrepare takes while an edit is in effect.
const warmUp = 40 * time.Second

// playUndoneEdit plays the control if it is not given the control's leader.
func playUndoneEdit(t *testing.T, seed uint64, controlLeader string) (owners, leader string) {
	r := rand.New(rand.NewPCG(seed, 2))
	path := filepath.Join(t.TempDir(), "p.yaml")
	write := func(text string) {
		if err := os.WriteFile(path, []byte("name: p\n"+text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	p := policy{name: "p", create: func() strategy.Assignor {
		a, err := strategy.Parse("rules:" + path + "?cooperative")
		if err != nil {
			t.Fatal(err)
		}
		return a
	}}
	write("")
	s := drawScenario(r, p.create(), false)
	var slow atomic.Bool
	prepare := func(ctx context.Context, _ *callbacks.Preparation) error {
		if slow.Load() {
			wait.Sleep(ctx, warmUp)
		}
		return nil
	}
	live := startGroup(t, p, &s.Group, func(cfg *consumer.Config) {
		cfg.Callbacks = callbacks.Chain(cfg.Callbacks, callbacks.Funcs{OnPrepare: prepare})
	})
	for _, event := range s.Events {
		live.settle()
		live.apply(event)
	}
	live.settle()
	for id := range live.members {
		if strings.HasPrefix(live.leader.Load().(string), id+"-") {
			leader = cmp.Or(controlLeader, id)
		}
	}
	// Constraints would not let a move wait for OnPrepare.
	text, bad := editions[1+r.IntN(3)], r.IntN(2) == 0
	if bad {
		text = badEditions[r.IntN(len(badEditions))]
	}
	slow.Store(true)
	if controlLeader != "" {
		write(text)
	}
	time.Sleep(time.Duration(r.Int64N(int64(warmUp))))
	if !bad {
		write("")
		time.Sleep(time.Duration(r.Int64N(int64(10 * time.Second))))
	}
	slow.Store(false)
	if r.IntN(2) == 0 && len(live.members) > 1 {
		live.apply(simulation.Leave{Members: []string{leader}})
	}
	time.Sleep(time.Minute)
	live.settle()
	write("")
	time.Sleep(time.Minute)
	return fmt.Sprint(live.owners()), leader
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
