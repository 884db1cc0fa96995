package strategytest

import (
	"fmt"
	"math/rand/v2"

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
