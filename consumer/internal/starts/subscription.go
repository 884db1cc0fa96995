package starts

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// A member guesses if it found commits before it subscribed, and no other
// member knows better. It then treats all partitions without an offset as
// added.

// RefreshTimeout is how long the tracker may delay a join or a metadata
// refresh.
const RefreshTimeout = 5 * time.Second

// Refresh follows each metadata refresh. It resolves the starts of newly
// subscribed topics, before the member can be assigned any partition. A handler
// that writes to such a topic then writes after its start, whichever member
// gets it. [Tracker.Resolve] repeats whatever fails here.
func (t *Tracker) Refresh(ctx context.Context) {
	if !t.StoresOverrides() {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, RefreshTimeout)
	defer cancel()
	names := t.opts.Topics.Subscribed()
	t.forgetOthers(names)

	// Only original partitions are urgent: the log's end moves, while an added
	// partition starts at its first offset whenever that is looked up.
	original := t.filter(t.Check(ctx, names), func(s *topic, p strategy.TopicPartition) bool {
		return !s.isAdded(p.Partition) && t.storesLocked(s, p.Partition)
	})
	t.lookUp(ctx, original, RefreshTimeout)
	// The member cannot subscribe to these topics yet, so do not wait for the
	// next periodic refresh.
	if len(t.Unchecked(names)) > 0 {
		t.opts.Topics.RefreshSoon()
	}

	_ = t.Flush(ctx, slices.Collect(callbacks.Each(t.opts.Owned()))) // a revocation reports what stays unstored
	t.storeOverdue(ctx)
}

// forgetOthers drops the state of all topics but the given, sorted ones.
func (t *Tracker) forgetOthers(names []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.topics, func(name string, _ *topic) bool {
		_, subscribed := slices.BinarySearch(names, name)
		return !subscribed
	})
}

// Check fetches the group's offsets of the topics that may have partitions
// without one, and returns those partitions. After a failure, the next call
// tries again.
func (t *Tracker) Check(ctx context.Context, names []string) []strategy.TopicPartition {
	if !t.Active() {
		return nil
	}

	// A topic without a baseline has no metadata yet, and so no partitions to
	// ask for.
	var open []string
	var asked []*topic
	t.mu.Lock()
	for _, name := range names {
		s := t.topicLocked(name)
		asked = append(asked, s)
		if s.baseline != nil && t.needsFetchLocked(s) {
			open = append(open, name)
		}
	}
	t.mu.Unlock()

	f, err := t.fetch(ctx, open)
	if errors.Is(err, groupclient.ErrUnanswered) {
		if len(t.Unchecked(open)) > 0 && !errors.Is(err, context.Canceled) {
			t.failures.Warn(t.opts.Log, "fetching committed offsets failed; subscribing once that succeeds",
				"topics", len(open), "error", err)
		}
		return nil
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range asked {
		// Any response ends the wait to subscribe, even a refusal. The refusal
		// is reported once the partitions are assigned, and other topics need
		// not wait for its end.
		s.state = max(s.state, denied)
	}
	return slices.SortedFunc(maps.Keys(f.lacking), strategy.TopicPartition.Compare)
}

// needsFetchLocked reports whether the group's offsets of a topic may still
// change what the member does. After the first fetch, only partitions without
// an offset matter: the member may have to look up their start, wait for
// another member to store it, or store it itself.
func (t *Tracker) needsFetchLocked(s *topic) bool {
	return !s.checked() || slices.ContainsFunc(s.unstored(), func(p strategy.TopicPartition) bool {
		return t.mayGuess() || t.opts.Waiting() || s.isAdded(p.Partition)
	})
}

// Unchecked returns the topics to which the member must not subscribe yet,
// because the check of their offsets has had no response. A topic that the
// member saw appear needs no check.
//
// Commits found by that check count as a sign that the other partitions were
// added. After subscribing, they could be those of members that started
// together with this one, and it would read the original partitions from their
// beginning.
func (t *Tracker) Unchecked(names []string) []string {
	if !t.mayGuess() {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		s := t.topicLocked(name)
		return s.state != unasked || s.firstSeen == 0
	})
}

// Unstarted has the fields of membership.Unstarted.
type Unstarted struct {
	Topic        string
	Partitions   []strategy.TopicPartition
	NeedsOffsets bool
	Guessed      bool
}

