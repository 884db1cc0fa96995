package succession

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// choose decides who replaces whom, and who waits.
func (d *deploy) choose() {
	d.successor = map[int]int{}
	d.replacements = nil
	d.waits = make([]protocol.Role, len(d.members))

	d.findHolders()
	d.pairIf(d.isUpdateOf)
	d.pairIf(d.maySucceed)

	stays := func(m strategy.Member) bool { return !m.Draining }
	if slices.ContainsFunc(d.members, stays) && !slices.ContainsFunc(d.members, isBehind) {
		d.chooseWaiting()
	}
}

// pairIf gives each draining member the suitable successor that may own most of
// its partitions. Of those, it prefers the one with the most labels in common.
func (d *deploy) pairIf(suits func(to, from int) bool) {
	for _, from := range d.order {
		if !d.members[from].Draining || len(d.holds[from]) == 0 {
			continue
		}
		// The first score excludes a successor that may own none of the
		// partitions.
		best, bestScore := -1, []int{1, -1}
		for _, to := range d.order {
			if len(d.holds[to]) > 0 || !suits(to, from) {
				continue
			}
			score := []int{len(d.takes(to, d.holds[from])), d.commonLabels(to, from)}
			if slices.Compare(score, bestScore) > 0 {
				best, bestScore = to, score
			}
		}

		if best >= 0 {
			d.successor[from] = best
			d.replacements = append(d.replacements, best)
			d.holds[best] = d.takes(best, d.holds[from])
			d.holds[from] = nil
		}
	}
}

// isUpdateOf reports whether a member has another's rack and capacity, and a
// different revision.
func (d *deploy) isUpdateOf(to, from int) bool {
	a, b := &d.members[to], &d.members[from]
	alike := a.Rack == b.Rack && max(a.Capacity, 1) == max(b.Capacity, 1)
	return alike && d.maySucceed(to, from) && d.rollouts[to].Revision != d.rollouts[from].Revision
}

func (d *deploy) commonLabels(a, b int) (n int) {
	for key, value := range d.members[a].Labels {
		if d.members[b].Labels[key] == value {
			n++
		}
	}
	return n
}

// maySucceed reports whether a member may replace another. A new member of the
// same revision may, as after an eviction.
func (d *deploy) maySucceed(to, from int) bool {
	r := d.rollouts[to]
	return !d.members[to].Draining && r.Revision != "" && (r.Patience > 0 || r.Revision != d.rollouts[from].Revision)
}

func (d *deploy) mayOwn(m, i int) bool {
	topic, _ := d.table.Locate(i)
	return d.table.Subscribed(m, topic) && (d.within.Eligible == nil || d.within.Eligible(m, i))
}

// takes returns those of the partitions that member m may own.
func (d *deploy) takes(m int, partitions []int) (allowed []int) {
	for _, i := range partitions {
		if d.mayOwn(m, i) {
			allowed = append(allowed, i)
		}
	}
	return allowed
}

// chooseWaiting decides which members without a partner wait for one.
func (d *deploy) chooseWaiting() {
	var fresh []int
	replaced := d.replacedRevisions()
	for _, m := range d.order {
		switch {
		case d.rollouts[m].Patience <= 0:
		case d.members[m].Draining && len(d.holds[m]) > 0 && !replaced[d.rollouts[m].Revision]:
			d.waits[m] = protocol.RoleAwaitsSuccessor
		case !d.members[m].Draining && len(d.holds[m]) == 0:
			fresh = append(fresh, m)
		}
	}

	orphans := d.hasOrphans()
	if orphans {
		fresh = d.holdBackUnproven(fresh)
	}

	late := min(d.vacancies(), len(fresh))
	d.replacements = append(d.replacements, fresh[:late]...)
	d.awaitPredecessors(fresh[late:])
	if !orphans {
		d.beginTrials()
	}
}

// replacedRevisions returns the revisions that need no more successors: all
// their members stop, and the others make up the group's size.
func (d *deploy) replacedRevisions() map[string]bool {
	replaced := map[string]bool{}
	for _, r := range d.rollouts {
		replaced[r.Revision] = true
	}

	staying := 0
	for m, r := range d.rollouts {
		if len(d.holds[m]) > 0 && !d.members[m].Draining {
			replaced[r.Revision] = false
			staying++
		}
	}

	if staying < d.size {
		return nil
	}
	return replaced
}

// vacancies returns how many members the group has lately lost and not
// replaced.
func (d *deploy) vacancies() int {
	now := 0
	for m := range d.members {
		if len(d.holds[m]) > 0 && (!d.members[m].Draining || d.waits[m] != 0) {
			now++
		}
	}
	return max(d.size-now, 0)
}

// awaitPredecessors lets one new member wait for each member of an older
// revision.
func (d *deploy) awaitPredecessors(fresh []int) {
	var olds []int
	for m := range d.members {
		if !d.members[m].Draining && d.members[m].InstanceID == "" { // a static member restarts in place
			olds = append(olds, m)
		}
	}

	for _, m := range fresh {
		k := slices.IndexFunc(olds, func(old int) bool { return d.mayReplace(m, old) })
		if k >= 0 {
			d.waits[m] = protocol.RoleAwaitsPredecessor
			olds = slices.Delete(olds, k, k+1)
		}
	}
}

// mayReplace reports whether a member has a newer revision than another, and
// may own some of its partitions.
func (d *deploy) mayReplace(m, old int) bool {
	from, to := d.rollouts[old].Revision, d.rollouts[m].Revision
	return from != to && d.ages[from] >= d.ages[to] && len(d.takes(m, d.holds[old])) > 0
}

// passOver excludes from further choices the members on which the assignor
// disagrees: it needs one that was to wait, or leaves a replacement idle, as it
// does a standby. It reports whether there are any.
func (d *deploy) passOver(gets []bool) (again bool) {
	isIdle := func(m int) bool { return !gets[m] }
	k := slices.IndexFunc(d.replacements, isIdle)

	before := len(d.order)
	d.order = slices.DeleteFunc(d.order, func(m int) bool {
		waits := d.waits[m] == protocol.RoleAwaitsPredecessor
		switch {
		case gets[m]:
			return waits
		case k < 0 || d.members[m].Draining:
			return false
		}
		// The assignor had no say on a member that waits, so go by its labels.
		return !waits || maps.Equal(d.members[m].Labels, d.members[d.replacements[k]].Labels)
	})
	return len(d.order) < before
}

// isBehind reports whether a member's backlog is more than one of its bursts.
func isBehind(m strategy.Member) bool {
	return m.Signals[strategy.SignalLoadDelay] > m.Signals[strategy.SignalLoadBurst]
}
