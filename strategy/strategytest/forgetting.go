package strategytest

import (
	"slices"

	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// noteForgottenTopics plays one history with plain names of topics, and again
// with each form of real names. An assignor that misreads a name in its claims
// or user data stays valid, and shows only by its moves.
func (h *hooks) noteForgottenTopics() {
	steps, ok := h.play(historyOn(func(n int) string { return string(rune('a' + n)) }), 0)
	if !ok {
		return
	}
	plain := movesAmongStayers(steps)

	for form := range topicForms {
		renamed := historyOn(func(n int) string { return topicName(form, n) })
		steps, ok := h.play(renamed, 0)
		if !ok {
			return
		}

		// The margin allows for an assignor that hashes the names.
		if moves := movesAmongStayers(steps); moves > 2*plain+renamed.start.partitions()/2 {
			h.notef("with topics named like %q and %q, joins and leaves cause %d moves between the other members, "+
				"but %d with names of one letter; %s",
				topicName(form, 0), topicName(form, 1), moves, plain, fixForgotten)
			return
		}
	}
}

// movesAmongStayers counts the moves between members that are in the group
// before and after a step.
func movesAmongStayers(steps []step) int {
	moves := 0
	for i := 1; i < len(steps); i++ {
		before := steps[i-1].stable.Members
		kept := map[strategy.TopicPartition]string{}
		for _, m := range before {
			if slices.ContainsFunc(steps[i].stable.Members, hasID(m.ID)) {
				for _, p := range partitionlist.Flatten(m.Owned) {
					kept[p] = m.ID
				}
			}
		}

		for _, m := range steps[i].stable.Members {
			for _, p := range partitionlist.Flatten(m.Owned) {
				if old, ok := kept[p]; ok && old != m.ID && slices.ContainsFunc(before, hasID(m.ID)) {
					moves++
				}
			}
		}
	}
	return moves
}

func hasID(id string) func(strategy.Member) bool {
	return func(m strategy.Member) bool { return m.ID == id }
}
