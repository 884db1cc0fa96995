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
// gets it. In a large group the leader does that; see [Tracker.Survey].
// [Tracker.Resolve] repeats whatever fails here.
func (t *Tracker) Refresh(ctx context.Context) {
	if !t.StoresOverrides() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, RefreshTimeout)
	defer cancel()
	names := t.opts.Topics.Subscribed()
	t.forgetOthers(names)
	waiting := t.opts.Waiting()
	if t.leavesToLeader() || waiting && t.opts.Topics.SubscribesToMany() {
		t.check(ctx, names, false)
	} else {
		t.anticipate(ctx, names)
	}
	if len(t.Unchecked(names)) > 0 {
		t.opts.Topics.RefreshSoon()
	}
	if waiting {
		var unstarted []string
		for _, u := range t.Unstarted() {
			unstarted = append(unstarted, u.Topic)
		}
		_, _ = t.survey(ctx, unstarted) // the member reports a wait that does not end
	}
	_ = t.Flush(ctx, slices.Collect(callbacks.Each(t.opts.Owned()))) // a revocation reports what stays unstored
}

// Anticipate resolves the starts that Refresh has left to the leader, for a
// caller that may write to the topics before the next rebalance.
func (t *Tracker) Anticipate(ctx context.Context) {
	if t.leavesToLeader() {
		t.anticipate(ctx, t.opts.Topics.Subscribed())
	}
}

// checkTimeout bounds the leader's wait for committed offsets.
const checkTimeout = time.Second

// Survey prepares a leader for [Tracker.Share]. If it fails, each member checks
// the offsets and resolves the starts of its own partitions.
func (t *Tracker) Survey(ctx context.Context, names []string) {
	checking, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	vacant := t.check(checking, names, true)
	if t.leavesToLeader() {
		t.lookUpOriginal(ctx, vacant)
	}
}

// anticipate resolves the starts of the topics' original partitions.
func (t *Tracker) anticipate(ctx context.Context, names []string) {
	t.lookUpOriginal(ctx, t.check(ctx, names, true))
}

func (t *Tracker) lookUpOriginal(ctx context.Context, vacant []strategy.TopicPartition) {
	original := t.filter(vacant, func(s *topic, p strategy.TopicPartition) bool {
		return !s.isAdded(p.Partition) && t.storesLocked(s, p.Partition)
	})
	t.lookUp(ctx, original, RefreshTimeout)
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

// check fetches the group's offsets of the topics that it has not checked yet. If
// again is true, it also fetches those that had partitions without an offset, and
// returns the partitions that still have none. After a failure, the next call
// tries again.
func (t *Tracker) check(ctx context.Context, names []string, again bool) []strategy.TopicPartition {
	if !t.Active() {
		return nil
	}
	var open []string
	var unasked []*topic
	t.mu.Lock()
	for _, name := range names {
		s := t.topicLocked(name)
		if !s.asked {
			unasked = append(unasked, s)
		}
		incomplete := again && t.mayGuess() && len(s.unstored()) > 0
		if s.baseline != nil && (!s.checked || incomplete || s.grewUnrecorded()) {
			open = append(open, name)
		}
	}
	t.mu.Unlock()
	refused, err := t.survey(ctx, open)
	if errors.Is(err, groupclient.ErrUnanswered) {
		if len(t.Unchecked(open)) > 0 && !errors.Is(err, context.Canceled) {
			t.failures.Warn(t.opts.Log, "fetching committed offsets failed; subscribing once that succeeds",
				"topics", len(open), "error", err)
		}
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range unasked {
		s.asked = true // an assignment reports a refusal, and other topics need not wait for its end
	}
	if err != nil || !again {
		return nil
	}
	var vacant []strategy.TopicPartition
	for _, name := range open {
		vacant = append(vacant, t.topicLocked(name).unstored()...)
	}
	return slices.DeleteFunc(vacant, func(p strategy.TopicPartition) bool { return refused[p] != nil })
}

// Unchecked returns the topics to which the member must not subscribe yet,
// because the check of their offsets has had no response. A topic that the
// member saw appear needs no check.
func (t *Tracker) Unchecked(names []string) []string {
	if !t.mayGuess() {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		s := t.topicLocked(name)
		return s.asked || s.checked || s.firstSeen == 0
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
// than this one. It returns none if a leader passes that knowledge on.
func (t *Tracker) Unstarted() (list []Unstarted) {
	if !t.Active() || t.opts.LeaderShares {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range t.opts.Topics.Subscribed() {
		s := t.topicLocked(name)
		parts := slices.DeleteFunc(s.unstored(), func(p strategy.TopicPartition) bool {
			return p.Partition >= s.firstKnown
		})
		if len(parts) > 0 {
			list = append(list, Unstarted{
				Topic: name, Partitions: parts, Guessed: s.guessing,
				NeedsOffsets: s.guessing || !t.opts.Manual && !s.recorded(),
			})
		}
	}
	return list
}