// Unstarted returns the partitions whose start a running member may know better
// than this one. Under the consumer protocol, a new member delays its
// subscription for them, so that a running member gets them first and stores
// their starts.
func (t *Tracker) Unstarted() (list []Unstarted) {
	if !t.Active() {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range t.opts.Topics.Subscribed() {
		s := t.topicLocked(name)
		// Nobody knows better of a partition that is known to be added.
		parts := slices.DeleteFunc(s.unstored(), func(p strategy.TopicPartition) bool {
			return p.Partition >= s.firstKnown
		})
		if len(parts) > 0 {
			// An owner that commits by itself may never store a start. So the
			// wait needs offsets only if starts are always stored, or if this
			// member would guess.
			list = append(list, Unstarted{
				Topic: name, Partitions: parts, Guessed: s.state == guessing,
				NeedsOffsets: s.state == guessing || !t.opts.Manual,
			})
		}
	}
	return list
}

// Baselines returns each topic's first added partition, which the member
// reports to the leader when it joins. selector identifies the member's
// subscription, so that the leader can compare members that have the same one.
// Baselines returns nil if all partitions start at their first offset anyway.
func (t *Tracker) Baselines(selector uint64, names []string) *protocol.Baselines {
	if !t.Active() {
		return nil
	}

	b := &protocol.Baselines{Selector: selector, FirstAdded: make([]int32, len(names))}
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, name := range names {
		s := t.topicLocked(name)
		b.FirstAdded[i] = s.firstKnown
		// A number above 0 claims that the lower partitions are original. A
		// member that guesses, or has not read the offsets yet, cannot claim
		// that. A wrong claim would make the owners skip records.
		if s.firstKnown > 0 && (s.baseline == nil || s.state != knowing) {
			b.FirstAdded[i] = protocol.UnknownBaseline
		}
	}
	return b
}

// Share adds what all members know of the assigned topics to the user data that
// the leader sends. It returns the members that would choose a wrong start
// without it. The others may go without, as user data keeps a broker from
// converting the group to the consumer protocol.
func (t *Tracker) Share(
	join *protocol.Join, a *strategy.Assignment, hints map[string]protocol.UserData,
) (needed map[string]bool) {
	needed = map[string]bool{}
	firstAdded := join.FirstAdded()
	for i := range join.Members {
		id := join.Members[i].ID
		u := hints[id]
		for _, tp := range a.Members[id] {
			first, known := firstAdded[tp.Topic]
			if known {
				// The hint's only partition is the topic's first added one.
				hint := strategy.TopicPartitions{Topic: tp.Topic, Partitions: []int32{first}}
				u.FirstAdded = append(u.FirstAdded, hint)
				needed[id] = needed[id] || t.misjudges(tp, join.Baseline(i, tp.Topic), first)
			}
		}
		// Leave the hints out if the user data could not be encoded with them.
		if len(u.FirstAdded) > 0 && u.Fits(a.UserData[id]) {
			hints[id] = u
		}
	}
	return needed
}

// misjudges reports whether an owner would be wrong about whether a partition
// without an offset was added. It would then skip that partition's records, or
// read its backlog. own is the first added partition as the owner knows it, and
// firstAdded as the group does.
func (t *Tracker) misjudges(assigned strategy.TopicPartitions, own, firstAdded int32) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.topicLocked(assigned.Topic)
	return slices.ContainsFunc(assigned.Partitions, func(partition int32) bool {
		takesForAdded := partition >= own
		if own == protocol.UnknownBaseline {
			// Such an owner guesses as this member would: from the group's
			// commits.
			takesForAdded = t.mayGuess() && s.offsets == commits
		}
		return !s.hasOffset[partition] && takesForAdded != (partition >= firstAdded)
	})
}

// Adopt reads the first added partitions that the leader's Share has written. A
// number above 0 comes from a member that has known the topic since before its
// first commit, which ends any guessing.
func (t *Tracker) Adopt(u *protocol.UserData) {
	if !t.Active() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for p := range callbacks.Each(u.FirstAdded) {
		s := t.topicLocked(p.Topic)
		s.firstKnown = min(s.firstKnown, p.Partition)
		if p.Partition > 0 {
			s.state = knowing
		}
	}
}
