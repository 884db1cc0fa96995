package page

import (
	"math"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/internal/balance"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// OfResults builds a case from one or more results of [simulation.Run] for the
// same scenario. The caller fills in Summary. It fails only for an invalid
// group.
//
// total is the number of results in all cases of the page, or 0 if that is not
// known. It tells which steps the heatmaps show, so the case need not hold all.
func OfResults(name string, results []*simulation.Result, total int) (Case, error) {
	c := Case{Name: name}
	collector := newCollector()
	for _, step := range results[0].Expand(simulation.Members) {
		t, err := strategy.Tabulate(step.Group)
		if err != nil {
			return Case{}, err
		}
		c.Events = append(c.Events, step.Event)
		c.Optimum = append(c.Optimum, optimalSkew(t, &step.Metrics))
		collector.register(t.Group)
	}
	collector.number()
	c.Members, c.Topics = collector.members, collector.topics

	bounds := split(len(c.Events), len(c.Events))
	switch budget := planFor(total); {
	case !budget.mapped:
		c.strip()
		bounds = []int{0}
	case total > 0:
		c.bounds = budget.columns(len(c.Events))
		bounds = c.bounds
	}

	for _, r := range results {
		series, err := collector.series(r, bounds[1:])
		if err != nil {
			return Case{}, err
		}
		c.Series = append(c.Series, series)
	}
	return c, nil
}

// optimalSkew returns the skew of an optimal assignment. It returns NaN if
// partitions have weights, the group is empty, or the solver reaches its work
// limit.
func optimalSkew(t *strategy.Table, m *strategy.Metrics) float64 {
	if m.Bound || m.Members == 0 {
		return math.NaN()
	}
	start, subscribers := t.Subscriptions()
	best, err := balance.Optimum(&balance.Problem{
		Partitions: t.Sizes(), Members: len(t.Group.Members), Capacity: t.Shares(),
		Start: start, Subscribers: subscribers,
	}, balance.Options{})
	if err != nil || best.Stopped != balance.Complete {
		return math.NaN()
	}
	least, most := math.Inf(1), math.Inf(-1)
	for i, n := range best.Loads {
		if share := t.Group.Members[i].Share(); share > 0 {
			load := float64(n) / float64(share)
			least, most = min(least, load), max(most, load)
		}
	}
	if most < least { // all members are draining
		return 0
	}
	return most - least
}

// A collector numbers the members and partitions of all steps, and computes
// each step's differences from the previous one.
type collector struct {
	members []string
	topics  []Topic
	member  map[string]int32 // index into members
	topic   map[string]int   // index into topics
	base    []int32          // number of the first partition of each topic

	loads  []Load // the members' loads after the previous step
	owners []int32
}

func newCollector() *collector {
	return &collector{member: map[string]int32{}, topic: map[string]int{}}
}

// register adds new members and topics, in order of first appearance.
func (c *collector) register(g *strategy.Group) {
	for i := range g.Members {
		id := g.Members[i].ID
		if _, ok := c.member[id]; !ok {
			c.member[id] = int32(len(c.members))
			c.members = append(c.members, id)
		}
	}
	for i := range g.Topics {
		t := &g.Topics[i]
		k, ok := c.topic[t.Name]
		if !ok {
			k = len(c.topics)
			c.topic[t.Name] = k
			c.topics = append(c.topics, Topic{Name: t.Name})
		}
		c.topics[k].Partitions = max(c.topics[k].Partitions, t.Partitions)
	}
}

// number assigns consecutive partition indexes across all topics.
func (c *collector) number() {
	c.base = make([]int32, len(c.topics)+1)
	for i := range c.topics {
		c.base[i+1] = c.base[i] + c.topics[i].Partitions
	}
	c.loads, c.owners = make([]Load, len(c.members)), make([]int32, c.base[len(c.topics)])
}

// forget resets the collector before it processes the next strategy's steps.
func (c *collector) forget() {
	for i := range c.loads {
		c.loads[i] = Load{Member: int32(i), Partitions: Gone}
	}
	for i := range c.owners {
		c.owners[i] = Gone
	}
}

// series converts a result. Only the step before each of the ends gets its loads
// and owners.
func (c *collector) series(result *simulation.Result, ends []int) (Series, error) {
	s := Series{Name: result.Strategy, Steps: make([]Step, len(result.Steps))}
	for i := range result.Steps {
		source := &result.Steps[i]
		verdict := judge.OfStep(source)
		s.Steps[i] = Step{
			Metrics: source.Metrics, Rounds: source.Rounds, Withheld: verdict.Withheld, Intended: verdict.Intended,
		}
	}

	c.forget()
	for _, end := range ends {
		if err := c.addChanges(&s.Steps[end-1], result.Step(end-1, simulation.Owners)); err != nil {
			return Series{}, err
		}
	}
	return s, nil
}

// addChanges gives out the loads and owners of source that have changed since
// the last call.
func (c *collector) addChanges(out *Step, source *simulation.Step) error {
	table, err := strategy.Tabulate(source.Group)
	if err != nil {
		return err
	}

	// Members and partitions are numbered across all steps. Those that this
	// step lacks stay Gone.
	loads := make([]Load, len(c.loads))
	owners := slices.Repeat([]int32{Gone}, len(c.owners))
	for i := range loads {
		loads[i] = Load{Member: int32(i), Partitions: Gone}
	}

	group := table.Group
	numbers := make([]int32, len(group.Members))
	for i := range group.Members {
		numbers[i] = c.member[group.Members[i].ID]
		load := &loads[numbers[i]]
		load.Partitions = 0
		load.Draining = group.Members[i].Draining
	}

	for i, owner := range table.Owners(&source.Assignment) {
		topicIndex, partition := table.Locate(i)
		topic := &group.Topics[topicIndex]
		slot := &owners[c.base[c.topic[topic.Name]]+partition]
		if owner < 0 {
			// A topic without subscribers needs no owners, so it stays Gone.
			if len(table.Subscribers(topicIndex)) > 0 {
				*slot = Nobody
			}
			continue
		}

		*slot = numbers[owner]
		load := &loads[*slot]
		load.Partitions++
		if len(topic.Weights) > 0 {
			load.Load += topic.Weights[partition]
		} else {
			load.Load++
		}
	}

	// Loads are relative to capacity.
	for i := range group.Members {
		if share := group.Members[i].Share(); share > 1 {
			loads[numbers[i]].Load /= float64(share)
		}
	}

	c.compare(out, loads, owners)
	return nil
}

// compare appends the changed loads and owners to out, and saves the new state.
func (c *collector) compare(out *Step, loads []Load, owners []int32) {
	for i := range loads {
		if loads[i] != c.loads[i] {
			out.Loads = append(out.Loads, loads[i])
		}
	}
	for i, o := range owners {
		if o != c.owners[i] {
			out.Owners = append(out.Owners, Owner{Partition: int32(i), Member: o})
		}
	}
	c.loads, c.owners = loads, owners
}
