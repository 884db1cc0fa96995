package strategytest

import (
	"context"
	"math/rand/v2"
	"strings"

	"github.com/assignkit/assignkit/strategy"
)

// checkHistory plays every history on one instance, and judges each round and
// each stable group.
func checkHistory(c *checker) {
	assignor, ok := c.another()
	if !ok {
		return
	}
	leader := &hooks{checker: c, assignor: assignor}

	// A failed call may spoil the instance, so the first fault ends the rule.
	for seed, h := range histories(c.Like) {
		steps, ok := leader.play(h, uint64(seed))
		if !ok {
			return
		}
		for _, s := range steps {
			c.noteMissedBalance(s.stable, h.with)
			c.noteIdleMember(s.stable, h.with)
		}
	}
	leader.noteForgottenTopics()
}

// A step is one rebalance of a history.
type step struct {
	first  testGroup           // the group in the first round
	answer strategy.Assignment // for that group
	stable testGroup           // the group after the last round
}

// play runs a history, and reports whether all went well. The members take
// turns with the hooks of the one instance.
func (h *hooks) play(played history, seed uint64) ([]step, bool) {
	group := &liveGroup{Group: played.start.Clone(), with: played.with, random: rand.New(rand.NewPCG(seed, 2031))}
	last, ok := h.rebalance(group, played.start.name)
	steps := []step{last}

	var past []string
	for _, next := range played.events {
		if !ok {
			return nil, false
		}
		back := group.paused
		group.paused = nil
		next.apply(group)
		group.Members = append(group.Members, back...)

		past = append(past, next.name)
		last, ok = h.rebalance(group, played.start.name+", after "+strings.Join(past, ", "))
		steps = append(steps, last)
	}
	return steps, ok && h.repeats(last, group.random)
}

// rebalance plays rounds until no partition is withheld.
func (h *hooks) rebalance(group *liveGroup, name string) (step, bool) {
	s := step{first: testGroup{name, group.Group}}
	if !h.welcome(s.first) {
		return s, false
	}

	for round := 1; ; round++ {
		given := testGroup{name, group.Group}
		answer, ok := h.round(given)
		if !ok {
			return s, false
		}
		if round == 1 {
			s.answer = answer
		}

		// The result is judged by the user data that it was made for.
		s.stable = testGroup{name, nextRound(given.Group, &answer)}
		group.Group = s.stable.Clone()
		if !h.receiveAll(given, &answer, group.Members) {
			return s, false
		}

		left := group.remove(group.stopped)
		group.stopped = ""
		switch {
		case !left && !answer.Withholds():
			return s, true
		case round > maxRoundsIfStable:
			h.unsettled(s.first, maxRoundsIfStable, given.Group, &answer)
			return s, false
		}
	}
}

// welcome gives new members the user data of an instance that has had no
// assignment, and reports whether that went well.
func (c *checker) welcome(group testGroup) bool {
	fresh := &hooks{checker: c, assignor: c.shared}
	ok := true
	for i := range group.Members {
		member := &group.Members[i]
		if ok && member.Generation == strategy.NoGeneration && member.UserData == nil {
			member.UserData, ok = fresh.userData(group, member, "")
		}
	}
	return ok
}

// round calls Assign, and records a fault unless the result is valid.
func (h *hooks) round(group testGroup) (strategy.Assignment, bool) {
	got := h.assign(context.Background(), h.assignor, group)
	if got.err != nil {
		h.faultAt(group, failure("Assign", got.err))
		return strategy.Assignment{}, false
	}

	problems := h.judge(group, got)
	h.faultAt(group, problems...)
	return deepCopy(&got.answer), len(problems) == 0
}

// repeats reports whether a leader without the history makes the step's first
// assignment too.
func (c *checker) repeats(s step, random *rand.Rand) bool {
	if len(c.shownBy) > 0 {
		return true // an earlier fault could explain a difference
	}

	got := c.assignDirect(context.Background(), c.shared, testGroup{s.first.name, shuffled(s.first.Group, random)})
	problems := unrepeatable(&s.answer, got, "with another leader")
	c.faultAt(s.first, problems...)
	return len(problems) == 0
}
