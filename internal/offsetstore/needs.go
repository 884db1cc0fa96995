package offsetstore

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/strategy"
)

// needs holds the partitions of one OnAssign that must not resume at an automatic
// commit. Only the host can check them, because any callback of a chain may set
// the start.
type needs struct {
	seeks func(strategy.TopicPartition) bool

	mu       sync.Mutex
	refusals map[strategy.TopicPartition]error
}

type needsKey struct{}

// CollectNeeds returns the context for OnAssign in a host that commits
// automatically. seeks reports whether the application chooses a partition's
// position with Seek, and is nil if it cannot.
func CollectNeeds(ctx context.Context, seeks func(strategy.TopicPartition) bool) context.Context {
	return context.WithValue(ctx, needsKey{}, &needs{seeks: seeks, refusals: map[strategy.TopicPartition]error{}})
}

// NeedStart makes [CheckStarts] return refusal if p gets no start. It does
// nothing unless ctx comes from [CollectNeeds].
func NeedStart(ctx context.Context, p strategy.TopicPartition, refusal error) {
	n, ok := ctx.Value(needsKey{}).(*needs)
	if !ok {
		return
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	n.refusals[p] = refusal
}

// CheckStarts returns the refusal of the first partition that needs a start,
// and that OnAssign has given none.
func CheckStarts[Start any](ctx context.Context, starts map[strategy.TopicPartition]Start) error {
	n, ok := ctx.Value(needsKey{}).(*needs)
	if !ok {
		return nil
	}

	n.mu.Lock()
	refusals := maps.Clone(n.refusals)
	n.mu.Unlock()

	for _, p := range slices.SortedFunc(maps.Keys(refusals), strategy.TopicPartition.Compare) {
		if _, set := starts[p]; !set && (n.seeks == nil || !n.seeks(p)) {
			return refusals[p]
		}
	}
	return nil
}
