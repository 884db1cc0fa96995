package edit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// roundPatience is how long a round waits for the dry run of an edit.
const roundPatience = 5 * time.Second

// ErrNoGroup says that a follower will never get its group's description.
var ErrNoGroup = errors.New("the group cannot be described")

// tryEdit gives a version a dry run between rebalances, and records the
// verdict. A leader then asks for a rebalance if the version needs one.
func (w *Watch) tryEdit(ctx context.Context, dry *dryRun, v version) {
	if dry.lead == nil {
		w.tryAsFollower(ctx, dry, v)
		return
	}

	var d *round.Decision
	var rejected rejections
	err := dry.run(ctx, func(ctx context.Context) (err error) {
		// If the deciding version is back, the edit was undone and needs no
		// verdict. Next must still run, so that [Lead.Confirm] restores that
		// version's signals.
		next := dry.lead.Next(ctx)
		if v.name != dry.decided {
			d, rejected, err = dry.judgeAsLeader(ctx, next, v)
		}
		return err
	})
	if errors.Is(err, errHangs) { // the edit has not run, so there is no verdict
		return
	}
	if err != nil {
		rejected = rejectAll(v, err)
	}

	concluded := w.conclude(ctx, dry, v, rejected)
	switch {
	case !concluded || err != nil:
	case v.name == dry.decided: // the edit was undone
		w.confirm(dry.lead, nil)
	case d != nil && len(d.Failures) <= dry.failures: // never rebalance to a later fallback than the group has
		w.applyEdit(dry, d)
	}
}

// judgeAsLeader judges the changed parts of v. It also returns the decision
// that a rebalance would now make, with the parts that pass and the accepted
// versions of the others. That is nil if the edit is no reason to rebalance.
func (dr *dryRun) judgeAsLeader(ctx context.Context, r *round.Round, v version) (*round.Decision, rejections, error) {
	d, rejected := dr.judge(ctx, r, v)
	next := rejected.apply(dr.accepted, v)
	switch {
	case len(rejected.of(next)) > 0: // a rebalance would use a rejected part, for want of an older version
		return nil, rejected, nil
	case next.name == dr.decided: // these parts made the assignment in effect
		return nil, rejected, nil
	case d != nil && d.Version == next.name: // judge has run exactly these parts
		return d, rejected, nil
	}

	d, err := dr.decide(ctx, r, dr.chain.Within(dr.timeout), next)
	return d, rejected, err
}

// applyEdit asks for a rebalance if the decision of an accepted edit needs one.
// Otherwise the edit takes over the assignment in effect.
func (w *Watch) applyEdit(dry *dryRun, d *round.Decision) {
	log := w.log().With("policy", d.Version, "decided", dry.decided)
	switch was, moves := dry.lead.Decision, movesOf(d); {
	case was.Assignment.Withholds(): // only a rebalance cancels announced moves
		log.Info("the new policy replaces one whose moves are under way; rebalancing")
		dry.lead.Rebalance(fmt.Sprintf("policy %s replaces %s", d.Version, dry.decided))
	case moves > 0:
		log.Info("the new policy moves partitions; rebalancing", "count", moves)
		dry.lead.Rebalance(fmt.Sprintf("policy %s moves %d partitions", d.Version, moves))
	case len(diagnose.Unintended(&d.Assignment)) != len(diagnose.Unintended(&was.Assignment)):
		// Only a rebalance updates the reported number of unread partitions.
		log.Info("the new policy changes which partitions may stay unread; rebalancing")
		dry.lead.Rebalance(fmt.Sprintf("policy %s replaces %s", d.Version, dry.decided))
	default:
		w.confirm(dry.lead, d)
		log.Info("the new policy keeps the assignment")
	}
}

// confirm records that a dry run keeps l's assignment, so that its policy
// counts as having made it. d is nil if the policy that did make it is back.
func (w *Watch) confirm(l *Lead, d *round.Decision) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.lead != l { // a rebalance has begun since the dry run
		return
	}

	if d != nil {
		w.edits.confirm(d.Version)
		w.recordLocked(d)
	}
	if l.Confirm != nil {
		l.Confirm()
	}
}

// tryAsFollower judges a version on the broker's description of the group.
//
// A follower could leave that until it leads, but the group may have changed by
// then. It may become the leader just when the last eligible member has gone.
// It would blame the edit for the unread partitions, and return to older
// constraints.
func (w *Watch) tryAsFollower(ctx context.Context, dry *dryRun, v version) {
	var g *Description
	err := ErrNoGroup
	if w.Describe != nil {
		g, err = w.Describe(ctx)
	}

	switch {
	case err == nil:
		// An edit is not blamed for partitions that the leader leaves unread
		// too.
		dry.assigned = partitionSet{}
		for _, p := range partitionlist.Flatten(g.Assigned) {
			dry.assigned[p] = true
		}
		w.tryUnmeasured(ctx, dry, &round.Round{Group: g.Group}, v)
	case errors.Is(err, ErrNoGroup): // no dry run is possible, so only earlier rejections stand
		w.conclude(ctx, dry, v, dry.rejected)
	default: // the request may work later
		w.mu.Lock()
		defer w.mu.Unlock()
		w.edits.postpone(time.Now(), v.name) // it is due again after dryRunInterval
	}
}

