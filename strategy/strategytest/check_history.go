package strategytest

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/partitionlist"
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
			if s.answer.Stopped == "" { // otherwise the assignor has said why it is not even
				c.noteIdleMember(s.stable, h.with)
			}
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

// A history is a group, and what happens to it.
type history struct {
	start  testGroup
	with   traits
	events []event
}

// histories returns all histories. Small and plain groups come first, because
// their messages are the easiest to read.
func histories(like *strategy.Group) []history {
	all := growing()
	random := rand.New(rand.NewPCG(1, 2030))
	add := func(start testGroup, with traits) {
		h := history{start: start, with: with, events: []event{join}}
		for range 3 {
			h.events = append(h.events, events[random.IntN(len(events))])
		}
		all = append(all, h)
	}

	for _, with := range slices.Compact(slices.Clone(madeUpTraits)) {
		for seed := range madeUpGroups {
			if group, has := madeUp(seed); has == with {
				add(group, with)
			}
		}
	}

	for i, group := range groupsLike(like) {
		playable := group.Check() == nil && len(group.Members) > 0 && len(group.Topics) > 0
		if playable && (i == 0 || i%4 == 1 && !group.large()) {
			add(group, withLike)
		}
	}
	return all
}

// growing returns histories in which one member grows to five, and two leave. A
// quota that is rounded wrongly shows only for some counts, so they try each.
func growing() []history {
	var all []history
	random := rand.New(rand.NewPCG(2, 2030))
	add := func(with traits, topics ...strategy.Topic) {
		start := testGroup{"a growing group", alikeOn(1, topics)}
		if with == withRacks {
			shape{with: with}.describe(random, &start.Topics[0])
			start.Members[0].Rack = rackName(0)
		}
		all = append(all, history{start: start, with: with, events: []event{join, join, join, join, crash, stop}})
	}

	for partitions := int32(2); partitions <= 12; partitions++ {
		add(0, strategy.Topic{Name: "t", Partitions: partitions})
	}
	add(0, strategy.Topic{Name: "t", Partitions: 1}, strategy.Topic{Name: "u", Partitions: 1})
	add(0, strategy.Topic{Name: "t", Partitions: 1}, strategy.Topic{Name: "u", Partitions: 1},
		strategy.Topic{Name: "v", Partitions: 3})
	add(0, strategy.Topic{Name: "t", Partitions: 4}, strategy.Topic{Name: "u", Partitions: 4})
	for partitions := int32(2); partitions <= 12; partitions++ {
		add(withRacks, strategy.Topic{Name: "t", Partitions: partitions})
	}
	add(withWeights, strategy.Topic{Name: "t", Partitions: 4, Weights: []float64{3, 1, 1, 1}})
	return all
}

// historyOn returns the same history for any names of its topics.
func historyOn(name func(number int) string) history {
	var topics []strategy.Topic
	for n := range 8 {
		topics = append(topics, strategy.Topic{Name: name(n), Partitions: 5})
	}
	start := testGroup{"topics like " + topics[0].Name, alikeOn(4, topics)}
	return history{start: start, events: []event{join, crash, join, stop, join, crash}}
}

// An event changes a stable group, which then rebalances.
type event struct {
	name  string
	apply func(g *liveGroup)
}

var (
	join  = event{"a join", (*liveGroup).join}
	crash = event{"a crash", (*liveGroup).crash}
	// A member that stops drains for one round, and then leaves.
	stop = event{"a stop", (*liveGroup).drain}

	events = []event{
		join, crash, stop,
		{"a replacement", (*liveGroup).replace},
		{"a pause", (*liveGroup).pause},
		{"a new partition", (*liveGroup).addPartition},
		{"a deleted topic", (*liveGroup).deleteTopic},
	}
)

// A liveGroup is a group in the course of a history. It always has a member and
// a topic.
type liveGroup struct {
	*strategy.Group
	with    traits
	random  *rand.Rand
	stopped string            // the id of the member that leaves after this round
	paused  []strategy.Member // the members that join again in the next rebalance
}

// join adds a twin of the fullest member, which a policy should be able to give
// the same partitions. In a group with racks, joiners take those in turns.
func (g *liveGroup) join() {
	twin := slices.MaxFunc(g.Members, byCount)
	twin.ID = g.newID()
	twin.InstanceID = ""
	twin.Draining = false
	twin.Owned = nil
	twin.UserData = nil
	twin.Generation = strategy.NoGeneration
	if g.with&withRacks != 0 {
		twin.Rack = rackName(len(g.Members) % memberRacks)
	}
	g.Members = append(g.Members, twin)
}

func (g *liveGroup) crash() { g.remove(g.anyMember().ID) }

func (g *liveGroup) drain() {
	member := g.anyMember()
	member.Draining = true
	g.stopped = member.ID
}

// replace lets one member crash and another join, in one rebalance.
func (g *liveGroup) replace() {
	old := g.anyMember().ID
	g.join()
	g.remove(old)
}

// pause lets a member's session expire. It comes back under a new id, with its
// stale claims and user data.
func (g *liveGroup) pause() {
	member := *g.anyMember()
	if g.remove(member.ID) {
		member.ID = g.newID()
		g.paused = append(g.paused, member)
	}
}

// addPartition adds a partition that is like its topic's first.
func (g *liveGroup) addPartition() {
	topic := &g.Topics[g.random.IntN(len(g.Topics))]
	if topic.Partitions == 0 {
		topic.Signals = nil // there is no value to repeat
	}

	topic.Partitions++
	topic.Racks = repeatFirst(topic.Racks)
	topic.LeaderRacks = repeatFirst(topic.LeaderRacks)
	topic.Weights = repeatFirst(topic.Weights)
	for name, values := range topic.Signals {
		topic.Signals[name] = repeatFirst(values)
	}
}

func repeatFirst[T any](list []T) []T { return append(list, list[:min(len(list), 1)]...) }

// deleteTopic leaves the members' subscriptions and claims as they are.
func (g *liveGroup) deleteTopic() {
	if len(g.Topics) > 1 {
		n := g.random.IntN(len(g.Topics))
		g.Topics = slices.Delete(g.Topics, n, n+1)
	}
}

// remove takes a member out unless it is the last, and reports whether it did.
func (g *liveGroup) remove(id string) bool {
	others := slices.DeleteFunc(slices.Clone(g.Members), hasID(id))
	if len(others) == 0 || len(others) == len(g.Members) {
		return false
	}

	g.Members = others
	if g.Leader == id {
		g.Leader = others[0].ID
	}
	return true
}

func (g *liveGroup) anyMember() *strategy.Member { return &g.Members[g.random.IntN(len(g.Members))] }

func (g *liveGroup) newID() string { return memberID(clientID(0), g.random.IntN(1<<30)) }

func byCount(a, b strategy.Member) int { return strategy.Count(a.Owned) - strategy.Count(b.Owned) }
