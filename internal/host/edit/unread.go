package edit

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/strategy"
)

// Dropped returns the partitions for which an edit is rejected: those that were
// read, and that its assignment a leaves unread without meaning to. read takes
// a partition's number in t.
func Dropped(t *strategy.Table, a *strategy.Assignment, read func(int) bool) []strategy.Unassigned {
	dropped := slices.DeleteFunc(unintended(a), func(u strategy.Unassigned) bool {
		i := handover.PartitionNumber(t, strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition})
		return i < 0 || !read(i)
	})

	// Under a limit on partitions, it is arbitrary which ones are left out.
	// Those do not count if the edit reads at least as many others as it drops.
	gained := 0
	for i, owner := range handover.Destinations(t, a) {
		if owner >= 0 && !read(i) {
			gained++
		}
	}

	if len(dropped) > gained {
		return dropped
	}
	return slices.DeleteFunc(dropped, func(u strategy.Unassigned) bool { return u.Reason == strategy.ReasonLimit })
}

// unintended returns the partitions that a leaves without an owner, unless the
// policy means to.
func unintended(a *strategy.Assignment) []strategy.Unassigned {
	return slices.DeleteFunc(slices.Clone(a.Unassigned), func(u strategy.Unassigned) bool {
		return u.Intended || u.Reason == strategy.ReasonWithheld
	})
}

// unreadError returns an error that lists the partitions, or nil if there are
// none.
func unreadError(verb string, d *round.Decision, list []strategy.Unassigned, suspects diagnose.Suspects) error {
	if len(list) == 0 {
		return nil
	}
	u := diagnose.UnassignedOf(d.Group, &strategy.Assignment{Unassigned: list}, suspects)
	return fmt.Errorf("it %s %s", verb, u.Warning())
}
