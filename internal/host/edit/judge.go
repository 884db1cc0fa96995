package edit

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/strategy"
)

// judge gives each changed or forced part of a version its own dry run on r's
// group, and returns the rejections. Each part runs without the edits that were
// rejected before it, so that it is not blamed for them. judge also returns the
// first assignor's decision, if that has changed and passes.
func (dr *dryRun) judge(ctx context.Context, r *round.Round, v version) (first *round.Decision, rejected rejections) {
	rejected = rejections{}
	judged := map[string]bool{} // a file that two assignors use has one version
	for _, i := range v.judgingOrder() {
		p := v.parts[i]
		if old := dr.accepted.part(i); p.name == old.name && !old.forced || judged[p.name] {
			continue
		}
		judged[p.name] = true

		var d *round.Decision
		err := guard.Call(func() (err error) {
			d, err = dr.judgePart(ctx, r, rejected.apply(dr.accepted, v), i)
			if err != nil && p.link > 0 {
				fallback := describe.WithoutCooperative(dr.chain.Links[p.link].Assignor)
				err = fmt.Errorf("the fallback %s: %w", fallback.Name(), err)
			}
			return err
		})

		// A part that reads signals may fail only because this group has none.
		// That proves nothing, so the earlier verdict stands, if there is one.
		if dr.unmeasured && errors.Is(err, errFails) && len(p.signals) > 0 {
			err = dr.rejected[p.name]
		}
		if err != nil {
			rejected[p.name] = err
		} else if p.link == 0 {
			first = d
		}
	}
	return first, rejected
}

// judgingOrder returns the indexes of the parts, with those that cannot be
// pinned last. They are then tried without the rejected edits of the others, as
// a round would use them.
func (v *version) judgingOrder() []int {
	var pinned, others []int
	for i, p := range v.parts {
		if p.pin != nil {
			pinned = append(pinned, i)
		} else {
			others = append(others, i)
		}
	}
	return append(pinned, others...)
}

// judgePart runs the assignor of one edited part, and returns an error that
// rejects the edit if the assignor fails, or if it drops partitions: leaves
// them unread although the accepted policy reads them.
//
// A part that was rejected must also read those that it dropped then. The old
// policy may now do no better only because a member is away.
func (dr *dryRun) judgePart(ctx context.Context, r *round.Round, edited version, index int) (*round.Decision, error) {
	changed := edited.parts[index]
	if dr.check != nil { // the host may be unable to measure the edit's signals
		if err := dr.check(changed.signals); err != nil {
			return nil, err
		}
	}

	// The part's link runs alone, so that no fallback hides its failure. Judged
	// makes the policy return errors that it would otherwise work around, such
	// as that of a constraint's rule.
	old := dr.accepted.part(index)
	assignor := dr.chain.Only(changed.link, dr.timeout)
	judging := call.With(ctx, func(c *call.Call) { c.Judged = changed.policy })
	decision, err := dr.decide(judging, r, assignor, edited)
	if err != nil {
		return nil, err
	}
	if len(decision.Failures) > 0 {
		return nil, failureOf(decision.Failures)
	}

	// A rollback, which restores the version accepted before this one, may drop
	// any partition, so that an edit can always be undone.
	earlier, droppedBefore := errors.AsType[dropError](dr.rejected[changed.name])
	dropsNothing := len(diagnose.Unintended(&decision.Assignment)) == 0 && !droppedBefore
	isRollback := changed.name == old.replaced && !old.forced
	if dropsNothing || isRollback {
		return decision, nil
	}

	table, err := strategy.Tabulate(r.Group)
	if err != nil {
		return nil, err
	}
	suspects := diagnose.SuspectsOf(assignor) // inputs whose lack the error may name

	// Without an accepted version to compare with, the partitions that have an
	// owner now must keep one.
	if old.pin == nil || old.forced {
		dropped := Dropped(table, &decision.Assignment, func(i int) bool { return table.Owner(i) != strategy.NoOwner })
		return decision, unreadError("would leave", decision, dropped, suspects)
	}

	// Run the accepted policy on the same group, so that the edit is not blamed
	// for partitions that neither can assign.
	before, err := dr.ownersBy(ctx, r, table, assignor, dr.accepted)
	needed := before
	if err == nil && changed.link > 0 {
		// A fallback need not read more than the first assignor does.
		needed, err = dr.ownersBy(ctx, r, table, dr.chain.Only(0, dr.timeout), edited)
	}
	if err != nil {
		return nil, err
	}

	dropped := Dropped(table, &decision.Assignment, func(i int) bool {
		if before[i] >= 0 && needed[i] < 0 { // the first assignor does not read it either
			return false
		}
		return before[i] >= 0 && dr.isAssigned(table, i) || earlier.dropped[table.Name(i)]
	})
	switch {
	case len(dropped) > 0:
		return nil, changed.dropError(unreadError("would leave", decision, dropped, suspects), dropped)
	case earlier.lacksPartitions(table) && slices.Equal(before, handover.Destinations(table, &decision.Assignment)):
		// Partitions that the edit dropped have left the group, but their
		// subscriber may only be restarting. The edit moves nothing, so it can
		// wait.
		earlier.dormant = true
		return nil, earlier
	}
	return decision, nil
}

