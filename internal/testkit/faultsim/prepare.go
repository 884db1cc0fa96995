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
	process := a.p
	world := process.w

	// The new list replaces the old one. Preparations in both carry on.
	if out.Prepare != nil {
		before := a.preparing
		a.preparing = map[strategy.TopicPartition]*bool{}
		for _, tp := range *out.Prepare {
			a.preparing[tp] = before[tp]
			if before[tp] != nil {
				continue
			}

			// The pointer identifies this call. If the call is cancelled, the
			// map has another pointer or none, and its completion is ignored.
			done := new(false)
			a.preparing[tp] = done

			// Vary the duration of OnPrepare by partition.
			process.at(world.now+process.spec.Prepare/membership.Time(1+tp.Partition%3), func() {
				*done = a.preparing[tp] == done
				if *done {
					process.step(membership.Prepared{Partition: tp})
				}
			})
		}
	}

	for tp := range a.preparing {
		switch {
		case process.spec.Prepare == 0:
			world.fault("%s is to prepare without OnPrepare", process.Name)
		case a.delivered[tp] || a.running != nil && slices.Contains(a.running.Partitions, tp):
			world.fault("%s prepares a partition that it has", process.Name)
		case out.Ended != nil:
			world.fault("%s has ended with a preparation that is neither assigned nor called off", process.Name)
		}
	}
}
