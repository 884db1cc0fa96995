package policy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/internal/group/diagnose"
	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// dryRunInterval is the time between dry runs of one version. A dry run may fail
	// by accident, and a request for a rebalance may get lost.
	dryRunInterval = 10 * time.Second
	// roundPatience is how long a round waits for the dry run of an edit.
	roundPatience = 5 * time.Second
)

// ErrNoGroup says that a follower will never get its group's description.
var ErrNoGroup = errors.New("the group cannot be described")

// isDueLocked reports whether a version is to be tried now.
func (w *Watch) isDueLocked(name string) bool {
	again := time.Since(w.triedAt) >= dryRunInterval
	switch {
	case w.Unjudged || name == "":
		return false
	case w.lead == nil: // a follower's dry run costs a request, so a verdict lasts until the next rebalance
		return w.pinsLocked() && name != w.accepted.name && (name != w.tried || again && w.rejected == nil)
	case name == w.decided: // an edit may have been taken back
		return w.tried != "" && name != w.tried || name != w.accepted.name
	}
	return name != w.tried || again
}

// tryEdit judges a version, and acts on the result.
func (w *Watch) tryEdit(ctx context.Context, t *dryRun, v version) {
	if t.lead == nil {
		w.tryAsFollower(ctx, t, v)
		return
	}
	var d *Decision
	err := t.run(ctx, func(ctx context.Context) (err error) {
		round := t.lead.Next(ctx)
		if v.name != t.decided {
			d, err = t.judge(ctx, round, v)
		}
		return err
	})
	concluded := w.conclude(ctx, t, v, err)
	if !concluded || err != nil {
		return
	}
	if d == nil {
		w.confirm(t.lead, nil)
		return
	}
	log := w.log().With("policy", v.name, "decided", t.decided)
	switch was, moves := t.lead.Decision, d.moves(); {
	case was.Assignment.Withholds(): // only a rebalance cancels announced moves
		log.Info("the new policy replaces one whose moves are under way; rebalancing")
		t.lead.Rebalance(fmt.Sprintf("policy %s replaces %s", v.name, t.decided))
	case moves > 0:
		log.Info("the new policy moves partitions; rebalancing", "count", moves)
		t.lead.Rebalance(fmt.Sprintf("by policy %s, %d partitions are to move", v.name, moves))
	case len(d.unread()) != len(was.unread()): // only a rebalance counts them again
		log.Info("the new policy changes which partitions may stay unread; rebalancing")
		t.lead.Rebalance(fmt.Sprintf("policy %s replaces %s", v.name, t.decided))
	default:
		w.confirm(t.lead, d)
		log.Info("the new policy keeps the assignment")
	}
}

// confirm records that a dry run keeps the assignment. d is nil if the policy that
// decided is back.
func (w *Watch) confirm(l *Lead, d *Decision) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.lead != l {
		return
	}
	if d != nil {
		w.recordLocked(d)
	}
	if l.Confirm != nil {
		l.Confirm()
	}
}

// tryAsFollower judges a version now, while the group is as the edit found it. The
// member may become the leader just when the last eligible member has gone. It
// must not take that for the edit's fault, and return to older constraints.
func (w *Watch) tryAsFollower(ctx context.Context, t *dryRun, v version) {
	var g *strategy.Group
	err := ErrNoGroup
	if w.Describe != nil {
		g, err = w.Describe(ctx)
	}
	switch {
	case err == nil:
		w.tryUnmeasured(ctx, t, &Round{Group: g}, v)
	case errors.Is(err, ErrNoGroup):
		w.conclude(ctx, t, v, t.rejected)
	default:
		w.mu.Lock()
		defer w.mu.Unlock()
		w.tried, w.triedAt = v.name, time.Now()
	}
}

// tryUnmeasured judges a version on a group without signals. If the policy uses
// some, its failure proves nothing.
func (w *Watch) tryUnmeasured(ctx context.Context, t *dryRun, r *Round, v version) {
	err := t.run(ctx, func(ctx context.Context) error {
		_, err := t.judge(ctx, r, v)
		return err
	})
	if errors.Is(err, errFails) && len(v.signals) > 0 {
		err = t.rejected
	}
	w.conclude(ctx, t, v, err)
}

