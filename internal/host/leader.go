package host

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/strategy"
)

// Decode reads the members' subscriptions, and logs those that are malformed.
func (h *Host) Decode(members []protocol.JoinMember) *protocol.Join {
	join := h.Format.DecodeJoin(members)
	for _, r := range join.Remarks {
		h.opts.Log().Warn("a member sent unusual subscription metadata", "assignor", h.Name(), "remark", r.String())
	}
	return join
}

// A Request holds the leader's inputs for one rebalance.
type Request struct {
	Join     *protocol.Join
	Group    *strategy.Group
	Rollouts map[string]protocol.Rollout // nil ignores revisions
	HandOver *handover.Timing            // nil sends no hints about moves
	// Watch has the accepted policy, which may be older than its file. Without
	// a watch, the latest policy applies.
	Watch *edit.Watch
}

// Assign adds signals to the group, and computes its assignment. A fallback
// decides if ctx ends. Assign fails only if the group is invalid, if the
// assignor's Name or Protocol method panics, or if another client's strategy
// rejects the group.
func (h *Host) Assign(ctx context.Context, req Request) (*Result, error) {
	result := &Result{host: h, request: req}
	if c := h.opts.Collector; c != nil {
		for _, missing := range c.addSignals(ctx, result, req.Join.Reassign) {
			c.opts.Missing(missing)
		}
	}

	r := result.roundOf(req.Group)
	r.Join = req.Join
	r.Memory = &h.memory
	r.OnFailure = h.reportFailure
	r.Warn = func(message string, err error) {
		h.warn(message, err)
		result.Problems = append(result.Problems, err.Error())
	}

	// Choose the policy's version. Signals and the dry run of an edit come
	// before the timeout, which is for the assignment alone.
	if req.Watch != nil {
		req.Watch.Prepare(ctx, r)
	} else {
		r.Version = edit.Version(h.Chain)
	}

	ctx, cancel := h.withTimeout(ctx)
	defer cancel()

	began := time.Now()
	err := h.opts.Call(func() (err error) {
		result.Decision, err = h.decide(ctx, r)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("the group cannot be assigned: %w", err)
	}
	result.Took = time.Since(began)

	// The guarded steps call the application's code too. Their panics are only
	// logged, as the assignment is valid without them.
	h.Guard("listing an assignor's inputs", func() error {
		result.Missing = h.inputs.Missing(h.reads(), req.Group)
		return nil
	})
	h.Guard("looking for an assignor's constraints", func() error {
		req.Join.AssignedBy(h.Chain)
		return nil
	})

	result.Sent, result.Hints = r.Arrange(ctx, result.Decision)
	h.Guard("looking for split units", func() error {
		result.Split = r.NewSplit(ctx, result.Decision, &h.splits)
		return nil
	})
	return result, nil
}

// withTimeout applies [Options.Timeout], if that is set.
func (h *Host) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if h.opts.Timeout == 0 {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, h.opts.Timeout)
}

// decide runs the round. It turns the error of another client's strategy into a
// failed rebalance, unless the application has given that strategy a fallback.
func (h *Host) decide(ctx context.Context, r *round.Round) (*round.Decision, error) {
	// A strategy written for another client returns an error to reject a group,
	// for example if the topics are not co-partitioned. The last resort would
	// ignore that requirement.
	rejects := h.opts.RunsForeign && len(h.Chain.Links) == 1 && describe.ForeignName(h.Chain) != ""
	if rejects {
		ctx = call.With(ctx, func(c *call.Call) { c.FinalErrors = true })
	}

	d, err := r.Decide(ctx)
	if err == nil && rejects && len(d.Failures) > 0 && d.Failures[0].Cause == strategy.CauseError {
		return nil, d.Failures[0].Err
	}
	return d, err
}

// reads returns the inputs whose lack a result reports.
func (h *Host) reads() []string {
	names := diagnose.Reads(h.Chain)
	if h.opts.Collector != nil { // it reports missing signals itself
		names = strategy.InputsOf(h.Chain)
	}
	if h.Chain.Name() == protocol.StickyName { // its user data has no room for labels
		return diagnose.WithoutDefaults(names)
	}
	return names
}

// reportFailure passes a failure to the host's observer, and to the
// application's [strategy.FallbackAssignor.OnFailure].
func (h *Host) reportFailure(f describe.Failure) {
	if h.opts.OnFailure != nil {
		h.opts.OnFailure(f.Failure)
	}
	if f.OnFailure != nil {
		h.Guard("calling OnFailure", func() error {
			f.OnFailure(f.Failure)
			return nil
		})
	}
}

func (h *Host) warn(message string, err error) { h.report(slog.LevelWarn, message, err) }
