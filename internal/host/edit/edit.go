package edit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/strategy"
)

// roundPatience is how long a round waits for the dry run of an edit.
const roundPatience = 5 * time.Second

// ErrNoGroup says that a follower will never get its group's description.
var ErrNoGroup = errors.New("the group cannot be described")

// tryEdit judges a version, and acts on the result.
func (w *Watch) tryEdit(ctx context.Context, dry *dryRun, v version) {
	if dry.lead == nil {
		w.tryAsFollower(ctx, dry, v)
		return
	}

	var d *round.Decision
	var rejected rejections
	err := dry.run(ctx, func(ctx context.Context) (err error) {
		next := dry.lead.Next(ctx)
		if v.name != dry.decided {
			d, rejected, err = dry.judgeAsLeader(ctx, next, v)
		}
		return err
	})
	if errors.Is(err, errHangs) {
		return
	}
	if err != nil {
		rejected = rejectAll(v, err)
	}

	concluded := w.conclude(ctx, dry, v, rejected)
	switch {
	case !concluded || err != nil:
	case v.name == dry.decided:
		w.confirm(dry.lead, nil)
	case d != nil && len(d.Failures) <= dry.failures:
		w.applyEdit(dry, d)
	}
}

// judgeAsLeader also returns what the group would get from the parts that pass.
// That is nil if they have decided already.
func (dr *dryRun) judgeAsLeader(ctx context.Context, r *round.Round, v version) (*round.Decision, rejections, error) {
	d, rejected := dr.judge(ctx, r, v)
	next := rejected.apply(dr.accepted, v)
	switch {
	case len(rejected.of(next)) > 0: // the member has nothing in its place
		return nil, rejected, nil
	case next.name == dr.decided:
		return nil, rejected, nil
	case d != nil && d.Version == next.name:
		return d, rejected, nil
	}

	d, err := dr.decide(ctx, r, dr.chain.Within(dr.timeout), next)
	return d, rejected, err
}

// applyEdit asks for a rebalance if the decision of an accepted edit needs one.
func (w *Watch) applyEdit(dry *dryRun, d *round.Decision) {
	log := w.log().With("policy", d.Version, "decided", dry.decided)
	switch was, moves := dry.lead.Decision, movesOf(d); {
	case was.Assignment.Withholds(): // only a rebalance cancels announced moves
		log.Info("the new policy replaces one whose moves are under way; rebalancing")
		dry.lead.Rebalance(fmt.Sprintf("policy %s replaces %s", d.Version, dry.decided))
	case moves > 0:
		log.Info("the new policy moves partitions; rebalancing", "count", moves)
		dry.lead.Rebalance(fmt.Sprintf("by policy %s, %d partitions are to move", d.Version, moves))
	case len(unintended(&d.Assignment)) != len(unintended(&was.Assignment)): // only a rebalance counts them again
		log.Info("the new policy changes which partitions may stay unread; rebalancing")
		dry.lead.Rebalance(fmt.Sprintf("policy %s replaces %s", d.Version, dry.decided))
	default:
		w.confirm(dry.lead, d)
		log.Info("the new policy keeps the assignment")
	}
}

// confirm records that a dry run keeps the assignment. d is nil if the policy
// that decided is back.
func (w *Watch) confirm(l *Lead, d *round.Decision) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.lead != l {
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

// tryAsFollower judges a version now, while the group is as the edit found it.
// The member may become the leader just when the last eligible member has gone.
// It must not take that for the edit's fault, and return to older constraints.
func (w *Watch) tryAsFollower(ctx context.Context, dry *dryRun, v version) {
	var g *Description
	err := ErrNoGroup
	if w.Describe != nil {
		g, err = w.Describe(ctx)
	}

	switch {
	case err == nil:
		dry.assigned = partitionSet{}
		for _, tp := range g.Assigned {
			for _, p := range tp.Partitions {
				dry.assigned[strategy.TopicPartition{Topic: tp.Topic, Partition: p}] = true
			}
		}
		w.tryUnmeasured(ctx, dry, &round.Round{Group: g.Group}, v)
	case errors.Is(err, ErrNoGroup):
		w.conclude(ctx, dry, v, dry.rejected)
	default:
		w.mu.Lock()
		defer w.mu.Unlock()
		w.edits.postpone(time.Now(), v.name)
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

// conclude accepts the parts of a version that are not rejected. It returns
// false if the dry run no longer counts.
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
	w.keepLocked()
	kept := w.edits.accepted
	w.mu.Unlock()

	log := w.log().With("policy", edited.name)
	for _, name := range slices.Sorted(maps.Keys(rejected)) {
		err := rejected[name]
		switch {
		case earlier[name] != nil && isDormant(earlier[name]) == isDormant(err):
			// Dry runs repeat, and an earlier one has logged this rejection.
		case isDormant(err):
			log.Info("the new policy drops only unsubscribed topics; it applies once it would move a partition")
		case pinned && rejected.of(kept)[name] == nil:
			log.Warn("the new policy is rejected; the member keeps the old one", "error", err, "kept", kept.name)
		default:
			// The member has no older version to use instead.
			log.Warn("the new policy starts no rebalance; correct it, because any other rebalance will use it",
				"error", err, "decided", dry.decided)
		}
	}
	return true
}

// AwaitComplete delays a round while the policy in effect may be that of a
// half-written file. If the file changes again, the earlier policy applies.
func (w *Watch) AwaitComplete(ctx context.Context, limit time.Duration) {
	if w == nil {
		return
	}

	// The first read may start the file's own wait, which the limit must cover.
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

		select {
		case <-ctx.Done():
		case <-time.After(watchInterval / 5):
			v = w.read()
		}
	}
}

// Prepare makes a round use the accepted policy. It first judges an edit that
// has had no dry run, which may take half of ctx's remaining time.
func (w *Watch) Prepare(ctx context.Context, r *round.Round) {
	v, complete := w.look()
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