// ownersBy returns each partition's owner under a version.
func (dr *dryRun) ownersBy(
	ctx context.Context, r *round.Round, table *strategy.Table, a *describe.Chain, v version,
) ([]int32, error) {
	d, err := dr.decide(ctx, r, a, v)
	if err != nil {
		return nil, err
	}
	return handover.Destinations(table, &d.Assignment), nil
}

// isAssigned reports whether the group reads partition i, as far as the dry run
// knows. It is false only if a follower sees that nobody has or owns the
// partition. An edit cannot drop that one, and the leader may use the edit
// already. The owner counts because between two cooperative rounds, a moving
// partition has only its earlier owner.
func (dr *dryRun) isAssigned(table *strategy.Table, i int) bool {
	return dr.assigned == nil || dr.assigned[table.Name(i)] || table.Owner(i) != strategy.NoOwner
}

// dropError adds to err how to drop the partitions on purpose, and records them
// for the part's next dry run.
func (p *part) dropError(err error, dropped []strategy.Unassigned) error {
	advice := "name them in the rule allow_unread"
	if p.plugin != nil {
		advice = "restart the members"
	}

	e := dropError{error: fmt.Errorf("%w; if that is intended, %s", err, advice), dropped: partitionSet{}}
	for _, u := range dropped {
		e.dropped[strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}] = true
	}
	return e
}

// Dropped returns the partitions for which an edit is rejected: those that were
// read, and that its assignment a leaves unread without meaning to. read takes
// a partition's number in t.
func Dropped(t *strategy.Table, a *strategy.Assignment, read func(int) bool) []strategy.Unassigned {
	dropped := slices.DeleteFunc(diagnose.Unintended(a), func(u strategy.Unassigned) bool {
		i := handover.PartitionNumber(t, strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition})
		return i < 0 || !read(i)
	})

	// Under a limit on partitions, it is arbitrary which ones are left out.
	// Those do not count if the edit reads at least as many others as it drops.
	gained := 0
	for i, owner := range handover.Destinations(t, a) {
		if owner >= 0 && !read(i) {
			gained++
		}
	}

	if len(dropped) > gained {
		return dropped
	}
	return slices.DeleteFunc(dropped, func(u strategy.Unassigned) bool { return u.Reason == strategy.ReasonLimit })
}

// unreadError returns an error that lists the partitions, or nil if there are
// none.
func unreadError(verb string, d *round.Decision, list []strategy.Unassigned, suspects diagnose.Suspects) error {
	if len(list) == 0 {
		return nil
	}
	u := diagnose.UnassignedOf(d.Group, &strategy.Assignment{Unassigned: list}, suspects)
	return fmt.Errorf("it %s %s", verb, u.Warning())
}

// rejections says why parts of a version are not accepted, by their names. It
// does not change once a watch has it.
type rejections map[string]error

func rejectAll(v version, err error) rejections {
	r := rejections{}
	for _, p := range v.parts {
		r[p.name] = err
	}
	return r
}

// of returns the rejections that concern a part of v.
func (r rejections) of(v version) rejections {
	kept := rejections{}
	for _, p := range v.parts {
		if err := r[p.name]; err != nil {
			kept[p.name] = err
		}
	}
	return kept
}

// err joins the errors that someone must correct, which a dormant edit's is
// not. A file that several parts use is named once.
func (r rejections) err(v version) error {
	var errs []error
	for i, p := range v.parts {
		first := slices.IndexFunc(v.parts, func(other part) bool { return other.name == p.name })
		if i == first && !isDormant(r[p.name]) {
			errs = append(errs, r[p.name])
		}
	}
	return errors.Join(errs...)
}

// apply returns the accepted version with the parts of v that are not rejected.
func (r rejections) apply(accepted, v version) version {
	if len(accepted.parts) != len(v.parts) { // an unpinned version has only a name; see [Watch.inUse]
		return v
	}
	for i, p := range v.parts {
		if r[p.name] == nil && p.name != accepted.parts[i].name {
			accepted = accepted.with(i, p)
		}
	}
	return accepted
}

type partitionSet map[strategy.TopicPartition]bool

// A dropError rejects an edit for the partitions that it would leave unread.
type dropError struct {
	error
	dropped partitionSet
	// dormant is true while nobody subscribes to them, and the edit changes
	// nothing else. There is nothing to correct if their topic is retired. The
	// edit still waits, because their subscriber may only be restarting.
	dormant bool
}

func isDormant(err error) bool {
	e, _ := errors.AsType[dropError](err)
	return e.dormant
}

// lacksPartitions reports whether a dropped partition is no longer in the
// group.
func (e dropError) lacksPartitions(t *strategy.Table) bool {
	for p := range e.dropped {
		if handover.PartitionNumber(t, p) < 0 {
			return true
		}
	}
	return false
}
