package previewcheck

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/assignkit/assignkit/strategy"
)

// A tape holds the group that an assignor first got in each generation. Later
// calls vary: hosts probe assignors, and the embedded broker may name several
// leaders after one has left.
type tape struct {
	mu         sync.Mutex
	generation int32
	groups     []string
}

// record returns a policy whose assignors write to the tape.
func (t *tape) record(p policy) policy {
	create := p.create
	p.create = func() strategy.Assignor { return recorder{create(), t} }
	return p
}

func (t *tape) read() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.groups)
}

type recorder struct {
	strategy.Assignor
	tape *tape
}

func (r recorder) Unwrap() strategy.Assignor { return r.Assignor }

func (r recorder) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	// Java's sticky format, which Sarama's shares, holds the generation.
	text := printGroup(g, !strings.HasSuffix(r.Name(), "sticky"))

	r.tape.mu.Lock()
	if g.Generation > r.tape.generation {
		r.tape.generation = g.Generation
		r.tape.groups = append(r.tape.groups, text)
	}
	r.tape.mu.Unlock()
	return r.Assignor.Assign(ctx, g)
}

// printGroup prints every field of a group, except what the broker chooses: the
// leader, its rack, the end of each id, and the number of the generation.
func printGroup(live *strategy.Group, userData bool) string {
	g := live.Clone()
	for i := range g.Topics {
		g.Topics[i].Racks, g.Topics[i].LeaderRacks = nil, nil
	}

	lines := []string{fmt.Sprintf("%s %+v", g.Name, g.Topics)}
	for _, m := range g.Members {
		m.ID, _, _ = strings.Cut(m.ID, "-")
		m.Capacity = m.Share() // no capacity counts as 1, and a draining member sends none
		if m.Generation != strategy.NoGeneration {
			m.Generation = g.Generation - m.Generation
		}
		if !userData {
			m.UserData = nil
		}
		lines = append(lines, fmt.Sprintf("%+v", m))
	}
	return strings.Join(lines, "\n  ")
}
