package round

import (
	"slices"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// An Origin says which policy has announced the moves that are under way.
type Origin int

// The origins.
const (
	SamePolicy Origin = iota
	OtherPolicy
	UnknownPolicy // another member has led, or this one is new
)

// withAnnouncedMoves calls decide for the round's group, with or without the
// moves that an earlier round has announced. A sticky assignor that sees those
// moves confirms them, so the members' preparation is not wasted. After an edit
// of the policy they are hidden, or the old policy's moves would still be made.
func (r *Round) withAnnouncedMoves(
	join *protocol.Join, decide func(*strategy.Group) (*Decision, error),
) (*Decision, error) {
	announced := handover.Pin(join, r.Group)
	expects := func(m strategy.Member) bool { return len(m.Expecting) > 0 }
	if r.Origin == SamePolicy || !slices.ContainsFunc(announced.Members, expects) {
		return decide(announced)
	}
	if r.Origin == OtherPolicy {
		return decide(withoutExpectations(r.Group))
	}

	// Another leader has announced the moves, by a policy that may have
	// differed. They are cancelled if fewer partitions then move. That takes a
	// second run, for which a failure may have left no time.
	d, err := decide(announced)
	if err != nil || len(d.Failures) > 0 || d.withheld() == 0 {
		return d, err
	}

	plain, err := decide(withoutExpectations(r.Group))
	if err == nil && len(plain.Failures) == 0 && plain.withheld() < d.withheld() {
		return plain, nil
	}
	return d, nil
}

// withheld returns how many partitions wait for their owners to give them up.
func (d *Decision) withheld() (n int) {
	for _, u := range d.Assignment.Unassigned {
		if u.Reason == strategy.ReasonWithheld {
			n++
		}
	}
	return n
}

// withoutExpectations returns a copy of g in which no member expects a
// partition.
func withoutExpectations(g *strategy.Group) *strategy.Group {
	plain := &strategy.Group{
		Name: g.Name, Generation: g.Generation, Leader: g.Leader, Topics: g.Topics, Members: slices.Clone(g.Members),
	}
	for i := range plain.Members {
		plain.Members[i].Expecting = nil
	}
	return plain
}
