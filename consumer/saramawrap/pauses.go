package saramawrap

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// pauses holds the partitions that were paused during their OnAssign. Sarama
// ignores such a pause, because it does not read the partition yet. So the
// claim's relay waits instead. As in Sarama, a pause lasts until Resume, even if
// the partition is revoked. The zero value is ready to use. It is safe for
// concurrent use.
type pauses struct {
	adding  atomic.Pointer[[]strategy.TopicPartitions] // those of a running OnAssign, or nil
	resumed sync.Map                                   // the channel of each paused partition; see of
}

// of returns a channel that is closed when a partition's pause ends, or nil if
// it has no pause.
func (all *pauses) of(p strategy.TopicPartition) <-chan struct{} {
	value, _ := all.resumed.Load(p)
	resumed, _ := value.(chan struct{})
	return resumed
}

func (all *pauses) end(p strategy.TopicPartition) {
	if resumed, paused := all.resumed.LoadAndDelete(p); paused {
		close(resumed.(chan struct{}))
	}
}

func (g *group) Pause(partitions map[string][]int32) {
	if adding := g.pauses.adding.Load(); adding != nil {
		for p := range callbacks.Each(*adding) {
			if slices.Contains(partitions[p.Topic], p.Partition) {
				g.pauses.resumed.LoadOrStore(p, make(chan struct{}))
			}
		}
	}
	g.ConsumerGroup.Pause(partitions)
}

func (g *group) Resume(partitions map[string][]int32) {
	for p := range callbacks.Each(partitionlist.FromMap(partitions)) {
		g.pauses.end(p)
	}
	g.ConsumerGroup.Resume(partitions)
}

func (g *group) ResumeAll() {
	for p := range g.pauses.resumed.Range {
		g.pauses.end(p.(strategy.TopicPartition))
	}
	g.ConsumerGroup.ResumeAll()
}
