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
func (s *server) assignForBroker(ctx context.Context, q *pipe.Request) ([]pipe.Assignment, error) {
	if s.names == nil {
		return nil, errors.New("cannot look up topic names without --brokers; set assignkit.brokers on the broker")
	}
	if err := s.names.fill(ctx, q.Topics); err != nil {
		return nil, err
	}
	refresh, cancel := context.WithTimeout(ctx, q.Timeout/5)
	defer cancel()
	if err := s.names.refreshRacks(refresh, q.Topics); err != nil {
		s.warn("refreshing the racks of partitions failed, so the last known ones apply: %v", err)
	}
	g := groupOf(q)
	s.names.addRacks(g, q.Topics)
	s.table.ApplyAll(g.Members)
	defer s.warnMissing(g) // deferred, because Assign may reload the rules file
	assignors := hostpolicy.Chain(s.assignor)
	// A plugin may leave a moving partition unassigned until the next round, as
	// a cooperative assignor does. Run all rounds here, because the broker does
	// not request a second assignment.
	log := s.log
	var memory hostpolicy.Memory
	for range simulation.MaxRounds {
		f := strategy.Fallback(assignors[0], assignors[1:]...)
		if slices.ContainsFunc(f.Then, isCooperative) {
			f.First = strategy.Cooperative(f.First) // only a cooperative assignor may withhold partitions
		}
		f.Logger = log
		f.OnFailure = func(x strategy.Failure) {
			if _, again := assignors[x.Position].(hostpolicy.Failed); again {
				return
			}
			s.degraded.Store(true)
			assignors[x.Position] = hostpolicy.Failed{Assignor: assignors[x.Position], Err: x.Err}
			log = slog.New(slog.DiscardHandler) // later rounds would repeat the failure
			if x.Next != "none" {
				s.warn("assignor %s failed (%s), so its fallback %s applies", x.Assignor, x.Cause, x.Next)
			}
		}
		// If every assignor fails, the Java assignor in the broker applies its
		// own fallback, as configured by assignkit.unowned.
		round := hostpolicy.Round{Assignor: f, Assign: f.Try, Group: g, Memory: &memory, NoTimeouts: true}
		d, err := round.Decide(ctx)
		if err != nil {
			return nil, err
		}
		a := d.Assignment
		if !a.Withholds() {
			unassigned := diagnose.UnassignedOf(g, &a, diagnose.HintInputs(s.assignor)...)
			if warning := unassigned.Warning(); warning != "" {
				s.warn("%s", warning)
			}
			return assignments(q, &a, nil), nil
		}
		g = g.Clone() // a group must not be modified after it was passed to an assignor
		for i := range g.Members {
			g.Members[i].Owned = a.Members[g.Members[i].ID]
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
