package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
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
		a, err := withoutFallback(ctx, s.assignor, g)
		if err != nil {
			return nil, err
		}
		if !a.Withholds() {
			s.warnUnassigned(a.Unassigned)
			return assignments(q, &a, nil), nil
		}
		for i := range g.Members {
			g.Members[i].Owned = a.Members[g.Members[i].ID]
		}
	}
	return nil, fmt.Errorf("%s still withholds partitions after %d rounds", s.assignor.Name(), simulation.MaxRounds)
}

// withoutFallback returns a's own valid assignment in time, or an error.
// Another assignor would break the policy.
func withoutFallback(ctx context.Context, a strategy.Assignor, g *strategy.Group) (strategy.Assignment, error) {
	var failure error
	f := &strategy.FallbackAssignor{First: bare(a), Logger: slog.New(slog.DiscardHandler)}
	f.OnFailure = func(x strategy.Failure) {
		failure = fmt.Errorf("assignor %s failed (%s): %w", x.Assignor, x.Cause, x.Err)
	}
	assignment, err := f.Assign(ctx, g)
	return assignment, errors.Join(err, failure)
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
