package protosim

import (
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A Cost is what one change has cost, from the moment it happened until the group had settled.
type Cost struct {
	Rounds int           // generations; under [ZooKeeper] the most attempts that a member made; under [Consumer] epochs of the assignment
	Settle time.Duration // until nobody had anything more to do, and all that can be processed was

	LongestGap time.Duration           // for which a partition was processed by nobody
	Longest    strategy.TopicPartition // the partition that it was, the first in order of several
	Unowned    time.Duration           // for which partitions were processed by nobody, added up: partition-seconds
	Double     time.Duration           // for which partitions were processed by two members, added up

	Disturbed int // members that had to stop processing a partition, also one that they got back
	Requests  int // from members to the coordinator, or operations of the registry, heartbeats that found nothing left out

	// GaveUp are members that stopped trying; Orphaned partitions that nobody processes at the end though a member could. Both can
	// happen under [ZooKeeper] only.
	GaveUp, Orphaned int
}
