package policy

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/diagnose"
	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/strategy"
)

// Next returns the group once the decision's moves are complete. joined has the
// members as they joined, because a deploy shows them differently to the assignor.
func (d *Decision) Next(joined []strategy.Member) *strategy.Group {
	was := d.Group
	g := &strategy.Group{
		Name: was.Name, Generation: was.Generation + 1, Leader: was.Leader,
		Topics: slices.Clone(was.Topics), Members: slices.Clone(was.Members),
	}
	owned := d.Assignment.Members
	if d.Assignment.Withholds() {
		t, err := strategy.Tabulate(was)
		if err == nil { // always, as the assignor has accepted the group
			owned = t.Assignment(handover.Destinations(t, &d.Assignment)).Members
		}
	}
	draining := map[string]bool{}
	for _, m := range joined {
		draining[m.ID] = m.Draining
	}
	for i := range g.Members {
		m := &g.Members[i]
		m.Owned, m.Generation = owned[m.ID], max(was.Generation, 0)
		m.Releasing, m.Expecting = nil, nil
		m.Draining = draining[m.ID]
	}
	return g
}

// alone returns a chain's first assignor without fallbacks or a log. It gets as
// much time as in a round, where the whole chain has the timeout, or 0 for none.
// With more, it could succeed alone and fail there.
func alone(chain *strategy.FallbackAssignor, timeout time.Duration) *strategy.FallbackAssignor {
	first := strategy.Fallback(chain.First)
	first.Logger = slog.New(slog.DiscardHandler)
	first.Timeout = chain.Timeout
	if timeout > 0 {
		first.Timeout = min(timeout, cmp.Or(chain.Timeout, timeout/time.Duration(1+len(chain.Then))))
	}
	return first
}

// try runs a round with an assignor, and returns how many partitions would change
// their owner. It fails if the assignor does, or if a partition would lose its
// owner and get no other.
func try(ctx context.Context, r *Round, chain *strategy.FallbackAssignor) (moves int, err error) {
	t, err := strategy.Tabulate(r.Group)
	if err != nil {
		return 0, err
	}
	r.Assignor = chain
	r.OnFailure, r.Warn = nil, nil
	d, err := r.Decide(ctx)
	if err != nil {
		return 0, err
	}
	if len(d.Failures) > 0 {
		return 0, d.failure()
	}
	dropped := d.Assignment
	dropped.Unassigned = slices.DeleteFunc(slices.Clone(dropped.Unassigned), func(u strategy.Unassigned) bool {
		i := handover.Number(t, strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition})
		return i < 0 || t.Owner(i) == strategy.NoOwner
	})
	err = unread("would leave", r.Group, &dropped, diagnose.HintInputs(chain)...)
	if err != nil {
		return 0, err
	}
	for i, m := range t.Owners(&d.Assignment) {
		if int(m) != t.Owner(i) {
			moves++
		}
	}
	return moves, nil
}

// failure returns why the first assignor did not decide, or nil.
func (d *Decision) failure() error {
	if len(d.Failures) == 0 {
		return nil
	}
	return fmt.Errorf("it fails: %w", d.Failures[0].Err)
}

// unread returns an error that lists the partitions that get no owner, or nil.
func unread(verb string, g *strategy.Group, a *strategy.Assignment, hints ...string) error {
	u := diagnose.UnassignedOf(g, a, hints...)
	if len(u.Partitions) == 0 {
		return nil
	}
	return fmt.Errorf("it %s %s", verb, u.Warning())
}
