package previewcheck

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A generator draws events, and tracks the group so that each changes something.
type generator struct {
	*rand.Rand
	described bool // the protocol carries labels, capacities and draining
	deploys   bool
	numbers   []int // for the names of future members
	group     *strategy.Group
}

// drawScenario starts with one member, and each step concerns one member or
// topic. Simultaneous events would reach a live group in an arbitrary order.
func drawScenario(r *rand.Rand, a strategy.Assignor, deploys bool) *simulation.Scenario {
	const events = 8
	g := &generator{Rand: r, deploys: deploys, numbers: r.Perm(events + 1), group: &strategy.Group{Name: "g"}}
	g.described = a.Name() != protocol.StickyName && !describe.IsRaw(a)
	for _, name := range []string{"a", "b", "c"} {
		g.group.Topics = append(g.group.Topics, strategy.Topic{Name: name, Partitions: 1 + r.Int32N(9)})
	}
	g.join()
	s := &simulation.Scenario{Group: *g.group.Clone()}
	for len(s.Events) < events {
		e := g.event()
		if e != nil {
			s.Events = append(s.Events, e)
		}
	}
	if r.IntN(4) == 0 {
		s.Events = append(s.Events, simulation.Delete{Topics: g.group.Members[0].Topics[:1]})
	}
	return s
}

// event returns nil if the event that it drew is not possible.
func (g *generator) event() simulation.Event {
	i := g.IntN(len(g.group.Members))
	m := &g.group.Members[i]
	id := []string{m.ID}
	switch kind := g.IntN(12); {
	case kind == 10 && g.deploys:
		return g.deploy()
	case kind < 4 || len(g.group.Members) == 1:
		return g.join()
	case kind < 6:
		g.group.Members = slices.Delete(g.group.Members, i, i+1)
		return simulation.Leave{Members: id}
	case kind >= 10:
		g.group.Members = slices.Delete(g.group.Members, i, i+1)
		return simulation.Change{Leave: id} // a crash
	case kind == 6:
		topic := &g.group.Topics[g.IntN(len(g.group.Topics))]
		if !slices.Contains(m.Topics, topic.Name) {
			return nil
		}
		topic.Partitions += 1 + g.Int32N(4)
		return simulation.Grow{Topics: map[string]int32{topic.Name: topic.Partitions}}
	case kind == 7:
		topics := g.subscription()
		if slices.Equal(topics, m.Topics) {
			return nil
		}
		m.Topics = topics
		return simulation.Set{Members: id, Topics: topics}
	case !g.described:
		return nil
	case kind == 8:
		m.Capacity = (m.Capacity + 1 + g.Int32N(3)) % 4
		return simulation.Set{Members: id, Capacity: new(m.Capacity)}
	}
	other := map[string]string{"gold": "trial", "trial": "gold"}
	m.Labels = map[string]string{"tier": other[m.Labels["tier"]]}
	return simulation.Set{Members: id, Labels: m.Labels}
}

// deploy replaces up to three members. It spares those that have drained, as no
// consumer starts in that state.
func (g *generator) deploy() simulation.Event {
	deploy := simulation.Deploy{Surge: g.IntN(2), MaxUnavailable: g.IntN(3)}
	for i := range min(len(g.group.Members), 3) {
		m := &g.group.Members[i]
		if !strings.Contains(m.ID, "~") && (m.Capacity > 0 || !g.described) {
			deploy.Members = append(deploy.Members, m.ID)
			m.ID += "~2"
		}
	}
	if deploy.Members == nil {
		return nil
	}
	return deploy
}

func (g *generator) join() simulation.Event {
	m := strategy.Member{ID: fmt.Sprint("m", g.numbers[0]), Topics: g.subscription()}
	g.numbers = g.numbers[1:]
	if g.described {
		m.Capacity = 1 + g.Int32N(2)
		m.Labels = map[string]string{"tier": []string{"gold", "trial"}[g.IntN(2)]}
	}
	g.group.Members = append(g.group.Members, m)
	return simulation.Join{Members: []strategy.Member{m}}
}

func (g *generator) subscription() []string {
	topics := []string{"a", "b", "c"}
	omitted := g.IntN(8)
	if omitted < len(topics) {
		return slices.Delete(topics, omitted, omitted+1)
	}
	return topics
}
