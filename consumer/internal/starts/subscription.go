package starts

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// RefreshTimeout is how long the tracker may delay a join or a metadata
// refresh.
const RefreshTimeout = 5 * time.Second

// Refresh follows each metadata refresh. It resolves the starts of newly
// subscribed topics, before the member can be assigned any partition. A handler
// that writes to such a topic then writes after its start, whichever member
// gets it. [Tracker.Resolve] repeats whatever fails here.
func (t *Tracker) Refresh(ctx context.Context) {
	if !t.Active() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, RefreshTimeout)
	defer cancel()
	names := t.opts.Topics.Subscribed()
	t.forgetOthers(names)
	vacant := t.filter(t.Check(ctx, names), func(s *topic, p strategy.TopicPartition) bool {
		return !s.isAdded(p.Partition) && t.storesLocked(s, p.Partition)
	})
	t.lookUp(ctx, vacant, RefreshTimeout)
	if t.opts.Waiting() {
		var unstarted []string
		for _, u := range t.Unstarted() {
			unstarted = append(unstarted, u.Topic)
		}
		_, _ = t.fetch(ctx, unstarted) // the member reports a wait that does not end
	}
	t.Flush(ctx, slices.Collect(callbacks.Each(t.opts.Owned())))
}

// forgetOthers drops the state of all topics but the given, sorted ones.
func (t *Tracker) forgetOthers(names []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.topics, func(name string, s *topic) bool {
		_, subscribed := slices.BinarySearch(names, name)
		return !subscribed && len(s.storing) == 0
	})
}

// Check fetches the group's offsets of topics that are new to the member or
// whose growth is unrecorded, and returns the partitions without an offset. It
// must come before other members that are starting can commit. After a failure,
// the next call tries again.
func (t *Tracker) Check(ctx context.Context, names []string) []strategy.TopicPartition {
	if !t.Active() {
		return nil
	}
	t.mu.Lock()
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		s := t.topicLocked(name)
		return s.checked && !s.grewUnrecorded() || s.baseline == nil
	})
	t.mu.Unlock()
	f, _ := t.fetch(ctx, names)
	return slices.SortedFunc(maps.Keys(f.vacant), strategy.TopicPartition.Compare)
}

// Unstarted has the fields of membership.Unstarted.
type Unstarted struct {
	Topic        string
	Partitions   []strategy.TopicPartition
	NeedsOffsets bool
}

// Unstarted returns the partitions whose start a running member may know better
// than this one.
func (t *Tracker) Unstarted() (list []Unstarted) {
	if !t.Active() {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range t.opts.Topics.Subscribed() {
		s := t.topicLocked(name)
		parts := slices.DeleteFunc(s.unstored(0), func(p strategy.TopicPartition) bool {
			return p.Partition >= s.firstKnown
		})
		if len(parts) > 0 {
			list = append(list, Unstarted{
				Topic: name, Partitions: parts, NeedsOffsets: !t.opts.Manual && !s.recorded(),
			})
		}
	}
	return list
}
