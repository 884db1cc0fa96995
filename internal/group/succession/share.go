package succession

import (
	"slices"

	"github.com/assignkit/assignkit/internal/balance/weighted"
	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/strategy"
)

// assignWithShares runs the assignor, and makes sure that members on trial get
// work. An assignor that lacks a signal for spread leaves partitions with their
// owners. A bad image would then stay ready, and replace every good member.
func (r Planner) assignWithShares(g *strategy.Group) (strategy.Assignment, error) {
	a, err := r.Assign(g)
	if err != nil || a.Stopped != weighted.StoppedUnknownClass {
		return a, err
	}

	onTrial := revisionsOnTrial(g.Members, r.Rollouts)
	isOnTrial := func(m strategy.Member) bool { return !m.Draining && onTrial[r.Rollouts[m.ID].Revision] }
	table, err := strategy.Tabulate(g)
	if err != nil || !slices.ContainsFunc(g.Members, isOnTrial) {
		return a, err
	}
	within, err := r.Constraints(table)
	if err != nil {
		return a, nil //nolint:nilerr // the round then ignores revisions; see Planner.Constraints
	}

	d := &deploy{table: table, members: table.Group.Members, within: within}
	shown, destinations := table.Group.Clone(), handover.Destinations(table, &a)
	for m := range d.members {
		if isOnTrial(d.members[m]) {
			d.lend(shown, destinations, m)
		}
	}
	return r.Assign(shown)
}

// lend shows a member as expecting an even share of each topic of which it gets
// nothing. It updates destinations, which holds each partition's next owner.
func (d *deploy) lend(shown *strategy.Group, destinations []int32, m int) {
	isDraining := func(member strategy.Member) bool { return member.Draining }
	working := len(slices.DeleteFunc(slices.Clone(d.members), isDraining))
	for topic := range shown.Topics {
		first, end := d.table.Base(topic), d.table.Base(topic+1)
		if slices.Contains(destinations[first:end], int32(m)) {
			continue
		}

		offered := 0
		for i := first; i < end; i++ {
			owner := d.table.Keeper(i)
			if owner < 0 || int(destinations[i]) != owner || !d.mayOwn(m, i) {
				continue
			}
			offered++
			if offered%working == 0 {
				lent := strategy.ByTopic([]strategy.TopicPartition{d.table.Name(i)})
				shown.Members[owner].Releasing = append(shown.Members[owner].Releasing, lent...)
				shown.Members[m].Expecting = append(shown.Members[m].Expecting, lent...)
				destinations[i] = int32(m)
			}
		}
	}
}
