package host

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/host/diagnose"
)

// Lead computes and logs the assignment for a client of [NewBlocking]. Pass the
// result to [Member.Assigned] once the coordinator has confirmed it.
func (h *Host) Lead(ctx context.Context, req Request) (*Result, error) {
	m := h.Member
	h.AwaitPolicy(ctx)
	m.Leading()
	r, err := h.Assign(ctx, req)

	// Without a client, nothing would stop the measuring if the member closed
	// before it got its assignment.
	detached := m.client.Load() == nil
	if err != nil || detached {
		m.Assigned(h, nil)
	}
	if err != nil {
		return nil, err
	}

	// The FallbackAssignor has already logged the failures.
	log := r.logger()
	if u := h.unassigned(r); len(u.Partitions) > 0 {
		log.Warn(diagnose.UnassignedMessage, u.LogArgs()...)
	}
	log.Info("assigned the group", "members", len(r.Group.Members), "fallbacks", len(r.Failures), "took", r.Took)
	if detached && len(r.Failures) > 0 && m.opts.Fix != "" {
		h.Logger().Warn("the fallback's assignment stays until the next rebalance", "fix", m.opts.Fix)
	}
	return r, nil
}

// Warning joins the warnings that Lead logged into one line. It returns "" if
// there were none.
func (h *Host) Warning(r *Result) string {
	list := slices.Clone(r.Problems)
	for _, f := range r.Failures {
		list = append(list,
			fmt.Sprintf("assignor %s failed (%s: %v), so %s was tried", f.Assignor, f.Cause, f.Err, f.Next))
	}

	list = append(list, diagnose.MissingWarning(r.Missing), h.unassigned(r).Warning(), r.Split.Warning())
	return strings.Join(slices.DeleteFunc(list, func(s string) bool { return s == "" }), "; ")
}

// unassigned summarizes the partitions that r leaves without an owner, with
// their likely causes.
func (h *Host) unassigned(r *Result) diagnose.Unassigned {
	var suspects diagnose.Suspects
	h.Contain("listing an assignor's inputs", func() { suspects = diagnose.SuspectsOf(h.Chain) })
	return diagnose.UnassignedOf(r.Group, &r.Assignment, suspects.After(r.Failures))
}
