package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/assignkit/assignkit/internal/format/pipe"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/strategy"
)

// assignForBroker returns the target assignment of a KIP-848 group.
func (s *server) assignForBroker(ctx context.Context, request *pipe.Request) ([]pipe.Assignment, error) {
	if s.names == nil {
		return nil, errors.New("cannot look up topic names without --brokers; set assignkit.brokers on the broker")
	}
	if err := s.names.fill(ctx, request.Topics); err != nil {
		return nil, err
	}

	// Stale racks will do, so their refresh gets only a fifth of the timeout.
	refresh, cancel := context.WithTimeout(ctx, request.Timeout/5)
	defer cancel()
	if err := s.names.refreshRacks(refresh, request.Topics); err != nil {
		s.warn("refreshing the racks of partitions failed, so the last known ones apply: %v", err)
	}

	group := groupOf(request)
	s.names.addRacks(group, request.Topics)
	s.table.ApplyAll(group.Members)
	defer s.warnMissing(group) // deferred, because Assign may reload the rules file

	// A plugin may leave a moving partition unassigned until the next round, as
	// a cooperative assignor does. Run all rounds here, because the broker does
	// not request a second assignment.
	chain := s.host.Chain.WithRoot(withoutRounds)
	var memory round.Memory
	var failures []strategy.Failure
	try := func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
		outcome, err := chain.Try(ctx, g, func(f describe.Failure) {
			failures = append(failures, f.Failure)
			s.degraded = true
			if f.Next != "none" {
				s.warn("assignor %s failed (%s), so its fallback %s applies", f.Assignor, f.Cause, f.Next)
			}
		})

		// Later rounds neither wait for a failed assignor nor log it again.
		for _, f := range outcome.Failures {
			chain = chain.Failing(f.At, f.Err).With(silence)
		}
		return outcome.Assignment, err
	}

	for range preview.MaxRounds {
		// If every assignor fails, the Java assignor in the broker applies its
		// own fallback, as configured by assignkit.unowned.
		next := round.Round{Assignor: chain, Assign: try, Group: group, Memory: &memory, NoTimeouts: true}
		decision, err := next.Decide(ctx)
		if err != nil {
			return nil, err
		}

		assignment := decision.Assignment
		if !assignment.Withholds() {
			suspects := diagnose.SuspectsOf(s.assignor).After(failures)
			s.addWarning(diagnose.UnassignedOf(group, &assignment, suspects).Warning())
			if len(failures) == 0 {
				s.warnOfSplit(ctx, &next, decision)
			}
			return assignments(request, &assignment, nil), nil
		}

		// In the next round, each member owns what this round has assigned to
		// it.
		group = group.Clone() // a group must not be modified after it was passed to an assignor
		for i := range group.Members {
			group.Members[i].Owned = assignment.Members[group.Members[i].ID]
		}
	}
	return nil, fmt.Errorf("%s still withholds partitions after %d rounds", s.assignor.Name(), preview.MaxRounds)
}

// warnOfSplit warns if the number of a group's split units has changed.
func (s *server) warnOfSplit(ctx context.Context, last *round.Round, decision *round.Decision) {
	last.Warn = func(message string, err error) { s.warn("%s: %v", message, err) }
	s.addWarning(last.NewSplit(ctx, decision, &s.splits).Warning())
}

// withoutRounds spares assignors the rounds of [strategy.Cooperative], as the
// broker moves partitions itself. They share the request's time.
func withoutRounds(f *strategy.FallbackAssignor) {
	f.Timeout = 0
	f.First = describe.WithoutCooperative(f.First)
	for i, a := range f.Then {
		f.Then[i] = describe.WithoutCooperative(a)
	}
	if slices.ContainsFunc(f.Then, isCooperative) {
		f.First = strategy.Cooperative(f.First) // only a cooperative assignor may withhold partitions
	}
}

func silence(f *strategy.FallbackAssignor) { f.Logger = slog.New(slog.DiscardHandler) }

func isCooperative(a strategy.Assignor) bool {
	return strategy.ProtocolOf(a) == strategy.ProtocolCooperative
}

// warnMissing warns once about each input or hook that the strategy uses but
// that is unavailable to a broker-side assignor.
func (s *server) warnMissing(g *strategy.Group) {
	hooks := describe.Hooks(s.assignor)
	reads := slices.Concat(diagnose.Reads(s.assignor), hooks)
	if s.table.Table == nil { // nothing else supplies labels on a broker
		reads = diagnose.WithoutDefaults(reads)
	}
	s.addWarning(diagnose.MissingWarning(s.inputs.Missing(reads, g, append(hooks, strategy.InputDraining)...)))
}
