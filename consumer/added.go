package consumer

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// Config.Start is for the partitions that a topic had when the group began to
// read it. Partitions added later are read from their beginning. A member knows
// which those are from three sources, and any of them is enough:
//
//   - It saw the topic grow.
//   - The leader says so, along with the assignment.
//   - The group had offsets for the topic before any present member started, so
//     this is not its first start. The leader checks that before it assigns the
//     topic, when no member can have committed yet.

// judgeTime bounds the leader's wait for committed offsets.
const judgeTime = time.Second

// A baseline says which partitions of a topic count as added.
type baseline struct {
	first  int32 // the lowest of them
	judged bool  // the group's state was taken into account
}

// grown reports whether a partition was added after the group began to read its
// topic. So is one of a topic that this member has only seen missing.
func (t *topics) grown(p strategy.TopicPartition) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	b, ok := t.starts[p.Topic]
	return t.missing[p.Topic] || ok && p.Partition >= b.first
}

// judge asks whether the group has read topics before. It asks once for each.
func (t *topics) judge(ctx context.Context, names []string) error {
	if t.driver.cfg.Start.From != callbacks.FromLatest { // other starts do not depend on when they are resolved
		return nil
	}
	var parts []strategy.TopicPartition
	t.mu.Lock()
	for _, n := range names {
		for p := int32(0); !t.starts[n].judged && p < t.starts[n].first; p++ {
			parts = append(parts, strategy.TopicPartition{Topic: n, Partition: p})
		}
	}
	t.mu.Unlock()
	stored, err := t.driver.lanes.CommittedSoFar(ctx, parts)
	refused, err := refusedOf(err)
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range parts {
		if b, ok := t.starts[p.Topic]; ok && refused[p] == nil {
			if _, committed := stored[p]; committed {
				b.first = 0
			}
			t.starts[p.Topic] = baseline{b.first, true}
		}
	}
	return nil
}

// share adds the leader's baselines to the hints, for the topics that each
// member is assigned.
func (t *topics) share(a *strategy.Assignment, hints map[string]protocol.UserData) map[string]protocol.UserData {
	start := t.driver.cfg.Start.From
	if start == callbacks.FromEarliest {
		return hints
	}
	if hints == nil {
		hints = map[string]protocol.UserData{}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, assigned := range a.Members {
		u := hints[id]
		for _, tp := range assigned {
			if b, ok := t.starts[tp.Topic]; ok && (b.judged || b.first == 0 || start != callbacks.FromLatest) {
				u.FirstAdded = append(u.FirstAdded,
					strategy.TopicPartitions{Topic: tp.Topic, Partitions: []int32{b.first}})
			}
		}
		if len(u.FirstAdded) > 0 && u.Fits(a.UserData[id]) {
			hints[id] = u
		}
	}
	return hints
}

// adopt takes over the baselines in an assignment's user data.
func (t *topics) adopt(userData []byte) {
	u, _, _ := protocol.DecodeUserData(userData) // the planner logs an error
	t.mu.Lock()
	defer t.mu.Unlock()
	for p := range callbacks.Each(u.FirstAdded) {
		if b, ok := t.starts[p.Topic]; ok {
			t.starts[p.Topic] = baseline{min(b.first, p.Partition), true}
		}
	}
}

// findAdded makes sure that grown is right for partitions without a committed
// offset.
func (t *topics) findAdded(ctx context.Context, parts []strategy.TopicPartition) error {
	if t.driver.cfg.Start.From == callbacks.FromEarliest {
		return nil
	}
	t.confirm(ctx, parts, false)
	return t.judge(ctx, topicsOf(parts))
}

func topicsOf(parts []strategy.TopicPartition) (names []string) {
	for _, tp := range strategy.ByTopic(parts) {
		names = append(names, tp.Topic)
	}
	return names
}
