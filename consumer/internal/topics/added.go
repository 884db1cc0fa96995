package topics

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// The configured start is for the partitions that a topic had when the group
// began to read it. Partitions added later are read from their beginning. A member
// knows which those are from three sources, and any of them is enough:
//
//   - It saw the topic grow.
//   - The leader says so, along with the assignment.
//   - The group had offsets for the topic before any present member started, so
//     this is not its first start. The leader checks that before it assigns the
//     topic, when no member can have committed yet. The consumer protocol has no
//     leader, so each member checks before it joins.

// checkTimeout is how long checking offsets may delay a join or a refresh.
const checkTimeout = 5 * time.Second

// A baseline says which partitions of a topic count as added.
type baseline struct {
	firstAdded int32
	checked    bool // the group's offsets were taken into account
}

// StartOf returns where a partition without a committed offset starts.
func (w *Watcher) StartOf(p strategy.TopicPartition) callbacks.Start {
	if w.isAdded(p) {
		return callbacks.Start{From: callbacks.FromEarliest}
	}
	return w.opts.Start
}

// isAdded is also true for a topic that this member has only seen missing.
func (w *Watcher) isAdded(p strategy.TopicPartition) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	b, ok := w.baselines[p.Topic]
	return w.missing[p.Topic] || ok && p.Partition >= b.firstAdded
}

// FindAdded makes sure that StartOf is right for the partitions.
func (w *Watcher) FindAdded(ctx context.Context, parts []strategy.TopicPartition) error {
	if w.opts.Start.From == callbacks.FromEarliest {
		return nil
	}
	w.Confirm(ctx, parts, false)
	return w.CheckOffsets(ctx, topicsOf(parts))
}

// CheckOffsets asks whether the group has read topics before, once per topic.
func (w *Watcher) CheckOffsets(ctx context.Context, names []string) error {
	if w.opts.Start.From != callbacks.FromLatest { // other starts do not depend on when they are resolved
		return nil
	}
	var parts []strategy.TopicPartition
	w.mu.Lock()
	for _, name := range names {
		for b, p := w.baselines[name], int32(0); !b.checked && p < b.firstAdded; p++ {
			parts = append(parts, strategy.TopicPartition{Topic: name, Partition: p})
		}
	}
	w.mu.Unlock()
	stored, err := w.opts.Group.CommittedSoFar(ctx, parts)
	refused, err := groupclient.SplitRefusal(err)
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range parts {
		if b, ok := w.baselines[p.Topic]; ok && refused[p] == nil {
			if _, committed := stored[p]; committed {
				b.firstAdded = 0
			}
			w.baselines[p.Topic] = baseline{b.firstAdded, true}
		}
	}
	return nil
}

// checkEarly checks the subscribed topics under the consumer protocol. By the time
// partitions arrive, others may have committed theirs of the same assignment.
func (w *Watcher) checkEarly(ctx context.Context) {
	if w.opts.Start.From != callbacks.FromLatest || !w.opts.Group.ConsumerProtocol() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	_ = w.CheckOffsets(ctx, w.Subscribed()) // after a failure, FindAdded checks again
}

// ShareBaselines adds the leader's baselines to each member's hints, for the
// topics that the member is assigned.
func (w *Watcher) ShareBaselines(a *strategy.Assignment, hints map[string]protocol.UserData) {
	start := w.opts.Start.From
	if start == callbacks.FromEarliest {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for id, assigned := range a.Members {
		u := hints[id]
		for _, tp := range assigned {
			if b, ok := w.baselines[tp.Topic]; ok && (b.checked || b.firstAdded == 0 || start != callbacks.FromLatest) {
				u.FirstAdded = append(u.FirstAdded,
					strategy.TopicPartitions{Topic: tp.Topic, Partitions: []int32{b.firstAdded}})
			}
		}
		if len(u.FirstAdded) > 0 && u.Fits(a.UserData[id]) {
			hints[id] = u
		}
	}
}

// AdoptBaselines applies the baselines in an assignment's user data.
func (w *Watcher) AdoptBaselines(userData []byte) {
	u, _, _ := protocol.DecodeUserData(userData) // package leader logs an error
	w.mu.Lock()
	defer w.mu.Unlock()
	for p := range callbacks.Each(u.FirstAdded) {
		if b, ok := w.baselines[p.Topic]; ok {
			w.baselines[p.Topic] = baseline{min(b.firstAdded, p.Partition), true}
		}
	}
}
