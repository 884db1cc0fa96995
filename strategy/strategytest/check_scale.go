package strategytest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// liveLimit is the default of consumer.Config.AssignTimeout, and the
	// longest that any client allows by default.
	liveLimit = 10 * time.Second
	// noticeable is the time from which a call gets a note.
	noticeable = liveLimit / 10
)

// checkScale lets a large group grow. Placing a few partitions is quick, but
// moving a thousand shows an algorithm that rescans the whole balance for each.
func checkScale(c *checker) {
	// A cooperative assignor places the revoked partitions in a second round.
	group := scaleOut()
	for round := 1; round <= 2; round++ {
		got, finished := c.assignAsLive(group)
		if !finished || !c.holds(group, got, fmt.Sprintf("in round %d", round)) || !got.answer.Withholds() {
			return
		}
		group.Group = nextRound(group.Group, &got.answer)
	}
}

// assignAsLive calls Assign with the deadline of a live group, instead of
// [Options.Patience]. Missing it is only a note, as the author's groups may be
// far smaller. It reports whether the call finished in time.
func (c *checker) assignAsLive(group testGroup) (result, bool) {
	ctx, cancel := context.WithTimeout(context.Background(), liveLimit)
	defer cancel()
	got := assignWithin(ctx, 2*liveLimit, c.shared, group.Clone())

	switch {
	case errors.Is(got.err, errHang):
		c.noteAssignTimeout(group, problemf("Assign still runs %v after its context has ended", liveLimit))
		return got, false
	case errors.Is(got.err, context.DeadlineExceeded):
		text := fmt.Sprintf("%s: Assign has not finished after %v; %s", group.outline(), rounded(got.took), liveAdvice)
		c.note(note{kind: "slow", text: text, rank: int(got.took.Milliseconds())})
		c.checkStops(group)
		return got, false
	}

	c.judgeTime(group, got.took)
	return got, true
}

var liveAdvice = fmt.Sprintf("by default saramawrap, franzbalancer and plugins allow %v and the consumer %v, "+
	"and then a fallback assigns", call.DefaultTimeout, liveLimit)

// judgeTime keeps a note on the slowest call, if that is noticeable.
func (c *checker) judgeTime(group testGroup, took time.Duration) {
	if took < noticeable {
		return
	}
	text := fmt.Sprintf("%s: Assign takes %v; %s", group.outline(), rounded(took), liveAdvice)
	c.note(note{kind: "slow", text: text, rank: int(took.Milliseconds())})
	if took > liveLimit {
		c.checkStops(group)
	}
}

// checkStops cancels a call that a live group would have cancelled too. If that
// does not help, it ends the checks, which could otherwise take hours.
func (c *checker) checkStops(group testGroup) {
	cancelled, cancel := context.WithCancel(context.Background())
	cancel()
	late := assignWithin(cancelled, 2*liveLimit, c.shared, group.Clone()).took
	if late > liveLimit {
		c.noteAssignTimeout(group, problemf("Assign still runs %v after its context has ended", liveLimit))
	}
}

// outline names the group and its size.
func (g testGroup) outline() string {
	return fmt.Sprintf("group %q, with %d members and %d partitions", g.name, len(g.Members), g.partitions())
}

func rounded(d time.Duration) time.Duration { return d.Round(100 * time.Millisecond) }

// scaleOut returns an even group of 300 members, which 150 more have just
// joined.
func scaleOut() testGroup {
	const before, after = 300, 450
	const partitions = 3000
	group := alike(after, partitions)
	for p := range int32(partitions) {
		// Every third member is new, so that old and new ids interleave.
		old := int(p) % before
		owner := &group.Members[old+old/2]
		own(owner, group.Topics[0].Name, p)
		owner.Generation = group.Generation - 1
	}
	return testGroup{"a scale-out by half", group}
}

// alike returns a new group whose members differ only in their ids.
func alike(members int, partitions int32) *strategy.Group {
	return alikeOn(members, []strategy.Topic{{Name: "t", Partitions: partitions}})
}

func alikeOn(members int, topics []strategy.Topic) *strategy.Group {
	group := &strategy.Group{Name: "group", Generation: 9, Topics: topics}
	for m := range members {
		member := strategy.Member{ID: fmt.Sprintf("member-%03d", m), Generation: strategy.NoGeneration}
		group.Members = append(group.Members, member)
	}
	group.Leader = group.Members[0].ID
	return subscribed(group)
}
