package succession

import (
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// pair gives draining members successors. Members of the same rack and capacity
// are paired first, as the assignor would treat them alike.
func (d *deploy) pair() {
	d.pairIf(func(a, b *strategy.Member) bool { return a.Rack == b.Rack && max(a.Capacity, 1) == max(b.Capacity, 1) })
	d.pairIf(func(_, _ *strategy.Member) bool { return true })
}

func (d *deploy) pairIf(alike func(a, b *strategy.Member) bool) {
	for _, from := range d.order {
		if !d.members[from].Draining || len(d.holds[from]) == 0 {
			continue
		}
		best, most := -1, 0
		for _, to := range d.order {
			if len(d.holds[to]) > 0 || !d.maySucceed(to, from) || !alike(&d.members[from], &d.members[to]) {
				continue
			}
			if n := len(d.takes(to, d.holds[from])); n > most {
				best, most = to, n
			}
		}
		if best >= 0 {
			d.successor[from] = best
			d.holds[best] = d.takes(best, d.holds[from])
			d.holds[from] = nil
		}
	}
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
	stays := func(m strategy.Member) bool { return !m.Draining }
	if !slices.ContainsFunc(d.members, stays) || slices.ContainsFunc(d.members, isBehind) {
		return
	}
	awaited := make([]bool, len(d.members))
	for _, m := range d.order {
		switch {
		case d.rollouts[m].Patience <= 0:
		case d.members[m].Draining && len(d.holds[m]) > 0:
			d.waits[m] = protocol.RoleAwaitsSuccessor
		case !d.members[m].Draining && len(d.holds[m]) == 0:
			d.chooseForNew(m, awaited)
		}
	}
}

// chooseForNew lets a new member wait, unless partitions lack an owner or every
// old member is awaited by another.
func (d *deploy) chooseForNew(m int, awaited []bool) {
	if adopted := d.takes(m, d.orphans); len(adopted) > 0 {
		adopted = adopted[:min(len(adopted), d.usualCount())]
		d.orphans = slices.DeleteFunc(d.orphans, func(i int) bool {
			_, found := slices.BinarySearch(adopted, i)
			return found
		})
		return
	}
	for old := range d.members {
		differs := d.rollouts[old].Revision != d.rollouts[m].Revision
		if differs && !awaited[old] && !d.members[old].Draining && len(d.takes(m, d.holds[old])) > 0 {
			awaited[old] = true
			d.waits[m] = protocol.RoleAwaitsPredecessor
			return
		}
	}
}

// usualCount returns how many partitions a member with partitions has, on
// average and rounded up.
func (d *deploy) usualCount() int {
	partitions, holders := 0, 0
	for _, held := range d.holds {
		partitions += len(held)
		holders += min(len(held), 1)
	}
	return max(partitions-1, 0)/max(holders, 1) + 1
}

// isBehind reports whether a member's backlog is more than one of its bursts.
func isBehind(m strategy.Member) bool {
	return m.Signals[strategy.SignalLoadDelay] > m.Signals[strategy.SignalLoadBurst]
}
