package main

import (
	"context"
	"strings"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// label is the member label that names the tier.
const label = "tier"

// labels is an assignor that pins topics to tiers of members. For example, only
// members with the label tier=gold read gold.orders. Any subscriber may read a
// topic without a tier prefix. Any subscriber may also read a topic whose tier
// has no subscriber, so that no topic goes unread.
//
// The assignor states this as a constraint, within which sticky balances. If
// Assign fails, the host's fallback keeps the constraint too.
type labels struct{}

var _ strategy.Balancer = labels{}

func (labels) Name() string { return "labels" }

// Version returns the version that appears in the lock file and the log.
func (labels) Version() string { return version }

func (l labels) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return sticky.Assignor{Within: l}.Assign(ctx, g)
}

// Constraints says which members may read a partition.
func (labels) Constraints(_ context.Context, t *strategy.Table) (strategy.Constraints, error) {
	readers := readersByTier(t.Group)
	eligible := func(member, partition int) bool {
		topic := t.Name(partition).Topic
		return tier(topic) == t.Group.Members[member].Labels[label] || !readers[tier(topic)][topic]
	}
	return strategy.Constraints{Eligible: eligible}, nil
}

// Balance lets previews judge the assignor by partition counts.
func (l labels) Balance(context.Context, *strategy.Table) (strategy.Balance, error) {
	return strategy.Balance{Assignor: l.Name()}, nil
}

// readersByTier returns the topics that each tier's members subscribe to. It
// ignores draining members.
func readersByTier(g *strategy.Group) map[string]map[string]bool {
	readers := map[string]map[string]bool{}
	for i := range g.Members {
		m := &g.Members[i]
		t := m.Labels[label]
		if t == "" || m.Draining {
			continue
		}
		if readers[t] == nil {
			readers[t] = map[string]bool{}
		}
		for _, topic := range m.Topics {
			readers[t][topic] = true
		}
	}
	return readers
}

// tier returns the part of a topic's name before the first dot, or "" without a
// dot.
func tier(topic string) string {
	before, _, found := strings.Cut(topic, ".")
	if !found {
		return ""
	}
	return before
}
