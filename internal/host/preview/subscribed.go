package preview

import "github.com/assignkit/assignkit/strategy"

// Subscribed returns g with only the topics that have a subscriber, as a live
// leader knows no others. They could change how an assignor breaks ties.
func Subscribed(g *strategy.Group) *strategy.Group {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return g // the assignor reports the invalid group
	}

	known := *t.Group
	known.Topics = make([]strategy.Topic, 0, len(g.Topics))
	for i := range t.Group.Topics {
		if len(t.Subscribers(i)) > 0 {
			known.Topics = append(known.Topics, t.Group.Topics[i])
		}
	}

	if len(known.Topics) == len(g.Topics) {
		return g
	}
	return &known
}