// conclude accepts or rejects a version. It returns false if the dry run no longer
// counts.
func (w *Watch) conclude(ctx context.Context, t *dryRun, v version, err error) bool {
	if ctx.Err() != nil || errors.Is(err, errHangs) || w.read().name != v.name {
		return false
	}
	w.mu.Lock()
	if w.lead != t.lead {
		w.mu.Unlock()
		return false
	}
	warned, pinned := w.rejected != nil, w.pinsLocked()
	w.tried, w.triedAt = v.name, time.Now()
	w.rejected = err
	if err == nil {
		w.accepted = v
	}
	w.mu.Unlock()
	log := w.log().With("policy", v.name, "error", err)
	switch {
	case err == nil || warned:
	case pinned:
		log.Warn("the new policy is rejected; the member keeps the old one", "kept", t.accepted.name)
	default:
		log.Warn("the new policy starts no rebalance; correct it, because any other rebalance will use it",
			"decided", t.decided)
	}
	return true
}

// AwaitComplete delays a round while the policy in effect may be that of a
// half-written file. If the file changes again, the earlier policy applies.
func (w *Watch) AwaitComplete(ctx context.Context, limit time.Duration) {
	if w == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for ctx.Err() == nil {
		v := w.read()
		w.mu.Lock()
		known := v.name == w.seen.name
		w.mu.Unlock()
		if known || !time.Now().Before(v.complete) {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(watchInterval / 5):
		}
	}
}

// Prepare makes a round use the accepted policy. It first judges an edit that has
// had no dry run, which may take half of ctx's remaining time.
func (w *Watch) Prepare(ctx context.Context, r *Round) {
	if w == nil {
		return
	}
	v, complete := w.look()
	w.mu.Lock()
	pinned := w.pinsLocked()
	doubtful := !w.led && errors.Is(w.rejected, errFails) // a follower's one dry run may have failed by accident
	unjudged := pinned && complete && v.name != w.accepted.name && (w.rejected == nil || doubtful)
	w.mu.Unlock()
	if unjudged {
		patience := roundPatience
		if deadline, ok := ctx.Deadline(); ok {
			patience = min(patience, time.Until(deadline)/2)
		}
		judging, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		w.tryUnmeasured(judging, w.newDryRun(), &Round{Group: r.Group, Rollouts: r.Rollouts}, v)
	}
	used := w.inUse()
	if pinned {
		r.pinned = used
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case used.name == "":
	case w.previous != "" && w.previous != used.name:
		r.origin = otherPolicy
	case !w.led:
		r.origin = unknownPolicy
	}
}

// judge runs a version in a round. It fails if the assignor does, or if a partition
// would have no owner although it has one under the accepted policy. A version that
// was rejected must give every partition an owner.
func (t *dryRun) judge(ctx context.Context, r *Round, v version) (*Decision, error) {
	first := alone(t.chain, t.timeout)
	d, err := decideQuietly(ctx, r, first, v)
	if err != nil {
		return nil, err
	}
	if len(d.Failures) > 0 {
		return nil, failureOf(d.Failures)
	}
	if len(d.unread()) == 0 {
		return d, nil
	}
	table, err := strategy.Tabulate(r.Group)
	if err != nil {
		return nil, err
	}
	read := func(i int) bool { return table.Owner(i) != strategy.NoOwner }
	switch {
	case len(t.accepted.pins) == 0:
	case t.rejected != nil: // the old policy may do no better only because a member is away
		read = func(int) bool { return true }
	default:
		before, err := decideQuietly(ctx, r, first, t.accepted)
		if err != nil {
			return nil, err
		}
		owners := handover.Destinations(table, &before.Assignment)
		read = func(i int) bool { return owners[i] >= 0 }
	}
	dropped := Dropped(table, &d.Assignment, read)
	err = unreadError("would leave", d, dropped, diagnose.HintInputs(t.chain)...)
	if err != nil && len(v.pins) > 0 {
		err = fmt.Errorf("%w; if that is meant, name them in the rule allow_unread", err)
	}
	return d, err
}

// moves returns how many partitions the decision takes from their owners or gives
// to new ones.
func (d *Decision) moves() (n int) {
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
