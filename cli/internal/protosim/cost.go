package protosim

import (
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A Cost measures one change, from its start until the group is stable.
type Cost struct {
	Rounds int           // generations; [Consumer]: epochs; [ZooKeeper]: most attempts by one member
	Settle time.Duration // time until the group was stable and processing again

	LongestGap time.Duration           // longest time that a partition went unprocessed
	Longest    strategy.TopicPartition // the partition with that gap; the lowest wins a tie
	Unowned    time.Duration           // unprocessed time, summed over partitions
	Double     time.Duration           // time with two active owners, summed over partitions

	Disturbed int // members that stopped a partition, even if they got it back
	Requests  int // requests or ZooKeeper operations, except routine heartbeats

	// GaveUp counts members that ran out of retries. Orphaned counts subscribed
	// partitions that end without an owner. Only [ZooKeeper] sets them.
	GaveUp, Orphaned int
}
