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
	UnknownPolicy // another member has led
)

// withAnnouncedMoves decides for the round's group. That shows the announced
// moves, so that a sticky assignor confirms them. But an edit of the policy
// cancels them. If their origin is unknown, they are cancelled if that saves
// moves.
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

func withoutExpectations(g *strategy.Group) *strategy.Group {
	plain := &strategy.Group{
		Name: g.Name, Generation: g.Generation, Leader: g.Leader, Topics: g.Topics, Members: slices.Clone(g.Members),
	}
	for i := range plain.Members {
		plain.Members[i].Expecting = nil
	}
	return plain
}
