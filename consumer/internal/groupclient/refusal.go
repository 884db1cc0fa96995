package groupclient

import (
	"fmt"
	"maps"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// A Refusal is the error about partitions whose committed offsets the coordinator does not tell for a reason that is about their topics alone,
// such as a right that is missing. What is committed of the others is returned beside it. Asking again at once is no use; later it may be.
type Refusal struct {
	Group      string
	Partitions map[strategy.TopicPartition]error // why not, with a [sarama.KError] in it; never empty
}

// Error names the first partition.
func (r *Refusal) Error() string {
	list := r.list()
	return fmt.Sprintf("the committed offsets of group %s for %d partitions: %s-%d: %v", r.Group, len(list), list[0].Topic, list[0].Partition, r.Partitions[list[0]])
}

// Unwrap returns the reasons, in the order of partitions.
func (r *Refusal) Unwrap() []error {
	var errs []error
	for _, p := range r.list() {
		errs = append(errs, r.Partitions[p])
	}
	return errs
}

func (r *Refusal) list() []strategy.TopicPartition {
	return slices.SortedFunc(maps.Keys(r.Partitions), strategy.TopicPartition.Compare)
}

// ofTopic reports whether a code is an error about one partition or its topic.
// None of those means that nothing is committed.
func ofTopic(code sarama.KError) bool {
	return code != sarama.ErrNoError && code != sarama.ErrUnstableOffsetCommit &&
		wire.Code(code).Kind() == wire.OfRequest
}
