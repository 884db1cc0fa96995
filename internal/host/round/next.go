package round

import (
	"slices"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/strategy"
)

// Next returns the group once the decision's moves are complete, as the input
// of a dry run. joined has the members as they joined. Their draining flags are
// restored from it, because a deploy shows the assignor other flags.
func (d *Decision) Next(joined []strategy.Member) *strategy.Group {
	was := d.Group
	g := &strategy.Group{
		Name: was.Name, Generation: was.Generation + 1, Leader: was.Leader,
		Topics: slices.Clone(was.Topics), Members: slices.Clone(was.Members),
	}

	owned := d.Assignment.Members
	if d.Assignment.Withholds() {
		t, err := strategy.Tabulate(was)
		if err == nil { // always, as the assignor has accepted the group
			owned = t.Assignment(handover.Destinations(t, &d.Assignment)).Members
		}
	}

	draining := map[string]bool{}
	for _, m := range joined {
		draining[m.ID] = m.Draining
	}
	for i := range g.Members {
		m := &g.Members[i]
		m.Owned, m.Generation = owned[m.ID], max(was.Generation, 0)
		m.Releasing, m.Expecting = nil, nil
		m.Draining = draining[m.ID]
	}
	return g
}
