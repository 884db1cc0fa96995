package faultsim

import (
	"slices"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// prepare simulates the OnPrepare calls that the state machine requests. It
// checks that a process never prepares a partition that it is consuming, and
// that no preparation is outstanding when the process exits.
func (a *application) prepare(out *membership.Output) {
	p, w := a.p, a.p.w
	if out.Prepare != nil {
		before := a.preparing
		a.preparing = map[strategy.TopicPartition]*bool{}
		for _, tp := range *out.Prepare {
			a.preparing[tp] = before[tp]
			if before[tp] != nil {
				continue
			}
			done := new(false)
			a.preparing[tp] = done
			// Vary the duration of OnPrepare by partition.
			w.at(w.now+p.spec.Prepare/membership.Time(1+tp.Partition%3), func() {
				p.whenAwake(func() {
					*done = a.preparing[tp] == done
					if *done {
						p.step(membership.Prepared{Partition: tp})
					}
				})
			})
		}
	}
	for tp := range a.preparing {
		switch {
		case p.spec.Prepare == 0:
			w.fault("%s is to prepare without OnPrepare", p.Name)
		case a.delivered[tp] || a.running != nil && slices.Contains(a.running.Partitions, tp):
			w.fault("%s prepares a partition that it has", p.Name)
		case out.Ended != nil:
			w.fault("%s has ended with a preparation that is neither assigned nor called off", p.Name)
		}
	}
}
