package main

import (
	"context"
	"slices"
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
// The assignor removes the forbidden topics from each member's subscription,
// and then delegates to the sticky assignor.
type labels struct{}

func (labels) Name() string { return "labels" }

// Version returns the version that appears in the lock file and the log.
func (labels) Version() string { return version }

func (labels) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	readers := readersByTier(g)
	own := g.Clone()
	for i := range own.Members {
		m := &own.Members[i]
		m.Topics = slices.DeleteFunc(m.Topics, func(topic string) bool {
			t := tier(topic)
			return t != m.Labels[label] && readers[t][topic]
		})
	}
	return sticky.Assignor{}.Assign(ctx, own)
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
