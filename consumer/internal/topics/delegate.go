package topics

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/metadata"
)

// delegatedInterval is the least time between the refreshes of a member that
// has delegated the watch. It is below the age at which cached metadata is
// dropped.
const delegatedInterval = 50 * time.Second

// A delegation is what a watcher needs to decide whether to skip a refresh.
//
// A refresh costs about 30 bytes for each partition. If that adds up, a member
// leaves the watch for changes to someone who watches the same topics: the
// group's leader, or the broker under KIP-848. Both start a rebalance when a
// topic changes. The member still refreshes now and then, as its ACLs may show
// it topics that the other cannot see.
//
// A member still refreshes alone if its subscription or TopicInterval differs
// from the leader's. So do all members with eager sticky, under a leader of
// another client, or under KIP-848 if the broker cannot match the pattern.
type delegation struct {
	size          int       // the partitions in the last response for all topics
	first, latest time.Time // when all topics were refreshed

	leaders uint64    // the digest that came with the last assignment, or 0
	heard   time.Time // when it came
}

func (w *Watcher) noteRefreshOfAll(size int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.delegation.size = size
	w.delegation.latest = time.Now()
	w.delegation.first = cmp.Or(w.delegation.first, w.delegation.latest)
}

// Digest returns what a leader sends to say which topics it watches, how often,
// and what it has just seen of them. It is 0 if there is nothing to delegate.
func (w *Watcher) Digest() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.digestLocked()
}

func (w *Watcher) digestLocked() uint64 {
	if !w.mayDelegateLocked() {
		return 0
	}

	h := fnv.New64a()
	_, _ = fmt.Fprintln(h, int64(w.opts.Interval), w.subscription.Names)
	if p := w.subscription.pattern; p != nil {
		_, _ = fmt.Fprintf(h, "%q %q\n", p.match, p.exclude)
	}
	for _, name := range w.subscribedLocked() {
		topic := w.known[name]
		_, _ = fmt.Fprintf(h, "%s %x %d\n", name, topic.ID[:], topic.Partitions)
	}
	return h.Sum64()
}

// mayDelegateLocked reports whether a refresh is large, and no topic is in
// doubt.
func (w *Watcher) mayDelegateLocked() bool {
	return w.delegation.size > metadata.Many && len(w.unsure) == 0
}

// Delegate takes the [Watcher.Digest] that came with an assignment. Pass 0 if
// none did. If it differs from the member's own, the member refreshes, as it
// may have missed the change that the leader has seen.
func (w *Watcher) Delegate(leaders uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.delegation.leaders = leaders
	w.delegation.heard = time.Now()
	if leaders != 0 && !w.agreesLocked() && time.Since(w.delegation.latest) > freshFor {
		w.RefreshSoon()
	}
}

// agreesLocked reports whether the leader watches the same topics, and has seen
// the same of them.
func (w *Watcher) agreesLocked() bool {
	return w.delegation.leaders != 0 && w.delegation.leaders == w.digestLocked()
}

// Confirmed reports whether the assignment that has just arrived shows that the
// member's metadata is current.
func (w *Watcher) Confirmed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Since(w.delegation.heard) < w.opts.Interval && w.agreesLocked()
}

// skipsRefresh reports whether the periodic refresh may be left out this time.
func (w *Watcher) skipsRefresh() bool {
	names, pattern := w.opts.BrokerWatches()
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.delegation.latest) >= delegatedInterval {
		return false
	}
	byBroker := names && (pattern || w.subscription.pattern == nil)
	return byBroker && w.mayDelegateLocked() || w.agreesLocked()
}

// isStarting reports whether the member's first, large refresh is recent. The
// members of a new group would otherwise repeat it for each one that joins.
func (w *Watcher) isStarting() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mayDelegateLocked() && time.Since(w.delegation.first) < w.opts.Interval
}
