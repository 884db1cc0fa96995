package protosim

import (
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A Cost measures one change, from its start until the group is stable.
type Cost struct {
	// Rounds is the number of generations, or of group epochs under [Consumer].
	// Under [ZooKeeper], it is the most attempts that any member made.
	Rounds int
	Settle time.Duration // time until the group was stable and processing again

	LongestGap time.Duration           // longest time that a partition went unprocessed
	Longest    strategy.TopicPartition // the partition with LongestGap; in a tie, the first in sort order
	Unowned    time.Duration           // unprocessed time, summed over partitions
	Double     time.Duration           // time with two active owners, summed over partitions

	Disturbed int // members that stopped consuming a partition, even if they got it back
	Requests  int // requests or ZooKeeper operations, except routine heartbeats

	// GaveUp counts members that ran out of retries. Orphaned counts subscribed
	// partitions that end without an owner. Both fields are set only under the
	// [ZooKeeper] protocol.
	GaveUp, Orphaned int
}
