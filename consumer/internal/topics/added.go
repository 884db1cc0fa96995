package topics

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// The configured start position applies to the partitions that a topic had when
// the group began to read it. Partitions added later are read from their
// beginning. A topic's baseline is the number of its first added partition. A
// member treats a partition as added if any of these conditions holds:
//
//   - The member saw the topic grow.
//   - The group leader sent the topic's baseline with the assignment.
//   - The group had offsets for the topic before any current member started, so
//     it has read the topic before. The leader checks this before it assigns
//     the topic, when no member can have committed yet. The KIP-848 protocol
//     has no leader, so each member checks before it joins.
//   - A marker records the baseline. A marker is a commit of offset -1, with
//     the baseline as its metadata. Clients treat -1 as no committed offset. An
//     added partition's first owner commits the marker, as does a member that
//     shuts down. In a group without a leader, the original partitions get
//     markers too.

// markerFormat formats a topic's first added partition as commit metadata.
// Brokers store this text, so the format must stay compatible.
const markerFormat = "assignkit:first-added=%d"

// checkTimeout is how long a fetch of the group's committed offsets may delay a
// group join or a metadata refresh.
const checkTimeout = 5 * time.Second

// A baseline records which partitions were added to a topic after the group
// began to read it.
type baseline struct {
	firstAdded int32
	checked    bool // the group's committed offsets were checked for earlier reads of the topic
	stored     bool // the group has committed this baseline, or an offset for every partition
	saved      bool // true if the group's commits already show a new member which partitions were added
}

// A commitFunc commits offsets, and returns a Kafka error code for each offset.
type commitFunc func(context.Context, []wire.Offset) ([]wire.Code, error)

// StartOf returns where a partition without a committed offset starts.
func (w *Watcher) StartOf(p strategy.TopicPartition) callbacks.Start {
	if w.isAdded(p) {
		return callbacks.Start{From: callbacks.FromEarliest}
	}
	return w.opts.Start
}

// isAdded reports whether p was created after the group began to read its
// topic. All partitions of a missing topic count as added.
func (w *Watcher) isAdded(p strategy.TopicPartition) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	b, ok := w.baselines[p.Topic]
	return w.missing[p.Topic] || ok && p.Partition >= b.firstAdded
}

// FindAdded determines which newly owned partitions were added after the group
// began to read their topic. StartOf depends on this result. FindAdded also
// stores the result in commit metadata for the partitions' next owners.
func (w *Watcher) FindAdded(ctx context.Context, parts []strategy.TopicPartition) error {
	if w.opts.Start.From == callbacks.FromEarliest {
		return nil
	}
	w.Confirm(ctx, parts, false)
	if err := w.CheckOffsets(ctx, topicsOf(parts)); err != nil {
		return err
	}
	vacant, err := w.readMarkers(ctx, topicsOf(parts))
	if err != nil {
		return err
	}
	parts = slices.DeleteFunc(slices.Clone(parts), func(p strategy.TopicPartition) bool {
		return !vacant[p] || !w.opts.StoreBaselines && !w.isAdded(p)
	})
	err = w.writeMarkers(ctx, w.opts.Commit, parts)
	if _, refused := errors.AsType[wire.Code](err); refused {
		w.warnUnmarked(topicsOf(parts), err)
		return nil
	}
	return err
}

func (w *Watcher) warnUnmarked(names []string, err error) {
	w.opts.Log.Warn("storing which partitions were added failed; a new member may skip their records",
		"topics", names, "error", err)
}

// offsetsShowAge reports whether a new member takes any committed offset as
// proof that the group has read a topic before. That member then reads the
// topic's uncommitted partitions from their beginning.
func (w *Watcher) offsetsShowAge() bool {
	return w.opts.Start.From == callbacks.FromLatest || w.opts.StoreBaselines
}

