package handover

import (
	"cmp"
	"slices"

	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// detours chooses temporary owners for partitions that cannot wait until their
// new owner has prepared. The temporary owner is another member that began to
// prepare earlier. Partitions that move as a unit never get a temporary owner.
func (p *postponer) detours(a *strategy.Assignment) map[strategy.TopicPartition]string {
	t := p.table
	ahead := p.headStarts()
	if len(ahead) == 0 {
		return nil
	}

	waiting := map[string][]strategy.TopicPartition{}
	consider := func(to string, at strategy.TopicPartition) {
		via, ok := ahead[at]
		unprepared := p.prepares[to] && !p.done[move{to: to, partition: at}]
		if ok && p.join.Members[via].ID != to && unprepared && p.units[at] == "" {
			waiting[to] = append(waiting[to], at)
		}
	}

	for to, list := range a.Members {
		for _, at := range partitionlist.Flatten(list) {
			if ownerOf(t, at) == strategy.NoOwner { // skip a partition that stays with its current owner
				consider(to, at)
			}
		}
	}
	for _, u := range a.Unassigned {
		consider(u.For, strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition})
	}

	return p.allowed(a, reportable(a, waiting), ahead)
}

// headStarts returns the member that is preparing, or has prepared, each
// partition whose owner is letting go. A draining owner may have no time to
// wait for a second preparation.
func (p *postponer) headStarts() map[strategy.TopicPartition]int {
	t := p.table
	ahead := map[strategy.TopicPartition]int{}
	for i, prep := range p.join.Preparations {
		m := &p.join.Members[i]
		for _, at := range partitionlist.Flatten(prep.Running, prep.Done) {
			topic, known := t.Topic(at.Topic)
			if !known || !t.Subscribed(i, topic) || m.Draining {
				continue
			}

			owner := ownerOf(t, at)
			if owner == strategy.NoOwner || p.releasing[at] || owner >= 0 && p.join.Members[owner].Draining {
				ahead[at] = i
			}
		}
	}
	return ahead
}

// allowed returns those of the wanted detours that keep the constraints.
func (p *postponer) allowed(
	a *strategy.Assignment, wanted []strategy.TopicPartition, ahead map[strategy.TopicPartition]int,
) map[strategy.TopicPartition]string {
	incoming := map[string]int{}
	for _, u := range a.Unassigned {
		incoming[u.For]++
	}

	slices.SortFunc(wanted, strategy.TopicPartition.Compare)
	detours := map[strategy.TopicPartition]string{}
	for _, at := range wanted {
		via := ahead[at]
		id := p.join.Members[via].ID
		topic, _ := p.table.Topic(at.Topic)
		eligible := p.within.Eligible == nil || p.within.Eligible(via, p.table.Base(topic)+int(at.Partition))
		if eligible && (p.within.Limit == nil || a.Count(id)+incoming[id] < p.within.Limit(via)) {
			detours[at] = id
			incoming[id]++
		}
	}
	return detours
}

// redirected returns a copy of a, with partitions withheld for their temporary
// owners.
func redirected(a *strategy.Assignment, detours map[strategy.TopicPartition]string) *strategy.Assignment {
	changed := *a
	changed.Unassigned = slices.Clone(a.Unassigned)
	for i := range changed.Unassigned {
		u := &changed.Unassigned[i]
		u.For = cmp.Or(detours[strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}], u.For)
	}
	return &changed
}
