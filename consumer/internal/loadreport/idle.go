package loadreport

import (
	"hash/fnv"

	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// manyPartitions is the number of partitions from which a member flags its
	// idle reports. With fewer, readers would save little.
	manyPartitions = 10
	// idleArrivals is the records per second from which a partition is not
	// idle, however cheap they are.
	idleArrivals = 1
)

// isIdle reports whether readers may skip a report of a member that owns the
// given number of partitions. Such a report does not differ from an empty one.
func isIdle(r *workload.Report, partitions int) bool {
	return partitions >= manyPartitions && r.Arrivals < idleArrivals && !loadDiffers(r, &workload.Report{}, partitions)
}

// checksumOf returns a partition's term in a [workload.Report.IdleSum]. All
// releases must compute the same.
func checksumOf(p strategy.TopicPartition) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(p.Topic)) // a hash never fails

	// This is SplitMix64's finaliser. Without it, partitions 1 and 4 would have
	// the same sum as 2 and 3.
	x := h.Sum64() + uint64(p.Partition)
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
