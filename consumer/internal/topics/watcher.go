package topics

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// followUps is the number of extra refreshes that [Watcher.Refresh]
	// schedules. The delay between them starts at minInterval and doubles.
	followUps   = 4
	minInterval = 100 * time.Millisecond
)

// Options configure a [Watcher].
type Options struct {
	Subscription *Subscription
	Interval     time.Duration // time between refreshes
	Log          *slog.Logger

	// Owned returns the member's partitions, which are expected to exist.
	Owned func() []strategy.TopicPartitions
	// Changed asks the member to read [Watcher.View]. With wait set, it returns
	// only after the member has done so.
	Changed func(wait bool)
	// RefreshedForJoin is called when a [Watcher.RefreshForJoin] completes.
	RefreshedForJoin func()
	// Refreshed is called after each refresh, before the member learns of it.
	// It is also called in place of a refresh that is left out.
	Refreshed func(context.Context)
	// BrokerWatches reports whether the coordinator reassigns by itself when a
	// named topic changes, and when a new topic matches the pattern. It may be
	// nil.
	BrokerWatches func() (names, pattern bool)
	// Waiting reports whether the member waits for others to store starts. It
	// then asks for refreshes only so that Refreshed runs. It may be nil.
	Waiting func() bool

	Events
}

// Events are the notifications that a [Watcher] sends. It calls them with its
// lock held, so they must not block.
type Events struct {
	Missing     func(topic string)
	Found       func(topic string, partitions int32)
	Recreated   func(topic string, partitions int32)
	Unavailable func(topic string, err error)
	Matched     func(topics, added, removed []string)
}

// A Watcher tracks the metadata of a member's subscribed topics. On the group
// leader, it also tracks the topics that the member assigns. It is safe for
// concurrent use.
type Watcher struct {
	*Cache
	opts      Options
	started   chan struct{} // closed by Start; Refresh sends no request before then
	joining   wait.Signal   // signals that a group join is waiting for a refresh
	followUps atomic.Int32  // number of extra refreshes still to run after a Refresh call

	// Guarded by Cache.mu.
	subscription *Subscription
	matched      map[string]bool // topics that the pattern selects
	created      map[string]bool // topics that match the pattern and appeared after all topics were first listed
	// matchDenied is true if the user has lost access to a topic that matches
	// the pattern. A broker that evaluates the pattern itself notices this
	// late.
	matchDenied bool
	deleted     map[string]bool      // matched topics that were deleted since the last View
	listed      bool                 // all topics were listed once, so later matches are new topics
	earlier     *pattern             // the previous pattern, if it was listed; it counts until this one is
	reported    []string             // the matching topics in the last notification; nil before the first notification
	baselines   map[string]*Baseline // for each subscribed topic, which partitions were added later
	planned     []string             // the topics of the last assignment that this member computed
	unavailable map[string]error     // why a subscribed topic has no metadata
	unsure      map[string]bool      // topics to request again soon
	refreshed   map[string]time.Time // when each topic was last requested
	delegation  delegation
}

// NewWatcher returns a watcher for c. A cache must have only one watcher.
func NewWatcher(c *Cache, opts Options) *Watcher {
	if opts.BrokerWatches == nil {
		opts.BrokerWatches = func() (names, pattern bool) { return false, false }
	}
	if opts.Waiting == nil {
		opts.Waiting = func() bool { return false }
	}

	w := &Watcher{
		Cache: c, opts: opts, started: make(chan struct{}), joining: wait.NewSignal(), subscription: opts.Subscription,
		matched: map[string]bool{}, deleted: map[string]bool{}, baselines: map[string]*Baseline{},
		created:     map[string]bool{},
		unavailable: map[string]error{}, unsure: map[string]bool{}, refreshed: map[string]time.Time{},
	}
	c.client.expected = w.expected
	return w
}

// Start fetches the first metadata. Missing topics are not an error. If the
// subscription has no pattern, Start fails when ACLs deny access to every
// topic.
func (w *Watcher) Start(ctx context.Context) error {
	close(w.started)

	sub := w.current()
	latest, err := w.fetchAll(ctx)
	if err != nil {
		return err
	}
	if sub.pattern == nil && len(latest.denied) == len(sub.Names) {
		return fmt.Errorf("topic %s: %w", latest.denied[0], ErrUnauthorized)
	}

	w.apply(latest, sub.pattern != nil && sub.pattern.equals(w.current().pattern))
	w.noteRefreshOfAll(latest.size)
	w.opts.Refreshed(ctx)
	return nil
}

// Run refreshes metadata until ctx ends. It refreshes all topics at each
// interval and on request. In between, it retries topics that are missing or
// unavailable.
func (w *Watcher) Run(ctx context.Context) {
	interval := w.opts.Interval
	delay := interval
	due := time.Now().Add(interval) // when all topics are refreshed next
	following := false              // the next refresh follows up a call of Refresh

	for failures := 0; ; {
		all := true
		joining := false
		select {
		case <-ctx.Done():
			return
		case <-time.After(delay):
			all = !time.Now().Before(due)
			if all && failures == 0 && !following && w.skipsRefresh() {
				w.opts.Refreshed(ctx)
				delay = interval
				due = time.Now().Add(interval)
				continue
			}
		case <-w.soon:
			// A member that waits for stored starts only needs Refreshed to
			// run, so its recent metadata will do.
			if w.opts.Waiting() && w.isStarting() && time.Now().Before(due) {
				w.opts.Refreshed(ctx)
				w.opts.Changed(false)
				delay = time.Until(due)
				continue
			}
		case <-w.joining:
			joining = true
		}

		again, err := w.refresh(ctx, all)
		if err != nil && ctx.Err() == nil {
			w.failures.Warn(w.opts.Log, "metadata refresh failed", "error", err)
		}
		if joining {
			w.opts.RefreshedForJoin()
		}

		if all && err == nil {
			due = time.Now().Add(interval)
		}

		// A broker may learn of a new topic late, so a call of Refresh is
		// followed by a few more, at doubling delays.
		following = false
		if n := w.followUps.Load(); n > 0 && w.followUps.CompareAndSwap(n, n-1) {
			following = true
			due = time.Now().Add(min(time.Until(due), minInterval<<(followUps-n)))
		}

		delay = max(0, time.Until(due))
		if again {
			delay = min(interval, time.Second, max(delay, minInterval))
		}

		failures++
		if err == nil {
			failures = 0
		} else {
			delay = min(interval, wait.Backoff(retryFirst, RequestTimeout, failures))
		}
	}
}

