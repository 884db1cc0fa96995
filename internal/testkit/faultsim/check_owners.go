package faultsim

import (
	"fmt"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/testkit/consumergroup"
	"github.com/assignkit/assignkit/strategy"
)

// checkOwners reports two members that process the same partition and can both
// commit its offset. In strict mode, it reports them even if they cannot both
// commit.
func (w *World) checkOwners() error {
	clear(w.owners)
	for _, p := range w.procs {
		if !w.isActive(p) {
			continue
		}
		for _, tp := range p.Machine.Processing() {
			if w.group != nil && w.excused(p, tp) {
				continue
			}
			if other := w.owners[tp]; other != nil {
				return fmt.Errorf("%s and %s both work on %s-%d:\n  %s\n  %s",
					other.Name, p.Name, tp.Topic, tp.Partition, other.Machine.Describe(), p.Machine.Describe())
			}
			w.owners[tp] = p
		}
	}
	return nil
}

// isActive reports whether a process is running. With the classic protocol and
// outside strict mode, it must also be able to commit.
func (w *World) isActive(p *Process) bool {
	if !p.alive || w.now < p.paused {
		return false
	}
	if w.opts.Strict || w.group != nil {
		return true
	}
	id, generation, may := p.Machine.Identity()
	m := w.coordinator()
	return may && m != nil && m.MayCommit(groupName, id, p.Instance, generation)
}

// excused reports whether a member of the consumer protocol had no way to
// detect that it lost a partition. Any other member must stop processing before
// the broker reassigns the partition.
func (w *World) excused(p *Process, tp strategy.TopicPartition) bool {
	if p.app.of[tp] != w.topics[tp.Topic].id || w.now == p.paused {
		return true
	}
	id, epoch, _ := p.Machine.Identity()
	// The broker may have started the rebalance timeout with a response that
	// the member never received.
	unaware := w.misled || w.now >= p.traffic.askedAt+rebalanceTimeout && p.traffic.asking
	return unaware && w.group.MayCommit(id, epoch, consumergroup.IDOf(p.app.of[tp], tp.Partition)) != wire.None
}
