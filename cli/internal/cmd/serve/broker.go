package serve

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/format/pipe"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// assignForBroker returns the target assignment of a KIP-848 group.
func (s *server) assignForBroker(ctx context.Context, q *pipe.Request) ([]pipe.Assignment, error) {
	if s.names == nil {
		return nil, errors.New("cannot look up topic names without --brokers; set assignkit.brokers on the broker")
	}
	if err := s.names.fill(ctx, q.Topics); err != nil {
		return nil, err
	}
	g := groupOf(q)
	s.table.ApplyAll(g.Members)
	// A plugin may be cooperative by itself. Play its rounds to the end, since
	// the broker does not ask again for what was withheld.
	for range simulation.MaxRounds {
		a, err := withoutFallback(ctx, bare(s.assignor), g)
		if err != nil {
			return nil, err
		}
		if !a.Withholds() {
			s.warnUnassigned(a.Unassigned)
			return assignments(q, a, nil), nil
		}
		g = g.Clone() // a group must not change once an assignor has seen it
		for i := range g.Members {
			g.Members[i].Owned = a.Members[g.Members[i].ID]
		}
	}
	return nil, fmt.Errorf("%s still withholds partitions after %d rounds", s.assignor.Name(), simulation.MaxRounds)
}

// withoutFallback returns a's own valid assignment in time, or an error.
// Another assignor would break the policy.
func withoutFallback(ctx context.Context, a strategy.Assignor, g *strategy.Group) (*strategy.Assignment, error) {
	table, err := strategy.Tabulate(g)
	if err != nil {
		return nil, err
	}
	var assignment strategy.Assignment
	done := make(chan error, 1)
	go func() { // which is abandoned if it ignores ctx
		var err error
		defer func() { done <- err }()
		defer strategy.Recover(&err)
		if assignment, err = a.Assign(ctx, table.Group); err == nil {
			err = table.Validate(&assignment, strategy.ProtocolOf(a))
		}
	}()
	select {
	case err = <-done:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, fmt.Errorf("assignor %s timed out: %w", a.Name(), err)
	} else if err != nil {
		return nil, fmt.Errorf("assignor %s failed: %w", a.Name(), err)
	}
	return &assignment, nil
}

// bare removes the wrappers of [strategy.Fallback] and [strategy.Cooperative].
func bare(a strategy.Assignor) strategy.Assignor {
	w, wraps := a.(strategy.Wrapper)
	_, fallback := a.(*strategy.FallbackAssignor)
	if fallback || wraps && a.Name() == "cooperative-"+w.Unwrap().Name() {
		return bare(w.Unwrap())
	}
	return a
}

// warnUnassigned counts partitions by topic and reason.
func (s *server) warnUnassigned(list []strategy.Unassigned) {
	const most = 10
	counts := map[string]int{}
	for _, u := range list {
		counts[u.Topic+" ("+string(u.Reason)+")"]++
	}
	var parts []string
	for i, key := range slices.Sorted(maps.Keys(counts)) {
		if i == most {
			parts = append(parts, "and more")
			break
		}
		parts = append(parts, fmt.Sprintf("%d of %s", counts[key], key))
	}
	if len(parts) > 0 {
		s.warn("partitions without an owner: %s", strings.Join(parts, ", "))
	}
}