// Refresh refreshes all topics now, and returns when the member has the result.
// A few more refreshes follow, as a broker may learn of a new topic late.
func (w *Watcher) Refresh(ctx context.Context) error {
	select {
	case <-w.started:
	case <-ctx.Done():
		return context.Cause(ctx)
	}

	if _, err := w.refresh(ctx, true); err != nil {
		return fmt.Errorf("consumer: metadata refresh failed: %w", err)
	}

	w.followUps.Store(followUps)
	w.RefreshSoon()
	w.opts.Changed(true)
	return nil
}

// RefreshOnce refreshes all topics now, without follow-ups. Before Start it
// does nothing.
func (w *Watcher) RefreshOnce(ctx context.Context) error {
	if !wait.Closed(w.started) {
		return nil
	}
	_, err := w.refresh(ctx, true)
	return err
}

// RefreshForJoin starts a refresh if a pattern may match topics that the member
// does not know yet. It reports whether it did.
func (w *Watcher) RefreshForJoin() bool {
	if w.current().pattern == nil || w.isStarting() {
		return false
	}
	w.joining.Notify()
	return true
}

// refresh requests all topics, or only the topics in w.unsure. It reports
// whether to refresh again soon.
func (w *Watcher) refresh(ctx context.Context, all bool) (again bool, err error) {
	sub := w.current()
	var s snapshot
	if all || sub.pattern == nil {
		s, err = w.fetchAll(ctx)
	} else {
		s, err = w.fetch(ctx, w.unsureNames())
	}
	if err != nil {
		return true, err
	}

	again = w.apply(s, all && sub.pattern != nil && sub == w.current())
	if all {
		w.noteRefreshOfAll(s.size)
	}
	w.opts.Refreshed(ctx)
	w.opts.Changed(false)
	return again || sub != w.current(), nil
}

// fetchAll requests the subscribed topics and the topics of the last
// assignment. With a pattern it lists all topics. A listing omits both missing
// and unauthorised topics, so fetchAll then requests the omitted topics by
// name, from another broker if possible.
func (w *Watcher) fetchAll(ctx context.Context) (snapshot, error) {
	pattern, names := w.wanted()
	if pattern == nil {
		return w.fetch(ctx, names)
	}

	listing, err := w.client.fetch(ctx, nil, func(name string, internal bool) bool {
		_, wanted := slices.BinarySearch(names, name)
		return wanted || pattern.matches(name, internal)
	})
	if err != nil {
		return listing, err
	}

	var omitted []string
	for _, name := range names {
		if _, ok := listing.found[name]; !ok && listing.failed[name] == nil {
			omitted = append(omitted, name)
		}
	}
	listing.names = listing.namesAndFound(names)

	// A known topic that is missing suggests that this broker is stale.
	if w.anyKnown(omitted) {
		w.client.rotate()
	}
	byName, err := w.fetch(ctx, omitted)
	if err != nil {
		// The listing is still good. Marking the omitted topics as failed keeps
		// them from counting as deleted.
		w.failures.Warn(w.opts.Log, "metadata request for unlisted topics failed", "topics", len(omitted), "error", err)
		for _, name := range omitted {
			listing.failed[name] = err
		}
		return listing, nil
	}

	maps.Copy(listing.found, byName.found)
	maps.Copy(listing.failed, byName.failed)
	if len(omitted) > 0 {
		listing.denied = byName.denied
		listing.unconfirmed = byName.unconfirmed
	}
	return listing, nil
}

func (w *Watcher) fetch(ctx context.Context, names []string) (snapshot, error) {
	if len(names) == 0 {
		return snapshot{}, nil // an empty topic list would make the broker return all topics
	}
	return w.client.fetch(ctx, names, nil)
}

// expected returns the topics that should exist. Each has at least the
// partitions that the member owns.
func (w *Watcher) expected() map[string]Topic {
	owned := w.opts.Owned()
	w.mu.Lock()
	defer w.mu.Unlock()
	expected := w.expectedLocked(w.subscription.Names)
	for _, tp := range owned {
		topic := expected[tp.Topic]
		topic.Partitions = max(topic.Partitions, slices.Max(tp.Partitions)+1)
		expected[tp.Topic] = topic
	}
	return expected
}

func (w *Watcher) current() *Subscription {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.subscription
}

// wanted returns the pattern, and the names of the subscribed and last assigned
// topics.
func (w *Watcher) wanted() (*pattern, []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.subscription.pattern, sortedSet(append(w.subscribedLocked(), w.planned...))
}

func (w *Watcher) unsureNames() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Sorted(maps.Keys(w.unsure))
}

func (w *Watcher) anyKnown(names []string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(names, func(name string) bool {
		_, known := w.known[name]
		return known
	})
}
