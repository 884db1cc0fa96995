package strategytest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/strategy"
)

// groupsLike returns the author's group and variations of it, from fixed seeds.
func groupsLike(model *strategy.Group) []testGroup {
	if model == nil {
		return nil
	}

	model = subscribed(model)
	all := []testGroup{{"Options.Like", model}}
	if model.Check() != nil || len(model.Members) == 0 {
		return all
	}

	for seed := range uint64(30) {
		g := vary(model, rand.New(rand.NewPCG(seed, 2028)))
		all = append(all, testGroup{fmt.Sprintf("Options.Like, variation %d", seed), g})
	}
	return all
}

// subscribed returns a copy in which members with nil Topics subscribe to all.
func subscribed(model *strategy.Group) *strategy.Group {
	model = model.Clone()
	for i := range model.Members {
		member := &model.Members[i]
		if member.Topics != nil {
			continue
		}
		for _, t := range model.Topics {
			member.Topics = append(member.Topics, t.Name)
		}
	}
	return model
}

// vary draws members from the model, so that some are absent and some have
// copies. It lets some drain, and gives the partitions arbitrary owners.
func vary(model *strategy.Group, random *rand.Rand) *strategy.Group {
	group := &strategy.Group{Name: model.Name, Generation: 9, Topics: model.Topics}
	drawn := map[string]bool{}
	for n := range 1 + random.IntN(2*len(model.Members)) {
		member := model.Members[random.IntN(len(model.Members))]
		if drawn[member.ID] {
			member.ID = fmt.Sprintf("%s-copy-%d", member.ID, n)
			member.InstanceID = ""
		}
		drawn[member.ID] = true
		member.Owned = nil
		member.Generation = strategy.NoGeneration
		member.Draining = random.IntN(8) == 0
		group.Members = append(group.Members, member)
	}

	group.Leader = group.Members[0].ID
	shape{members: len(group.Members)}.claim(random, group)

	// Until it is cloned, the group shares slices and maps with the model.
	return group.Clone()
}

// checkLabels looks for labels that the assignor reads, and that no member of
// any test group has. With Options.Like, that is a fault.
func (c *checker) checkLabels() {
	inputs, err := ask(c, "Inputs", func() []string { return strategy.InputsOf(c.shared) })
	if err != nil && c.Like != nil {
		c.fault(failure("Inputs", err))
	}

	var missing []string
	for _, input := range inputs {
		label, isLabel := strings.CutPrefix(input, strategy.InputLabels+".")
		if isLabel && !slices.ContainsFunc(c.groups, func(g testGroup) bool { return g.hasLabel(label) }) {
			missing = append(missing, fmt.Sprintf("the label %q", label))
		}
	}
	if len(missing) == 0 {
		return
	}

	p := problemf("the assignor reads %s, which no member has", strings.Join(missing, " and "))
	if c.Like == nil {
		c.notef("%s; give it to one in Options.Like", p.text)
		return
	}
	c.fault(p.fixedBy(fixLabel))
}

func (g testGroup) hasLabel(name string) bool {
	return slices.ContainsFunc(g.Members, func(m strategy.Member) bool {
		_, ok := m.Labels[name]
		return ok
	})
}
