package previewcheck

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/examples/assignors"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// undeclared hides an assignor's signals.
type undeclared struct{ strategy.Assignor }

func (u undeclared) Unwrap() strategy.Assignor { return u.Assignor }
func (undeclared) Signals() []string           { return nil }

func TestPreviewWithLagMatchesLiveGroup(t *testing.T) {
	embeddedtest.RunVirtual(t, "declared", func(t *testing.T) {
		compareWithLag(t, assignors.Isolate, []int{1, 6, 5})
	})
	embeddedtest.RunVirtual(t, "undeclared", func(t *testing.T) {
		compareWithLag(t, undeclared{assignors.Isolate}, []int{4, 4, 4})
	})
}

func compareWithLag(t *testing.T, a strategy.Assignor, wantCounts []int) {
	const text = `
group: g
topics: {orders: {partitions: 12, signals: {lag: [0, 0, 0, 0, 0, 0, 0, 50, 0, 0, 0, 0]}}}
members: [a]
events: [{join: b}, {join: c}]`
	s, err := simulation.Read("lag.yaml", strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	preview, err := simulation.Run(t.Context(), s, a.Name(), a)
	if err != nil {
		t.Fatal(err)
	}
	p := policy{create: func() strategy.Assignor { return a }}
	live := startGroup(t, p, preview.Steps[0].Group, func(c *consumer.Config) {
		c.Commits = consumer.CommitManual // the lag stays
		c.Signals.Interval = time.Second
	})
	live.settle()
	embeddedtest.Produce(t, live.cluster, "orders", 7, 50)
	live.settle()
	last := preview.Steps[2]
	for _, m := range last.Group.Members[1:] {
		live.join(m)
		live.settle()
	}
	got, want := fmt.Sprint(last.Assignment.Members), fmt.Sprint(live.owners())
	if got != want {
		t.Errorf("preview = %s, want the live group's %s", got, want)
	}
	counts := []int{last.Assignment.Count("a"), last.Assignment.Count("b"), last.Assignment.Count("c")}
	if !slices.Equal(counts, wantCounts) {
		t.Errorf("partitions of each member = %v, want %v", counts, wantCounts)
	}
}