// tryUnmeasured judges a version on a group without signals.
func (w *Watch) tryUnmeasured(ctx context.Context, dry *dryRun, r *round.Round, v version) {
	if dry.hangs() {
		return
	}
	dry.unmeasured = true
	_, rejected := dry.judge(ctx, r, v)
	w.conclude(ctx, dry, v, rejected)
}

// conclude accepts the parts of a version that are not rejected, and logs each
// new rejection with what follows from it. A dormant rejection, for topics that
// nobody subscribes to now, needs no correction. conclude returns false, and
// changes nothing, if the dry run no longer counts.
func (w *Watch) conclude(ctx context.Context, dry *dryRun, edited version, rejected rejections) bool {
	// Keep the version's plugins running, in case an upgrade replaces them
	// between the check below and keepLocked.
	release, _ := edited.keep()
	defer release()

	// The result is stale if the policy or the leader's assignment has changed
	// during the dry run.
	if ctx.Err() != nil || w.read().name != edited.name {
		return false
	}
	w.mu.Lock()
	if w.lead != dry.lead {
		w.mu.Unlock()
		return false
	}

	earlier := w.edits.rejected
	pinned := w.edits.pins()
	w.edits.judge(time.Now(), edited, rejected)
	w.keepLocked() // the newly accepted plugins stay running, and those that they replace may end
	kept := w.edits.accepted
	w.mu.Unlock()

	log := w.log().With("policy", edited.name)
	for _, name := range slices.Sorted(maps.Keys(rejected)) {
		err := rejected[name]
		switch {
		case earlier[name] != nil && isDormant(earlier[name]) == isDormant(err):
			// Dry runs repeat, and an earlier one has logged this rejection.
		case isDormant(err):
			log.Info("the new policy leaves unsubscribed topics unread; it applies once it would move a partition")
		case pinned && rejected.of(kept)[name] == nil:
			log.Warn("the new policy is rejected; the member keeps the old one", "error", err, "kept", kept.name)
		default:
			// The member has no older version to use instead.
			log.Warn("the new policy failed a dry run; correct it, because the next rebalance will still use it",
				"error", err, "decided", dry.decided)
		}
	}
	return true
}

// AwaitComplete delays a round while the latest policy may be that of a
// half-written file. It returns at the time from which that version counts as
// complete, or once the latest is again the one that the watch has seen, which
// is complete too. It waits no longer than the limit.
func (w *Watch) AwaitComplete(ctx context.Context, limit time.Duration) {
	if w == nil {
		return
	}

	// Reading may be what notices the edit and starts the wait for it to be
	// complete. The limit starts afterwards, or an equal one would end too
	// early.
	v := w.read()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for ctx.Err() == nil {
		w.mu.Lock()
		known := v.name == w.edits.seen.name
		w.mu.Unlock()
		if known || !time.Now().Before(v.complete) {
			return
		}

		if wait.Sleep(ctx, watchInterval/5) {
			v = w.read()
		}
	}
}

// Prepare makes a round use the accepted policy, and tells it which policy has
// announced the moves under way, as those of an older one are cancelled. If an
// edit still needs a dry run, Prepare first runs that on the round's group.
// That may take half of ctx's remaining time, so that the rest is left for the
// assignment.
func (w *Watch) Prepare(ctx context.Context, r *round.Round) {
	v, complete := w.observe()
	w.mu.Lock()
	unjudged := complete && w.edits.isDueInRound()
	w.mu.Unlock()

	if unjudged {
		patience := roundPatience
		if deadline, ok := ctx.Deadline(); ok {
			patience = min(patience, time.Until(deadline)/2)
		}
		judging, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		w.tryUnmeasured(judging, w.newDryRun(), &round.Round{Group: r.Group, Rollouts: r.Rollouts}, v)
	}

	used := w.inUse()
	r.Version, r.Pin = used.name, used.pin
	w.mu.Lock()
	defer w.mu.Unlock()
	r.Origin = w.edits.originFor(used.name)
}

// movesOf returns how many partitions the decision takes from their owners or
// gives to new ones.
func movesOf(d *round.Decision) (n int) {
	t, err := strategy.Tabulate(d.Group)
	if err != nil {
		return 0 // unreachable, as the assignor has accepted the group
	}

	for i, m := range t.Owners(&d.Assignment) {
		if int(m) != t.Owner(i) {
			n++
		}
	}
	return n
}
