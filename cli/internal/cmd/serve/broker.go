package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/assignkit/assignkit/internal/format/pipe"
	"github.com/assignkit/assignkit/internal/group/diagnose"
	hostpolicy "github.com/assignkit/assignkit/internal/group/policy"
	"github.com/assignkit/assignkit/simulation"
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
	assignors := hostpolicy.Chain(s.assignor)

	// A plugin may leave a moving partition unassigned until the next round, as
	// a cooperative assignor does. Run all rounds here, because the broker does
	// not request a second assignment.
	log := s.log
	var memory hostpolicy.Memory
	for range simulation.MaxRounds {
		chain := strategy.Fallback(assignors[0], assignors[1:]...)
		if slices.ContainsFunc(chain.Then, isCooperative) {
			chain.First = strategy.Cooperative(chain.First) // only a cooperative assignor may withhold partitions
		}
		chain.Logger = log

		// A failed assignor is replaced by a stub, so that later rounds do not
		// wait for it or report it again.
		var failures []strategy.Failure
		chain.OnFailure = func(failure strategy.Failure) {
			failures = append(failures, failure)
			if _, again := assignors[failure.Position].(hostpolicy.Failed); again {
				return
			}
			s.degraded.Store(true)
			assignors[failure.Position] = hostpolicy.Failed{Assignor: assignors[failure.Position], Err: failure.Err}
			log = slog.New(slog.DiscardHandler) // later rounds would repeat the failure
			if failure.Next != "none" {
				s.warn("assignor %s failed (%s), so its fallback %s applies",
					failure.Assignor, failure.Cause, failure.Next)
			}
		}

		// If every assignor fails, the Java assignor in the broker applies its
		// own fallback, as configured by assignkit.unowned.
		round := hostpolicy.Round{Assignor: chain, Assign: chain.Try, Group: group, Memory: &memory, NoTimeouts: true}
		decision, err := round.Decide(ctx)
		if err != nil {
			return nil, err
		}

		assignment := decision.Assignment
		if !assignment.Withholds() {
			suspects := diagnose.SuspectsOf(s.assignor).After(failures)
			unassigned := diagnose.UnassignedOf(group, &assignment, suspects)
			if warning := unassigned.Warning(); warning != "" {
				s.warn("%s", warning)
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
	return nil, fmt.Errorf("%s still withholds partitions after %d rounds", s.assignor.Name(), simulation.MaxRounds)
}

func isCooperative(a strategy.Assignor) bool {
	return strategy.ProtocolOf(a) == strategy.ProtocolCooperative
}

// startChain starts the plugins among the assignor and its fallbacks. It fails
// only if no assignor is usable.
func (s *server) startChain(ctx context.Context) error {
	assignors := hostpolicy.Chain(s.assignor)
	var errs []error
	for _, a := range assignors {
		if plugin, ok := strategy.As[starter](a); ok {
			if err := plugin.Start(ctx); err != nil {
				errs = append(errs, err)
			}
		}
	}
	if len(errs) == len(assignors) {
		return errors.Join(errs...)
	}
	if len(errs) > 0 {
		hostpolicy.ReportStartFailure(ctx, s.log, s.assignor, errors.Join(errs...))
	}
	return nil
}

// warnMissing warns once about each input or hook that the strategy uses but
// that is unavailable to a broker-side assignor.
func (s *server) warnMissing(g *strategy.Group) {
	hooks := hostpolicy.Hooks(s.assignor)
	reads := slices.Concat(diagnose.Reads(s.assignor), hooks)
	if missing := s.inputs.Missing(reads, g, append(hooks, strategy.InputDraining)...); len(missing) > 0 {
		s.warn("%s", diagnose.MissingWarning(missing))
	}
}