// readMarkers updates w.baselines from the topics' markers. A marker is a
// commit of offset -1 whose metadata holds the topic's first added partition.
// readMarkers returns the partitions that have no marker and no committed or
// pending offset.
func (w *Watcher) readMarkers(ctx context.Context, names []string) (map[strategy.TopicPartition]bool, error) {
	var parts []strategy.TopicPartition
	asked := map[string]Topic{}
	w.mu.Lock()
	for _, name := range names {
		asked[name] = w.known[name]
		for p := range w.known[name].Partitions {
			parts = append(parts, strategy.TopicPartition{Topic: name, Partition: p})
		}
	}
	w.mu.Unlock()
	stored, err := w.opts.Group.Stored(ctx, parts)
	refused, err := groupclient.SplitRefusal(err)
	if err != nil {
		return nil, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	vacant, incomplete := map[strategy.TopicPartition]bool{}, map[string]bool{}
	// uncommitted holds the topics that have a marker commit (offset -1), or an
	// added partition without a committed offset.
	uncommitted := map[string]bool{}
	for _, p := range parts {
		b, subscribed := w.baselines[p.Topic]
		o, ok := stored[p]
		if !subscribed || w.known[p.Topic].ID != asked[p.Topic].ID {
			continue
		}
		if !ok {
			vacant[p], incomplete[p.Topic] = refused[p] == nil, true
			uncommitted[p.Topic] = uncommitted[p.Topic] || p.Partition >= b.firstAdded
		} else if first, ok := parseMarker(o); ok {
			b.saved = b.saved || first <= b.firstAdded
			b.firstAdded, b.stored, uncommitted[p.Topic] = min(b.firstAdded, first), true, true
		} else if o.Offset >= 0 && w.offsetsShowAge() {
			b.saved = true
		}
		w.baselines[p.Topic] = b
	}
	for _, name := range names {
		if b, ok := w.baselines[name]; ok && w.known[name].ID == asked[name].ID {
			b.stored = b.stored || !incomplete[name]
			b.saved = b.saved || !uncommitted[name] && w.known[name].Partitions == asked[name].Partitions
			w.baselines[name] = b
		}
	}
	return vacant, nil
}

func parseMarker(o groupclient.Offset) (firstAdded int32, ok bool) {
	_, err := fmt.Sscanf(o.Metadata, markerFormat, &firstAdded)
	return firstAdded, o.Offset < 0 && err == nil && firstAdded >= 0
}

// writeMarkers commits a marker for each partition: offset -1, with the topic's
// first added partition as metadata. It waits for the response, because a
// delayed marker could overwrite an offset that a transaction has committed. If
// the coordinator rejects a marker, the error is a [wire.Code].
func (w *Watcher) writeMarkers(ctx context.Context, commit commitFunc, parts []strategy.TopicPartition) error {
	var markers []wire.Offset
	w.mu.Lock()
	for _, p := range parts {
		if b, ok := w.baselines[p.Topic]; ok {
			markers = append(markers, wire.Offset{
				TopicPartition: p, Offset: -1, LeaderEpoch: -1, Metadata: fmt.Sprintf(markerFormat, b.firstAdded),
				TopicID: w.known[p.Topic].ID,
			})
		}
	}
	w.mu.Unlock()
	if len(markers) == 0 {
		return nil
	}
	codes, err := commit(ctx, markers)
	if err != nil {
		return fmt.Errorf("storing which partitions were added: %w", err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, o := range markers {
		if b, ok := w.baselines[o.Topic]; codes[i] != wire.None {
			err = codes[i]
		} else if ok && w.known[o.Topic].ID == o.TopicID {
			b.saved = true
			w.baselines[o.Topic] = b
		}
	}
	return err
}

// unmarkedLocked returns the subscribed topics that may have been created after
// the group started. This member did not see their creation, and the group's
// offsets do not record it.
func (w *Watcher) unmarkedLocked() []string {
	if !w.opts.StoreBaselines || w.opts.Start.From == callbacks.FromEarliest {
		return nil
	}
	return slices.DeleteFunc(w.subscribedLocked(), func(name string) bool {
		return w.baselines[name].stored || w.baselines[name].firstAdded == 0
	})
}

// CheckOffsets fetches committed offsets to find out whether the group has read
// the topics before. It checks each topic only once.
func (w *Watcher) CheckOffsets(ctx context.Context, names []string) error {
	// Only FromLatest depends on when a partition is first read. Other start
	// positions need no check, as long as the group leader reports which
	// partitions were added.
	if !w.UsesBaselines() || !w.offsetsShowAge() {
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
			if _, committed := stored[p]; committed && b.firstAdded > 0 {
				b.firstAdded, b.saved = 0, true
			}
			b.checked = true
			w.baselines[p.Topic] = b
		}
	}
	return nil
}

// checkEarly calls CheckOffsets for the subscribed topics when the group uses
// the KIP-848 protocol. Waiting until partitions are assigned could be too
// late: other members may already have committed their first offsets.
func (w *Watcher) checkEarly(ctx context.Context) {
	if w.opts.Start.From == callbacks.FromEarliest || !w.opts.Group.ConsumerProtocol() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	_ = w.CheckOffsets(ctx, w.Subscribed()) // after a failure, FindAdded checks again
	w.mu.Lock()
	unmarked := w.unmarkedLocked()
	w.mu.Unlock()
	_, _ = w.readMarkers(ctx, unmarked) // if this fails, FindAdded repeats the read
}

// ShareBaselines writes to hints, for each assigned topic, the first partition
// that was created after the group began to read the topic. The hints map holds
// the user data that the leader sends to each member.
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

// AdoptBaselines updates w.baselines from an assignment's user data. For each
// topic, that data names the first partition created after the group began to
// read the topic.
func (w *Watcher) AdoptBaselines(userData []byte) {
	u, _, _ := protocol.DecodeUserData(userData) // the leader package already logs decoding errors
	w.mu.Lock()
	defer w.mu.Unlock()
	for p := range callbacks.Each(u.FirstAdded) {
		if b, ok := w.baselines[p.Topic]; ok {
			w.baselines[p.Topic] = baseline{min(b.firstAdded, p.Partition), true, b.stored, b.saved}
		}
	}
}
