package starts

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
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
		s.state = max(s.state, denied) // an assignment reports a refusal, and other topics need not wait for its end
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
