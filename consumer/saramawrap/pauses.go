package saramawrap

import (
	"slices"
	"sync"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// pauses holds the partitions that were paused during their OnAssign. Sarama
// ignores such a pause, because it does not read the partition yet. So the
// claim's relay waits instead. As in Sarama, a pause lasts until Resume, even if
// the partition is revoked. The zero value is ready to use. It is safe for
// concurrent use.
type pauses struct {
	mu      sync.Mutex
	adding  []strategy.TopicPartitions // those of a running OnAssign
	resumed map[strategy.TopicPartition]chan struct{}
}

func (all *pauses) setAdding(parts []strategy.TopicPartitions) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.adding = parts
}

// of returns a channel that is closed when a partition's pause ends, or nil if
// it has no pause.
func (all *pauses) of(p strategy.TopicPartition) <-chan struct{} {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.resumed[p]
}

func (all *pauses) pause(partitions map[string][]int32) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.resumed == nil {
		all.resumed = map[strategy.TopicPartition]chan struct{}{}
	}
	for p := range callbacks.Each(all.adding) {
		if slices.Contains(partitions[p.Topic], p.Partition) && all.resumed[p] == nil {
			all.resumed[p] = make(chan struct{})
		}
	}
}

func (all *pauses) resume(selected func(strategy.TopicPartition) bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for p, resumed := range all.resumed {
		if selected(p) {
			close(resumed)
			delete(all.resumed, p)
		}
	}
}

func (g *group) Pause(partitions map[string][]int32) {
	g.pauses.pause(partitions)
	g.ConsumerGroup.Pause(partitions)
}

func (g *group) Resume(partitions map[string][]int32) {
	g.pauses.resume(func(p strategy.TopicPartition) bool { return slices.Contains(partitions[p.Topic], p.Partition) })
	g.ConsumerGroup.Resume(partitions)
}

func (g *group) ResumeAll() {
	g.pauses.resume(func(strategy.TopicPartition) bool { return true })
	g.ConsumerGroup.ResumeAll()
}
