package host

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/host/diagnose"
)

// Assign is like [Host.Assign]. It also logs the outcome, and records with
// [Adapter.SetLead] whether this member now leads. The request needs a watch
// only if the adapter has no client.
func (a *Adapter) Assign(ctx context.Context, req Request) (*Result, error) {
	if watch := a.watch.Load(); watch != nil {
		// A half-written policy file must not decide the assignment.
		watch.AwaitComplete(ctx, cmp.Or(a.settings.Timeout, DefaultTimeout))
		req.Watch = watch
	}
	if c := a.opts.Collector; c != nil {
		c.Lead() // a collector measures only for a leader
	}

	r, err := a.Host.Assign(ctx, req)
	if err != nil {
		a.SetLead(nil)
		return nil, err
	}
	a.log(r)
	a.SetLead(r)
	return r, nil
}

// SetLead says which assignment is in effect: r, or another member's if r is
// nil. Measuring and the leader's dry runs go on only while r is.
//
// Assign and OnAssignment call it. So must a client that shares the adapter
// among members, as a follower's join may leave the group stable while another
// of them leads.
func (a *Adapter) SetLead(r *Result) {
	a.joining.Store(false) // the member knows who leads; see OnAssignment
	client, watch := a.client.Load(), a.watch.Load()
	if r == nil {
		watch.Assigned(nil)
		a.StandDown()
		return
	}

	// Without a client, nothing would stop the measuring when the member closes.
	// Nor can the adapter ask for a rebalance once a failed assignor recovers.
	if client == nil {
		a.StandDown()
		if len(r.Failures) > 0 && a.settings.Fix != "" {
			a.Logger().Warn("the fallback's assignment stays until the next rebalance",
				"assignor", a.Name(), "fix", a.settings.Fix)
		}
		return
	}

	a.observe(func(o Observer) { o.Assigned(&r.Assignment) })

	// The watch and the collector compare their dry runs with r. They ask for a
	// rebalance if an edited policy or new signal values would move partitions.
	watch.Assigned(r.Lead(client.Rebalance))
	if c := a.opts.Collector; c != nil {
		c.Assigned(r)
	}
}

// StandDown says that no assignment by the member's assignors is in effect,
// which stops the measuring.
func (a *Adapter) StandDown() {
	a.observe(func(o Observer) { o.Assigned(nil) })
	if c := a.opts.Collector; c != nil {
		c.Assigned(nil)
	}
}

// log logs a result and its warnings. It omits assignor failures, which the
// FallbackAssignor has already logged.
func (a *Adapter) log(r *Result) {
	log := a.Logger().With("group", r.Group.Name, "generation", r.Group.Generation, "assignor", a.Name())
	if r.Version != "" {
		log = log.With("policy", r.Version)
	}

	if len(r.Missing) > 0 {
		log.Warn(diagnose.MissingMessage, "inputs", r.Missing)
	}
	if u := a.unassigned(r); len(u.Partitions) > 0 {
		log.Warn(diagnose.UnassignedMessage, u.LogArgs()...)
	}
	if r.Split.Units > 0 {
		log.Warn(diagnose.SplitMessage, r.Split.LogArgs()...)
	}

	log.Info("assigned the group", "members", len(r.Group.Members), "fallbacks", len(r.Failures), "took", r.Took)
}

// Warning joins the warnings that Assign logged into one line. It returns "" if
// there were none.
func (a *Adapter) Warning(r *Result) string {
	list := slices.Clone(r.Problems)
	for _, f := range r.Failures {
		list = append(list,
			fmt.Sprintf("assignor %s failed (%s: %v), so %s was tried", f.Assignor, f.Cause, f.Err, f.Next))
	}

	list = append(list, diagnose.MissingWarning(r.Missing), a.unassigned(r).Warning(), r.Split.Warning())
	return strings.Join(slices.DeleteFunc(list, func(s string) bool { return s == "" }), "; ")
}

// unassigned summarizes the partitions that r leaves without an owner, with
// their likely causes.
func (a *Adapter) unassigned(r *Result) diagnose.Unassigned {
	var suspects diagnose.Suspects
	a.Guard("listing an assignor's inputs", func() error {
		suspects = diagnose.SuspectsOf(a.Chain)
		return nil
	})
	return diagnose.UnassignedOf(r.Group, &r.Assignment, suspects.After(r.Failures))
}
