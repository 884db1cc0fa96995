package bench

import "github.com/assignkit/assignkit/cli/internal/clients"

// advice says how to switch the user's group to the best strategy. It returns
// nil if the verdict recommends none.
func (t *tables) advice() []clients.Advice {
	if t.own == nil || !t.finished() {
		return nil
	}

	_, recommended := t.ownVerdict()
	if t.own.Origin == nil && t.strategies == nil {
		recommended = t.soleWinner()
	}
	return t.groupFlags.Advise(t.own.description, t.own.model, recommended)
}

// soleWinner returns the balanced strategy with the fewest moves, or "" if
// there is a tie.
func (t *tables) soleWinner() string {
	balanced := where(t.standings(), func(s standing) bool { return s.excluded == "" && s.balanced() })
	if len(balanced) == 0 || len(balanced) > 1 && balanced[1].moves == balanced[0].moves {
		return ""
	}
	return balanced[0].strategy
}
