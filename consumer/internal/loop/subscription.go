package loop

import (
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/group/membership"
)

// TopicsChanged passes the current topic metadata to the state machine. If wait
// is true, it blocks until the metadata has been applied or the loop has ended.
func (l *Loop) TopicsChanged(wait bool) {
	if wait {
		_ = l.Call(context.Background(), func() error { l.updateTopics(); return nil })
	} else {
		l.Post(l.updateTopics)
	}
}

// updateTopics passes the subscription to the state machine, and makes it join
// the group once it may subscribe to all topics, and plugins can supply user
// data.
func (l *Loop) updateTopics() {
	view := l.parts.Topics.View()
	complete := l.withhold(&view)

	known := make([]membership.TopicCount, len(view.Known))
	for i, t := range view.Known {
		known[i] = membership.TopicCount{Topic: t.Name, Partitions: t.Partitions, ID: t.ID}
	}

	var unstarted []membership.Unstarted
	if !l.started || l.Status().Deferring {
		for _, u := range l.parts.Starts.Unstarted() {
			unstarted = append(unstarted, membership.Unstarted(u))
		}
	}

	changed := l.started && !slices.Equal(view.Subscribed, l.subscribed)
	l.subscribed = view.Subscribed
	l.step(membership.Subscribe{
		Topics: view.Subscribed, Gone: view.Deleted, Denied: view.Denied, Matched: view.Matched,
		Created: view.Created, Regex: view.Regex, Unstarted: unstarted, Known: known,
		Baselines: l.parts.Starts.Baselines(view.Selector, view.Subscribed),
	})

	if changed {
		l.requestUserData(false)
	}
	if complete && !l.parts.Assignors.AwaitsSuppliers() {
		l.start()
	}
}

// start makes the member join the group, unless it has done so before.
func (l *Loop) start() {
	if !l.started {
		l.started = true
		l.step(membership.Start{})
		l.requestUserData(false)
	}
}

// A withheldKey identifies the readiness error about withheld topics.
type withheldKey struct{}

// withhold removes the new topics from view whose offsets the member has yet to
// fetch; see package starts. It reports whether there were none.
func (l *Loop) withhold(view *topics.View) (complete bool) {
	unchecked := l.parts.Starts.Unchecked(slices.DeleteFunc(slices.Clone(view.Subscribed), func(name string) bool {
		_, subscribed := slices.BinarySearch(l.subscribed, name)
		return subscribed
	}))
	if len(unchecked) == 0 {
		l.opts.Problems.Clear(withheldKey{})
		return true
	}

	l.opts.Problems.Set(withheldKey{}, 0,
		fmt.Errorf("consumer: waiting for the group's committed offsets of topic %s", unchecked[0]))

	isUnchecked := func(name string) bool {
		_, found := slices.BinarySearch(unchecked, name)
		return found
	}
	view.Subscribed = slices.DeleteFunc(view.Subscribed, isUnchecked)
	view.Matched = slices.DeleteFunc(view.Matched, isUnchecked)
	view.Regex = ""   // the broker would match them
	view.Selector = 0 // the leader would take them for new ones
	return false
}
